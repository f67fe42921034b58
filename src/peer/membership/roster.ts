/**
 * The roster: the members of a swarm and their roles, signed by the founder. Every announcement contains the roster's
 * digest, so peers with different rosters never accept each other's messages.
 *
 * A roster belongs to one run of a swarm. It contains a random number, so the digest differs between runs, even if the
 * members are the same. So messages that were signed in an earlier run are not valid in a later run.
 */
import { randomBytes } from 'node:crypto'
import * as z from 'zod'
import type { Member, PeerId } from '../../messaging/mesh.ts'
import { canonicalJson, sha256 } from '../../util/digest.ts'
import { peerError } from '../errors.ts'
import { type Identity, isSignedBy, signDocumentBytes } from '../identity.ts'
import { maxMembers } from '../limits/membership.ts'
import {
  digestSchema,
  peerIdSchema,
  type SwarmDocument,
  signatureSchema,
  swarmIdOf,
} from './swarm-document.ts'

export interface Roster {
  readonly swarmId: string
  /** Identifies the run: 16 random bytes in hex. */
  readonly run: string
  /** The members of the swarm, sorted by peer id. */
  readonly members: readonly Member[]
}

export interface SignedRoster {
  readonly roster: Roster
  /** The founder's signature of `rosterBytes`, in base64. */
  readonly signature: string
}

export const rolePattern = /^[a-z-]{1,16}$/

/** The form of a signed roster on the network and on disk. `verifyRoster` checks its content. */
export const rosterSchema = z.strictObject({
  roster: z.strictObject({
    swarmId: digestSchema,
    run: z.string().regex(/^[0-9a-f]{32}$/),
    members: z
      .array(z.strictObject({ peer: peerIdSchema, role: z.string().regex(rolePattern) }))
      .max(maxMembers),
  }),
  signature: signatureSchema,
})

/** Makes the roster of `members`. Without `run`, the roster is for a new run. */
export function rosterOf(swarmId: string, members: readonly Member[], run = newRun()): Roster {
  return { swarmId, run, members: members.toSorted((a, b) => (a.peer < b.peer ? -1 : 1)) }
}

function newRun(): string {
  return randomBytes(16).toString('hex')
}

/** The bytes of a roster that are signed and hashed: canonical JSON. */
export function rosterBytes({ swarmId, run, members }: Roster): Uint8Array {
  return Buffer.from(
    canonicalJson({ swarmId, run, members: members.map(({ peer, role }) => ({ peer, role })) }),
  )
}

/** The SHA-256 digest of `rosterBytes`. */
export function rosterDigest(roster: Roster): Uint8Array {
  return sha256(rosterBytes(roster))
}

export async function signRoster(founder: Identity, roster: Roster): Promise<SignedRoster> {
  const signature = await signDocumentBytes(founder, 'roster', rosterBytes(roster))
  return { roster, signature: Buffer.from(signature).toString('base64') }
}

/**
 * Checks a signed roster, and rejects with PEER_BAD_ROSTER unless all of the following hold:
 * - The founder has signed the roster, and the roster belongs to the swarm of `document`.
 * - Each role has exactly as many members as `roles` requires.
 * - Each peer with a role fixed in advance has that role.
 * - If the settings list the peers that may join, every member but the founder is listed.
 * - The members are sorted by peer id, and include the founder and `self`.
 */
export async function verifyRoster(
  { roster, signature }: SignedRoster,
  { document, roles, self }: RosterExpectation,
): Promise<void> {
  const error = (reason: string) => peerError({ code: 'PEER_BAD_ROSTER', reason })
  const peers = roster.members.map(({ peer }) => peer)
  if (roster.swarmId !== swarmIdOf(document)) throw error('it belongs to another swarm')
  const mismatch = roleMismatch(roster.members, roles)
  if (mismatch !== undefined) throw error(mismatch)
  if (peers.some((peer, i) => i > 0 && peer <= (peers[i - 1] as PeerId)))
    throw error('its members are not sorted, or one is listed twice')
  if (!peers.includes(document.founder)) throw error('it does not contain the founder')
  if (self !== undefined && !peers.includes(self)) throw error('it does not contain this member')
  const unlisted = peers.find((peer) => peer !== document.founder && roles.listed?.has(peer) === false)
  if (unlisted !== undefined)
    throw error(`it contains ${unlisted}, which is not in membership.peers. Warn the other sites`)
  const bytes = rosterBytes(roster)
  if (!(await isSignedBy(document.founder, 'roster', bytes, Buffer.from(signature, 'base64'))))
    throw error('the founder did not sign it')
}

export interface RosterExpectation {
  readonly document: SwarmDocument
  readonly roles: SwarmRoles
  /**
   * The id that the roster must contain: this peer's own. Pass undefined if the members have changed since the founder
   * signed, because this peer may have joined later.
   */
  readonly self: PeerId | undefined
}

/** The roles that a swarm has to fill. The protocol defines what each role does. */
export interface SwarmRoles {
  /** One role name for each member that does not train, such as `['server', 'server']`. */
  readonly servers: readonly string[]
  /** The role of all members that are not servers. */
  readonly trainer: string
  /** The number of members that are not servers. */
  readonly trainers: number
  /** The peers whose role is fixed in advance, each with its role. */
  readonly named: ReadonlyMap<PeerId, string>
  /** The only peers that the founder may admit. @default everybody */
  readonly listed?: ReadonlySet<PeerId>
}

/** The number of members, the founder included. */
export function memberCount({ servers, trainers }: Pick<SwarmRoles, 'servers' | 'trainers'>): number {
  return servers.length + trainers
}

/** Returns one role for each member, servers first. For example: `['server', 'worker', 'worker']`. */
export function listRosterRoles({ servers, trainer, trainers }: Omit<SwarmRoles, 'named'>): string[] {
  return [...servers, ...Array.from({ length: trainers }, () => trainer)]
}

/**
 * Gives each peer a role. Peers in `roles.named` get the role listed there. The others fill the remaining roles in
 * order, server roles first.
 */
export function assignRoles(peers: readonly PeerId[], roles: SwarmRoles): Member[] {
  const free = listRosterRoles(roles)
  for (const peer of peers) {
    const index = free.indexOf(roles.named.get(peer) ?? '')
    if (index >= 0) free.splice(index, 1)
  }
  return peers.map((peer) => ({ peer, role: roles.named.get(peer) ?? free.shift() ?? roles.trainer }))
}

/** Checks that the members have the roles that the swarm requires. Describes the first mismatch, if any. */
function roleMismatch(members: readonly Member[], roles: SwarmRoles): string | undefined {
  const needed = listRosterRoles(roles)
  if (members.length !== needed.length)
    return `it has ${members.length} members and the swarm has ${needed.length}`
  const given = members.map(({ role }) => role)
  const wrong = [...new Set(needed)].find((role) => count(given, role) !== count(needed, role))
  if (wrong !== undefined)
    return `it has ${count(given, wrong)} members with the role ${wrong} and the swarm has ${count(needed, wrong)}`
  for (const [peer, role] of roles.named)
    if (!members.some((member) => member.peer === peer && member.role === role))
      return `${peer} does not have the role ${role}`
  return undefined
}

function count(roles: readonly string[], wanted: string): number {
  return roles.filter((role) => role === wanted).length
}
