/**
 * The minimum count: a member sends no statistic that comes from fewer values, because it would reveal single records.
 * The mean and the deviation of two values give both. docs/guides/privacy.md#the-minimum-count has the scope.
 */
import { hasBehaviour } from '../../util/behaviours.ts'
import { inQuotes, listSome } from '../findings.ts'
import type { PartSurvey } from '../local-data.ts'
import type { DataSummary } from '../shared-facts.ts'
import { unreportedMoments } from './common-moments.ts'

export const defaultMinCount = 10

export interface Minimum {
  readonly count: number
  /** Whether the member has passed `--min-count`. */
  readonly isChosen: boolean
  /** False for the default before edition 3, where a member sends everything, and only gets a warning. */
  readonly withholds: boolean
  /** Whether the swarm's agreement knows `unreportedMoments`. An earlier one would take them for measured values. */
  readonly marksColumns: boolean
  readonly warn: (sentence: string) => void
}

/** @param chosen the member's own `--min-count`. No setting of the swarm can lower it */
export function minimumOf(
  settings: { readonly edition?: number | undefined; readonly n: number },
  chosen: number | undefined,
  warn: Minimum['warn'],
): Minimum {
  const isChosen = chosen !== undefined
  return {
    // A swarm of one has no other site.
    count: chosen ?? (settings.n === 1 ? 0 : defaultMinCount),
    isChosen,
    withholds: isChosen || hasBehaviour(settings, 'minimumCount'),
    marksColumns: hasBehaviour(settings, 'spreadBetweenSites'),
    warn,
  }
}

/** Tells the operator that `what` comes from too few values. */
export function warnOfFewValues({ count, withholds, warn }: Minimum, what: string): void {
  warn(
    withholds
      ? `This member withholds what comes from fewer than ${count} values: ${what}. It could reveal single records.`
      : `This member sends what comes from fewer than ${count} values, and may reveal single records: ${what}. To withhold it, pass --min-count ${count}.`,
  )
}

/** The number of values behind each entry of a summary. */
export interface ValueCounts {
  ofColumn(column: string): number
  ofTerm(column: string, term: string): number
  ofWord(word: string): number
}

/** An array or an image counts as one value, however many numbers it has. */
export function valueCountsOf({ samples, classes, columns, words }: PartSurvey): ValueCounts {
  const notes = new Map(columns.map((note) => [note.column, note]))
  return {
    ofColumn(column) {
      const { missing = 0, odd = 0 } = notes.get(column) ?? {}
      return samples - missing - odd
    },
    ofTerm: (column, term) => (notes.get(column)?.counts ?? classes).get(term) ?? 0,
    ofWord: (word) => words?.get(word) ?? 0,
  }
}

/**
 * Returns the summary that this member may send, and warns of the entries with too few values. A withheld column looks
 * like an empty one, or before edition 3 like one that the member lacks.
 *
 * @param nameOf returns the name of a numeric column, for the warning
 */
export function summaryToSend(
  summary: DataSummary,
  counts: ValueCounts,
  minimum: Minimum,
  nameOf: (column: string) => string = String,
): DataSummary {
  const least = Math.max(1, minimum.count)
  const isRareColumn = (column: string) => counts.ofColumn(column) < least
  const isRareTerm = (column: string, term: string) => counts.ofTerm(column, term) < least
  const commonWords = [...summary.words].filter(([word]) => counts.ofWord(word) >= least)

  const rareColumns = [...summary.numbers.keys()]
    .filter((column) => isRareColumn(column) && counts.ofColumn(column) > 0)
    .map((column) => inQuotes(nameOf(column)))
  const rareTerms = [...summary.terms].flatMap(([column, terms]) =>
    terms
      .filter((term) => isRareTerm(column, term))
      .map((term) => `${inQuotes(term)} in ${inQuotes(column)}`),
  )
  const rareWords = summary.words.size - commonWords.length
  const rare = [
    rareColumns.length > 0 && `the mean and deviation of ${listSome(rareColumns)}`,
    rareTerms.length > 0 && `the categories or classes ${listSome(rareTerms)}`,
    rareWords > 0 && `${rareWords} rare words or characters`,
  ].filter(Boolean)
  if (rare.length > 0) warnOfFewValues(minimum, rare.join('; '))

  if (!minimum.withholds) return summary
  if (rareColumns.length > 0 && !minimum.marksColumns)
    minimum.warn('Before edition 3, a column is scaled only if more than half of the members report it.')
  const numbers = new Map(summary.numbers)
  for (const column of summary.numbers.keys().filter(isRareColumn)) {
    if (minimum.marksColumns) numbers.set(column, unreportedMoments)
    else if (counts.ofColumn(column) > 0) numbers.delete(column)
  }
  return {
    numbers,
    terms: new Map(
      Array.from(summary.terms, ([column, terms]) => [
        column,
        terms.filter((term) => !isRareTerm(column, term)),
      ]),
    ),
    words: new Map(commonWords),
  }
}
