/**
 * Facts that all members must share before they train: means and deviations, lists of categories, vocabularies. No
 * member can find these facts alone. So each member summarises its own data, and the summaries are combined in
 * such a way that f attackers cannot decide a fact.
 */
import {
  type CommonMoments,
  constantDeviation,
  isConstant,
  isUnreported,
  type Moments,
  medianMoments,
  momentsWithSpread,
  preferVarying,
  toFiniteFloat32,
} from './common/common-moments.ts'
import { momentsOfSparseColumn } from './common/sparse-moments.ts'
import type { DataSettings } from './data-settings.ts'
import { isFirstReading, newestReading } from './reading.ts'
import { type SpellingSettings, spellingKey, spellingOf } from './values/spelling.ts'

export type { Moments }

/** A summary of one member's data or, after `combineSummaries`, of all members' data. */
export interface DataSummary {
  /** Mean and standard deviation of each numeric column or colour channel, by name. */
  readonly numbers: ReadonlyMap<string, CommonMoments>
  /** The categories of each categorical column, and the classes of the target, by name. */
  readonly terms: ReadonlyMap<string, readonly string[]>
  /** The share of each word or character in the member's text. Only frequent words are listed. */
  readonly words: ReadonlyMap<string, number>
}

export const emptySummary: DataSummary = { numbers: new Map(), terms: new Map(), words: new Map() }

export interface SummaryOptions extends SpellingSettings {
  /** Whether a deviation includes the spread between members, and members may withhold a column. */
  readonly hasSpread?: boolean | undefined
  /** With `hasSpread`: whether a column that is constant at most members keeps a sound deviation. */
  readonly hasSparseColumns?: boolean | undefined
  /** The number of members whose summary is missing. They count towards f. */
  readonly absent?: number | undefined
  /** Any other column or channel that has one and the same value at all members gets `constantDeviation`. */
  readonly target?: string | undefined
}

/**
 * Combines the members' summaries of their data into one summary. At most f summaries may come from attackers.
 *
 * - A column is kept if a majority of the summaries lists it with the same type: numeric or categorical. The colour
 *   channels of pictures are treated like numeric columns.
 * - The mean and the deviation of a column are medians over the summaries, so they lie between honest values.
 *   With `hasSpread`, the deviation also includes the spread of the members' means (common-moments.ts).
 * - A category is kept if more than f members list it, because at least one of these members is honest.
 * - For text, each word gets the (f+1)-th largest frequency that members report, so attackers cannot inflate it.
 *
 * With `reading` above 1, the spellings of a category count together, except in `exact`. A column that is empty or constant at a member
 * does not count for the medians, if it varies at 2f+1 others.
 *
 * The same summaries in the same order give the same result at every member, bit for bit.
 */
export function combineSummaries(
  summaries: readonly DataSummary[],
  f: number,
  { hasSpread = false, hasSparseColumns = false, absent = 0, target, ...reading }: SummaryOptions = {
    reading: 1,
  },
): DataSummary {
  // A swarm outside the proof may have too few summaries to withstand f attackers.
  const presentAttackers = Math.max(0, Math.min(f - absent, Math.floor((summaries.length - 1) / 2)))
  const withSpread = hasSparseColumns ? momentsOfSparseColumn : momentsWithSpread
  const combineMoments = (moments: readonly Moments[]) =>
    hasSpread
      ? withSpread(moments, presentAttackers)
      : medianMoments(isFirstReading(reading) ? moments : preferVarying(moments, f))
  const isMajority = (count: number) => 2 * count > summaries.length
  const terms = new Map<string, readonly string[]>()
  for (const [name, lists] of grouped(summaries.map((summary) => summary.terms)))
    if (isMajority(lists.length))
      terms.set(name, commonTerms(lists, f, isFirstReading(spellingOf(reading, name)) ? String : spellingKey))
  const numbers = new Map<string, Moments>()
  for (const [name, moments] of grouped(summaries.map((summary) => summary.numbers)))
    if (isMajority(moments.length) && !terms.has(name)) {
      const common = combineMoments(moments)
      const isIgnored = name !== target && !isUnreported(common) && isConstant(moments)
      numbers.set(name, isIgnored ? { mean: common.mean, deviation: constantDeviation } : common)
    }
  const words = new Map<string, number>()
  for (const [word, shares] of grouped(summaries.map((summary) => summary.words))) {
    const share = shares.toSorted((a, b) => b - a)[f]
    if (share !== undefined && share > 0) words.set(word, share)
  }
  return { numbers, terms, words }
}

/** Returns the facts of a member that trains without others. */
export function factsOfOne(summary: DataSummary, { target }: SummaryOptions): DataSummary {
  return combineSummaries([summary], 0, { reading: 1, target })
}

/** Groups the values of all maps by key. The keys are sorted by code units. */
function grouped<T>(maps: readonly ReadonlyMap<string, T>[]): [string, T[]][] {
  const groups = new Map<string, T[]>()
  for (const map of maps)
    for (const [name, value] of map) {
      const group = groups.get(name)
      if (group) group.push(value)
      else groups.set(name, [value])
    }
  return [...groups].sort(([a], [b]) => (a < b ? -1 : 1))
}

/** Returns the terms whose key is in more than f lists, each in the spelling that most lists have. */
function commonTerms(
  lists: readonly (readonly string[])[],
  f: number,
  keyOf: (term: string) => string,
): string[] {
  const votes = lists.flatMap((list) => [...new Map(list.map((term) => [keyOf(term), term]))])
  const shared = [...Map.groupBy(votes, ([key]) => key).values()].filter((group) => group.length > f)
  return sortTerms(
    shared.flatMap((group) => {
      const spellings = [...Map.groupBy(group, ([, term]) => term)]
      return spellings.sort(([a, x], [b, y]) => y.length - x.length || (a < b ? -1 : 1))[0]?.[0] ?? []
    }),
  )
}

/**
 * Sorts texts, such as category names, in the same order on every machine: by value if all are numbers, otherwise by
 * UTF-16 code units.
 */
export function sortTerms(terms: readonly string[]): string[] {
  const areNumbers = terms.every((term) => term.trim() !== '' && Number.isFinite(Number(term)))
  return terms.toSorted((a, b) => (areNumbers && Number(a) - Number(b)) || (a < b ? -1 : 1))
}

/**
 * The size limit for the summary of a member's data.
 *
 * Each member sends the others a summary of its data (means, categories, words). This is the size limit.
 *
 * A longer summary is shortened. A founder with too many columns does not start.
 */
export const maxSummaryBytes = 2 ** 20

/** Maximum length of a category's name. A text column with a longer value counts as free text, not as categories. */
export const maxTermLength = 256

/** Returns a summary as plain data, which JSON can hold. */
const summaryValues = ({ numbers, terms, words }: DataSummary) => ({
  numbers: Array.from(numbers, ([column, { mean, deviation }]) => [column, mean, deviation]),
  terms: Array.from(terms, ([column, list]) => [column, [...list]]),
  words: [...words],
})

/** Nine digits keep a float32, which is all that `combineSummaries` uses. */
function withShortMoments(summary: DataSummary): DataSummary {
  const short = (value: number) => Number(toFiniteFloat32(value).toPrecision(9))
  const numbers = new Map(
    Array.from(summary.numbers, ([name, { mean, deviation }]) => [
      name,
      { mean: short(mean), deviation: short(deviation) },
    ]),
  )
  return { ...summary, numbers }
}

const summaryJson = (summary: DataSummary) => new TextEncoder().encode(JSON.stringify(summaryValues(summary)))

/** Returns the least size of a summary that has lost nothing. */
export const summaryBytes = (summary: DataSummary): number => summaryJson(withShortMoments(summary)).length

/**
 * Encodes a summary as JSON of at most `maxSummaryBytes`. A summary that is too large is shortened until it fits. A
 * table's summary loses its longest lists of categories, and a text's summary loses its least frequent words.
 */
export function encodeSummary(summary: DataSummary): Uint8Array {
  const exact = summaryJson(summary)
  const encoded = exact.length <= maxSummaryBytes ? exact : summaryJson(withShortMoments(summary))
  return encoded.length <= maxSummaryBytes ? encoded : encodeSummary(shorter(summary))
}

/**
 * Returns a smaller summary, by cutting its longest list. A summary has two kinds of list:
 * - The categories of a column. Such a list is removed completely.
 * - The `words`, with the most frequent first. The second half of this list is removed.
 */
function shorter({ numbers, terms, words }: DataSummary): DataSummary {
  const [longest] = [...terms].sort(([, a], [, b]) => b.length - a.length)
  if (longest === undefined && words.size === 0) return emptySummary
  if (longest === undefined || longest[1].length < words.size)
    return { numbers, terms, words: new Map([...words].slice(0, Math.floor(words.size / 2))) }
  return { numbers, words, terms: new Map([...terms].filter(([column]) => column !== longest[0])) }
}

/** The format of a model's samples. A model file contains it, so that the model can be used on new data. */
export interface SampleFormat {
  readonly settings: DataSettings
  /** The means, deviations, classes, categories and words that the model was trained with. */
  readonly facts: DataSummary
}

/**
 * Stored models and signed settings contain this text. So reading 1 is not stated, and `within` stands beside `facts`.
 */
export function encodeSampleFormat({ settings, facts }: SampleFormat): string {
  const reading = isFirstReading(settings) ? undefined : (settings.reading ?? newestReading)
  const within = [...facts.numbers].flatMap(([column, one]) =>
    one.within === undefined ? [] : [[column, one.within]],
  )
  return JSON.stringify({
    settings: { ...settings, reading },
    facts: summaryValues(facts),
    ...(within.length > 0 && { within }),
  })
}
