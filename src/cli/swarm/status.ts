/** `medoid status`: shows the status of the peers that run on this machine, or else their last one. */

import { existsSync, readdirSync } from 'node:fs'
import { hostname } from 'node:os'
import { join } from 'node:path'
import { shortStanding } from '../../agreement/standing-text.ts'
import { daemonError } from '../../daemon/errors.ts'
import { unreadableRuns } from '../../daemon/history/last-run.ts'
import { findModelFiles } from '../../daemon/history/model-files.ts'
import { recentDirectories } from '../../daemon/history/page.ts'
import { readRunState } from '../../daemon/state/run-state.ts'
import { isInUse, readLockHolder } from '../../daemon/state/state-directory.ts'
import { askStatus, explainSilence } from '../../daemon/status/control-socket.ts'
import { formatInvitation } from '../../peer/network/invitation.ts'
import { foldFaults, viewMembers } from '../../results/dashboard/attention.ts'
import { labelCheckText } from '../../results/dashboard/label-check-text.ts'
import { isSummarised, listMembers, maxListedMembers } from '../../results/dashboard/large-swarm.ts'
import { withLatestSpending } from '../../results/dashboard/latest-spending.ts'
import {
  countTimes,
  type MemberView,
  namesIn,
  viewFormerMembers,
  vouchText,
} from '../../results/dashboard/member-view.ts'
import { missingNotes, missingSentences } from '../../results/dashboard/missing-text.ts'
import { privacyText } from '../../results/dashboard/privacy-text.ts'
import {
  describeActivity,
  evaluationText,
  patienceText,
  roundLimitText,
  swarmLine,
} from '../../results/dashboard/progress-line.ts'
import { comparedModelLines, scoreLines } from '../../results/dashboard/scores/score-lines.ts'
import type { DaemonStatus } from '../../results/status/status.ts'
import { stateRoot } from '../../settings/choices.ts'
import { type CodedError, isCodedError, printable } from '../../util/coded-error.ts'
import { describeMisses, describeModel, formatBytes, formatDuration, shownStep } from '../../util/format.ts'
import { underLabel } from '../../util/terminal/terminal.ts'
import { printEarlierRuns } from '../shared/earlier-runs.ts'
import { concernLines, countMembers, foldWarnings } from '../shared/member-summary.ts'
import { attendanceLines, endingLines, siteResultLines } from '../shared/peer-lines.ts'
import type { Shown, ShownStatus } from './shown-status.ts'
import { rehearsedStatuses } from './status-rehearsal.ts'
import { asksForScores, type ScoreFlags, showScores } from './status-scores.ts'

export interface StatusFlags extends ScoreFlags {
  /** The state directory of one peer. @default all peers under `.medoid` */
  readonly data?: string
  readonly json: boolean
  /** Whether to list every member of a large swarm. */
  readonly all?: boolean
}

export async function status(flags: StatusFlags, print: (line: string) => void): Promise<void> {
  if (asksForScores(flags)) return showScores(flags, print)
  const { data, json, all } = flags
  const answers = data === undefined ? await answersUnder(stateRoot) : await statusIn(data)
  const shown: Shown[] = []
  for (const [directory, status] of answers)
    shown.push([directory, { ...status, models: await findModelFiles(directory, status) }])
  if (shown.length === 0) shown.push(...(await rehearsedIn(data)))
  const isRunning =
    shown.some(([, { ended }]) => ended === undefined) || (data === undefined && shown.length > 0)
  const ended = shown.length > 0 ? [] : data === undefined ? recentDirectories() : [data]
  for (const directory of ended) {
    const status = await recordedStatus(directory)
    // Only the latest swarm counts, so that an earlier success hides no failure.
    if (status && status.swarm.id === (shown[0]?.[1] ?? status).swarm.id) shown.push([directory, status])
  }
  for (const [directory, status] of shown) {
    if (!json) for (const line of formatStatus(directory, status, all)) print(line)
    else if (isRunning || status.ended === 'finished' || status.ended === 'failed')
      print(JSON.stringify(status))
  }
  // A peer that has failed, or has stopped before the end of its run, needs its operator.
  const ends = shown.map(([, status]) => status.ended)
  if (isRunning || (ends.includes('finished') && !ends.includes('failed'))) return
  if (!json) await printEarlierRuns(data, print)
  throw (await findSilent(ended)) ?? daemonError({ code: 'DAEMON_NOT_RUNNING', data: data ?? stateRoot })
}

/** A rehearsal that has ended must be named by `--data`, so that it never passes for a real run. */
async function rehearsedIn(data: string | undefined): Promise<Shown[]> {
  if (data !== undefined) return rehearsedStatuses(data, true)
  // A damaged record of a rehearsal must not hide the status of a real run.
  const found = recentDirectories().map((directory) => rehearsedStatuses(directory, false).catch(() => []))
  return (await Promise.all(found)).flat()
}

/** Returns the status of the peer in `data`, whether it runs or not, without the messages that may quote its data. */
export async function latestStatus(data: string): Promise<ShownStatus | undefined> {
  const [running] = await statusIn(data).catch(() => [])
  const status = running?.[1] ?? (await recordedStatus(data))
  if (status === undefined) return undefined
  const { failure, warnings } = status
  const blank = ({ code }: { readonly code: string }) => ({ code, message: code })
  return {
    ...status,
    ...(failure && { failure: blank(failure) }),
    ...(warnings && { warnings: warnings.map(blank) }),
  }
}

async function recordedStatus(data: string): Promise<ShownStatus | undefined> {
  const { lastStart } = await readRunState(data)
  if (lastStart instanceof Error) throw unreadableRuns(data, lastStart)
  if (lastStart?.peer.status === undefined) return undefined
  const { status, verdict, choice } = lastStart.peer
  const { ended } = lastStart
  const mayRun = (await findSilent([data])) !== undefined && (ended === 'stopped' || isInUse(data))
  const shown: ShownStatus = {
    ...status,
    ended: mayRun ? 'unknown' : ended,
    verdictText: verdict?.sentence,
    choice,
    models: await findModelFiles(data, status),
  }
  return ended === 'stopped' ? withLatestSpending(shown) : shown
}

/** Of directories whose peers have not answered, explains the first whose peer may run all the same. */
async function findSilent(directories: readonly string[]): Promise<CodedError | undefined> {
  for (const data of directories) {
    const holder = await readLockHolder(data)
    const error = holder && explainSilence(data, holder)
    if (error !== undefined) return error
  }
  return undefined
}

type Answer = readonly [data: string, status: DaemonStatus]

/**
 * Returns the state directories of all running peers, with their statuses.
 *
 * @throws the error of `explainSilence` if none answers, but one may run out of reach
 */
export async function statusesUnder(root: string): Promise<Answer[]> {
  const found = await answersUnder(root)
  const silent = found.length === 0 && (await findSilent(directoriesIn(root)))
  if (silent) throw silent
  return found
}

const directoriesIn = (root: string) =>
  (existsSync(root) ? readdirSync(root) : []).sort().map((name) => join(root, name))

const answersUnder = async (root: string) => (await Promise.all(directoriesIn(root).map(statusIn))).flat()

async function statusIn(data: string): Promise<Answer[]> {
  try {
    return [[data, await askStatus(data)]]
  } catch (error) {
    const { host = hostname() } = (await readLockHolder(data)) ?? {}
    if (isCodedError(error, 'DAEMON_NOT_RUNNING') || host !== hostname()) return []
    throw error
  }
}

/** @param all whether to list every member, even those of a large swarm */
export function formatStatus(directory: string, status: ShownStatus, all = false): string[] {
  const { swarm, faults, evaluation, gradient, model, times, datagrams, privacy } = status
  const nameOf = namesIn(status)
  const isLarge = isSummarised(swarm)
  const isBrief = isLarge && !all
  const total = times.compute + times.network + times.rule + times.waiting
  const share = (ms: number) => `${total === 0 ? 0 : Math.round((100 * ms) / total)} %`
  const megabytes = (bytes: number) => `${(bytes / 1e6).toFixed(1)} MB`
  const spread = (name: string, value: DaemonStatus['model']) =>
    value === undefined ? [] : [`${name.padEnd(10)} spread ${spreadText(value)}`]
  const { ended, failure, warnings = [] } = status
  const life = ended === 'unknown' ? 'out of reach; as last recorded' : (ended ?? `process ${status.pid}`)
  const oneLine = (message: string) => printable(message.replaceAll('\n', ' '), message.length)
  const messages = isBrief ? foldWarnings(status) : warnings.map(({ message }) => message)
  return [
    `peer       ${status.peer} (${life}, in ${directory})`,
    ...(status.isRehearsed ? ['rehearsal  all members are on this machine'] : []),
    ...(failure ? [`failure    ${oneLine(failure.message)}`] : []),
    ...messages.map((message) => `warning    ${oneLine(message)}`),
    ...(status.names?.[status.peer] === undefined ? [] : [`name       ${nameOf(status.peer)}`]),
    `swarm      ${swarm.name} ${swarm.id}`,
    `settings   ${swarmLine(swarm)}, ${describeModel(swarm.model)}`,
    ...((status.role ?? 'peer') === 'peer' ? [] : [`role       ${status.role}`]),
    ...attendanceLines(status, 'absent     ', isBrief),
    ...underLabel('missing    ', missingSentences(missingNotes(status))),
    `proof      ${shortStanding(status.standing, status.outsideProof)}`,
    ...(privacy ? [`privacy    ${privacyText(privacy)}`, `ledger     ${privacy.ledger}`] : []),
    ...(status.isSpendingUnconfirmed
      ? ['           that ledger is missing, damaged or outdated here, so more may have been spent']
      : []),
    ...(status.attack === undefined ? [] : [`attack     ${status.attack}`]),
    `round      ${shownStep(status)} of ${swarm.steps}: ${ended === 'finished' || ended === 'failed' ? 'done' : `${status.phase}, ${describeActivity(status)}`}`,
    ...endingLines(status, 'ended      '),
    ...(isLarge ? overviewLines(status, all) : []),
    ...(status.stallAdvice === undefined ? [] : [`pause      ${status.stallAdvice}`]),
    ...(status.roundLimit === undefined ? [] : [`limit      ${roundLimitText(status)}`]),
    ...(status.patience === undefined ? [] : [`patience   ${patienceText(status)}`]),
    ...(status.backend === undefined ? [] : [`backend    ${status.backend}`]),
    ...(status.gpu === undefined ? [] : [`gpu        ${status.gpu}`]),
    ...(status.scriptDevice === undefined ? [] : [`device     ${status.scriptDevice}`]),
    ...(status.notUsed ?? []).map(({ engine, reason }) => `not used   ${engine}: ${reason}`),
    ...spread('gradients', gradient),
    ...spread('models', model),
    ...(evaluation === undefined
      ? []
      : [
          `measured   ${evaluationText(evaluation)} at round ${shownStep({ ...status, step: evaluation.step })}${evaluation.samples === 0 ? '' : `, on ${evaluation.samples} samples`}`,
        ]),
    ...(evaluation?.common === undefined
      ? []
      : [`common     ${evaluationText(evaluation.common)} on ${evaluation.common.samples} samples`]),
    ...(status.labelCheck ? [`labels     ${labelCheckText(status.labelCheck)}`] : []),
    ...siteResultLines(status, 'results    ', isBrief),
    ...scoreLines(status.pooledScores, { label: 'scores     ', isBrief }),
    ...comparedModelLines(status.pooledScores, status.comparisons, { label: 'compare    ', isBrief }),
    ...(status.record === undefined
      ? []
      : [`record     ${status.record.path}: ${vouchText(status.record, nameOf, isBrief)}`]),
    ...(status.verdictText === undefined ? [] : [`verdict    ${status.verdictText}`]),
    ...modelLines(status),
    `time       compute ${share(times.compute)}, network ${share(times.network)}, rule ${share(times.rule)}, waiting ${share(times.waiting)}`,
    `exchanges  ${status.unprovenRounds} beyond the proof, ${status.fallbackRounds} by trimmed mean instead of the rule; ${status.refusedSteps} rounds left the model unchanged`,
    ...shrinkingLines(status),
    `traffic    ${megabytes(status.bytesIn)} in, ${megabytes(status.bytesOut)} out; memory ${megabytes(status.rssBytes)}`,
    ...(datagrams === undefined
      ? []
      : [
          `datagrams  ${datagrams.sent} sent, ${datagrams.taken} taken, ${Object.values(datagrams.dropped).reduce((sum, count) => sum + count, 0)} dropped`,
        ]),
    ...(isBrief ? [] : everyMemberLines(status)),
    ...(status.ended || status.isRehearsed ? [] : invitationText(status)),
    ...(isBrief ? foldFaults(status) : faults.map((fault) => ({ ...fault, who: nameOf(fault.peer) }))).map(
      ({ who, code, count, message, evidence }) =>
        `fault      ${code} by ${who}, ${countTimes(count)}: ${message}${evidence === undefined ? '' : `; ${evidence}`}`,
    ),
    ...(isBrief ? ['more       --all lists every member, result, warning and fault'] : []),
    '',
  ]
}

function modelLines({ models, choice }: ShownStatus): string[] {
  if (models === undefined) return []
  const { global, personalised } = models
  return [
    `model      ${global}`,
    ...(personalised === undefined ? [] : [`           personalised: ${personalised}`]),
    ...(choice && models[choice.model] ? [`use        The ${choice.model} model. ${choice.reason}`] : []),
  ]
}

/** Says how many members a large swarm has, and which of them need attention. */
function overviewLines(status: DaemonStatus, all: boolean): string[] {
  const { members, waitingFor, stalled, phase } = status
  const most = all ? Number.POSITIVE_INFINITY : maxListedMembers
  const isWaiting = waitingFor.length > 3 && (stalled || phase === 'admission')
  return [
    ...(isWaiting ? [`awaited    ${listMembers(waitingFor.map(namesIn(status)), most)}`] : []),
    ...(members.length === 0 ? [] : [`members    ${countMembers(status)}`]),
    ...underLabel('attention  ', concernLines(status, most)),
  ]
}

function everyMemberLines(status: DaemonStatus): string[] {
  const nameOf = namesIn(status)
  return [
    ...viewMembers(status).flatMap((member) =>
      memberLines(member, status.waitingFor.includes(member.peer), nameOf),
    ),
    ...viewFormerMembers({ observer: status, nameOf }).flatMap((member) =>
      memberLines(member, false, nameOf),
    ),
  ]
}

/**
 * Describes a member in up to two lines, with the same facts as the browser page of `medoid open`:
 * 1. the member's role, state and connection;
 * 2. details, such as how often the rule ignored the member's vectors, and how many bytes were exchanged with it.
 */
function memberLines(member: MemberView, isAwaited: boolean, nameOf: (peer: string) => string): string[] {
  const { name, role, self, connected, state, lastHeardStep, missed } = member
  const { size, missedBy, influence, history, published, bytesIn, bytesOut = 0, waitedMs = 0 } = member
  const details = [
    size && `size ${size.toLocaleString('en')}`,
    history &&
      `ignored in ${history.ignored} of ${history.ignored + history.counted} rounds since this member started`,
    missedBy && `missed rounds (${describeMisses(missedBy)})`,
    waitedMs >= 1000 && `waited for ${formatDuration(waitedMs)} in all`,
    influence?.weight !== undefined &&
      `weight ${(100 * influence.weight).toFixed(influence.weight > 0 && influence.weight < 0.01 ? 1 : 0)} %`,
    influence && `distance ${influence.distance.toFixed(1)}`,
    bytesIn !== undefined && `${formatBytes(bytesIn)} in, ${formatBytes(bytesOut)} out`,
    published && `reports ${evaluationText(published)}`,
    isAwaited && member.patienceLeftMs === undefined && 'awaited',
    ...member.waits,
    ...member.remarks,
  ].filter(Boolean)
  const work = member.evaluatesOnly ? '' : `, last heard at round ${lastHeardStep}, missed ${missed}`
  return [
    `member     ${name} ${role === 'peer' ? '' : `${role}, `}${self ? 'this member' : state}${work}${connected ? linkText(member, nameOf) : ''}`,
    ...(details.length === 0 ? [] : [`           ${details.join(', ')}`]),
  ]
}

/**
 * Formats the invitation to this peer's swarm. It lists the addresses of this peer and of the members that are directly
 * connected to it.
 */
function invitationText({ swarm, addresses, members }: DaemonStatus): string[] {
  const others = members.filter(({ connected, route }) => connected && route === 'direct')
  const invitation = formatInvitation(swarm.id, [
    addresses,
    ...others.map((member) => member.addresses ?? []),
  ])
  return invitation === undefined ? [] : [`invitation ${invitation}`]
}

/** Says how a member is reached, for example `; relayed by 4kT9xw, round trip 31 ms, 0 % of probes lost`. */
function linkText(
  { route, relay, transport, roundTripMs, loss = 0 }: Partial<DaemonStatus['members'][number]>,
  nameOf: (peer: string) => string,
): string {
  if (route === undefined) return ''
  const by = relay === undefined ? '' : ` by ${nameOf(relay)}`
  const over = transport === 'websocket' ? ' over WebSocket' : ''
  const roundTrip = roundTripMs === undefined ? '' : `, round trip ${roundTripMs} ms`
  return `; ${route}${by}${over}${roundTrip}, ${Math.round(100 * loss)} % of probes lost`
}

/** Formats how far apart the members' vectors were in the first exchange and, if there were several, in the last. */
function spreadText({ before, after, unproven, exchanges }: NonNullable<DaemonStatus['model']>): string {
  const spreads = [before, ...(after === undefined ? [] : [after])].map((spread) => spread.toPrecision(3))
  const noun = exchanges.length === 1 ? 'exchange' : 'exchanges'
  const label = unproven === 0 ? [] : [`a member was late in ${unproven} of ${exchanges.length} ${noun}`]
  return [spreads.join(' -> '), ...label].join(', ')
}

/**
 * Returns a line that says how often repeated rounds of aggregation failed to bring the members' vectors closer
 * together. Returns no line if this was never measured.
 */
function shrinkingLines({ measuredAgreements, unshrunkAgreements }: DaemonStatus): string[] {
  if (measuredAgreements === 0) return []
  return [
    `shrinking  ${unshrunkAgreements} of ${measuredAgreements} agreements of several rounds did not shrink the spread`,
  ]
}
