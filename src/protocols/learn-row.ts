/**
 * Describes the protocol LEARN to the rest of medoid: its roles, messages and costs. The algorithm is in
 * agreement/learn.ts.
 */

import { followsEqualVectors } from '../agreement/equal-inputs.ts'
import {
  finestFormat,
  gradientFormatOf,
  isFirstGradient,
  maxBytesOf,
  usualBytesOf,
} from '../agreement/gradients/format.ts'
import { assessLearn } from '../agreement/guard.ts'
import { memberSetBytes } from '../agreement/member-set.ts'
import { isLargeModel } from '../agreement/model-buffers.ts'
import { roundsPerStep } from '../agreement/profile.ts'
import { asOnGradients } from '../agreement/rare-rows.ts'
import { bytes as anyBytes, f32, fixedBytes } from '../messaging/codec.ts'
import type { DescribeTag, Member, PeerId, Step, Tag, TagDescription } from '../messaging/mesh.ts'
import { sha256Bytes } from '../util/digest.ts'
import { type ProtocolPlan, protocolRow, type Traffic } from './protocol.ts'
import { describeRendezvous } from './rendezvous.ts'
import { learnTimes, timedLearn } from './timed-learn.ts'

export const learnRow = protocolRow(
  'LEARN, which runs if a swarm file names no protocol: members without a server exchange gradients and models with all others. The other settings of `agreement` configure it.',
  {},
  () => ({
    trainer: 'peer',
    servers: [],
    serverF: 0,
    resultRole: 'peer',
    rules: ['rule', 'modelRule'],
    hasProfiles: true,
    recommendsClamp: true,
    data: 'own',
    sendsToAll: true,
    toleratesAnyOrder: true,
    canStream: true,
    canStreamAttacks: true,
    keepsSentVectors: true,
    judgesGradients: true,
    assess: assessLearn,
    attackedRule: asOnGradients,
    describe: (plan, members) => {
      const describe = describeLearn(plan.dimension, broadcastOrigins(plan.policy, members))
      return withTrafficBounds(withEqualVectors(withQuantisedGradients(describe, plan), plan), plan)
    },
    maxTraffic: trafficToOneMember,
    cost: (plan, step) => {
      const { messages, bytes } = trafficToOneMember(plan, step)
      const links = plan.n * (plan.n - 1)
      return { messages: messages * links, bytes: (bytes - savedByQuantisation(plan)) * links }
    },
    repeatsVectors,
    waitTimes: learnTimes,
    recovery: {
      kind: 'exchange',
      canRejoin: true,
      models: (plan) => {
        const { model } = roundsPerStep(plan, plan.rule, plan.modelRule, plan)
        if (model === 0) return undefined
        return (step) => ({ step, phase: 'model', kind: 'value', round: model - 1 })
      },
    },
    ending: {
      // Members that receive the same vectors end with the same bits. With f = 0, they always do.
      takesOneModel: ({ f, modelRule }) => f > 0 && modelRule.sameForAll === 'always',
      endsIfLeftBehind: true,
    },
    run: timedLearn,
  }),
)

function repeatsVectors(plan: ProtocolPlan): boolean {
  const agreesOnGradients = roundsPerStep(plan, plan.rule, plan.modelRule, plan).gradient(1) > 0
  return plan.policy === 'synchronous' && agreesOnGradients && plan.rule.sameForAll === 'always'
}

function withQuantisedGradients(describe: DescribeTag, plan: ProtocolPlan): DescribeTag {
  const format = gradientFormatOf(plan)
  if (format === undefined) return describe

  const gradient: Omit<TagDescription, 'maxBytes'> = {
    codec: anyBytes,
    audience: 'all',
    isPackable: true,
    // A smaller gradient may come inside its announcement, and an early request would fetch it twice.
    ...(isLargeModel(format.parameters) && { priority: 'urgent' }),
  }
  return (tag) => {
    if (!isFirstGradient(tag)) return describe(tag)

    const finest = finestFormat(format, tag.step, plan)
    return { ...gradient, maxBytes: finest ? maxBytesOf(finest) : 4 * plan.dimension }
  }
}

function savedByQuantisation(plan: ProtocolPlan): number {
  const format = gradientFormatOf(plan)
  return format ? 4 * plan.dimension - usualBytesOf(format) : 0
}

/**
 * Lets a member download only the vectors that differ from those it has. Members that wait for all gradients get the
 * same aggregate, so their vectors in later exchanges are usually equal.
 */
function withEqualVectors(describe: DescribeTag, plan: ProtocolPlan): DescribeTag {
  if (plan.policy !== 'synchronous') return describe

  const rounds = roundsPerStep(plan, plan.rule, plan.modelRule, plan)
  const exchangeBefore = (tag: Tag): Tag | undefined => {
    if (tag.round > 0) return { ...tag, round: tag.round - 1 }

    const ofGradients = tag.phase === 'model' && tag.step > 0 ? rounds.gradient(tag.step) : 0
    return ofGradients > 0 ? { ...tag, phase: 'gradient', round: ofGradients - 1 } : undefined
  }

  return (tag) => {
    const description = describe(tag)
    const follows = description && exchangeBefore(tag)
    return follows ? { ...description, isOftenEqual: true, overtakenBy: plan.f + 1, follows } : description
  }
}

/** Keeps an attacker from causing downloads of whole models (src/agreement/README.md). */
function withTrafficBounds(describe: DescribeTag, plan: ProtocolPlan): DescribeTag {
  if (!plan.boundedTraffic) return describe

  const decidedBy = followsEqualVectors(plan.modelRule, plan.f) ? plan.n - plan.f : undefined
  return (tag) => {
    const description = describe(tag)
    if (description === undefined || tag.kind !== 'value') return description

    const evidence = { sharesEvidence: true, ...(plan.isTimed && { isTimed: true }) }
    if (tag.phase === 'gradient') return { ...description, ...evidence }

    const model = description.isOftenEqual ? { ...description, decidedBy } : description
    // Different models for different members would keep a split alive for the rest of the run.
    return plan.isTimed && tag.phase === 'model' ? { ...model, ...evidence } : model
  }
}

function broadcastOrigins(policy: ProtocolPlan['policy'], members: readonly Member[]): PeerId[] {
  return policy === 'reliable' ? members.map(({ peer }) => peer) : []
}

function trafficToOneMember(plan: ProtocolPlan, step: Step): Traffic {
  const rounds = roundsPerStep(plan, plan.rule, plan.modelRule, plan)
  const exchanges = rounds.gradient(step) + rounds.model
  const { messages, bytes } = exchangeTraffic(plan.dimension, plan.policy === 'reliable' ? plan.n : 0)
  return { messages: exchanges * messages, bytes: exchanges * bytes }
}

/**
 * Returns the traffic from one member to one other member in one exchange.
 * @param broadcasts number of reliable broadcasts: n under the policy `reliable`, and otherwise 0
 */
export function exchangeTraffic(dimension: number, broadcasts = 0): Traffic {
  const vectorBytes = 4 * dimension
  if (broadcasts === 0) return { messages: 1, bytes: vectorBytes }
  // The vector, a report, and two votes in each broadcast.
  return {
    messages: 2 + 2 * broadcasts,
    bytes: vectorBytes + memberSetBytes(broadcasts) + 2 * broadcasts * sha256Bytes,
  }
}

/**
 * Describes the messages that LEARN accepts, for a model with `dimension` parameters.
 *
 * @param origins the peers whose vectors may travel by reliable broadcast: all members if the swarm uses reliable
 *   broadcast, and otherwise nobody. Messages about a broadcast of any other peer are refused, so attackers cannot
 *   start broadcasts in the name of strangers
 */
export function describeLearn(dimension: number, origins: readonly PeerId[] = []): DescribeTag {
  const vector: TagDescription = { maxBytes: 4 * dimension, codec: f32(dimension), audience: 'all' }
  const digest: TagDescription = { maxBytes: sha256Bytes, codec: fixedBytes(sha256Bytes), audience: 'all' }
  const report: TagDescription = {
    maxBytes: memberSetBytes(origins.length),
    codec: fixedBytes(memberSetBytes(origins.length)),
    audience: 'all',
  }
  const copy: TagDescription = { ...vector, audience: 'recipients' }
  const isOrigin = new Set(origins)
  return (tag) => {
    const { phase, kind, origin, part } = tag
    if (part !== undefined) return undefined
    const isAgreement = phase === 'gradient' || phase === 'model'
    if (origin !== undefined) {
      if (!isAgreement || !isOrigin.has(origin)) return undefined
      return kind === 'echo' || kind === 'ready' ? digest : kind === 'copy' ? copy : undefined
    }
    if (isAgreement && kind === 'value') return vector
    if (isAgreement && kind === 'report' && origins.length > 0) return report
    return describeRendezvous(tag)
  }
}
