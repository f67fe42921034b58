/** Tells a member where its own data differ from the facts on which the members have agreed. */
import { isUnreported } from './common/common-moments.ts'
import { scaleWarnings } from './common/scale-warnings.ts'
import type { DataSettings } from './data-settings.ts'
import { inQuotes, listSome } from './findings.ts'
import type { LocalData } from './local-data.ts'
import type { DataSummary, Moments } from './shared-facts.ts'
import { nameMatcher, spellingOf } from './values/spelling.ts'

/** A member is told if its mean lies further than this many deviations from the agreed mean. */
const maxDeviations = 3
/** Common units differ by at least this factor, such as pounds and kilograms. */
const minUnitFactor = 2
/** Populations hardly differ by this many deviations in their means, or by this factor in their deviations. */
const implausible = 10
/** Most texts have some rare characters that other members lack. */
const minUnknownShare = 0.01
const populationAdvice = 'A different population can explain that. If you expect none, compare the units.'
const unitAdvice = 'Check that all members use the same unit.'

export const isAboutUnits = (difference: string): boolean => difference.endsWith(unitAdvice)

/**
 * Returns a sentence for each difference. `settings` are the signed ones, with the founder's columns and classes.
 *
 * @param isRedacted whether the sentences must quote nothing from this member's data
 */
export function differencesFromFacts(
  { train, summary }: Pick<LocalData, 'train' | 'summary'>,
  facts: DataSummary,
  settings: DataSettings,
  isRedacted = false,
): string[] {
  const { unusedColumns = [] } = train
  const unused = `The swarm does not learn from ${naming('columns', unusedColumns, isRedacted)}, because its data.inputs does not list them. Without that setting it has the founder's columns, except row indexes, ids, dates and free text.`
  return [
    ...differencesOfClasses(facts, settings),
    ...(isRedacted ? [] : unknownCharacters(summary, facts, settings)),
    ...(unusedColumns.length > 0 ? [unused] : []),
    ...(settings.kind === 'table' ? settings.inputs : []).flatMap(
      (column) => differenceOfColumn(column, summary, facts, settings, isRedacted) ?? [],
    ),
  ]
}

const naming = (noun: string, texts: readonly string[], isRedacted: boolean) =>
  isRedacted ? `${texts.length} of the ${noun}` : `the ${noun} ${listSome(texts.map(inQuotes))}`

/** Returns the classes that more than f members have, and the swarm lacks. */
export function unlistedClasses(facts: DataSummary, settings: DataSettings): string[] {
  const { target, classes } = settings
  const findClass = nameMatcher(classes, spellingOf(settings, target))
  return classes.length === 0
    ? []
    : (facts.terms.get(target) ?? []).filter((name) => findClass(name) === undefined)
}

function differencesOfClasses(facts: DataSummary, settings: DataSettings): string[] {
  const unlisted = unlistedClasses(facts, settings)
  if (unlisted.length === 0) return []
  return [
    `More than f members have the classes ${listSome(unlisted.map(inQuotes))}, which the swarm does not have, so their samples are left out. To learn them, the founder must add them to data.classes and found the swarm again.`,
  ]
}

function differenceOfColumn(
  column: string,
  own: DataSummary,
  facts: DataSummary,
  settings: DataSettings,
  isRedacted: boolean,
): string | undefined {
  const name = inQuotes(column)
  const [terms, moments] = [facts.terms.get(column), facts.numbers.get(column)]
  if (terms !== undefined) {
    const find = nameMatcher(terms, spellingOf(settings, column))
    const unknown = (own.terms.get(column) ?? []).filter((term) => find(term) === undefined)
    if (unknown.length === 0) return undefined
    const known = terms.filter((term) => !term.startsWith('\0'))
    const cause = settings.levels
      ? 'data.levels does not list them'
      : 'at most f members reported them at the start of the first run, or the model has no room for them, or its initial weights never saw them'
    const advice =
      known.length === 0 ? '' : ` Rename them if they mean one of: ${listSome(known.map(inQuotes))}.`
    return `The swarm does not know ${naming('categories', unknown, isRedacted)} of ${name}: ${cause}. They count as unknown.${advice}`
  }
  const mine = own.numbers.get(column)
  if (moments === undefined) return undefined
  if (mine === undefined)
    return `The swarm has numbers in ${name}, but these data have mostly texts there, which are replaced by the mean. Write them as numbers.`
  if (isUnreported(mine)) return undefined
  // A member with another unit may have widened the common deviation.
  const { mean, deviation, within = deviation } = moments
  return differenceOfMeans(column, mine, { mean, deviation: within }, isRedacted)
}

/** Returns a sentence for the columns that are left out, and one for those that stay huge after scaling. */
export function differencesOfScales(
  own: DataSummary,
  facts: DataSummary,
  { kind, inputs, target, normalise }: DataSettings,
): string[] {
  if (normalise === 'none') return []
  const used = new Set([...inputs, target])
  const columns = [...facts.numbers]
    .filter(([name]) => kind !== 'table' || used.has(name))
    .map(([name, common]) => ({ name, common, own: own.numbers.get(name) }))
  return scaleWarnings(columns)
}

function unknownCharacters(own: DataSummary, facts: DataSummary, { kind, tokens }: DataSettings): string[] {
  if (kind !== 'text' || tokens !== 'characters') return []
  const unknown = [...own.words].filter(([character]) => !facts.words.has(character))
  const share = unknown.reduce((sum, [, one]) => sum + one, 0)
  if (share < minUnknownShare) return []
  return [
    `The swarm does not know the characters ${listSome(unknown.map(([character]) => inQuotes(character)))}, which are ${Math.round(100 * share)} % of this text, and count as unknown. To learn them, found a swarm with data.tokens: bytes.`,
  ]
}

/** Returns a sentence if this member's mean of a column is far from the swarm's. */
export function differenceOfMeans(
  column: string,
  mine: Moments,
  moments: Moments,
  isRedacted = false,
): string | undefined {
  const isEmpty = mine.mean === 0 && mine.deviation === 0
  if (
    isEmpty ||
    moments.deviation === 0 ||
    Math.abs(mine.mean - moments.mean) <= maxDeviations * moments.deviation
  )
    return undefined
  const [here, there] = [mine, moments].map(({ mean }) => Number(mean.toPrecision(3)))
  const advice = suggestsOtherUnit(mine, moments) ? unitAdvice : populationAdvice
  return `${inQuotes(column)} has ${isRedacted ? 'a very different mean' : `the mean ${here}`} here, and ${there} in the swarm. ${advice}`
}

/** Another unit multiplies mean and deviation by one factor. Another population, such as a younger one, seldom does. */
function suggestsOtherUnit(mine: Moments, agreed: Moments): boolean {
  const logOfMeans = Math.log(mine.mean / agreed.mean)
  const logOfDeviations = Math.log(mine.deviation / agreed.deviation)
  // For a factor k between the means, that between the deviations may range from k^0.5 to k^1.5.
  const isRescaled =
    Number.isFinite(logOfMeans) &&
    Math.abs(logOfMeans) >= Math.log(minUnitFactor) &&
    Math.abs(logOfDeviations - logOfMeans) <= Math.abs(logOfMeans) / 2
  // These two catch units with another zero, such as kelvins or standardised values.
  const isFar = Math.abs(mine.mean - agreed.mean) > implausible * Math.max(mine.deviation, agreed.deviation)
  const hasOtherSpread = mine.deviation > 0 && Math.abs(logOfDeviations) > Math.log(implausible)
  return isRescaled || isFar || hasOtherSpread
}
