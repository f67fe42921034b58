/** The results of all honest sites' cases in a simulated run. */
import { canGroup } from '../../results/scores/group-scores.ts'
import { poolScores, type ScoredSite } from '../../results/scores/pool-scores.ts'
import type { PooledScores } from '../../results/scores/pooled-scores.ts'
import { allScoresOf } from '../../results/scores/site-scores.ts'
import type { ModelScore } from './arm-learners.ts'

/**
 * Returns undefined if no site has class scores.
 *
 * @param sites each site's result, by its number from 1
 */
export function poolSimulatedScores(
  sites: ReadonlyMap<number, ModelScore>,
  f: number,
): PooledScores | undefined {
  const scored = Array.from(
    sites,
    ([site, { cases }]): ScoredSite => ({
      name: `site ${site}`,
      report: canGroup(cases) ? allScoresOf(cases) : 'no-report',
    }),
  )
  return poolScores(scored, f)[0]
}
