/** The members of a rehearsal: their keys, roles, data and attacks. */

import { rename } from 'node:fs/promises'
import { join } from 'node:path'
import { takesFirstVectors } from '../../attack/attackers-first.ts'
import { forEachAttacker, parseAttack, splitAttacks } from '../../attack/parse-attack.ts'
import type { RehearsedAttacks } from '../../daemon/learner/rehearsal-stage.ts'
import { storeKey } from '../../daemon/state/key.ts'
import { publicLedgerPath } from '../../daemon/state/state-directory.ts'
import type { PeerId } from '../../messaging/mesh.ts'
import { newIdentity } from '../../peer/identity.ts'
import { listRosterRoles } from '../../peer/membership/roster.ts'
import { Ledger } from '../../privacy/ledger.ts'
import { peersWithRole } from '../../protocols/roles.ts'
import { isScriptPath, readScriptFile } from '../../settings/script-file.ts'
import type { ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import type { SwarmSettings } from '../../settings/swarm-file/swarm-schema.ts'
import { commandError } from '../../util/command-errors.ts'
import { makeTemporaryDirectory } from '../../util/temporary-directory.ts'

export interface RehearsalMember {
  readonly peer: PeerId
  /** The site, counted from 1. Members are in the roster in this order, and the first is the founder. */
  readonly number: number
  /** The display name, such as `member 1`. */
  readonly name: string
  readonly role: string
  /** The state directory. */
  readonly data: string
  readonly dataset: string | undefined
  /** The ledger of a private script without `dataset`, for which the daemon cannot find one, or one with `heldOutKey`. */
  readonly ledger?: string | undefined
  /** The attack, as on the command line. Undefined for an honest member. */
  readonly attack: string | undefined
  /** The attackers whose vectors an honest member gets before all others (attack/attackers-first.ts). */
  readonly firstSenders?: readonly PeerId[]
}

export interface MemberChoices {
  readonly swarm: ResolvedSwarm
  /** The data of each member, or none. */
  readonly datasets: readonly string[]
  /** The attack of each attacker. */
  readonly attacks: readonly string[]
  /** The number of the first attacker. @default such that the last members attack */
  readonly firstAttacker?: number | undefined
  /** A site that has an entry in `datasets`, but takes no part. The others keep their numbers. */
  readonly leftOut?: number | undefined
  /** The command of the training script, if there is one. */
  readonly trainer?: string | undefined
  /** In a private swarm, the key that selects the held-out samples. @default a random one for each member */
  readonly heldOutKey?: string
}

/** Returns the number of the site at `place` in the roster, which counts from 0. */
export const siteAt = (place: number, leftOut: number | undefined): number =>
  leftOut !== undefined && place + 1 >= leftOut ? place + 2 : place + 1

/**
 * Creates a state directory and a key for each member under `root`. A roster is sorted by peer id, and data are dealt
 * in this order. So the keys are sorted too, and each member gets the same share of the data in every run.
 */
export async function createMembers(
  root: string,
  { swarm, datasets, attacks, firstAttacker, leftOut, trainer, heldOutKey }: MemberChoices,
): Promise<RehearsalMember[]> {
  const roles = listRosterRoles(swarm.roles)
  const keys = await Promise.all(
    roles.map(async () => {
      const { path: directory } = await makeTemporaryDirectory('key-', root)
      return { directory, peer: (await storeKey(directory, await newIdentity())).peer }
    }),
  )
  const attacksFrom = firstAttacker ?? roles.length - attacks.length + 1
  const members = await Promise.all(
    keys
      .sort((a, b) => (a.peer < b.peer ? -1 : 1))
      .map(async ({ directory, peer }, i) => {
        const number = siteAt(i, leftOut)
        const dataset = datasets[number - 1]
        const data = join(root, `peer-${number}`)
        await rename(directory, data)
        const attack = attacks[number - attacksFrom]
        const skipsNoise = attack !== undefined && !isScriptPath(attack) && parseAttack(attack).skipsNoise
        const privacy = skipsNoise ? undefined : swarm.settings.privacy
        const ledger = publicLedgerPath(data)
        const hasKey = privacy !== undefined && heldOutKey !== undefined
        if (hasKey) await Ledger.create(ledger, { budget: privacy.epsilon, isDefault: true }, heldOutKey)
        const needsLedger =
          hasKey || (privacy !== undefined && trainer !== undefined && dataset === undefined)
        return {
          peer,
          number,
          name: `member ${number}`,
          role: roles[i] ?? '',
          data,
          dataset,
          ...(needsLedger && { ledger }),
          attack,
        }
      }),
  )
  return takesFirstVectors(swarm) ? withFirstSenders(members) : members
}

async function withFirstSenders(members: readonly RehearsalMember[]): Promise<RehearsalMember[]> {
  const firstSenders: PeerId[] = []
  for (const { peer, attack: text } of members) {
    if (text === undefined) continue
    const attack = isScriptPath(text) ? (await readScriptFile(text)).attack : parseAttack(text)
    if (attack.isRushing) firstSenders.push(peer)
  }
  return members.map((member) => (member.attack === undefined ? { ...member, firstSenders } : member))
}

/** Returns the attacks as the members need to know them; undefined if nobody attacks. */
export function rehearsedAttacks(members: readonly RehearsalMember[]): RehearsedAttacks | undefined {
  const entries = members.flatMap(({ peer, attack }) =>
    attack === undefined ? [] : [[peer, isScriptPath(attack) ? null : attack] as const],
  )
  return entries.length === 0 ? undefined : Object.fromEntries(entries)
}

/** Returns the settings with `members` in place of any peers that they name. Only these members may join. */
export function withMembers(
  { settings, protocol }: ResolvedSwarm,
  members: readonly RehearsalMember[],
): SwarmSettings {
  const peers = members.map(({ peer }) => peer)
  const roles = Object.fromEntries(protocol.servers.map((role) => [role, peersWithRole(members, role)]))
  const { evaluators, ...membership } = settings.membership
  const sizes = membership.sizes && sizesByNumber(membership.sizes, members)
  return {
    ...settings,
    membership: { ...membership, policy: 'listed', peers, roles, ...(sizes && { sizes }) },
  }
}

/** Nothing links a real site's id to a `--dataset`, so site k takes the k-th entry. */
function sizesByNumber(
  listed: Readonly<Record<PeerId, number>>,
  members: readonly RehearsalMember[],
): Record<PeerId, number> {
  const sizes: Record<PeerId, number> = {}
  for (const { peer, number } of members) {
    const size = Object.values(listed)[number - 1]
    if (size !== undefined) sizes[peer] = size
  }
  return sizes
}

/** Returns a line that lets the user check which site gets which size; none without `membership.sizes`. */
export function listedSizeLines({ membership: { sizes = {} } }: SwarmSettings): string[] {
  const dealt = Object.values(sizes).map((size, i) => `member ${i + 1} has ${size}`)
  if (dealt.length === 0) return []
  return [`note: membership.sizes must have the order of --dataset: ${dealt.join(', ')}.`]
}

export interface AttackFlags {
  /** The attacks, separated by commas. If there are fewer attacks than attackers, the last attack is repeated. */
  readonly attack?: string
  /** The number of attackers. @default one for each attack */
  readonly byzantine?: number
}

/**
 * Returns the attack of each attacker, among `n` members that train.
 *
 * @throws ATTACK_UNKNOWN, ATTACK_BAD_PARAMETER, COMMAND_BAD_OPTION
 */
export function attacksOfMembers({ attack, byzantine }: AttackFlags, n: number): string[] {
  const attacks = attack === undefined ? [] : splitAttacks(attack)
  for (const text of attacks) if (!isScriptPath(text)) parseAttack(text)
  const count = byzantine ?? attacks.length
  const wrong = (option: string, value: string | number, allowed: string) =>
    commandError({ code: 'COMMAND_BAD_OPTION', option, value: `${value}`, allowed })
  if (count > 0 && attacks.length === 0) throw wrong('--byzantine', count, '0 without --attack')
  if (count < n) return forEachAttacker(attacks, count)
  if (byzantine !== undefined)
    throw wrong('--byzantine', count, `below the number of members that train, ${n}`)
  throw wrong('--attack', attacks.join(), `a list of fewer attacks than the ${n} members that train`)
}
