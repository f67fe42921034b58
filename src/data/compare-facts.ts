/** Tells a member where its own data differ from the facts on which the members have agreed. */
import type { DataSettings } from './data-settings.ts'
import { inQuotes, listSome } from './findings.ts'
import type { LocalData } from './local-data.ts'
import type { DataSummary } from './shared-facts.ts'
import { nameMatcher, spellingOf } from './values/spelling.ts'

/** A member whose mean lies further than this many deviations from the agreed mean probably has another unit. */
const maxDeviations = 3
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
    ...unlistedClasses(facts, settings),
    ...(unusedColumns.length > 0 ? [unused] : []),
    ...(settings.kind === 'table' ? settings.inputs : []).flatMap(
      (column) => differenceOfColumn(column, summary, facts, settings, isRedacted) ?? [],
    ),
  ]
}

const naming = (noun: string, texts: readonly string[], isRedacted: boolean) =>
  isRedacted ? `${texts.length} of the ${noun}` : `the ${noun} ${listSome(texts.map(inQuotes))}`

function unlistedClasses(facts: DataSummary, settings: DataSettings): string[] {
  const { target, classes } = settings
  const findClass = nameMatcher(classes, spellingOf(settings, target))
  const unlisted = (facts.terms.get(target) ?? []).filter((name) => findClass(name) === undefined)
  if (classes.length === 0 || unlisted.length === 0) return []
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
      : 'at most f members have them, or the model has no room for them, or its first weights never saw them'
    return `The swarm does not know ${naming('categories', unknown, isRedacted)} of ${name}: ${cause}. They count as unknown. Rename them if they mean one of: ${listSome(known.map(inQuotes)) || 'none'}.`
  }
  const mine = own.numbers.get(column)
  if (moments === undefined) return undefined
  if (mine === undefined)
    return `The swarm has numbers in ${name}, but these data have mostly texts there, which are replaced by the mean. Write them as numbers.`
  const isEmpty = mine.mean === 0 && mine.deviation === 0
  if (
    isEmpty ||
    moments.deviation === 0 ||
    Math.abs(mine.mean - moments.mean) <= maxDeviations * moments.deviation
  )
    return undefined
  const [here, there] = [mine, moments].map(({ mean }) => Number(mean.toPrecision(3)))
  return `${name} has ${isRedacted ? 'a very different mean' : `the mean ${here}`} here, and ${there} in the swarm. ${unitAdvice}`
}
