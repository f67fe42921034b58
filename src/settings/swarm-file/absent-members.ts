/**
 * Whether a run may start without some of its listed members. A swarm gets `membership.waitForAbsentMs` unasked,
 * so a swarm in which the wait cannot apply is valid, and needs all its members.
 */
import type { PeerId } from '../../messaging/mesh.ts'
import { memberCount } from '../../peer/membership/roster.ts'
import { canReturn } from '../../protocols/recovery-method.ts'
import type { CodedError } from '../../util/coded-error.ts'
import { swarmError } from './errors.ts'
import type { ResolvedSwarm } from './resolve-swarm.ts'

/** A swarm as it was founded, before any change of its roster. */
export interface FoundedSwarm extends ResolvedSwarm {
  /** The founder takes a place, also if it is not listed. Without a document, it counts as listed. */
  readonly document?: { readonly founder: PeerId }
}

/** With f = 0, nobody may be absent, whatever the wait. */
export function allowsAbsence(swarm: FoundedSwarm): boolean {
  const { membership, f } = swarm.settings
  return membership.waitForAbsentMs !== undefined && f > 0 && findObstacle(swarm) === undefined
}

/** Returns a warning if the swarm has the wait, and yet needs all its members for another reason than f = 0. */
export function idleWaitWarning(swarm: FoundedSwarm): CodedError | undefined {
  const obstacle = swarm.settings.membership.waitForAbsentMs === undefined ? undefined : findObstacle(swarm)
  if (obstacle === undefined) return undefined
  const remedy = `The run starts only with all members. ${obstacle.remedy}, or remove the setting`
  const paths = ['membership.waitForAbsentMs']
  return swarmError({ code: 'SWARM_NO_EFFECT', paths, reason: obstacle.reason, remedy })
}

/** The roster must have every listed peer, so that the founder chooses nobody. */
function findObstacle(swarm: FoundedSwarm): { reason: string; remedy: string } | undefined {
  const { settings, protocol, roles, document } = swarm
  const { policy, peers } = settings.membership
  if (policy !== 'listed') return { reason: 'membership.policy is open', remedy: 'List the members' }
  const remedy = 'Choose the protocol local-steps'
  if (!canReturn(swarm)) return { reason: `no member can join a run of ${protocol.text} later`, remedy }
  if (roles.servers.length > 0)
    return { reason: `${protocol.text} has servers, and the founder would choose who trains`, remedy }
  const listed = new Set([...peers, ...(document === undefined ? [] : [document.founder])]).size
  const places = memberCount(roles)
  if (listed <= places) return undefined
  return {
    reason: `the founder chooses the members: the swarm has ${places} places for ${listed} peers`,
    remedy: 'Raise n or shorten membership.peers',
  }
}
