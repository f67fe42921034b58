/** The average precision of one class, as scikit-learn defines it: tied cases share a threshold, and nothing is interpolated. */
import { countCases, type ScoreLevel } from './score-points.ts'

/** @param isKept whether a site's cases count. Returns NaN without a positive case */
export function averagePrecisionOf(levels: readonly ScoreLevel[], isKept = (_site: number) => true): number {
  let [found, taken, sum] = [0, 0, 0]
  for (let i = levels.length - 1; i >= 0; i--) {
    let positives = 0
    for (const { site, weight, isPositive } of (levels[i] as ScoreLevel).points) {
      if (!isKept(site)) continue
      taken += weight
      if (isPositive) positives += weight
    }
    found += positives
    if (positives > 0) sum += (positives * found) / taken
  }
  return sum / found
}

/** For each level, by how much one more case with its score would change the average precision, apart from a constant. */
export function precisionInfluences(
  levels: readonly ScoreLevel[],
): Record<'positives' | 'negatives', number[]> {
  const total = countCases(levels)
  let [found, taken] = [total.positives, total.positives + total.negatives]
  let [raised, lowered] = [0, 0]
  const influences = { positives: [] as number[], negatives: [] as number[] }
  for (const { positives, negatives } of levels) {
    // A case is among the taken ones of each positive case that has no higher score.
    raised += (positives * (taken - found)) / (taken * (taken + 1))
    lowered += (positives * found) / (taken * (taken + 1))
    influences.positives.push(((found + 1) / (taken + 1) + raised) / total.positives)
    influences.negatives.push(-lowered / total.positives)
    found -= positives
    taken -= positives + negatives
  }
  return influences
}
