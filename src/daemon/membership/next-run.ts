/**
 * The swarm that continues a finished run. Every member derives the same settings from its own state directory, and
 * starts from its own last checkpoint, as after a power cut. So the founder can change neither the model nor the roster.
 */
import type { Member, PeerId } from '../../messaging/mesh.ts'
import { isPeerId } from '../../peer/identity.ts'
import { swarmIdOf } from '../../peer/membership/swarm-document.ts'
import { canReturn } from '../../protocols/recovery-method.ts'
import { resizeSwarm } from '../../settings/swarm-file/resize-swarm.ts'
import { type ResolvedSwarm, resolveUncheckedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import { medoidCommand } from '../../util/shell-command.ts'
import { daemonError } from '../errors.ts'
import { stateError } from '../state/errors.ts'
import { readRoster } from '../state/run-state.ts'
import type { StoredMembership } from '../state/state-directory.ts'
import { readNames, withNames } from './member-names.ts'
import { membersByShare, numberedMembers } from './member-number.ts'

export interface NextRunChoice {
  /** The number of rounds of both runs together. */
  readonly rounds: number
  readonly add?: readonly string[]
  readonly drop?: readonly string[]
  readonly outsideProof: boolean
}

/** Returns the swarm as its founder signed it, but with the steps that it has taken if it ended early. */
export async function readTakenRun(data: string, membership: StoredMembership): Promise<ResolvedSwarm> {
  const { swarm, sized } = await readRoster(data, membership)
  return { ...swarm, settings: { ...swarm.settings, training: sized.settings.training } }
}

export const peerNamed = (word: string, names: ReadonlyMap<PeerId, string>): PeerId =>
  [...names].find(([, name]) => name === word.normalize('NFC'))?.[0] ?? word

/** Whether the stored run began with all members of `add`, and with none of `drop`. */
export async function beganWith(
  data: string,
  membership: StoredMembership,
  { add = [], drop = [] }: Pick<NextRunChoice, 'add' | 'drop'>,
): Promise<boolean> {
  const { swarm, history } = await readRoster(data, membership)
  const names = await readNames(data, swarm.settings, membership, history)
  const first = new Set(membership.signed.roster.members.map(({ peer }) => peer))
  return add.every((peer) => first.has(peer)) && !drop.some((word) => first.has(peerNamed(word, names)))
}

/**
 * Returns the next swarm, and its founder: the remaining member with the lowest number, if possible one that trains.
 *
 * The swarm has a new id and a closed list of members, but keeps its classes and categories. A member that passes
 * another number of rounds derives another id, gets PEER_WRONG_SWARM, and may try again. One that has missed the end of
 * the run starts from the median of the others' models.
 *
 * @throws DAEMON_CANNOT_CONTINUE, DAEMON_WEAKER_ROSTER, SWARM_*
 */
export async function planNextRun(
  data: string,
  membership: StoredMembership,
  { rounds, add = [], drop: dropped = [], outsideProof }: NextRunChoice,
): Promise<{ readonly swarm: ResolvedSwarm; readonly founder: PeerId }> {
  const { swarm, sized, history } = await readRoster(data, membership)
  const { settings, protocol } = swarm
  const { members, removed } = history.current
  const refuse = (reason: string) => stateError({ code: 'DAEMON_CANNOT_CONTINUE', data, reason })
  const anew = `Start a new swarm from its model: ${medoidCommand('init', 'next.yaml', '--from', data)}`
  const step = sized.settings.training.steps
  if (!canReturn(swarm)) throw refuse(`the protocol ${protocol.text} cannot resume. ${anew}`)
  if (rounds <= step)
    throw refuse(
      `it has ${step} rounds, and --rounds counts these too. For ${rounds} more, pass --rounds ${step + rounds}`,
    )
  const names = await readNames(data, settings, membership, history)
  const drop = dropped.map((word) => peerNamed(word, names))
  for (const peer of drop)
    if (members.find((member) => member.peer === peer)?.role !== protocol.trainer)
      throw refuse(
        `--drop names ${peer}, which is not a member that trains. The members are ${members.map((one) => withNames(one.peer, names)).join(', ')}`,
      )
  for (const peer of add)
    if (!isPeerId(peer) || removed.has(peer) || members.some((member) => member.peer === peer))
      throw refuse(`--add names ${peer}. Name the id of a new key, as medoid key prints it`)
  const kept = members.filter(({ peer }) => !drop.includes(peer))
  const added = [...new Set(add)].sort()
  const current = { ...membership, changes: history.changes }
  const changes = [...drop.map((out) => ({ out })), ...added.map((peer) => ({ in: peer }))]
  const peers = membersByShare(current, changes).filter((peer) => peer !== undefined)
  const n = peers.length - protocol.servers.length
  const numbered = [...new Set([...numberedMembers(current), ...added])]
  const candidates = numbered.filter((peer) => kept.some((member) => member.peer === peer))
  const founder = candidates.find((peer) => !settings.membership.evaluators?.includes(peer)) ?? candidates[0]
  if (founder === undefined || n < 1) throw refuse(`no member would be left. ${anew}`)
  const { f, membership: remaining } = resizeSwarm(swarm, n, [...removed.keys(), ...drop]).settings
  if (f < sized.settings.f && !outsideProof)
    throw daemonError({ code: 'DAEMON_WEAKER_ROSTER', n, f, before: sized.settings.f })
  // A new member needs the model from f + 1 honest members, and takes none from an evaluator.
  const sources = kept.filter(({ peer }) => !remaining.evaluators?.includes(peer)).length
  if (added.length > 0 && sources < 2 * f + 1)
    throw refuse(`new members need the model from ${2 * f + 1} earlier ones, and ${sources} stay. ${anew}`)
  const roles = serverRoles(kept, protocol)
  const next = resolveUncheckedSwarm({
    ...{ ...settings, n, f, training: { ...settings.training, steps: rounds } },
    membership: { ...remaining, policy: 'listed', peers, roles },
    continues: {
      swarm: swarmIdOf(membership.document),
      run: membership.signed.roster.run,
      step,
      members: numbered,
    },
  })
  return { swarm: next, founder }
}

/** Returns the setting `membership.roles` that keeps the servers among `members` in their roles. */
export function serverRoles(
  members: readonly Member[],
  { trainer }: ResolvedSwarm['protocol'],
): Record<string, PeerId[]> {
  const servers = Map.groupBy(
    members.filter(({ role }) => role !== trainer),
    ({ role }) => role,
  )
  return Object.fromEntries([...servers].map(([role, all]) => [role, all.map(({ peer }) => peer)]))
}
