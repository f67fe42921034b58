/** A fold is a run of a study in which a site only evaluates. That site's samples must have no way into the model. */
import type { PeerId } from '../../messaging/mesh.ts'
import type { SwarmSettings } from './swarm-schema.ts'

export function isFold(settings: SwarmSettings): boolean {
  return settings.studyRun !== undefined && (settings.membership.evaluators ?? []).length > 0
}

/** A left-out site has no vote on the end or on the patience, because it could cast one after it has seen its score. */
export function isLeftOut(settings: SwarmSettings, peer: PeerId): boolean {
  return isFold(settings) && settings.membership.evaluators?.includes(peer) === true
}
