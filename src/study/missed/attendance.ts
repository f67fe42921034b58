/** Which sites a run can start without. */

import type { PeerId } from '../../messaging/mesh.ts'
import { allowsAbsence } from '../../settings/swarm-file/absent-members.ts'
import { resolveUncheckedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import type { SwarmSettings } from '../../settings/swarm-file/swarm-schema.ts'
import { hasEnded, type StudyRun } from '../history.ts'

export const sitesThatEnded = ({ sites }: StudyRun): PeerId[] =>
  Object.keys(sites).filter((peer) => hasEnded(sites[peer]?.state))

/**
 * The supervisor itself does not wait for these sites, because each member's `medoid up` does so on its own clock. A fold
 * has its own f, and gives no score without its held-out site.
 */
export function mayStartWithout(
  missing: readonly PeerId[],
  { request }: StudyRun,
  settings: SwarmSettings,
): boolean {
  if (missing.length > settings.f || missing.some((peer) => peer === request.leftOut)) return false
  return missing.length === 0 || allowsAbsence(resolveUncheckedSwarm(settings))
}
