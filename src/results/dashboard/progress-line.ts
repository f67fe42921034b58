/** Short texts about a peer and its swarm, which `up`, `status` and the demo share. */

import { printable } from '../../util/coded-error.ts'
import { formatDuration, shownStep } from '../../util/format.ts'
import type { DaemonStatus, TestResult } from '../status/status.ts'
import { findConcerns, viewMembers } from './attention.ts'
import { isSummarised } from './large-swarm.ts'
import { listNames, namesIn } from './member-view.ts'

export function progressLine(status: DaemonStatus): string {
  const { phase, swarm, members, model, evaluation, faults, stalled } = status
  const count = faults.reduce((sum, { count }) => sum + count, 0)
  const step = phase === 'learning' ? `round ${shownStep(status)}/${swarm.steps}` : phase
  const activity = describeActivity(status)
  const advice = status.stallAdvice !== undefined && 'medoid status says how to go on'
  const connected = members.length > 0 && `${countConnected(status)}/${members.length} connected`
  const spread = model && `spread ${(model.after ?? model.before).toPrecision(3)}`
  const result =
    evaluation && `${evaluationText(evaluation, 1)} at round ${shownStep({ step: evaluation.step, swarm })}`
  const unproven =
    status.unprovenRounds > 0 &&
    `${status.unprovenRounds} ${status.unprovenRounds === 1 ? 'exchange' : 'exchanges'} lacked a late member's vector`
  const faultCount = count > 0 && `${count} faults`
  const join = (...parts: readonly unknown[]) => parts.filter(Boolean).join(' | ')
  if (!isSummarised(swarm))
    return join(step, activity, advice, connected, spread, result, unproven, faultCount)
  // A terminal cuts the line, and a large swarm always waits for somebody. So the names come last.
  if (stalled) return join(step, connected, advice, activity, result, unproven, faultCount)
  if (phase === 'admission') return join(step, activity, faultCount)
  const needy = findConcerns(viewMembers(status), status).flatMap(({ members }) => members).length
  const attention =
    phase === 'learning' && needy > 0 && `${needy} ${needy === 1 ? 'needs' : 'need'} attention`
  return join(step, connected, result, attention, unproven, faultCount, spread, activity)
}

const countConnected = ({ members }: DaemonStatus) => members.filter(({ connected }) => connected).length

/**
 * Returns a text that changes when a progress line is due at once. Undefined while members come and go anyway: until
 * all are ready, and after the end.
 */
function situationOf(status: DaemonStatus): string | undefined {
  const { phase, doing, stalled, members, faults, swarm } = status
  const isLarge = isSummarised(swarm)
  const connected = countConnected(status)
  // Among many members, one is always coming or going. That matters once more than f are away.
  const presence = isLarge ? members.length - connected > swarm.f : connected
  if (phase === 'learning') return `${[stalled, presence, faults.length > 0, keepsFailing(status)]}`
  if (phase !== 'admission' || !doing.includes(':')) return undefined
  // A line for each quarter of the members that has arrived.
  return isLarge ? doing.replace(/\d+/, (present) => `${Math.floor((4 * Number(present)) / swarm.n)}`) : doing
}

/** The shortest time between two progress lines that only show ordinary progress. */
export const progressPauseMs = 60_000

/**
 * Returns a function that tells whether a progress line is worth a line of its own. A change of the members or a stall
 * is shown at once, other progress once a minute, and an unchanged line never.
 */
export function progressFilter(): (status: DaemonStatus, nowMs: number) => boolean {
  let last = { situation: '', line: '', atMs: Number.NEGATIVE_INFINITY }
  return (status, atMs) => {
    const situation = situationOf(status) ?? last.situation
    const line = progressLine(status).replace(/; up to [^)]*/, '')
    if (line === last.line || (situation === last.situation && atMs - last.atMs < progressPauseMs))
      return false
    last = { situation, line, atMs }
    return true
  }
}

/**
 * Returns a function that gives a text such as `4 of 20: accuracy 0.9312` for the first result in each tenth of a run's
 * rounds. The closing lines have the last.
 */
export function resultReporter(): (
  evaluation: DaemonStatus['evaluation'],
  steps: number,
) => string | undefined {
  let lastTenth = 0
  return (evaluation, steps) => {
    if (evaluation === undefined || evaluation.step >= steps) return undefined
    const tenth = Math.floor((10 * evaluation.step) / steps)
    const result = evaluationText(evaluation)
    if (tenth <= lastTenth || result === notMeasured) return undefined
    lastTenth = tenth
    return `${evaluation.step} of ${steps}: ${result}`
  }
}

const notMeasured = 'not measured'

/**
 * Formats the most informative metric for this kind of model, such as `accuracy 0.9312`.
 *
 * @param most the largest number of a script's metrics to show
 */
export function evaluationText(result: TestResult, most?: number): string {
  const { accuracy, loss, samples, metrics = {}, fromScript } = result
  if (fromScript !== undefined) return scriptMetricsText(result, most)
  if (samples === 0) return notMeasured
  const { perplexity, meanAbsoluteError } = metrics
  if (perplexity !== undefined) return `perplexity ${perplexity.toPrecision(4)}`
  if (meanAbsoluteError !== undefined) return `mean absolute error ${meanAbsoluteError.toPrecision(4)}`
  if (accuracy !== null) return `accuracy ${accuracy.toFixed(4)}`
  return `loss ${loss?.toPrecision(4) ?? 'not finite'}`
}

/**
 * Formats all metrics of a training script, because only its author knows which of them matters. The two most usual
 * of the computed figures follow them.
 */
function scriptMetricsText(result: TestResult, most?: number): string {
  const { accuracy, loss, metrics, computed = {}, fromScript } = result
  const added = Object.entries(computed).filter(([name]) => name === 'accuracy' || name === 'auc')
  const texts = [...Object.entries({ accuracy, ...metrics, loss }), ...added].flatMap(([name, value]) =>
    value === null
      ? []
      : `${printable(name)} ${name === 'accuracy' ? value.toFixed(4) : value.toPrecision(4)}`,
  )
  if (texts.length === 0) return notMeasured
  return `${texts.slice(0, most).join(', ')}${fromScript === 'training' ? ' in training' : ''}`
}

const keepsFailing = ({ warnings = [] }: DaemonStatus) =>
  warnings.some(({ code }) => code === 'MODEL_TRAINER_KEEPS_FAILING')

/** Describes what the peer is doing, and which members it waits for. */
export function describeActivity(status: DaemonStatus): string {
  const { stalled, members } = status
  const doing = keepsFailing(status) ? 'the trainer keeps failing' : status.doing
  // A stored status may list the peer itself.
  const waitingFor = status.waitingFor.filter((peer) => peer !== status.peer)
  if (waitingFor.length === 0) return doing
  const who = listNames(waitingFor.map(namesIn(status)))
  const leftMs = Math.max(0, ...members.map(({ patienceLeftMs = 0 }) => patienceLeftMs))
  if (status.startsInMs !== undefined) {
    const left = formatDuration(status.startsInMs)
    return isSummarised(status.swarm)
      ? `${doing}; starts within ${left}, also without ${who}`
      : `${doing}, waiting for ${who} (the run starts in at most ${left})`
  }
  if (stalled) return `stalled, waiting for ${who}`
  if (leftMs > 0) return `${doing}, waiting for ${who} (still working; up to ${formatDuration(leftMs)})`
  const waitMs = status.wait?.leftMs ?? 0
  return `${doing}, waiting for ${who}${waitMs > 0 ? ` (up to ${formatDuration(waitMs)})` : ''}`
}

export function roundLimitText({ roundLimit, patience }: DaemonStatus): string {
  if (roundLimit === undefined) return 'no limit on training is in force'
  const unagreed = patience
    ? 'with the voted patience (members patience auto withdraws a vote)'
    : 'judging by the training times so far'
  const source = roundLimit.isAgreed ? 'as agreed' : unagreed
  return `a member may train for ${formatDuration(roundLimit.ms)} in a round, ${source}`
}

/** Says how much longer than the usual deadline this peer waits for a member that is still working. */
export function patienceText({ patience }: DaemonStatus): string {
  const { leastMs = 0, mostMs } = patience ?? {}
  if (leastMs === mostMs)
    return `a member that is still training gets ${formatDuration(leastMs)} more, by vote`
  const bounds = [
    ...(leastMs > 0 ? [`at least ${formatDuration(leastMs)}`] : []),
    ...(mostMs === undefined ? [] : [`at most ${formatDuration(mostMs)}`]),
  ]
  return `a member that is still training gets time according to its data set size${bounds.length > 0 ? `, and by vote ${bounds.join(' and ')} more` : ''}`
}

/** Describes the protocol, the size of the swarm, and the rule of each phase. */
export function swarmLine({ n, f, servers, protocol, combines }: DaemonStatus['swarm']): string {
  const beside = servers.length === 0 ? '' : ` beside ${counted(servers)}`
  const rules = combines.map(({ phase, rule }) => `${rule} on ${phase}s`)
  return [`${protocol}: n = ${n}${beside}, f = ${f}`, ...rules].join(', ')
}

/** Describes how many members have each role: `5 servers`, or `1 first-server, 1 second-server, 1 dealer`. */
function counted(roles: readonly string[]): string {
  return [...new Set(roles)]
    .map((role) => {
      const count = roles.filter((one) => one === role).length
      return count === 1 ? `1 ${role}` : `${count} ${role}s`
    })
    .join(', ')
}
