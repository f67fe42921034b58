/** How far a figure can be from its estimate, because a group gives only the mean and the deviation of its scores. */
import { precisionInfluences } from './average-precision.ts'
import type { Interval, PooledCalibration } from './pooled-scores.ts'
import type { ScoreLevel } from './score-points.ts'
import { probabilityOf, Side } from './score-report.ts'
import type { ScoreSlice } from './score-slices.ts'

/** A number of cases: the likely one, and the least and most that the groups allow. */
export interface BoundedCount {
  likely: number
  least: number
  most: number
}

/** Counts the cases whose score is at least `limit`. The bounds hold for every distribution of the scores. */
export function countFrom(slices: readonly ScoreSlice[], limit: number): BoundedCount {
  const sum = { likely: 0, least: 0, most: 0 }
  for (const slice of slices) {
    const { count, scores } = slice
    const [least, most] = limit === 0 ? boundsAtDefault(slice) : boundsFromMoments(slice, limit)
    const likely = (count * scores.filter((score) => score >= limit).length) / scores.length
    sum.likely += Math.max(least, Math.min(most, likely))
    sum.least += least
    sum.most += most
  }
  return sum
}

function boundsAtDefault(slice: ScoreSlice): Interval {
  const { count, side } = slice
  if (side === Side.above) return [count, count]
  if (side === Side.below) return [0, 0]

  const [least, most] = boundsFromMoments(slice, 0)
  if (side === undefined) return [least, most]
  const inside = (cases: number) => Math.min(count - 1, Math.max(1, cases))
  return [inside(least), inside(most)]
}

function boundsFromMoments(slice: ScoreSlice, limit: number): Interval {
  const { count, mean, deviation, precision, lowest, highest } = slice
  if (deviation === 0) return mean + precision >= limit ? [count, count] : [0, 0]
  if (limit <= lowest) return [count, count]
  if (limit > highest) return [0, 0]

  // Cantelli's inequality bounds the share of the cases beyond a distance from their mean.
  const distance = Math.max(0, Math.abs(limit - mean) - precision)
  const variance = (deviation + precision) ** 2
  const beyond = Math.floor((count * variance) / (variance + distance ** 2))
  return mean < limit ? [0, beyond] : [count - beyond, count]
}

/** The shares of a group that its lower peak has in the tried shapes. The extremes become a single case. */
const triedShares = [0, 0.1, 0.2, 0.3, 0.4, 0.5, 0.6, 0.7, 0.8, 0.9, 1]

/**
 * Returns how far other shapes of the groups can lower and raise the mean of a function of the scores. Each group is
 * split into two peaks with its mean and deviation, and the worst changes of all groups add up.
 *
 * This is no proven bound. For an AUC, Cantelli's inequality for each pair of groups would be one, but is uselessly wide.
 */
function errorOfMean(
  slices: readonly ScoreSlice[],
  valueAt: (score: number, isPositive: boolean) => number,
): Interval {
  const cases = slices.reduce((sum, { count }) => sum + count, 0)
  let [down, up] = [0, 0]
  for (const slice of slices) {
    const { count, isPositive, deviation, scores } = slice
    if (deviation === 0) continue

    const ownValueAt = (score: number) => valueAt(score, isPositive)
    const likely = scores.reduce((sum, score) => sum + ownValueAt(score), 0) / scores.length
    const tried = triedShares.map((share) => meanOverPeaks(slice, share, ownValueAt))
    down += (count / cases) * (Math.min(likely, ...tried) - likely)
    up += (count / cases) * (Math.max(likely, ...tried) - likely)
  }
  return [down, up]
}

const around = (value: number, [down, up]: Interval): Interval => [
  Math.max(0, value + down),
  Math.min(1, value + up),
]

/** The cases of each kind are ranked against the likely scores of the other kind. */
export function aucBounds(
  auc: number,
  slices: readonly ScoreSlice[],
  levels: readonly ScoreLevel[],
): Interval {
  const negativesBelow = shareBelow(levels, 'negatives')
  const positivesBelow = shareBelow(levels, 'positives')
  const ofPositives = errorOfMean(
    slices.filter(({ isPositive }) => isPositive),
    negativesBelow,
  )
  const ofNegatives = errorOfMean(
    slices.filter(({ isPositive }) => !isPositive),
    (score) => 1 - positivesBelow(score),
  )
  return around(auc, [ofPositives[0] + ofNegatives[0], ofPositives[1] + ofNegatives[1]])
}

/** The change is linearised: each case moves among the likely scores of all others. */
export function averagePrecisionBounds(
  value: number,
  slices: readonly ScoreSlice[],
  levels: readonly ScoreLevel[],
): Interval {
  const { positives, negatives } = precisionInfluences(levels)
  const cases = slices.reduce((sum, { count }) => sum + count, 0)
  const influenceAt = (score: number, isPositive: boolean) => {
    const first = firstLevelFrom(levels, score)
    const level = levels[first]?.score === score ? first : Math.max(0, first - 1)
    return cases * Number((isPositive ? positives : negatives)[level])
  }
  return around(value, errorOfMean(slices, influenceAt))
}

export function calibrationBounds(
  { predicted, brier }: Pick<PooledCalibration, 'predicted' | 'brier'>,
  slices: readonly ScoreSlice[],
): PooledCalibration['grouping'] {
  const squaredError = (score: number, isPositive: boolean) =>
    (Number(isPositive) - probabilityOf(score)) ** 2
  return {
    predicted: around(predicted, errorOfMean(slices, probabilityOf)),
    brier: around(brier, errorOfMean(slices, squaredError)),
  }
}

function meanOverPeaks(slice: ScoreSlice, lowerShare: number, valueAt: (score: number) => number): number {
  const { count, mean, deviation, lowest, highest } = slice
  const single = 1 / Math.max(2, count)
  const share = Math.max(single, Math.min(1 - single, lowerShare))
  const ratio = Math.sqrt((1 - share) / share)
  const lower = Math.max(lowest, mean - deviation * ratio)
  const upper = Math.min(highest, mean + deviation / ratio)
  return share * valueAt(lower) + (1 - share) * valueAt(upper)
}

/** Returns the index of the first level with at least this score. */
function firstLevelFrom(levels: readonly ScoreLevel[], score: number): number {
  let [first, end] = [0, levels.length]
  while (first < end) {
    const middle = (first + end) >>> 1
    if ((levels[middle] as ScoreLevel).score < score) first = middle + 1
    else end = middle
  }
  return first
}

/** Returns a function that gives the share of one kind's cases below a score. A tie counts half. */
function shareBelow(
  levels: readonly ScoreLevel[],
  kind: 'positives' | 'negatives',
): (score: number) => number {
  const below = new Float64Array(levels.length + 1)
  for (const [i, level] of levels.entries()) below[i + 1] = Number(below[i]) + level[kind]

  return (score) => {
    const first = firstLevelFrom(levels, score)
    const level = levels[first]
    const tied = level?.score === score ? level[kind] : 0
    return (Number(below[first]) + tied / 2) / Number(below.at(-1))
  }
}
