/** What is known of one site's scores: its published report, or in a rehearsal or simulation its single cases. */
import type { ScoredCases } from '../../data/cases.ts'
import { groupScores } from './group-scores.ts'
import { publishedSizesOf, type ScoreMoments, type ScoreReport } from './score-report.ts'
import { calibratedCases, type SingleCases } from './single-cases.ts'

export type SiteScores = ScoreReport | SingleCases

/** Pooling this many scores of each of twenty sites takes a few seconds, and a few hundred MB. */
export const maxSingleScores = 100_000

export const areCases = (scores: SiteScores): scores is SingleCases => 'labels' in scores

/** Returns all cases of a site, for a user who holds all sites' data. Very many cases are grouped, but none is withheld. */
export function allScoresOf(cases: ScoredCases): SiteScores {
  const { predicted: _, ...single } = cases
  return cases.logOdds.length <= maxSingleScores ? single : groupScores(cases, 1)
}

/** Returns the number of cases of each class. */
export function sizesOf(scores: SiteScores): number[] {
  if (!areCases(scores)) return publishedSizesOf(scores)
  const sizes = scores.classes.map(() => 0)
  for (const label of scores.labels) sizes[label] = Number(sizes[label]) + 1
  return sizes
}

export const totalOf = (scores: SiteScores): number => sizesOf(scores).reduce((sum, size) => sum + size, 0)

/** Whether no case is withheld. If a report does not say so, a class without cases may be withheld. */
export function isComplete(scores: SiteScores): boolean {
  return areCases(scores) || (scores.isComplete ?? !sizesOf(scores).includes(0))
}

/** Whether `predict` would correct these scores. Undefined if the report does not say. */
export function lacksCalibration(scores: SiteScores): boolean | undefined {
  return areCases(scores) ? scores.offsets !== undefined : scores.needsCalibration
}

/** Returns the scores that `predict` gives at the site, or undefined if the site keeps its calibration private. */
export function predictedScoresOf(scores: SiteScores): SiteScores | undefined {
  if (areCases(scores)) return calibratedCases(scores)
  if (!scores.needsCalibration) return scores
  if (scores.groups.flat().some(({ calibrated }) => calibrated === undefined)) return undefined
  const groups = scores.groups.map((ofClass) =>
    ofClass.map(({ count, calibrated }) => ({ count, ...(calibrated as ScoreMoments) })),
  )
  return { ...scores, groups }
}
