/** Relates the pooled scores to the other cards of the dashboard. */
import type { PooledScores } from '../../scores/pooled-scores.ts'
import { namesIn } from '../member-view.ts'
import type { SwarmView } from '../swarm-view.ts'

export function scoreNotes({ sites, source }: PooledScores, { status, nameOf }: SwarmView): string[] {
  // These tables are equal at all sites and in the export, so they cannot say "this peer".
  const sharedName = namesIn(status)(status.peer)
  const isRenamed = sites.includes(sharedName) && sharedName !== nameOf(status.peer)
  const isEstimated = source !== 'cases' && sites.length > 0
  return [
    ...(isRenamed ? [`${sharedName} is ${nameOf(status.peer)}.`] : []),
    ...(isEstimated
      ? [
          "A site's AUC is estimated here, so it can differ from the one that the site has measured itself, which the other cards show.",
        ]
      : []),
  ]
}
