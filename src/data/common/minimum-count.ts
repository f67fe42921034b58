import { defaultMinCount } from '../../util/default-min-count.ts'
import { inQuotes, listSome } from '../findings.ts'
import type { PartSurvey } from '../local-data.ts'
import type { DataSummary } from '../shared-facts.ts'
import { unreportedMoments } from './common-moments.ts'

export interface Minimum {
  readonly count: number
  /** Whether the member has passed `--min-count`. */
  readonly isChosen: boolean
  readonly warn: (sentence: string) => void
}

/** @param chosen the member's own `--min-count`. No setting of the swarm can lower it */
export function minimumOf(
  settings: { readonly n: number },
  chosen: number | undefined,
  warn: Minimum['warn'],
): Minimum {
  return {
    // A swarm of one has no other site.
    count: chosen ?? (settings.n === 1 ? 0 : defaultMinCount),
    isChosen: chosen !== undefined,
    warn,
  }
}

/** Tells the operator that `what` comes from too few values. */
export function warnOfFewValues({ count, warn }: Minimum, what: string, unit = 'values'): void {
  warn(
    `This member withholds what comes from fewer than ${count} ${unit}: ${what}. It could reveal single records.`,
  )
}

/** The number of values behind each entry of a summary. */
export interface ValueCounts {
  /** What is counted, if not values. */
  readonly unit?: 'patients'
  ofColumn(column: string): number
  ofTerm(column: string, term: string): number
  ofWord(word: string): number
}

/** An array or an image counts as one value, however many numbers it has. So do all samples with one value of `data.group`. */
export function valueCountsOf({ samples, classes, groups, columns, words }: PartSurvey): ValueCounts {
  const notes = new Map(columns.map((note) => [note.column, note]))
  const groupsOf = (column: string) => notes.get(column)?.groups ?? groups
  const isGrouped = groups !== undefined || columns.some((note) => note.groups !== undefined)
  return {
    ...(isGrouped && { unit: 'patients' }),
    ofColumn(column) {
      const { missing = 0, odd = 0 } = notes.get(column) ?? {}
      return Math.min(samples - missing - odd, groupsOf(column)?.all ?? samples)
    },
    ofTerm(column, term) {
      const values = (notes.get(column)?.counts ?? classes).get(term) ?? 0
      return Math.min(values, groupsOf(column)?.byTerm.get(term) ?? values)
    },
    ofWord: (word) => words?.get(word) ?? 0,
  }
}

/**
 * Returns the summary that this member may send, and warns of the entries with too few values. A withheld column looks
 * like an empty one.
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
  if (rare.length > 0) warnOfFewValues(minimum, rare.join('; '), counts.unit)

  const numbers = new Map(summary.numbers)
  for (const column of summary.numbers.keys().filter(isRareColumn)) numbers.set(column, unreportedMoments)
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
