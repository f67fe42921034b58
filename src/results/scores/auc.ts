/** The pooled AUC's interval, and its pairs by site. */
import { AucSum } from '../../data/auc-sum.ts'
import { normal95, wilsonInterval } from '../../util/wilson-interval.ts'
import type { Interval } from './pooled-scores.ts'
import { countCases, type ScoreLevel } from './score-points.ts'

/**
 * Returns the AUC of cases of both kinds, with its 95 % interval. The variance is that of DeLong, DeLong and
 * Clarke-Pearson (Biometrics, 1988). The interval is symmetric in log-odds, and so stays between 0 and 1.
 */
export function aucWithInterval(levels: readonly ScoreLevel[]): { value: number; interval: Interval } {
  const total = countCases(levels)
  const sum = new AucSum(total.positives, total.negatives)
  const squares = { positives: 0, negatives: 0 }
  for (const { positives, negatives } of levels) {
    const { ofPositive, ofNegative } = sum.addLevel(positives, negatives)
    squares.positives += (positives / total.positives) * ofPositive ** 2
    squares.negatives += (negatives / total.negatives) * ofNegative ** 2
  }

  const { value } = sum
  const variance =
    (squares.positives - value ** 2) / Math.max(1, total.positives - 1) +
    (squares.negatives - value ** 2) / Math.max(1, total.negatives - 1)
  // A perfect separation has no variance in the sample, but it is no certainty.
  if (variance < 1e-14) {
    const share = Math.min(1, value)
    return { value: share, interval: wilsonInterval(share, Math.min(total.positives, total.negatives)) }
  }
  const logOdds = Math.log(value / (1 - value))
  const radius = (normal95 * Math.sqrt(variance)) / (value * (1 - value))
  return { value, interval: [1 / (1 + Math.exp(radius - logOdds)), 1 / (1 + Math.exp(-radius - logOdds))] }
}

/** Row i, column j counts the pairs of a positive case of site i and a negative one of site j in the right order. */
export function countOrderedPairs(levels: readonly ScoreLevel[], siteCount: number): Float64Array[] {
  const pairs = Array.from({ length: siteCount }, () => new Float64Array(siteCount))
  const negativesBelow = new Float64Array(siteCount)
  const addHalfOfNegatives = ({ points }: ScoreLevel) => {
    for (const { site, weight, isPositive } of points)
      if (!isPositive) negativesBelow[site] = (negativesBelow[site] ?? 0) + weight / 2
  }
  for (const level of levels) {
    addHalfOfNegatives(level)
    for (const { site, weight, isPositive } of level.points) {
      if (!isPositive) continue
      const row = pairs[site] as Float64Array
      for (let j = 0; j < siteCount; j++) row[j] = (row[j] ?? 0) + weight * (negativesBelow[j] ?? 0)
    }
    addHalfOfNegatives(level)
  }
  return pairs
}
