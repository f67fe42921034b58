import { effectiveLate } from '../../agreement/contraction.ts'
import { assessLearn, type Guarantee, type PhaseGuarantee } from '../../agreement/guard.ts'
import { type ModelExchanges, shortExchanges } from '../../agreement/model-exchanges.ts'
import { deriveRounds } from '../../agreement/profile.ts'
import { provenStanding } from '../../agreement/standing-text.ts'
import { clampedText, splitClamp } from '../../gar/clamp.ts'
import type { Bits } from '../../gar/kernels/quantisation.ts'
import { fewRounds, maxExactParameters } from '../../gar/kernels/quantisation.ts'
import { bytes, f32, fixedBytes } from '../../messaging/codec.ts'
import type { DescribeTag, TagDescription } from '../../messaging/mesh.ts'
import { CodedError } from '../../util/coded-error.ts'
import { oneOf, whole } from '../../util/parameter.ts'
import { assessUnlessReliable } from '../guard.ts'
import { agreedStatePhases } from '../parse-optimiser.ts'
import {
  type ProtocolPlan,
  protocolRow,
  type Traffic,
  type UpdateDescription,
  usesCommitments,
} from '../protocol.ts'
import { describeRendezvous } from '../rendezvous.ts'
import { serverless } from '../serverless.ts'
import { modelTag } from '../tags.ts'
import { AttackedDifferences } from './attacked-differences.ts'
import { commitmentLengths, describeCommitments } from './commitments/commitment-messages.ts'
import { roundTimes } from './commitments/round-times.ts'
import { localSteps } from './local-steps.ts'
import { omitRepeatedModels } from './repeated-models.ts'
import { asInRounds, isOutage } from './round-rule.ts'
import type { LocalStepsOptions } from './stages.ts'
import { choosesCompressibleScales } from './updates/error-feedback.ts'
import { positionTags } from './updates/fetch-position.ts'
import { updateTags, updateWindow } from './updates/positions.ts'
import { quantisedLength } from './updates/update-passes.ts'
import { sendsExactParameters, updateBytes, updateDecoder, updateFormatOf } from './updates/updates.ts'

export const localStepsRow = protocolRow(
  'Robust local steps: members train alone for several steps, and then exchange quantised updates. `training.steps` counts these rounds.',
  {
    local: whole(1, 1000, 10),
    bits: oneOf('4', '1', '8'),
    halvings: whole(1, 24, 1),
    every: whole(0, 1_000_000, 0),
  },
  ({ local, bits: bitsText, halvings, every: chosenEvery }) => {
    const bits = Number(bitsText) as Bits
    // Members whose optimiser state differs come together only in an agreement.
    const everyOf = (plan: ProtocolPlan) => chosenEvery || (agreedVectors(plan) > 1 && plan.n > 1 ? 1 : 0)
    const exchangesOf = (plan: ProtocolPlan) => modelExchangesOf(plan, halvings).exchanges
    return {
      ...serverless,
      rules: ['rule', 'modelRule'],
      recommendsClamp: true,
      localSteps: local,
      updateBits: bits,
      describeUpdates: (plan) => describeUpdates(plan, bits),
      canStream: true,
      waitTimes: (settings, plan) => roundTimes(settings, plan, bits),
      recovery: {
        kind: 'catch-up',
        canRejoin: true,
        models: (plan) => (step) => ({ ...modelTag(step + 1), round: exchangesOf(plan) - 1 }),
        update: (step) => ({ ...updateTags, step }),
        // A round has many local steps, so a returning member should miss few rounds.
        blockSteps: 2,
        decodeModels: omitRepeatedModels,
      },
      attackedVectors: (mesh, plan) => new AttackedDifferences(mesh, updateFormatOf(bits, plan), plan),
      attackedRule: asInRounds,
      maxRecipients: ({ n }) => n - 1,
      window: () => updateWindow,
      assess: (plan) =>
        assessTrainers(plan, (trainers) =>
          assessLocalSteps(trainers, halvings, { every: everyOf(plan), ...modelExchangesOf(plan, halvings) }),
        ),
      describe: (plan) => describeLocalSteps(plan, bits, exchangesOf(plan), everyOf(plan)),
      maxTraffic: (plan) => {
        const { messages, bytes } = roundTraffic(plan, bits)
        const vectors = agreedVectors(plan) * exchangesOf(plan)
        return { messages: messages + vectors, bytes: bytes + 4 * plan.dimension * vectors }
      },
      cost: (plan, step) => {
        const { n, dimension } = plan
        const every = everyOf(plan)
        const vectors = every > 0 && step > 1 && (step - 1) % every === 0 ? agreedVectors(plan) : 0
        // Only the model is left out when it repeats.
        const sentInFull = vectors === 0 ? 0 : 1 + (vectors - 1) * exchangesOf(plan)
        const { messages, bytes } = roundTraffic(plan, bits)
        return {
          messages: n * (n - 1) * (messages + vectors * exchangesOf(plan)),
          bytes: n * (n - 1) * (bytes + sentInFull * 4 * dimension),
        }
      },
      run: (mesh, learner, options) =>
        localSteps(mesh, learner, {
          ...options,
          local,
          bits,
          every: everyOf(options),
          ...modelExchangesOf(options, halvings),
        }),
    }
  },
  // A script takes its local steps itself, so a round calls it once.
  { trainerDefaults: { local: 1 } },
)

function describeUpdates(plan: ProtocolPlan, bits: Bits): UpdateDescription {
  const format = updateFormatOf(bits, plan)
  const quantisedValues = quantisedLength(plan.dimension, format)
  return {
    bytes: updateBytes(plan.dimension, format),
    quantisedValues,
    isExact: sendsExactParameters(plan),
    maxExactParameters,
    decoder: updateDecoder(plan.dimension, format),
    isCompressible: (steps) => choosesCompressibleScales(format, { ...plan, steps }),
    hasLastingErrors: (rounds) => quantisedValues > 0 && rounds > 0 && rounds <= fewRounds,
  }
}

function modelExchangesOf(plan: ProtocolPlan, halvings: number): ModelExchanges {
  return shortExchanges(halvings, plan.modelRule, trainersOf(plan))
}

/** Returns what a member sends to each other one in a round. */
function roundTraffic(plan: ProtocolPlan, bits: Bits): Traffic {
  const lengths = [...commitmentLengths(plan), updateBytes(plan.dimension, updateFormatOf(bits, plan))]
  return { messages: lengths.length, bytes: lengths.reduce((sum, length) => sum + length) }
}

/** Returns how many vectors an agreement during the run covers: the model, and the optimiser's state if it needs one. */
const agreedVectors = ({ serverOptimiser }: ProtocolPlan) => 1 + agreedStatePhases(serverOptimiser).length

/** Returns the plan of the members that train. Only their updates and models count, so only they outvote attackers. */
function trainersOf({ evaluators, ...plan }: ProtocolPlan): ProtocolPlan {
  return { ...plan, n: plan.n - (evaluators?.size ?? 0) }
}

/** Assesses the trainers of `plan`. A refusal says why its n is smaller than the swarm's. */
function assessTrainers(plan: ProtocolPlan, assess: (trainers: ProtocolPlan) => Guarantee): Guarantee {
  const trainers = trainersOf(plan)
  const guarantee = assessUnlessReliable(trainers, () => assess(trainers))
  if (trainers.n === plan.n || guarantee.standing === 'proven') return guarantee
  const { problem, message } = guarantee.error
  const text = `Only ${trainers.n} of the ${plan.n} members train${message.slice(problem.code.length)}`
  return { ...guarantee, error: new CodedError(problem, text) }
}

/** Cites no measurement of an unrelated rule. */
function describeEvidence({ text, measuredAs, isInHonestRange }: ProtocolPlan['rule']): string {
  if (measuredAs === undefined && splitClamp(text).rule !== 'arc>caf') return 'is not proven'
  const measured = measuredAs ?? 'arc>caf'
  return `is not proven, and was measured with the rule ${isInHonestRange ? clampedText(measured) : measured}`
}

/** Returns what is known about the training rounds. src/agreement/PROOFS.md has the proof of the honest range. */
function describeRounds(plan: ProtocolPlan): string {
  const { f, rule, tables, serverOptimiser } = plan
  const outage = isOutage(plan, rule.minimum(f))
    ? "; during an outage, it is only proven that the aggregate's norm is at most that of an honest update"
    : ''
  const leeway = tables ? ', or in an embedding table within an n-th of the largest honest step of them' : ''
  const evidence = describeEvidence(rule)
  const bounded = serverOptimiser ? "the rule's result" : 'an honest model'
  const optimised = serverOptimiser
    ? `; the server optimiser ${serverOptimiser.kind} can move the model beyond that range`
    : ''
  return rule.isInHonestRange
    ? `in every round, each coordinate of ${bounded} provably stays between honest members' values${leeway}${outage}${optimised}; that the model learns under attack ${evidence}`
    : `that the rounds withstand attackers ${evidence}`
}

/**
 * Returns what is proven for robust local steps. The protocol has two stages:
 * - During training, members aggregate quantised updates of their models. With a clamp, each coordinate of the result
 *   provably lies between honest values.
 * - At the end, and optionally at intervals, members exchange and aggregate whole models. This stage provably brings
 *   the honest models closer together.
 */
function assessLocalSteps(
  plan: ProtocolPlan,
  halvings: number,
  { every, exchanges, laterRule }: Pick<LocalStepsOptions, 'every' | keyof ModelExchanges>,
): Guarantee {
  const when =
    every === 0 ? 'after the last round' : `after rounds ${every}, ${2 * every}, ... and the last one`
  const isEnough = laterRule !== undefined || exchanges >= deriveRounds(halvings, plan.modelRule, plan)
  const factor = isEnough ? ` to at most 1/${2 ** halvings}` : ''
  const later = laterRule === undefined ? '' : `, all but the first with the rule ${laterRule.text}`
  const shrinks = `${when}, the distance between honest models provably shrinks${factor} in ${exchanges} ${exchanges === 1 ? 'exchange' : 'exchanges'}${later}`
  const measured = describeRounds(plan)
  const guarantee = assessLearn({ ...plan, profile: 'practical', rounds: undefined, modelRounds: undefined })
  const phases = guarantee.phases.map((phase): PhaseGuarantee => {
    if (phase.standing === 'refused') return phase
    if (phase.phase === 'gradient') return { ...phase, standing: 'runnable', sentence: measured }
    const sentence = phase.standing === 'proven' ? `${shrinks}: ${phase.sentence}` : phase.sentence
    return { ...phase, rounds: () => exchanges, sentence }
  })
  if (guarantee.standing !== 'proven') return { ...guarantee, phases }
  const closing = phases.find(({ phase }) => phase === 'model')?.sentence
  const sentence = provenStanding(
    { n: plan.n, f: plan.f, late: effectiveLate(plan) },
    `${closing}; ${measured}`,
  )
  return { standing: 'proven', sentence, phases }
}

function describeLocalSteps(plan: ProtocolPlan, bits: Bits, exchanges: number, every: number): DescribeTag {
  const { dimension } = plan
  const length = updateBytes(dimension, updateFormatOf(bits, plan))
  const update: TagDescription = {
    maxBytes: length,
    codec: fixedBytes(length),
    audience: 'all',
    isPackable: true,
    needsSha256: usesCommitments(plan),
    priority: 'urgent',
  }
  const vector = { maxBytes: 4 * dimension, codec: f32(dimension) }
  const position: TagDescription = {
    ...vector,
    audience: 'recipients',
    isPublic: true,
    maxPrefetched: 0,
    replacesAnswers: true,
    priority: 'background',
  }
  // The closing agreement counts twice, because members repeat it in a later step after an interruption.
  const agreementsInWindow = 2 + (every > 0 ? Math.ceil((2 * updateWindow + 1) / every) : 0)
  const model: TagDescription = {
    ...vector,
    audience: 'all',
    maxPrefetched: agreementsInWindow * exchanges,
    isOftenEqual: true,
  }
  const modelOrEmpty: TagDescription = { ...model, codec: bytes }
  return (tag) => {
    const { phase, kind, round, origin, part } = tag
    if (part !== undefined) return undefined
    if (phase === positionTags.phase && kind === positionTags.kind && round === 0)
      return origin === undefined ? undefined : position
    if (origin !== undefined) return undefined
    if (phase === updateTags.phase && kind === updateTags.kind && round === updateTags.round) return update
    if (phase === 'model' && kind === 'value' && round < exchanges) return round === 0 ? model : modelOrEmpty
    if (agreedStatePhases(plan.serverOptimiser).includes(phase) && kind === 'value' && round < exchanges)
      return model
    return describeCommitments(plan, tag) ?? describeRendezvous(tag)
  }
}
