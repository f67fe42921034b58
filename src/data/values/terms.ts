/** Turns the texts of a column, or the labels of pictures and arrays, into categories and classes. */
import type { DataSettings } from '../data-settings.ts'
import { type Finding, inQuotes, listSome, warningFinding } from '../findings.ts'
import { isFirstReading, type Reading } from '../reading.ts'
import { isDash, isPlaceholder } from './missing.ts'
import { findingsOfSimilarTerms } from './similar-terms.ts'
import { cleanText, commonSpellings, nameMatcher, spellingOf, usualSpelling } from './spelling.ts'
import { numberOf } from './table-reader.ts'

/** The settings that decide which text is which term. For a column of categories, only `reading` is set. */
export type TermSettings = Reading & Partial<Pick<DataSettings, 'classes' | 'merge' | 'target' | 'exact'>>

/** Returns a function that finds the class of a text: the one that `merge` gives it, or the one that it spells. */
export function classMatcher(settings: TermSettings): (text: string) => string | undefined {
  const { classes = [], merge = {} } = settings
  const merged = new Map([
    ...Object.keys(merge).map((name) => [name, name] as const),
    ...Object.entries(merge).flatMap(([name, values]) => values.map((value) => [value, name] as const)),
  ])
  const spelling = spellingOf(settings, settings.target)
  const findValue = nameMatcher([...merged.keys()], spelling)
  const findClass = nameMatcher(classes, spelling)
  return (text) => {
    const value = findValue(text)
    const name = value === undefined ? undefined : merged.get(value)
    return findClass(name ?? text) ?? name
  }
}

export interface NamedTerms {
  /** The term of each text. Texts that stand for a missing value have none. */
  readonly termOf: ReadonlyMap<string, string>
  readonly counts: ReadonlyMap<string, number>
  /** The number of values that stand for a missing value. */
  readonly missing: number
  /** Whether the column belongs under `data.exact`, because its values differ only in their case. */
  readonly needsExact: boolean
  readonly findings: readonly Finding[]
}

/**
 * Gives each text its term. Unless the settings name it, a dash is missing where no text has a plus, and a word such as
 * None is missing where all other texts are numbers.
 *
 * @param texts how often each text occurs
 */
export function nameTerms(
  column: string,
  texts: ReadonlyMap<string, number>,
  settings: TermSettings,
): NamedTerms {
  const listed = classMatcher(settings)
  const isFirst = isFirstReading(spellingOf(settings, column))
  const values = [...texts.keys()].filter((text) => !isPlaceholder(text))
  const hasPlus = values.some((text) => text.includes('+'))
  const areNumbers = values.length > 1 && values.every((text) => numberOf(usualSpelling(text)) !== undefined)
  // The grades None, 1, 2 have no other way to say 0.
  const isGrade = (text: string) =>
    /^none$/i.test(text) && !values.some((value) => usualSpelling(value) === '0')
  const isMissing = (text: string) =>
    !isFirst && (isDash(text) ? !hasPlus : areNumbers && isPlaceholder(text) && !isGrade(text))
  const spellings = isFirst ? undefined : commonSpellings(texts)
  const termOf = new Map<string, string>()
  const counts = new Map<string, number>()
  let missing = 0
  for (const [text, count] of texts) {
    const term = listed(text) ?? (isMissing(text) ? undefined : (spellings?.get(text) ?? text))
    if (term === undefined) missing += count
    else {
      termOf.set(text, term)
      counts.set(term, (counts.get(term) ?? 0) + count)
    }
  }
  const dropped = [...texts.keys()].filter((text) => !termOf.has(text)).map(inQuotes)
  const asMissing = `In ${inQuotes(column)}, ${listSome(dropped)} counts as a missing value. If it is a class, list it under data.classes.`
  const { classes } = settings
  const unlisted = [...counts.keys()].every((term) => listed(term) !== undefined) ? [] : [...counts.keys()]
  const remedy = classes === undefined ? 'rename them' : 'join them with data.merge'
  const needsExact = !isFirst && differByCase([...termOf.keys()], counts.size)
  const findings = [
    ...(spellings ? findingsOfSpellings(column, termOf, spellings, needsExact) : []),
    ...(spellings ? findingsOfSimilarTerms(column, unlisted, remedy) : []),
    ...(dropped.length > 0 && classes !== undefined ? [warningFinding(asMissing)] : []),
  ]
  return { termOf, counts, missing, needsExact, findings }
}

/** Pairs of alleles, such as Aa, A/a or AaBb. */
const genotype = /^(?:(\p{L})[/|]?\1 ?)+$/iu

/** Whether `texts` that differ in their case become fewer `terms`, and these are a single one, or genotypes. */
function differByCase(texts: readonly string[], terms: number): boolean {
  const spelled = [...new Set(texts.map(cleanText))]
  const hasCases = new Set(spelled.map((text) => text.toLowerCase())).size < spelled.length
  return hasCases && terms < spelled.length && (terms === 1 || spelled.every((text) => genotype.test(text)))
}

/** Reports the texts that count as one term although a reader can see that they differ. */
function findingsOfSpellings(
  column: string,
  termOf: ReadonlyMap<string, string>,
  spellings: ReadonlyMap<string, string>,
  needsExact: boolean,
): Finding[] {
  const groups = Map.groupBy(termOf.keys(), (text) => JSON.stringify([termOf.get(text), spellings.get(text)]))
  // 1 and 1.0 are plainly one value, but 2.1 and 2.10 can be two codes.
  const visible = (text: string) =>
    /^-?\d+\.\d+$/.test(usualSpelling(text)) ? cleanText(text) : usualSpelling(text)
  const joined = [...groups.values()]
    .map((texts) => [...new Set(texts.map(visible))])
    .filter((texts) => texts.length > 1)
    .map((texts) => texts.map(inQuotes).join(' = '))
  if (joined.length === 0) return []
  return [
    warningFinding(
      `${inQuotes(column)} has several spellings that count as one value: ${listSome(joined)}. If they are different values, list the column under data.exact.${needsExact ? ' medoid does this automatically if you found a new swarm with this table.' : ''}`,
    ),
  ]
}

export interface NamedLabels {
  /** The class of each sample. A label that stands for a missing value stays as it is, and is no class. */
  readonly labels: readonly string[]
  readonly classes: ReadonlyMap<string, number>
  readonly findings: readonly Finding[]
}

/** Gives each sample its class. For test data, pass the settings that `withClassesOf` returns. */
export function nameLabels(labels: readonly string[], settings: DataSettings): NamedLabels {
  const texts = new Map<string, number>()
  for (const label of labels) texts.set(label, (texts.get(label) ?? 0) + 1)
  const { termOf, counts, findings } = nameTerms(settings.target, texts, settings)
  return { labels: labels.map((label) => termOf.get(label) ?? label), classes: counts, findings }
}

/** Returns the settings for test data, whose classes must be spelled like those of the training data. */
export function withClassesOf(settings: DataSettings, trained: ReadonlyMap<string, number>): DataSettings {
  return { ...settings, classes: [...new Set([...settings.classes, ...trained.keys()])] }
}
