/** Decides where the defences beside the rule apply, and what the value `auto` means. */
import { freezeFact } from '../model/trainer/stated-facts.ts'
import { splitName } from '../util/parameter.ts'

export interface DefenceSettings {
  readonly f: number
  readonly scriptModel?: { readonly facts?: object | undefined } | undefined
  readonly agreement: {
    readonly protocol: string
    readonly commitReveal?: boolean | 'auto' | undefined
    readonly serverOptimiser?: string | undefined
  }
  readonly synchrony: {
    readonly policy: string
    readonly deadlineMs: number | 'auto'
    readonly timetable?: boolean | undefined
    readonly roundLimitMs?: number | undefined
  }
}

/** Whether the protocol is the one for which the defences were made. */
export function hasDefences(settings: DefenceSettings): boolean {
  return splitName(settings.agreement.protocol).name === 'local-steps'
}

/**
 * Whether `agreement.boundedTraffic` and `synchrony.timetable` would have an effect. Under the other policies, honest
 * members get different models anyway.
 */
export function canDefendLearn({ f, agreement, synchrony }: DefenceSettings): boolean {
  return f > 0 && splitName(agreement.protocol).name === 'learn' && synchrony.policy === 'synchronous'
}

const canCommit = (settings: DefenceSettings) =>
  hasDefences(settings) && settings.synchrony.policy === 'synchronous'

/** Whether members commit to their updates, provided that f > 0. */
export function asksForCommitments(settings: DefenceSettings): boolean {
  return Boolean(settings.agreement.commitReveal) && canCommit(settings)
}

export function hasCommitments(settings: DefenceSettings): boolean {
  return settings.f > 0 && asksForCommitments(settings)
}

/** Returns the parts of the error for a `commitReveal: true` that the swarm cannot follow. */
export function findCommitmentProblem(settings: DefenceSettings) {
  if (settings.agreement.commitReveal !== true || canCommit(settings)) return undefined
  const allowed = 'auto or false, unless the protocol is local-steps and synchrony.policy is synchronous'
  return { field: 'agreement.commitReveal', value: 'true', allowed }
}

/** Returns the setting `agreement.serverOptimiser` without `auto`. With f = 0, a swarm stays plain FedAvg. */
export function chosenOptimiser(settings: DefenceSettings): string {
  const { serverOptimiser = 'none' } = settings.agreement
  if (serverOptimiser !== 'auto') return serverOptimiser
  return hasDefences(settings) && settings.f > 0 ? 'nesterov' : 'none'
}

/** Returns the section `agreement` with `optimiser` in place of `auto`. */
export function replaceAutoOptimiser<Agreement extends DefenceSettings['agreement']>(
  agreement: Agreement,
  optimiser: string,
): Agreement {
  return agreement.serverOptimiser === 'auto' ? { ...agreement, serverOptimiser: optimiser } : agreement
}

/** Whether the protocol has a measuring round. */
export function hasMeasuringProtocol({ agreement }: DefenceSettings): boolean {
  return ['learn', 'local-steps'].includes(splitName(agreement.protocol).name)
}

/** Whether `agreement.measuringRound` holds. A script that freezes its statistics trains in the last round too. */
export function canMeasure(settings: DefenceSettings): boolean {
  return hasMeasuringProtocol(settings) && !(freezeFact in (settings.scriptModel?.facts ?? {}))
}

/** Whether `synchrony.waitForSlow` would have an effect. */
export function canWaitForSlow({ f, synchrony: { policy, deadlineMs } }: DefenceSettings): boolean {
  return f > 0 && policy === 'synchronous' && deadlineMs === 'auto'
}

/** Whether `synchrony.timetable` holds. */
export function hasLearnTimetable(settings: DefenceSettings): boolean {
  return canDefendLearn(settings) && settings.synchrony.timetable === true
}

/** Whether `synchrony.roundLimitMs` would have an effect. */
export function canLimitRounds(settings: DefenceSettings): boolean {
  return hasCommitments(settings) || canDefendLearn(settings)
}

/** Whether `synchrony.roundLimitMs` holds. It then takes the place of `synchrony.waitForSlow`. */
export function hasRoundLimit(settings: DefenceSettings): boolean {
  return canLimitRounds(settings) && settings.synchrony.roundLimitMs !== undefined
}

/** Whether rounds wait by the rules of messaging/waiting/round-wait.ts, under which members can vote on the limit. */
export function hasTimetable(settings: DefenceSettings): boolean {
  return hasCommitments(settings) || hasRoundLimit(settings) || hasLearnTimetable(settings)
}

/** Whether `synchrony.minMbitPerSecond` would have an effect. */
export function waitsByBandwidth(settings: DefenceSettings): boolean {
  return hasTimetable(settings) && settings.synchrony.deadlineMs === 'auto'
}
