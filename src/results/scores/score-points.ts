/** Rebuilds the distribution of one class's score from the sites' slices. */
import type { ScoreSlice } from './score-slices.ts'

/** The cases with one value of a class's compressed score. A positive case belongs to that class. */
export interface ScoreLevel {
  readonly score: number
  /** The numbers of cases of all sites. They need not be whole. */
  positives: number
  negatives: number
  readonly points: ScorePoint[]
}

export interface ScorePoint {
  readonly score: number
  readonly weight: number
  /** An index into the sites. */
  readonly site: number
  readonly isPositive: boolean
}

/** Returns the levels in ascending order. @param sites the slices of each site */
export function scoreLevels(sites: readonly (readonly ScoreSlice[])[]): ScoreLevel[] {
  const points = sites.flatMap((slices, site) =>
    slices.flatMap(({ count, scores, isPositive }) =>
      scores.map((score): ScorePoint => ({ score, weight: count / scores.length, site, isPositive })),
    ),
  )
  const levels: ScoreLevel[] = []
  for (const point of points.sort((a, b) => a.score - b.score)) {
    let level = levels.at(-1)
    if (level?.score !== point.score) {
      level = { score: point.score, positives: 0, negatives: 0, points: [point] }
      levels.push(level)
    } else {
      level.points.push(point)
    }
    level[point.isPositive ? 'positives' : 'negatives'] += point.weight
  }
  return levels
}

export interface CaseCounts {
  positives: number
  negatives: number
}

export function countCases(levels: readonly CaseCounts[]): CaseCounts {
  const total = { positives: 0, negatives: 0 }
  for (const { positives, negatives } of levels) {
    total.positives += positives
    total.negatives += negatives
  }
  return total
}
