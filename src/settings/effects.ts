/**
 * Says when a setting of swarm files and scenarios has no effect, and why. The oracle in
 * test/scenarios/setting-effects holds these tables against real runs.
 */
import { canQuantise } from '../agreement/gradients/format.ts'
import { roundsPerStep } from '../agreement/profile.ts'
import type { Protocol, ProtocolPlan } from '../protocols/protocol.ts'
import { canReturn } from '../protocols/recovery-method.ts'
import { splitName } from '../util/parameter.ts'
import {
  canDefendLearn,
  canLimitRounds,
  canWaitForSlow,
  type DefenceSettings,
  hasDefences,
  hasMeasuringProtocol,
  hasTimetable,
  waitsByBandwidth,
} from './defences.ts'
import { allowsLeeway, canRelaxLearn, ignoresAutoTables, type TablesSetting } from './lookup-tables.ts'

/** A swarm or an arm of a scenario. */
export interface Configuration<Settings = unknown> {
  readonly settings: Settings &
    DefenceSettings & { readonly lookupTables?: TablesSetting | undefined; readonly privacy?: unknown }
  readonly protocol: Protocol
  readonly plan: ProtocolPlan
}

/** A value without effect. */
export interface IdleValue {
  /** The setting that holds the value, such as `agreement.rule`. */
  readonly path: string
  /** The path, or a part of the setting, such as `the parameter tau of ipm`. */
  readonly subject: string
  /** Completes the sentence "It has no effect, because ...". */
  readonly reason: string
}

export interface Effect<Settings = unknown> {
  /** Settings, or whole sections. */
  readonly paths: readonly string[]
  whyNone(configuration: Configuration<Settings>): string | undefined
}

/** Declares that the settings at `paths` have an effect only under a condition. */
export function needing<Settings>(
  paths: readonly string[],
  condition: string,
  holds: (configuration: Configuration<Settings>) => boolean,
): Effect<Settings> {
  return { paths, whyNone: (configuration) => (holds(configuration) ? undefined : `that needs ${condition}`) }
}

/** Returns the first reason why the setting at `path` has no effect. */
export function findIdleReason<Settings>(
  effects: readonly Effect<Settings>[],
  path: string,
  configuration: Configuration<Settings>,
): string | undefined {
  return effects
    .values()
    .filter(({ paths }) => paths.some((one) => `${path}.`.startsWith(`${one}.`)))
    .map((effect) => effect.whyNone(configuration))
    .find((reason) => reason !== undefined)
}

/** Returns why a rule never runs; undefined if it does. */
export function whyRuleIsIdle(
  name: 'rule' | 'modelRule',
  { protocol, plan }: Pick<Configuration, 'protocol' | 'plan'>,
): string | undefined {
  const [used] = protocol.rules
  if (used === undefined) return `the protocol ${protocol.text} has its own way to combine vectors`
  if (!protocol.rules.includes(name)) return `the protocol ${protocol.text} uses only agreement.${used}`
  if (!protocol.hasProfiles) return undefined
  const exchanges = roundsPerStep(plan, plan.rule, plan.modelRule, plan)
  // With `halvings: log2`, the first step has no exchange.
  if (name === 'rule') return exchanges.gradient(2) === 0 ? 'members exchange no gradients' : undefined
  return exchanges.model === 0 ? 'members exchange no models' : undefined
}

/** Whether `agreement.gradientBits` applies, provided that the model and the run are not tiny. */
export function hasGradientBits({ protocol, plan }: Pick<Configuration, 'protocol' | 'plan'>): boolean {
  return protocol.hasProfiles === true && canQuantise(plan)
}

/** The settings of the protocol, which depend on each other in the same way with a built-in model as with a script. */
export const protocolEffects: readonly Effect[] = [
  { paths: ['agreement.rule'], whyNone: (configuration) => whyRuleIsIdle('rule', configuration) },
  { paths: ['agreement.modelRule'], whyNone: (configuration) => whyRuleIsIdle('modelRule', configuration) },
  needing(
    ['agreement.profile', 'agreement.rounds', 'agreement.modelRounds'],
    'the protocol learn',
    ({ protocol }) => protocol.hasProfiles === true,
  ),
  needing(
    ['agreement.profile'],
    'derived values of the exchanges that it sets: rounds for garfield, modelRounds for single',
    ({ plan: { profile, rounds, modelRounds } }) =>
      (rounds === undefined && profile !== 'single') || (modelRounds === undefined && profile !== 'garfield'),
  ),
  needing(
    ['agreement.halvings'],
    'the protocol learn with the profile proven and derived rounds. The protocol local-steps has a parameter halvings instead',
    ({ protocol, plan }) =>
      protocol.hasProfiles === true && plan.profile === 'proven' && plan.rounds === undefined,
  ),
  needing(
    ['agreement.commitReveal'],
    'f > 0, the protocol local-steps and the policy synchronous',
    ({ settings, plan }) => plan.f > 0 && hasDefences(settings) && plan.policy === 'synchronous',
  ),
  needing(['agreement.measuringRound'], 'the protocol learn or local-steps', ({ settings }) =>
    hasMeasuringProtocol(settings),
  ),
  needing(
    ['agreement.sparseColumns'],
    'several members that share statistics, in a swarm that is not private',
    ({ settings, plan }) => plan.n > 1 && !settings.privacy,
  ),
  needing(
    ['agreement.serverOptimiser'],
    'the protocol local-steps',
    ({ protocol }) => protocol.localSteps !== undefined,
  ),
  needing(
    ['agreement.gradientBits'],
    'several members that exchange gradients under the protocol learn, without the profile proven or the policy reliable',
    hasGradientBits,
  ),
  needing(
    ['agreement.equalModels'],
    'the protocol learn and several members',
    ({ protocol, plan }) => protocol.hasProfiles === true && plan.n > 1,
  ),
  needing(
    ['agreement.boundedTraffic'],
    'f > 0, and the protocol learn with the policy synchronous',
    ({ settings }) => canDefendLearn(settings),
  ),
  needing(
    ['agreement.tableLeeway'],
    'f > 0, the protocol learn with one exchange of gradients, and a rule with >clamp',
    (swarm) => swarm.plan.f > 0 && canRelaxLearn(swarm),
  ),
  needing(
    ['lookupTables'],
    'f > 0, a rule with >clamp, and the protocol local-steps or agreement.tableLeeway',
    (swarm) => (Array.isArray(swarm.settings.lookupTables) ? allowsLeeway(swarm) : !ignoresAutoTables(swarm)),
  ),
  {
    paths: ['synchrony.policy', 'synchrony.missLimit'],
    whyNone: ({ protocol }) =>
      splitName(protocol.text).name === 'kardam' ? 'nobody waits under kardam' : undefined,
  },
  needing(['synchrony.late'], 'the policy synchronous or quorum', ({ plan }) => plan.policy !== 'reliable'),
  needing(
    ['synchrony.missLimit'],
    'the policy synchronous and a swarm without commitments, a timetable or a round limit',
    ({ plan, settings }) => plan.policy === 'synchronous' && !hasTimetable(settings),
  ),
  needing(
    ['synchrony.waitForSlow'],
    'f > 0, the policy synchronous, deadlineMs: auto and a protocol with recovery',
    (swarm) => canWaitForSlow(swarm.settings) && canReturn(swarm),
  ),
  needing(['synchrony.timetable'], 'f > 0, the protocol learn and the policy synchronous', ({ settings }) =>
    canDefendLearn(settings),
  ),
  needing(
    ['synchrony.roundLimitMs'],
    'f > 0, and commitments (agreement.commitReveal) or LEARN with the policy synchronous',
    ({ settings }) => canLimitRounds(settings),
  ),
  needing(
    ['synchrony.minMbitPerSecond'],
    'f > 0, deadlineMs: auto, and commitments (agreement.commitReveal) or LEARN with a timetable or a round limit',
    ({ settings }) => waitsByBandwidth(settings),
  ),
]
