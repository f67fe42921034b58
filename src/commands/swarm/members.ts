/** `medoid members`: lists the members of a running swarm, or casts a vote for a change of its roster. */

import { daemonError } from '../../daemon/errors.ts'
import { askChange, askStatus, askWithdrawal, type ChangeAnswer } from '../../daemon/status/control-socket.ts'
import type { DaemonStatus } from '../../daemon/status/status.ts'
import { isPeerId } from '../../peer/identity.ts'
import type { Proposal } from '../../peer/membership/roster-change.ts'
import { medoidCommand } from '../../util/shell-command.ts'
import { stateRoot } from '../shared/choices.ts'
import { commandError } from '../shared/errors.ts'
import { statusesUnder } from './status.ts'

export interface MembersFlags {
  /** The peer's state directory. May be omitted if exactly one peer under `.medoid` is running. */
  readonly data?: string
  readonly outsideProof: boolean
  readonly json: boolean
}

/**
 * Lists the members, votes for a change of the roster, or withdraws a vote.
 *
 * @param words the command's arguments: `add NEW`, `remove OLD`, `replace OLD NEW` or `withdraw ID`. Empty to list the
 *   members
 */
export async function members(
  words: readonly string[],
  flags: MembersFlags,
  print: (line: string) => void,
): Promise<void> {
  const show = (value: unknown, lines: readonly string[]) => {
    for (const line of flags.json ? [JSON.stringify(value)] : lines) print(line)
  }
  const [action, id = ''] = words
  const isWithdrawal = action === 'withdraw' && words.length === 2
  const proposal = action === undefined || isWithdrawal ? undefined : parseProposal(words)
  const data = flags.data ?? (await onlyRunningPeer())
  if (proposal !== undefined) {
    const answer = await askChange(data, proposal, flags)
    show(answer, formatAnswer(answer, data))
  } else if (isWithdrawal) {
    await askWithdrawal(data, id)
    show({ id }, ['withdrawn; a member that has kept the signature can still use it'])
  } else {
    const status = await askStatus(data)
    show({ f: status.swarm.f, members: status.members, ...status.roster }, formatMembers(status))
  }
}

function parseProposal([action, ...peers]: readonly string[]): Proposal {
  const [first, second] = peers
  const forms: Record<string, Proposal> = {
    'add 1': { in: first },
    'remove 1': { out: first },
    'replace 2': { out: first, in: second },
  }
  const proposal = forms[`${action} ${peers.length}`]
  const wrong = peers.find((peer) => !isPeerId(peer))
  if (proposal !== undefined && wrong === undefined) return proposal
  const reason =
    proposal === undefined
      ? `"${[action, ...peers].join(' ')}" is none of add NEW, remove OLD, replace OLD NEW and withdraw ID`
      : `"${wrong}" is not a peer id, which starts with 12D3KooW and has 52 characters`
  throw daemonError({ code: 'DAEMON_BAD_CHANGE', reason })
}

async function onlyRunningPeer(): Promise<string> {
  const directories = (await statusesUnder(stateRoot)).map(([data]) => data)
  const [data] = directories
  if (data === undefined) throw daemonError({ code: 'DAEMON_NOT_RUNNING', data: stateRoot })
  if (directories.length > 1) throw commandError({ code: 'COMMAND_SEVERAL_PEERS', directories })
  return data
}

function formatAnswer({ id, standing, isDecided, signed, needed }: ChangeAnswer, data: string): string[] {
  const proof = `the new roster: ${standing}`
  if (isDecided) return [proof, 'decided: it holds from now on']
  return [
    proof,
    `${signed} of ${needed} members want this; run the same command at ${needed - signed} more`,
    `to take this vote back: ${medoidCommand('members', 'withdraw', id, '--data', data)}`,
  ]
}

function formatMembers({ members, roster, swarm, doing }: DaemonStatus): string[] {
  if (members.length === 0) return [`there is no roster yet; ${doing}`]
  const rows = members.map(({ peer, role, self, connected, lastHeardStep }) =>
    [
      peer,
      role,
      ...(roster === undefined ? [] : [`share ${roster.shares[peer] ?? '-'}`]),
      self ? 'this peer' : connected ? 'connected' : 'away     ',
      lastHeardStep === 0 ? 'not heard yet' : `heard in step ${lastHeardStep}`,
      ...(roster?.equivocators.includes(peer) ? ['proven to equivocate'] : []),
    ].join('  '),
  )
  const bound = `${swarm.f} of ${swarm.n} members may attack`
  if (roster === undefined) return [...rows, `${bound}; the members of a run of ${swarm.protocol} are fixed`]
  const votes = roster.proposals.map(
    (one) => `${one.id}  ${one.signers.length} of ${roster.needed} members want: ${commandFor(one)}`,
  )
  return [...rows, `${bound}; a change needs ${roster.needed} votes`, ...votes]
}

function commandFor({ out, in: peer }: Proposal): string {
  const action = out === undefined ? 'add' : peer === undefined ? 'remove' : 'replace'
  return medoidCommand('members', action, ...[out, peer].filter((word) => word !== undefined))
}
