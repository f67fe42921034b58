/** The settings of `medoid init --learn` and `medoid demo --learn`. learn-defences.ts hardens them. */

import type { ModelName } from '../../../settings/training.ts'
import { resolveOwnSwarm } from '../../../swarm-file/swarm-file.ts'
import { splitName } from '../../../util/parameter.ts'
import type { LearnRule } from '../../shared/choices.ts'
import { commandError } from '../../shared/errors.ts'
import { applyAssignments } from '../../shared/options.ts'
import { type GivenValue, givenIn } from './given-value.ts'
import { defaultRounds, untunedTraining } from './local-steps-training.ts'
import { ownDataDefaults } from './own-data.ts'

/** The median provably contracts nothing, so the trimmed mean stands in. Of four vectors, that is their median. */
export const contractingRules: Readonly<Record<LearnRule, string>> = { mda: 'mda', median: 'trmean' }

/** The smallest swarm that withstands an attacker under any rule. */
const leastMembers = 4

/** A round of LEARN is one batch, where a round of `local-steps` has ten. */
export const mnistLearnSteps = 200
const untunedSteps = 400

const mnistRates: Readonly<Record<ModelName, number>> = { mlp: 1, cnn: 0.5 }

/** A growing batch starts with one sample. Without momentum, `mnistRates` are too large for such noisy gradients. */
const hasNoisyStart = (given: GivenValue) =>
  given('agreement.growingBatch') === 'true' && Number(given('training.momentum')) === 0

/** The profile `proven` needs a rule that contracts for gradients too. */
function gradientRule(rule: LearnRule, given: GivenValue): string {
  const mustContract =
    given('agreement.profile') === 'proven' && given('f') !== '0' && given('agreement.halvings') !== '0'
  return mustContract ? contractingRules[rule] : rule
}

/**
 * The trimmed mean keeps each coordinate between honest models, where MDA can prefer a forged model to an honest one.
 * The profile `proven` is the paper's algorithm.
 */
function modelRule(rule: LearnRule, given: GivenValue): string {
  return given('agreement.profile') === 'proven' ? contractingRules[rule] : 'trmean'
}

const ruleAssignments = (rule: LearnRule, given: GivenValue) => [
  'agreement.protocol=learn',
  `agreement.rule=${gradientRule(rule, given)}`,
  `agreement.modelRule=${modelRule(rule, given)}`,
]

/**
 * Returns the `name=value` assignments that select LEARN. The user's `set` must follow them, and overrides them.
 *
 * @throws COMMAND_CONFLICT if `set` names another protocol
 * @throws COMMAND_TOO_FEW_MEMBERS if it names an n that the rules are not proven for
 */
export function learnDefaults(
  rule: LearnRule,
  set: readonly string[],
  { isForScript = false } = {},
): string[] {
  const given = givenIn(set)
  if (splitName(given('agreement.protocol') ?? 'learn').name !== 'learn')
    throw commandError({ code: 'COMMAND_CONFLICT', options: '--learn and another agreement.protocol' })
  const { n, f, needed } = sizesUnder(rule, set)
  if (given('n') !== undefined && n < needed) {
    const withMedian = sizesUnder('median', set).needed
    throw commandError({ code: 'COMMAND_TOO_FEW_MEMBERS', rule, n, f, needed, fitsMedian: n >= withMedian })
  }
  return [
    ...ruleAssignments(rule, given),
    `n=${learnMembers(rule, set)}`,
    // A script's round is one pass through its loop, under every protocol.
    ...(isForScript ? [`training.steps=${defaultRounds}`, 'saveEverySteps=2'] : builtInTraining(given)),
  ]
}

/** Returns the n of a swarm whose founder has chosen none. */
export function learnMembers(rule: LearnRule, set: readonly string[]): number {
  return Math.max(leastMembers, sizesUnder(rule, set).needed)
}

/** `needed` leaves out a rule of the user's `set` that no n suffices for. The guard refuses that rule. */
function sizesUnder(rule: LearnRule, set: readonly string[]) {
  const counted = set.filter((text) => /^(?:n=|f=|agreement[.=]|synchrony[.=])/.test(text))
  const { protocol, plan } = resolveOwnSwarm(
    applyAssignments(['synchrony.late=0', ...ruleAssignments(rule, givenIn(set)), ...counted]),
  )
  const bounds = protocol.assess(plan).phases.map(({ needed }) => needed)
  return { n: plan.n, f: plan.f, needed: Math.max(1, ...bounds.filter(Number.isFinite)) }
}

function builtInTraining(given: GivenValue): string[] {
  const isSgd = (given('training.optimiser.kind') ?? 'sgd') === 'sgd'
  const isMnist = (given('task.data') ?? 'mnist') === 'mnist'
  const model = given('model') ?? 'mlp'
  const isTuned = isSgd && isMnist && (model === 'mlp' || model === 'cnn')
  return [
    `training.steps=${isTuned ? mnistLearnSteps : untunedSteps}`,
    'training.learningRate.kind=cosine',
    `training.learningRate.rate=${isTuned && !hasNoisyStart(given) ? mnistRates[model] : untunedTraining(isSgd).learningRate.rate}`,
    ...(isMnist ? [] : ownDataDefaults(given, isSgd)),
  ]
}
