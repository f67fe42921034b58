/**
 * How far a pooled figure moves when up to f sites are left out. If at most f sites lie, one of those choices leaves
 * exactly the honest sites, so the range contains their figure, whatever the others report.
 */
import { averagePrecisionOf } from './average-precision.ts'
import type { Interval } from './pooled-scores.ts'
import type { CaseCounts, ScoreLevel } from './score-points.ts'

/** A site's value, and its number of cases. */
export interface Weighted {
  readonly value: number
  readonly weight: number
}

/** Trying all choices may take this many additions: enough for f = 2 among 70 sites, or f = 5 among 16. */
const maxAdditions = 15_000_000

/** If f sites hold all cases, all cases may be invented. */
const unbounded: Interval = [0, 1]

/** Returns the exact range of a weighted mean of shares. */
export function rangeOfMean(sites: readonly Weighted[], f: number): Interval {
  const present = sites.filter(({ weight }) => weight > 0)
  if (present.length <= f) return unbounded
  const negated = present.map(({ value, weight }) => ({ value: -value, weight }))
  return [lowestMean(present, f), -lowestMean(negated, f)]
}

/** Dinkelbach's iteration: drops the f sites that raise the present mean most, until that lowers it no further. */
function lowestMean(sites: readonly Weighted[], f: number): number {
  let lowest = meanOf(sites)
  for (;;) {
    const excessOf = ({ value, weight }: Weighted) => weight * (value - lowest)
    const ranked = sites.toSorted((a, b) => excessOf(b) - excessOf(a))
    // The excess of a dominant site can vanish in rounding, so the mean itself decides whether to drop a site.
    const next = Math.min(...Array.from({ length: f + 1 }, (_, count) => meanOf(ranked.slice(count))))
    if (!(next < lowest)) return lowest
    lowest = next
  }
}

function meanOf(sites: readonly Weighted[]): number {
  const total = sites.reduce((sum, { weight }) => sum + weight, 0)
  return sites.reduce((sum, { value, weight }) => sum + value * weight, 0) / total
}

/** Whether `rangeOfAuc` tries every choice. Otherwise it returns a wider range that contains the exact one. */
export function isRangeExact(siteCount: number, f: number): boolean {
  return countChoices(siteCount, f) * siteCount ** 2 <= maxAdditions
}

function countChoices(siteCount: number, f: number): number {
  let choices = 1
  let ofSize = 1
  for (let size = 1; size <= Math.min(f, siteCount); size++) {
    ofSize *= (siteCount - size + 1) / size
    choices += ofSize
  }
  return choices
}

/** Each choice takes a pass over all scores. This is enough for f = 3 among 12 sites. */
const maxVisitedPoints = 4_000_000

/** Returns the range from 0 to 1 if there are too many choices to try. */
export function rangeOfAveragePrecision(
  levels: readonly ScoreLevel[],
  sites: readonly CaseCounts[],
  f: number,
): Interval {
  const points = levels.reduce((sum, level) => sum + level.points.length, 0)
  const isTooLong = f > 0 && countChoices(sites.length, f) * points > maxVisitedPoints
  if (isTooLong || sites.filter(({ positives }) => positives > 0).length <= f) return unbounded

  let [low, high] = [1, 0]
  for (const kept of choicesOf([...sites.keys()], f)) {
    const isKept = sites.map((_, site) => kept.includes(site))
    const value = averagePrecisionOf(levels, (site) => isKept[site] === true)
    low = Math.min(low, value)
    high = Math.max(high, value)
  }
  return [low, high]
}

/** @param pairs see `countOrderedPairs` */
export function rangeOfAuc(
  pairs: readonly Float64Array[],
  sites: readonly CaseCounts[],
  f: number,
): Interval {
  const positives = sites.map((site) => site.positives)
  const negatives = sites.map((site) => site.negatives)
  if ([positives, negatives].some((counts) => counts.filter(Boolean).length <= f)) return unbounded
  if (isRangeExact(sites.length, f)) return tryAllChoices(pairs, sites, f)

  const aucOf = (i: number, j: number) => (pairs[i]?.[j] ?? 0) / ((positives[i] ?? 0) * (negatives[j] ?? 0))
  const byRows = boundByRows(aucOf, positives, negatives, f)
  const byColumns = boundByRows((j, i) => aucOf(i, j), negatives, positives, f)
  return [Math.max(byRows[0], byColumns[0]), Math.min(byRows[1], byColumns[1])]
}

/** Sums each choice afresh. Subtracting a liar's huge counts from the total would lose the honest sites' digits. */
function tryAllChoices(pairs: readonly Float64Array[], sites: readonly CaseCounts[], f: number): Interval {
  let [low, high] = [1, 0]
  for (const kept of choicesOf([...sites.keys()], f)) {
    let [ordered, positives, negatives] = [0, 0, 0]
    for (const i of kept) {
      const row = pairs[i] as Float64Array
      for (const j of kept) ordered += row[j] ?? 0
      positives += sites[i]?.positives ?? 0
      negatives += sites[i]?.negatives ?? 0
    }
    low = Math.min(low, ordered / (positives * negatives))
    high = Math.max(high, ordered / (positives * negatives))
  }
  return [low, high]
}

/** Yields `items` without each choice of at most `f` of those from the position `start` on. */
function* choicesOf(items: readonly number[], f: number, start = 0): Generator<readonly number[]> {
  yield items
  if (f === 0) return
  for (let i = start; i < items.length; i++) yield* choicesOf(items.toSpliced(i, 1), f - 1, i)
}

/**
 * The AUC is a weighted mean over rows of weighted means over columns. Each row may drop its own f columns here, and
 * any f rows may be dropped. That includes each choice of f sites.
 */
function boundByRows(
  valueAt: (row: number, column: number) => number,
  rowWeights: readonly number[],
  columnWeights: readonly number[],
  f: number,
): Interval {
  const rows = rowWeights.flatMap((weight, row) => {
    if (weight === 0) return []
    const cells = columnWeights.map((weight, column) => ({ value: valueAt(row, column), weight }))
    return [{ weight, range: rangeOfMean(cells, f) }]
  })
  const endOf = (end: 0 | 1) =>
    rangeOfMean(
      rows.map(({ weight, range }) => ({ value: range[end], weight })),
      f,
    )[end]
  return [endOf(0), endOf(1)]
}
