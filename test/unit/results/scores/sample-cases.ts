/** Random test cases of a site, and their exact figures, computed without any of medoid's code. */
import type { ScoredCases } from '../../../../src/data/cases.ts'
import { seededRandom } from '../../../../src/util/prng.ts'

export interface SampleOptions {
  readonly classes?: readonly string[]
  /** How much higher the logit of a case's own class is. */
  readonly separation?: number
}

/** Each site has its own offsets, so the pooled AUC is not the mean of the sites'. */
export function sampleCases(
  seed: number,
  sizes: readonly number[],
  options: SampleOptions = {},
): ScoredCases {
  const { classes = sizes.map((_, label) => `class ${label}`), separation = 1.5 } = options
  const random = seededRandom(seed, 'cases')
  const offsets = sizes.map(() => 0.7 * random.normal())
  const labels = sizes.flatMap((size, label) => new Array<number>(size).fill(label))
  const rows = labels.map((label) =>
    offsets.map((offset, column) => Math.exp(offset + random.normal() + (column === label ? separation : 0))),
  )
  const logOddsOf = (row: readonly number[]) =>
    row.map((own, column) => Math.log(own / sumOf(row.filter((_, other) => other !== column))))
  return {
    classes,
    labels: Int32Array.from(labels),
    predicted: Int32Array.from(rows, (row) => row.indexOf(Math.max(...row))),
    logOdds: Float64Array.from(rows.flatMap(logOddsOf)),
  }
}

export const sumOf = (values: readonly number[]): number => values.reduce((sum, value) => sum + value, 0)

export const meanOf = (values: readonly number[]): number => sumOf(values) / values.length

export interface SplitScores {
  readonly positives: number[]
  readonly negatives: number[]
}

/** Returns the log-odds of the class `label`, for its own cases and for the others. */
export function splitScores(sites: readonly ScoredCases[], label: number): SplitScores {
  const split: SplitScores = { positives: [], negatives: [] }
  for (const { classes, labels, logOdds } of sites)
    for (const [i, own] of labels.entries())
      split[own === label ? 'positives' : 'negatives'].push(Number(logOdds[i * classes.length + label]))
  return split
}

/** Mann and Whitney's statistic, from the mean rank of each distinct score. */
export function exactAuc({ positives, negatives }: SplitScores): number {
  const [firstRanks, lastRanks] = [new Map<number, number>(), new Map<number, number>()]
  for (const [i, score] of Float64Array.from([...positives, ...negatives])
    .sort()
    .entries()) {
    if (!firstRanks.has(score)) firstRanks.set(score, i + 1)
    lastRanks.set(score, i + 1)
  }
  const ranks = positives.map((score) => (Number(firstRanks.get(score)) + Number(lastRanks.get(score))) / 2)
  return (meanOf(ranks) - (positives.length + 1) / 2) / negatives.length
}

/** The mean over the positive cases of the precision at their own score. */
export function exactAveragePrecision({ positives, negatives }: SplitScores): number {
  const countsFrom = (scores: readonly number[]) =>
    new Map(Array.from(Float64Array.from(scores).sort().reverse(), (score, i) => [score, i + 1]))
  const [found, taken] = [countsFrom(positives), countsFrom([...positives, ...negatives])]
  return meanOf(positives.map((score) => Number(found.get(score)) / Number(taken.get(score))))
}
