/** `medoid members`: lists the members of a running swarm, or casts a vote on its roster, its patience or its end. */

import { join } from 'node:path'
import { shortStanding } from '../../agreement/standing-text.ts'
import { daemonError } from '../../daemon/errors.ts'
import { withNames } from '../../daemon/membership/member-names.ts'
import { parseRoundLimit } from '../../daemon/round-limit/durations.ts'
import {
  askChange,
  askEnd,
  askPatience,
  askRoundLimit,
  askStatus,
  askWithdrawal,
  type ChangeAnswer,
} from '../../daemon/status/control-socket.ts'
import { isPeerId } from '../../peer/identity.ts'
import { maxPatienceMs } from '../../peer/limits/notes.ts'
import type { Proposal } from '../../peer/membership/roster-change.ts'
import { findConcerns, viewMembers } from '../../results/dashboard/attention.ts'
import { isSummarised, maxListedMembers } from '../../results/dashboard/large-swarm.ts'
import { type MemberStatus, shortPeer } from '../../results/dashboard/member-view.ts'
import { patienceText, roundLimitText } from '../../results/dashboard/progress-line.ts'
import type { DaemonStatus } from '../../results/status/status.ts'
import { stateRoot, studyDirectory } from '../../settings/choices.ts'
import { parseDuration } from '../../settings/duration.ts'
import { isStudyDirectory } from '../../study/study-directory.ts'
import { CodedError } from '../../util/coded-error.ts'
import { commandError } from '../../util/command-errors.ts'
import { formatDuration } from '../../util/format.ts'
import { medoidCommand } from '../../util/shell-command.ts'
import { describeNeededVotes } from '../shared/describe-votes.ts'
import { countMembers } from '../shared/member-summary.ts'
import { statusesUnder } from './status.ts'

export interface MembersFlags {
  /** The peer's state directory. May be omitted if exactly one peer under `.medoid` is running. */
  readonly data?: string
  readonly outsideProof: boolean
  readonly json: boolean
  /** Whether to list every member of a large swarm. */
  readonly all?: boolean
}

/**
 * Lists the members, votes for a change of the roster, or withdraws a vote.
 *
 * @param words the command's arguments: `add NEW`, `remove OLD`, `replace OLD NEW`, `withdraw ID`,
 *   `round-limit TIME`, `patience TIME`, `end` or `withdraw end`. Empty to list the members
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
  const isOnEnd = /^(?:withdraw )?end$/.test(words.join(' '))
  const patienceMs = action === 'patience' ? parsePatience(words.slice(1).join(' ')) : undefined
  const limitMs = action === 'round-limit' ? parseLimitVote(words.slice(1).join(' ')) : undefined
  const proposal =
    action === undefined || patienceMs !== undefined || limitMs !== undefined || isWithdrawal || isOnEnd
      ? undefined
      : parseProposal(words)
  const data = flags.data ?? (await onlyRunningPeer(words))
  if (isStudyDirectory(data)) throw studyInstead(data, words)
  if (proposal !== undefined) {
    const status = await askStatus(data)
    const ids = Object.entries(proposal).map(([side, word]) => [side, findPeer(`${word}`, status)])
    const change = Object.fromEntries(ids)
    const answer = await askChange(data, change, flags)
    const resolved = withNames(
      ids.map((one) => one.join(' ')).join(', '),
      new Map(Object.entries(status.names ?? {})),
    )
    show({ ...answer, change }, [
      `the change: ${resolved}`,
      ...formatAnswer(answer, data),
      ...(answer.isDecided ? [] : replacementNotes(change, status, data)),
      ...studyNote(data, words),
    ])
  } else if (isOnEnd) {
    await askEnd(data, !isWithdrawal)
    const status = await askStatus(data)
    const undo = `to take this vote back: ${medoidCommand('members', 'withdraw', 'end', '--data', data)}`
    show(
      { voters: [], ...status.ending },
      isWithdrawal ? ['withdrawn', ...formatEnding(status)] : [...formatEnding(status), undo],
    )
  } else if (isWithdrawal) {
    await askWithdrawal(data, id)
    show({ id }, ['withdrawn; a member that has kept the signature can still use it'])
  } else if (limitMs !== undefined) {
    await askRoundLimit(data, limitMs ?? undefined)
    const status = await askStatus(data)
    show({ voteMs: limitMs, roundLimit: status.roundLimit }, formatRoundLimit(status, limitMs))
  } else if (patienceMs !== undefined) {
    await askPatience(data, patienceMs)
    const status = await askStatus(data)
    show({ voteMs: patienceMs, ...status.patience }, [
      ...formatPatience(status, patienceMs),
      ...(status.stallAdvice
        ? [`Waiting longer does not resume paused training. ${status.stallAdvice}`]
        : []),
    ])
  } else {
    const status = await askStatus(data)
    show({ f: status.swarm.f, members: status.members, ...status.roster, ending: status.ending }, [
      ...formatMembers(status, flags.all),
      ...formatEnding(status),
    ])
  }
}

/** Returns null for `auto`. */
function parsePatience(text: string): number | null {
  if (text === 'auto') return null
  const ms = parseDuration(text)
  if (ms <= maxPatienceMs) return ms
  const allowed = 'auto, or a time of at most 7d, such as 90s, 20min or 3h'
  throw commandError({ code: 'COMMAND_BAD_OPTION', option: 'patience', value: text, allowed })
}

/** Returns null for `auto`. */
function parseLimitVote(text: string): number | null {
  return text === 'auto' ? null : parseRoundLimit(text, 'round-limit')
}

function formatRoundLimit(status: DaemonStatus, ms: number | null): string[] {
  const { roundLimit, members, swarm } = status
  const now = `now ${roundLimitText(status)}`
  if (ms === null || ms === roundLimit?.ms) return [now]
  const votes = members.filter(({ roundLimitVoteMs }) => roundLimitVoteMs === ms).length
  const needed = `${swarm.f + 1} raise the limit, and ${members.length - swarm.f} lower it`
  return [now, `members that want ${formatDuration(ms)}: ${votes}; ${needed}`]
}

function formatPatience(status: DaemonStatus, ms: number | null): string[] {
  const now = `now ${status.roundLimit && !status.patience ? roundLimitText(status) : patienceText(status)}`
  if (ms === null || ms <= (status.patience?.leastMs ?? 0)) return [now]
  const votes = status.members.filter(({ patienceVoteMs = 0 }) => patienceVoteMs >= ms).length
  return [
    now,
    `members that want ${formatDuration(ms)} or more: ${votes}; run the same command at other members`,
  ]
}

function formatEnding({ ending }: DaemonStatus): string[] {
  if (ending === undefined) return []
  const { voters, needed, step } = ending
  if (step !== undefined) return [`decided: the run ends with round ${step}`]
  const count = `the end of the run has ${voters.length} of the ${needed} votes that it needs`
  const next = `run at ${needed - voters.length} more: ${medoidCommand('members', 'end')}`
  return [`${count}; ${voters.length < needed ? next : 'it ends after the current round'}`]
}

function parseProposal([action, ...peers]: readonly string[]): Proposal {
  const [first, second] = peers
  const forms: Record<string, Proposal> = {
    'add 1': { in: first },
    'remove 1': { out: first },
    'replace 2': { out: first, in: second },
  }
  const proposal = forms[`${action} ${peers.length}`]
  if (proposal !== undefined) return proposal
  const reason = `"${[action, ...peers].join(' ')}" is none of add NEW, remove OLD, replace OLD NEW, withdraw ID, round-limit TIME, patience TIME and end`
  throw daemonError({ code: 'DAEMON_BAD_CHANGE', reason })
}

/** Returns the id for a name, or for the six last characters that `medoid status` shows. */
function findPeer(word: string, { names = {}, members }: DaemonStatus): string {
  if (isPeerId(word)) return word
  const [peer, other] = new Set([
    ...Object.keys(names).filter((peer) => names[peer] === word.normalize('NFC')),
    ...members.map(({ peer }) => peer).filter((peer) => [word, `…${word}`].includes(shortPeer(peer))),
  ])
  if (peer !== undefined && other === undefined) return peer
  const reason =
    peer === undefined
      ? `"${word}" is not a peer id, which starts with 12D3KooW and has 52 characters, nor the name of a member`
      : `"${word}" fits both ${peer} and ${other}, so give the whole id`
  throw daemonError({ code: 'DAEMON_BAD_CHANGE', reason })
}

async function onlyRunningPeer(words: readonly string[]): Promise<string> {
  const directories = (await statusesUnder(stateRoot)).map(([data]) => data)
  const [data] = directories
  if (data === undefined && isStudyDirectory(studyDirectory)) throw studyInstead(studyDirectory, words)
  if (data === undefined) throw daemonError({ code: 'DAEMON_NOT_RUNNING', data: stateRoot })
  if (directories.length > 1) throw commandError({ code: 'COMMAND_SEVERAL_PEERS', directories })
  return data
}

const studyCommand = (data: string, words: readonly string[]): string =>
  medoidCommand(
    'study',
    'members',
    ...(/^(?:add|remove|replace|withdraw)$/.test(words[0] ?? '') ? words : []),
    '--data',
    data,
  )

function studyInstead(data: string, words: readonly string[]): Error {
  const sentence = `${data} holds a study. For its sites, run: ${studyCommand(data, words)}. For its current run, pass runs/NUMBER/state in that directory as --data.`
  return new CodedError({ code: 'DAEMON_NOT_RUNNING', data }, sentence)
}

function studyNote(data: string, words: readonly string[]): string[] {
  const study = join(data, '..', '..', '..')
  if (!isStudyDirectory(study)) return []
  return [`this changes only the current run. For the study's later runs: ${studyCommand(study, words)}`]
}

/** A new member is often meant to replace one that has failed, whose place `add` would keep. */
function replacementNotes({ out, in: added }: Proposal, status: DaemonStatus, data: string): string[] {
  if (out !== undefined || added === undefined) return []

  const away = status.members.filter(({ self, connected }) => !self && !connected)
  return away.map(({ peer, name = peer }) => {
    const replace = medoidCommand('members', 'replace', name, added, '--data', data)
    return `${name} is away, and stays a member. To replace it instead, take this vote back, and run: ${replace}`
  })
}

function formatAnswer(answer: ChangeAnswer, data: string): string[] {
  const { id, standing, outsideProof = true, isDecided, signed, needed } = answer
  const proof = `the new roster: ${shortStanding(standing, outsideProof)}`
  if (isDecided) return ['decided: it holds from now on', proof]
  return [
    describeNeededVotes(needed),
    `${signed} of ${needed} members want this; run the same command at ${needed - signed} more`,
    `to take this vote back: ${medoidCommand('members', 'withdraw', id, '--data', data)}`,
    proof,
  ]
}

/** @param all whether to list every member. Otherwise a large swarm gets rows for those that need attention */
export function formatMembers(status: DaemonStatus, all = false): string[] {
  const { members, names = {}, roster, swarm, doing } = status
  if (members.length === 0) return [`there is no roster yet; ${doing}`]
  const width = Math.max(...members.map(({ name = '' }) => name.length))
  const rowOf = ({
    peer,
    name = '',
    role,
    self,
    connected,
    lastHeardStep,
    patienceVoteMs,
    roundLimitVoteMs,
  }: MemberStatus) =>
    [
      peer,
      ...(width === 0 ? [] : [name.padEnd(width)]),
      ...(role === 'peer' ? [] : [role]),
      ...(roster === undefined ? [] : [describeShare(roster, peer)]),
      self ? 'this member' : connected ? 'connected' : 'away     ',
      lastHeardStep === 0 ? 'not heard yet' : `heard in round ${lastHeardStep}`,
      ...(roundLimitVoteMs === undefined
        ? []
        : [`votes for a round limit of ${formatDuration(roundLimitVoteMs)}`]),
      ...(patienceVoteMs === undefined ? [] : [`votes for a patience of ${formatDuration(patienceVoteMs)}`]),
      ...(roster?.equivocators.includes(peer) ? ['proven to equivocate'] : []),
    ].join('  ')
  const rows = isSummarised(swarm) && !all ? rowsOfConcern(status, rowOf) : members.map(rowOf)
  const bound = `${swarm.f} of ${swarm.n} members may attack`
  if (roster === undefined) return [...rows, `${bound}; the members of a run of ${swarm.protocol} are fixed`]
  const votes = roster.proposals.map(
    (one) => `${one.id}  ${one.signers.length} of ${roster.needed} members want: ${commandFor(one, names)}`,
  )
  return [...rows, `${bound}; a change needs ${roster.needed} votes`, ...votes]
}

/** Scripts count their partitions from 1, and in another order than built-in models count their shares. */
function describeShare({ shares, partitions }: NonNullable<DaemonStatus['roster']>, peer: string): string {
  return partitions === undefined ? `share ${shares[peer] ?? '-'}` : `partition ${partitions[peer] ?? '-'}`
}

function rowsOfConcern(status: DaemonStatus, rowOf: (member: MemberStatus) => string): string[] {
  const rows = findConcerns(viewMembers(status), status).flatMap(({ reason, members }) =>
    status.members
      .filter(({ peer }) => members.some((member) => member.peer === peer))
      .map((member) => `${rowOf(member)}  ${reason}`),
  )
  const unlisted =
    rows.length > maxListedMembers
      ? `${rows.length - maxListedMembers} more need attention`
      : 'the others need no attention'
  return [
    `members: ${countMembers(status)}`,
    ...rows.slice(0, maxListedMembers),
    `${rows.length === 0 ? 'no member needs attention' : unlisted}; --all lists every member`,
  ]
}

function commandFor({ out, in: peer }: Proposal, names: Readonly<Record<string, string>>): string {
  const action = out === undefined ? 'add' : peer === undefined ? 'remove' : 'replace'
  return medoidCommand(
    'members',
    action,
    ...[out, peer].flatMap((id) => (id === undefined ? [] : (names[id] ?? id))),
  )
}
