/** Short texts about a peer and its swarm, which `up`, `status` and the demo share. */
import type { DaemonStatus, TestResult } from '../../daemon/status/status.ts'
import { shortPeer } from '../../page/member-view.ts'
import { printable } from '../../util/coded-error.ts'

export { shortPeer }

export function progressLine(status: DaemonStatus): string {
  const { phase, step, swarm, members, model, evaluation, faults } = status
  const away = members.filter(({ connected }) => !connected).length
  const count = faults.reduce((sum, { count }) => sum + count, 0)
  return [
    phase === 'learning' ? `step ${step}/${swarm.steps}` : phase,
    describeActivity(status),
    ...(members.length === 0 ? [] : [`${members.length - away}/${members.length} connected`]),
    ...(model === undefined ? [] : [`spread ${(model.after ?? model.before).toPrecision(3)}`]),
    ...(evaluation === undefined ? [] : [`${evaluationText(evaluation)} at step ${evaluation.step}`]),
    ...(status.unprovenRounds === 0 ? [] : [`${status.unprovenRounds} rounds beyond the proof`]),
    ...(count === 0 ? [] : [`${count} faults`]),
  ].join(' | ')
}

/** Formats the most informative metric for this kind of model, such as `accuracy 0.9312`. */
export function evaluationText(result: TestResult): string {
  const { accuracy, loss, samples, metrics = {}, fromScript } = result
  if (fromScript !== undefined) return scriptMetricsText(result)
  if (samples === 0) return 'not measured'
  const { perplexity, meanAbsoluteError } = metrics
  if (perplexity !== undefined) return `perplexity ${perplexity.toPrecision(4)}`
  if (meanAbsoluteError !== undefined) return `mean absolute error ${meanAbsoluteError.toPrecision(4)}`
  if (accuracy !== null) return `accuracy ${accuracy.toFixed(4)}`
  return `loss ${loss?.toPrecision(4) ?? 'not finite'}`
}

/** Formats all metrics of a training script, because only its author knows which of them matters. */
function scriptMetricsText({ accuracy, loss, metrics, fromScript }: TestResult): string {
  const texts = Object.entries({ accuracy, ...metrics, loss }).flatMap(([name, value]) =>
    value === null
      ? []
      : `${printable(name)} ${name === 'accuracy' ? value.toFixed(4) : value.toPrecision(4)}`,
  )
  if (texts.length === 0) return 'not measured'
  return `${texts.join(', ')}${fromScript === 'training' ? ' in training' : ''}`
}

/** Describes what the peer is doing, and which members it waits for. */
export function describeActivity({ doing, waitingFor, stalled }: DaemonStatus): string {
  if (waitingFor.length === 0) return doing
  const who = waitingFor.length > 3 ? `${waitingFor.length} peers` : waitingFor.map(shortPeer).join(', ')
  return `${stalled ? 'stalled' : doing}, waiting for ${who}`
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
