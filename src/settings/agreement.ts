/** Defines and resolves the sections `agreement` and `synchrony` of swarm files and scenarios. */
import * as z from 'zod'
import { lastStepBits } from '../agreement/gradients/format.ts'
import { minMeasuredRounds } from '../agreement/measuring-round.ts'
import { profiles } from '../agreement/profile.ts'
import { type AgreementRule, parseAgreementRule } from '../agreement/rule.ts'
import { fewRounds, maxExactParameters } from '../gar/kernels/quantisation.ts'
import { parseServerOptimiser } from '../protocols/parse-optimiser.ts'
import type { ProtocolPlan } from '../protocols/protocol.ts'
import { splitName } from '../util/parameter.ts'
import {
  choiceSetting,
  describeAllowed,
  numberSetting,
  setting,
  textSetting,
  wholeSetting,
} from '../util/settings-table.ts'
import { asksForCommitments, canDefendLearn, canMeasure, chosenOptimiser, hasTimetable } from './defences.ts'
import { durationSetting } from './duration.ts'
import { signedTables } from './lookup-tables.ts'

const day = 24 * 60 * 60 * 1000

export const roundLimitRange = { minMs: 1000, maxMs: 7 * day } as const

const roundCount = describeAllowed(
  'derived or a whole number from 0 to 1000',
  z.union([z.literal('derived'), z.int().min(0).max(1000)]),
)

export const agreementSchema = z.strictObject({
  protocol: setting(
    'The protocol by which members learn together, with its parameters if it has any.',
    textSetting('a protocol, such as learn or draco:code=cyclic', /^.{1,256}$/).default('learn'),
  ),
  profile: setting(
    'How many exchanges LEARN makes in a round. practical has one for gradients and one for models.',
    choiceSetting(...profiles).default('practical'),
  ),
  halvings: setting(
    'For the profile proven: how often round t halves the spread of the gradients. log2: ceil(log2 t) times, for non-IID data. A number: the same in every round; 0 leaves out the agreement on gradients, for IID data.',
    describeAllowed(
      'log2 or a whole number from 0 to 64',
      z.union([z.literal('log2'), z.int().min(0).max(64)]),
    ).default('log2'),
  ),
  rounds: setting(
    'Exchanges in each agreement on gradients. derived: as many as the profile requires. A number overrides the profile, outside the proof.',
    roundCount.default('derived'),
  ),
  modelRounds: setting(
    'Exchanges in each agreement on models. The values mean the same as for rounds.',
    roundCount.default('derived'),
  ),
  growingBatch: setting(
    "Whether round t computes its gradient on t samples, up to training.batch, as LEARN's theorem requires. The theorem has no momentum, but training.momentum: 0 learns more slowly, and needs a smaller learning rate.",
    describeAllowed('true or false', z.boolean()).default(false),
  ),
  rule: setting(
    'The rule that aggregates gradients. own:HASH stands for a rule in a file (medoid init --rule), which every member passes to medoid up --rule.',
    textSetting('a rule, such as arc>caf', /^.{1,256}$/).default('arc>caf'),
  ),
  modelRule: setting(
    'The rule that aggregates models.',
    textSetting('a rule, such as trmean, mda or midpoint', /^.{1,256}$/).default('trmean'),
  ),
  gradientBits: setting(
    `For LEARN: the bits of each value in a round's first exchange of gradients. The last planned round that trains has ${lastStepBits}. The default is 1, for rotated signs, of which some tensors take up to 4. The value 4 of earlier releases means the same. Gradients stay float32 with 32, in a run of at most ${fewRounds} rounds, for a model of at most ${maxExactParameters} parameters, in a swarm of one, and under the profile proven or the policy reliable.`,
    describeAllowed('1, 4, 8 or 32', z.literal([1, 4, 8, 32])).optional(),
  ),
  equalModels: setting(
    'For LEARN with scripts: whether all members round their next model alike. Equal models need no download.',
    describeAllowed('true or false', z.boolean()).optional(),
  ),
  boundedTraffic: setting(
    'For LEARN with f > 0 and the policy synchronous: whether members limit the bytes that an attacker can cost them.',
    describeAllowed('true or false', z.boolean()).optional(),
  ),
  tableLeeway: setting(
    'For LEARN with one exchange of gradients: whether lookupTables relaxes the clamp.',
    describeAllowed('true or false', z.boolean()).optional(),
  ),
  measuringRound: setting(
    `For scripts with BatchNorm, under LEARN or local-steps: whether the last of at least ${minMeasuredRounds} rounds only measures the running statistics. Built-in and ONNX models always measure them.`,
    describeAllowed('true or false', z.boolean()).optional(),
  ),
  sparseColumns: setting(
    'For common statistics: whether the deviation of a column that is constant at most members, such as a rare flag, is estimated like that of the pooled samples. Otherwise it can be far too small. auto: true wherever members combine statistics.',
    describeAllowed('auto, true or false', z.union([z.literal('auto'), z.boolean()])).optional(),
  ),
  commitReveal: setting(
    'For local-steps: whether members commit to their updates before any is revealed. It needs the policy synchronous, and has no effect with f = 0. auto: true wherever that is possible.',
    describeAllowed('auto, true or false', z.union([z.literal('auto'), z.boolean()])).optional(),
  ),
  serverOptimiser: setting(
    "For local-steps: how every member turns the rule's result into the next model. none: it is applied as it is. nesterov:momentum=0.3,decay=0.3: Nesterov momentum, and a step that falls during the last 30% of the rounds. adam:rate=0.01,beta1=0.9,beta2=0.99,epsilon=0.001: FedAdam, under which one attacker can multiply the traffic. auto: nesterov, but none with f = 0, under other protocols and for a Flower app.",
    textSetting('auto, none, nesterov or adam, such as nesterov:momentum=0.5', /^.{1,256}$/).optional(),
  ),
})

export interface SynchronyDefaults {
  readonly maxMembers: number
  readonly late: 'f' | number
  readonly deadlineMs: 'auto' | number
}

/**
 * Returns the schema of the section `synchrony`. Daemons and simulated swarms have different limits and defaults, which
 * the caller gives.
 */
export function synchronySchema({ maxMembers, late, deadlineMs }: SynchronyDefaults) {
  return z.strictObject({
    policy: setting(
      'How long a member waits for the vectors of an exchange. synchronous: for all members, until the deadline. quorum: for the first n - f vectors. reliable: without a deadline, by reliable broadcast and n - f witnesses. That takes three more message delays.',
      choiceSetting('synchronous', 'quorum', 'reliable').default('synchronous'),
    ),
    late: setting(
      'How many honest members may miss the same deadline (u). f: the same as the bound on attackers. With 0, every honest member must always be in time, and n >= 3f+1 suffices.',
      describeAllowed(
        `f or a whole number from 0 to ${maxMembers}`,
        z.union([z.literal('f'), z.int().min(0).max(maxMembers)]),
      ).default(late),
    ),
    deadlineMs: setting(
      'How long members wait for missing ones (docs/guides/outages.md). With commitments, or under LEARN with timetable or roundLimitMs, it is the time for one exchange of vectors, which auto derives from minMbitPerSecond. In other swarms, it must cover the lag between members, and against attackers be four times the time to compute once and send twice. auto then follows the pace of the swarm, or is 10 s if no member can return (liubei, two-server, btard, allreduce, the profile single).',
      describeAllowed(
        `auto or a whole number from 10 to ${day}`,
        z.union([z.literal('auto'), z.int().min(10).max(day)]),
      ).default(deadlineMs),
    ),
    missLimit: setting(
      'Deadlines that a member may miss in a row before the others stop waiting for it. Swarms with commitments, and LEARN with timetable or roundLimitMs, ignore this setting.',
      wholeSetting(1, 1000).default(2),
    ),
    waitForSlow: setting(
      'For deadlineMs: auto and f > 0: whether a working member may take up to 128 times as long as the others. Otherwise it gets about four times as long, and more if its script has more samples. roundLimitMs replaces both limits. Without commitments or timetable, a slow member must also keep its usual speed (docs/guides/outages.md).',
      describeAllowed('true or false', z.boolean()).optional(),
    ),
    timetable: setting(
      'For LEARN with f > 0 and the policy synchronous: whether rounds wait by the rules of the default protocol, also without roundLimitMs (docs/guides/outages.md).',
      describeAllowed('true or false', z.boolean()).optional(),
    ),
    roundLimitMs: setting(
      'For f > 0, with commitments or under LEARN with the policy synchronous: how long a member may train in one round, in milliseconds. Without it, the limit follows the training time: see waitForSlow.',
      durationSetting(roundLimitRange.minMs, roundLimitRange.maxMs).optional(),
    ),
    minMbitPerSecond: setting(
      'For f > 0 and deadlineMs: auto, with commitments or under LEARN with timetable or roundLimitMs: the bandwidth of the slowest link, in Mbit/s. Members wait for vectors at most as long as the downloads take at this speed. Without it, they assume 1 Mbit/s.',
      numberSetting(0.001, 1_000_000).optional(),
    ),
  })
}

type RuleSetting = string | AgreementRule

/** The settings of a swarm file or a scenario that say how members exchange and aggregate vectors. */
export interface PlanSettings {
  /** Number of members that train. */
  readonly n: number
  /** Declared bound on attackers among the members that train. */
  readonly f: number
  readonly agreement: Omit<z.infer<typeof agreementSchema>, 'rule' | 'modelRule'> & {
    readonly rule: RuleSetting
    readonly modelRule: RuleSetting
  }
  readonly synchrony: z.infer<ReturnType<typeof synchronySchema>>
  readonly training?: { readonly steps: number }
  readonly membership?: {
    readonly sizes?: Readonly<Record<string, number>> | undefined
    readonly evaluators?: readonly string[] | undefined
  }
  readonly lookupTables?: unknown
  readonly scriptModel?:
    | {
        readonly buffers: number
        readonly exact?: { readonly values: number } | undefined
        readonly facts?: object | undefined
      }
    | undefined
}

/**
 * Converts settings to the form that the guard and the protocol use. Parses the rules, and resolves keywords such as
 * `late: f`.
 *
 * @param dimension the number of parameters of the model
 * @throws GAR_* if a rule is invalid, AGREEMENT_BAD_OPTIMISER
 */
export function resolvePlan(settings: PlanSettings, dimension: number): ProtocolPlan {
  const { n, f, agreement, synchrony, membership, scriptModel, lookupTables = 'none' } = settings
  const { profile, halvings, rounds, modelRounds, rule, modelRule } = agreement
  const serverOptimiser = parseServerOptimiser(chosenOptimiser(settings))
  const gradientBits = chosenGradientBits(settings)
  return {
    n,
    f,
    dimension,
    ...(scriptModel && { buffers: scriptModel.buffers }),
    ...(scriptModel?.exact && { exact: scriptModel.exact.values }),
    ...(lookupTables !== 'none' && { tables: signedTables(lookupTables) ?? [] }),
    ...(agreement.tableLeeway && { tableLeeway: true }),
    ...(agreement.equalModels && { equalModels: true }),
    ...(gradientBits && { gradientBits }),
    ...trafficBounds(settings),
    ...(membership?.sizes && { sizes: new Map(Object.entries(membership.sizes)) }),
    ...(membership?.evaluators && { evaluators: new Set(membership.evaluators) }),
    ...(asksForCommitments(settings) && { commitReveal: true }),
    ...(agreement.measuringRound && canMeasure(settings) && { measuringRound: true }),
    ...(serverOptimiser && { serverOptimiser }),
    late: synchrony.late === 'f' ? f : synchrony.late,
    policy: synchrony.policy,
    profile,
    halvings,
    rounds: rounds === 'derived' ? undefined : rounds,
    modelRounds: modelRounds === 'derived' ? undefined : modelRounds,
    rule: resolveRule(rule),
    modelRule: resolveRule(modelRule),
  }
}

function trafficBounds(
  settings: PlanSettings,
): Pick<ProtocolPlan, 'boundedTraffic' | 'isTimed' | 'lastBitsFrom'> {
  const { agreement, training, scriptModel } = settings
  if (!agreement.boundedTraffic || !canDefendLearn(settings)) return {}

  const mayMeasure = agreement.measuringRound === true && Boolean(scriptModel?.buffers)
  return {
    boundedTraffic: true,
    ...(hasTimetable(settings) && { isTimed: true }),
    ...(training && { lastBitsFrom: training.steps - (mayMeasure ? 1 : 0) }),
  }
}

function chosenGradientBits({ agreement, training }: PlanSettings): ProtocolPlan['gradientBits'] {
  const { protocol, gradientBits } = agreement
  const isShort = training !== undefined && training.steps <= fewRounds
  if (splitName(protocol).name !== 'learn' || isShort || gradientBits === 32) return undefined
  // Stored runs have signed the value 4.
  return gradientBits === 4 ? 1 : gradientBits
}

/**
 * Returns the rule that a setting describes. A scenario can also contain a rule object, which is returned unchanged.
 */
export function resolveRule(rule: RuleSetting): AgreementRule {
  return typeof rule === 'string' ? parseAgreementRule(rule) : rule
}
