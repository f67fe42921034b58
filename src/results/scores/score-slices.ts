/** Describes a site's groups, or its single cases, by the score of one class. */

import { compress, type ScoreGroup, type ScoreReport, scoreDecimals } from './score-report.ts'
import type { SingleCases } from './single-cases.ts'
import { areCases, type SiteScores } from './site-scores.ts'

/** Cases of one site and one true class. */
export interface ScoreSlice {
  readonly count: number
  /** Whether the cases belong to the class whose score this is. */
  readonly isPositive: boolean
  readonly mean: number
  readonly deviation: number
  /** How far rounding may have moved the mean and the deviation. */
  readonly precision: number
  /** No score lies outside these. */
  readonly lowest: number
  readonly highest: number
  /** The cases' `Side` of the default threshold, if the report states it. */
  readonly side?: string | undefined
  /** Likely scores, each of which stands for an equal share of the cases. */
  readonly scores: readonly number[]
}

export function scoreSlicesOf(scores: SiteScores, label: number): ScoreSlice[] {
  return areCases(scores) ? slicesOfCases(scores, label) : slicesOfReport(scores, label)
}

function slicesOfCases({ classes, labels, logOdds }: SingleCases, label: number): ScoreSlice[] {
  return Array.from(labels, (own, i) => {
    const score = compress(Number(logOdds[i * classes.length + label]))
    const moments = { mean: score, deviation: 0, precision: 1e-14 }
    return { count: 1, isPositive: own === label, ...moments, lowest: score, highest: score, scores: [score] }
  })
}

function slicesOfReport({ classes, groups }: ScoreReport, label: number): ScoreSlice[] {
  const pointsPerGroup = pointsPerGroupAmong(groups.flat().length)
  const innerShape = shapeOf(1 / 3, 2 / 3, pointsPerGroup)
  const precision = 10 ** -scoreDecimals / 2
  const isBinary = classes.length === 2
  const [column, sign] = isBinary ? [0, label === 1 ? 1 : -1] : [label, 1]
  const meanOf = ({ means }: ScoreGroup) => sign * (means[column] ?? 0)

  return groups.flatMap((ofClass, trueLabel) => {
    // Of two classes, groups rise with their own class's score, and fall with the other's. More classes give no order.
    const isPositive = trueLabel === label
    const rising = isPositive ? ofClass : ofClass.toReversed()
    const total = rising.reduce((sum, { count }) => sum + count, 0)
    let passed = 0
    return rising.map((group, place) => {
      const { count } = group
      const [mean, deviation] = [meanOf(group), group.deviations[column] ?? 0]
      const shape = isBinary ? shapeOf(passed / total, (passed + count) / total, pointsPerGroup) : innerShape
      const [before, after] = isBinary ? [rising[place - 1], rising[place + 1]] : []
      passed += count
      return {
        ...{ count, isPositive, mean, deviation, precision, side: group.sides?.[label] },
        lowest: before ? Math.min(mean, meanOf(before)) - precision : Number.NEGATIVE_INFINITY,
        highest: after ? Math.max(mean, meanOf(after)) + precision : Number.POSITIVE_INFINITY,
        scores: shape.map((offset) => mean + offset * deviation),
      }
    })
  })
}

/**
 * Many groups need fewer points each, which keeps a site within 2,048 points. The number depends on no other site, so
 * a liar cannot change an honest site's points. It is a power of two, so the weights add up to whole counts exactly.
 */
function pointsPerGroupAmong(groupCount: number): number {
  if (groupCount <= 96) return 16
  return groupCount <= 192 ? 8 : 4
}

/**
 * Returns points with the mean 0 and the deviation 1, in the shape of a logistic distribution between two of its
 * quantiles. An inner slice is almost flat, and an outer one has a tail.
 */
function shapeOf(from: number, to: number, pointsPerGroup: number): number[] {
  const quantiles = Array.from({ length: pointsPerGroup }, (_, i) => {
    const share = from + ((to - from) * (i + 0.5)) / pointsPerGroup
    return Math.log(share / (1 - share))
  })
  const mean = quantiles.reduce((sum, value) => sum + value, 0) / pointsPerGroup
  const centred = quantiles.map((value) => value - mean)
  const deviation = Math.hypot(...centred) / Math.sqrt(pointsPerGroup)
  return centred.map((value) => value / deviation)
}
