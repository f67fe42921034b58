/** Predicts the time that a run spends on the network, if all members have the same line. */
import { sendsOnlyFirstGradient } from '../../daemon/cost/learn-traffic.ts'
import { predictCost } from '../../daemon/cost/predict-cost.ts'
import { startTimeoutMs } from '../../daemon/recovery/handover.ts'
import { swarmTimes } from '../../daemon/waiting/swarm-times.ts'
import { delayBudgetMs, fixedDeadlineMs } from '../../messaging/deadlines/adaptive-deadline.ts'
import { memberCount } from '../../peer/membership/roster.ts'
import { canReturn } from '../../protocols/recovery-method.ts'
import type { ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import { formatBytes } from '../../util/format.ts'
import type { LineSpeed, ReportFinding } from './checks.ts'
import { formatMs } from './trainer.ts'

const typicalLines = [10, 100, 1000].map((mbitPerSecond) => ({ mbitPerSecond, roundTripMs: 50 }))

/** An Ethernet frame of 1,514 bytes carries 1,448 bytes of a TCP stream. */
const transferMs = (bytes: number, line: LineSpeed) =>
  (8 * bytes * (1514 / 1448)) / (1000 * line.mbitPerSecond)

/**
 * Needs a swarm of several members.
 *
 * The estimate measures nothing. It counts the bytes after typical compression, and two round trips for each exchange.
 * Lost packets, relays and gossip's duplicates of updates below `limits.inlineBytes` add to that. On fast links,
 * aggregation can take longer than the transfer.
 */
export function checkLine(swarm: ResolvedSwarm, given: LineSpeed | undefined, say: ReportFinding): void {
  const { settings, protocol, roles } = swarm
  const { traffic } = predictCost(swarm)
  const [members, servers] = [memberCount(roles), roles.servers.length]
  const lines = given ? [given] : typicalLines
  const times = (ms: (line: LineSpeed) => number) =>
    lines.map((line) => `${formatMs(ms(line))} at ${line.mbitPerSecond} Mbit/s`).join(', ')

  // A peer sends and receives at once. A server does one after the other, and all traffic passes a server.
  const bytes = (members * traffic.round) / (servers || members)
  const exchanges = servers ? 2 : Math.max(1, traffic.messagesInRound / (members - 1))
  const roundMs = (line: LineSpeed) => transferMs(bytes, line) + 2 * exchanges * line.roundTripMs
  const basis = `${members} members, ${formatBytes(bytes)} ${servers ? 'through a server' : 'on each link'}, round trips of ${lines[0]?.roundTripMs} ms`
  const hint = given ? '' : ' Give your bandwidth and latency with --line.'
  say(
    'ok',
    `a round's transfer takes about ${times(roundMs)} (${basis}). This excludes training, aggregation and congestion.${hint}`,
  )

  const toAllMs = (size: number) => (line: LineSpeed) => transferMs((members - 1) * size, line)
  const modelMs = toAllMs(traffic.model)
  const fileMs = toAllMs(settings.continues ? 0 : settings.modelFile.bytes)
  const firstMs = swarm.modelKind === 'own' && !settings.continues ? modelMs : fileMs
  const matters = (ms: (line: LineSpeed) => number) => lines.some((line) => ms(line) > delayBudgetMs)
  if (matters(firstMs)) say('ok', `the founder sends the initial model in up to ${times(firstMs)}`)
  if (protocol.updateBits && matters(modelMs))
    say(
      'ok',
      `if the members' last models differ, each exchange of the closing agreement takes up to ${times(modelMs)}`,
    )
  if (sendsOnlyFirstGradient(swarm) && matters(modelMs))
    say(
      'ok',
      `if a late member or an attacker makes the models differ, their exchange adds up to ${times(modelMs)}`,
    )
  if (given === undefined) return

  const requireWithin = (limitMs: number, ms: number, what: string, remedy: string) => {
    const text = `${what} can take ${formatMs(ms)} on this link, and its deadline is ${formatMs(limitMs)}`
    if (ms > limitMs) say('warning', `${text}. The founder should ${remedy}.`)
  }
  requireWithin(
    startTimeoutMs(settings, members),
    fileMs(given),
    'the initial model',
    'raise limits.readyTimeoutMs',
  )
  const { policy, deadlineMs } = settings.synchrony
  const exchangeMs = protocol.hasProfiles
    ? modelMs(given) + 2 * given.roundTripMs
    : roundMs(given) / exchanges
  if (policy !== 'synchronous') return
  const waits = swarmTimes(swarm)
  if (waits !== undefined) {
    // Whole models are the largest vectors, so they are the first to miss their deadline.
    const remedy = deadlineMs === 'auto' ? 'lower synchrony.minMbitPerSecond' : 'raise synchrony.deadlineMs'
    requireWithin(waits.modelsMs, modelMs(given), 'an exchange of models', remedy)
  } else if (deadlineMs !== 'auto' || !canReturn(swarm))
    requireWithin(fixedDeadlineMs(deadlineMs), exchangeMs, 'an exchange', 'raise synchrony.deadlineMs')
  else if (exchangeMs > delayBudgetMs)
    say(
      'ok',
      "the deadline follows the swarm's pace. If the others' links are much faster, this member can miss rounds",
    )
}
