import type { PeerId } from '../../messaging/mesh.ts'
import { decodeSwarmDescription } from '../../settings/swarm-file/swarm-file.ts'
import type { SwarmSettings } from '../../settings/swarm-file/swarm-schema.ts'
import { valueAt } from '../../util/settings-table.ts'
import type { StoredMembership } from '../state/state-directory.ts'

/**
 * Returns the peers in the order of the numbers by which their training scripts know them. The founder is 1. The others
 * follow in the order of the founder's roster, and then those that were added later. A member keeps its number when the
 * roster changes, and when the run is continued.
 */
export function numberedMembers({ document, signed, changes = [] }: StoredMembership): PeerId[] {
  const earlier = valueAt(decodeSwarmDescription(document.description), ['continues', 'members'])
  const first = signed.roster.members.map(({ peer }) => peer)
  const added = changes.flatMap(({ change }) => change.in ?? [])
  return [...new Set([...(Array.isArray(earlier) ? earlier : []), document.founder, ...first, ...added])]
}

export function memberNumber(membership: StoredMembership, self: PeerId): number {
  return [...numberedMembers(membership), self].indexOf(self) + 1
}

/** Returns a joiner's number, if the settings list exactly the members. A roster is sorted by peer id. */
export function listedNumber(
  settings: SwarmSettings,
  founder: PeerId | undefined,
  self: PeerId,
): number | undefined {
  const { continues, membership, n } = settings
  const joiners = membership.peers.filter((peer) => peer !== founder).sort()
  const isComplete = membership.policy === 'listed' && joiners.length === n - 1
  const members: readonly unknown[] = continues?.members ?? (isComplete ? [founder, ...joiners] : [])
  return members.includes(self) ? members.indexOf(self) + 1 : undefined
}

/** Returns a joiner's number before it has the roster, if that number is listed or the only free one. */
export function expectedNumber(
  settings: SwarmSettings,
  founder: PeerId | undefined,
  self: PeerId,
): number | undefined {
  const onlyFree = settings.n === 2 && !settings.continues ? 2 : undefined
  return listedNumber(settings, founder, self) ?? (self === founder ? 1 : onlyFree)
}

/**
 * Returns the members in the order of their shares of a common data set. A new member takes the share of one that has
 * left. A continued run lists its members in this order.
 *
 * @param later further changes, each of one member
 */
export function membersByShare(
  membership: StoredMembership,
  later: readonly { readonly in?: PeerId; readonly out?: PeerId }[] = [],
): (PeerId | undefined)[] {
  const settings = decodeSwarmDescription(membership.document.description)
  const listed = valueAt(settings, ['continues']) && valueAt(settings, ['membership', 'peers'])
  const shares = Array.isArray(listed) ? [...listed] : numberedMembers({ ...membership, changes: [] })
  for (const change of [...(membership.changes ?? []).map((one) => one.change), ...later]) {
    if (shares.includes(change.out)) shares[shares.indexOf(change.out)] = undefined
    if (change.in && !shares.includes(change.in))
      shares[[...shares, undefined].indexOf(undefined)] = change.in
  }
  return shares
}

/** Returns the variable that tells a script the numbers of the members, in the order of their shares. 0 is nobody. */
export function sharesVariable({ continues, membership }: SwarmSettings, stored?: StoredMembership) {
  const numbered = stored ? numberedMembers(stored) : continues?.members
  const shares = stored ? membersByShare(stored) : membership.peers
  return { MEDOID_SHARES: numbered && shares.map((peer) => numbered.indexOf(peer ?? '') + 1).join(' ') }
}
