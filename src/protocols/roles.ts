/** Functions for the roles of members. The signed roster assigns the roles, so no member can choose its own. */
import { agreementError } from '../agreement/errors.ts'
import type { Member, PeerId } from '../messaging/mesh.ts'
import type { Protocol } from './protocol.ts'

export function peersWithRole(members: readonly Member[], role: string): PeerId[] {
  return members.filter((member) => member.role === role).map(({ peer }) => peer)
}

export function onlyPeerWithRole(members: readonly Member[], role: string): PeerId {
  const [peer, ...others] = peersWithRole(members, role)
  if (peer !== undefined && others.length === 0) return peer
  const found = peer === undefined ? 0 : 1 + others.length
  throw agreementError({ code: 'AGREEMENT_ROLES', role, found, needed: 'exactly 1' })
}

export function roleOf<const R extends string>(
  self: PeerId,
  members: readonly Member[],
  roles: readonly R[],
): R {
  const role = members.find(({ peer }) => peer === self)?.role ?? ''
  const known = roles.find((one) => one === role)
  if (known !== undefined) return known
  throw agreementError({ code: 'AGREEMENT_ROLES', role, found: 1, needed: 'none' })
}

/**
 * Returns the role of each member, in the order of the member list: first the servers, then the `n` members that train.
 */
export function listRoles({ servers, trainer }: Pick<Protocol, 'servers' | 'trainer'>, n: number): string[] {
  return [...servers, ...Array.from({ length: n }, () => trainer)]
}

/**
 * Returns the indices of the members whose final models count as the result of the run. These are the honest members
 * with the role `resultRole`, such as the servers. If no member with that role is honest, returns the honest members
 * that train.
 */
export function resultHolders(
  { resultRole, trainer }: Pick<Protocol, 'resultRole' | 'trainer'>,
  roles: readonly string[],
  honest: readonly number[],
): number[] {
  const holders = honest.filter((position) => roles[position] === resultRole)
  return holders.length > 0 ? holders : honest.filter((position) => roles[position] === trainer)
}

export function maxAttackersByRole(
  { trainer, serverF }: Pick<Protocol, 'trainer' | 'serverF'>,
  f: number,
): (role: string) => number {
  return (role) => (role === trainer ? f : serverF)
}
