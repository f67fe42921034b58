/** How long f attackers can make a run with a timetable take. It assumes sound links, and no vote on the limit. */

import { loadingAllowanceMs } from '../../daemon/waiting/loading-time.ts'
import { swarmTimes } from '../../daemon/waiting/swarm-times.ts'
import { maxStretch } from '../../messaging/deadlines/patience.ts'
import { firstLagMs, noWishes, trainingLimitMs, type WaitTimes } from '../../messaging/waiting/wait-times.ts'
import { hasCommitments } from '../../settings/defences.ts'
import { knowsModelSize } from '../../settings/swarm-file/gradient-size.ts'
import type { ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import { formatDuration } from '../../util/format.ts'

/**
 * The rounds and the closing agreement take at most the sum of three terms.
 *
 * They are `fixedMs` and the two factors below. The bound excludes the time to gather the members, to send the initial
 * model, and to sign the record.
 */
export interface LongestRun {
  readonly rounds: number
  /** The setting `synchrony.roundLimitMs`. */
  readonly roundLimitMs: number | null
  readonly fixedMs: number
  /** The factor of the slowest honest member's training time in one round. It is 0 with a limit. */
  readonly trainingTimes: number
  /** It is 0 if the model's size is known, because `fixedMs` then includes the downloads. */
  readonly msPerMillionParameters: number
}

/**
 * Returns null for a swarm without a timetable.
 *
 * @param isForScript whether a script will replace the model that the settings name
 */
export function longestRun(swarm: ResolvedSwarm, isForScript: boolean): LongestRun | null {
  const { settings, modelKind, plan } = swarm
  const { training, continues, synchrony, limits } = settings
  const isSizeKnown = knowsModelSize(swarm, isForScript)
  const times = swarmTimes(swarm, isSizeKnown ? plan.dimension : 0)
  const timesOfMillion = swarmTimes(swarm, 1e6)
  if (times === undefined || timesOfMillion === undefined) return null

  const rounds = training.steps - (continues?.step ?? 0)
  const exchanges = hasCommitments(settings)
    ? countModelExchanges(swarm)
    : rounds * countLaterExchanges(swarm)
  // The last honest reveal follows the deadline by three delays. Under LEARN, a closing follows it by one.
  const delaysMs = (times: WaitTimes) =>
    hasCommitments(settings) ? 3 * times.messageMs : firstLagMs(times) + times.messageMs
  // Only scripts get more time for a larger size.
  const wishes = { ...noWishes, sizeStretch: isForScript || modelKind === 'own' ? maxStretch : 0 }
  const totalMs = (times: WaitTimes, trainingMs: number) => {
    const { updatesMs, modelsMs } = times
    const betweenRevealsMs =
      updatesMs + trainingLimitMs(synchrony, times, trainingMs, wishes) + delaysMs(times)
    const waitsMs = limits.readyTimeoutMs + plan.f * loadingAllowanceMs(settings)
    return waitsMs + rounds * betweenRevealsMs + updatesMs + exchanges * modelsMs
  }
  const fixedMs = totalMs(times, 0)
  return {
    rounds,
    roundLimitMs: synchrony.roundLimitMs ?? null,
    fixedMs: Math.ceil(fixedMs),
    trainingTimes: Math.round(totalMs(times, 1) - fixedMs),
    msPerMillionParameters: isSizeKnown ? 0 : Math.ceil(totalMs(timesOfMillion, 0) - fixedMs),
  }
}

/** Counts the exchanges of models and optimiser state, between the rounds and after the last one. */
function countModelExchanges({ protocol, plan, settings: { training, continues } }: ResolvedSwarm): number {
  const closing = protocol.assess(plan).phases.find(({ phase }) => phase === 'model')
  // Without the parameter, members agree after every round or after none.
  const every = Number(/\bevery=(\d+)/.exec(protocol.text)?.[1]) || 1
  const messages = protocol.cost(plan, every + 1).messages - protocol.cost(plan, 1).messages
  const agreementsUpTo = (round: number) => Math.floor(Math.max(0, round - 1) / every)
  const agreements = agreementsUpTo(training.steps) - agreementsUpTo(continues?.step ?? 0)
  return (agreements * messages) / (plan.n * (plan.n - 1)) + (closing?.rounds(training.steps) ?? 0)
}

/** Counts the exchanges that follow the first in a step of LEARN. No step has more than the last. */
function countLaterExchanges({ protocol, plan, settings }: ResolvedSwarm): number {
  return protocol.cost(plan, settings.training.steps).messages / (plan.n * (plan.n - 1)) - 1
}

/** Returns the lines of `medoid check`. */
export function longestRunLines(run: LongestRun, { settings }: ResolvedSwarm): string[] {
  const { rounds, roundLimitMs, fixedMs, trainingTimes, msPerMillionParameters } = run
  const { minMbitPerSecond = 1 } = settings.synchrony
  const terms = [
    trainingTimes > 0 &&
      `${trainingTimes.toLocaleString('en')} times the slowest site's training in one round`,
    formatDuration(fixedMs),
    msPerMillionParameters > 0 &&
      `${formatDuration(msPerMillionParameters)} for each million parameters at ${minMbitPerSecond} Mbit/s (synchrony.minMbitPerSecond)`,
  ]
  const limit =
    roundLimitMs === null
      ? 'To bound that, agree on a limit for a round: medoid init --round-limit TIME, or synchrony.roundLimitMs.'
      : `Every honest site must train a round within the limit of ${formatDuration(roundLimitMs)}.`
  return [
    `duration   attackers within f can stretch ${rounds} ${rounds === 1 ? 'round' : 'rounds'} to at most ${terms.filter(Boolean).join(', plus ')}.`,
    `           ${limit}`,
  ]
}
