/**
 * Predicts a daemon's memory, disk and traffic, for `doctor`, `up` and the table in docs/guides/large-models.md.
 * bench/large/returns.ts compares the predictions with real daemons. All sizes are in bytes.
 */

import { needsPreciseEnd } from '../../agreement/gradients/format.ts'
import { isLargeModel } from '../../agreement/model-buffers.ts'
import { threadsFor } from '../../gar/threads/divided-pass.ts'
import { memberCount } from '../../peer/membership/roster.ts'
import { stateVectorCount } from '../../protocols/parse-optimiser.ts'
import { traitsOf } from '../../protocols/traits.ts'
import { isOwnRuleSetting } from '../../settings/swarm-file/own-rule-setting.ts'
import type { ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import { maxUncollectedBytes } from '../state/collector.ts'
import { firstGradientBytes, sendsOnlyFirstGradient } from './learn-traffic.ts'
import { attackerBytes, copyBytesOf, meanTraffic, memberVectors, roundsOf } from './member-vectors.ts'
import { canWorkInBlocks, isStreaming, type StreamingChoice } from './streaming.ts'

/** The options of `up` that change the cost. */
export interface CostChoice extends StreamingChoice {
  readonly best?: string | undefined
}

export interface Need {
  /** No run is possible with less. */
  readonly least: number
  /** The peak of a run among honest members, in which one returns. */
  readonly peak: number
}

export interface DiskNeed extends Need {
  readonly underAttack: number
}

/** What a member sends on average. It receives as much. */
export interface MemberTraffic {
  readonly round: number
  readonly messagesInRound: number
  /** All rounds, without the initial model and returns. */
  readonly run: number
  /** One whole model, such as the initial one. */
  readonly model: number
  /** The download of a member that restarts or starts late. Undefined unless the protocol is local steps. */
  readonly comeback: number | undefined
}

export interface DaemonCost {
  /** Without a training script and the copy that it shares, and without the activations of a built-in engine. */
  readonly memory: Need
  readonly disk: DiskNeed
  readonly traffic: MemberTraffic
}

export function predictCost(swarm: ResolvedSwarm, choice: CostChoice = {}): DaemonCost {
  return {
    memory: predictMemory(swarm, choice),
    disk: predictDisk(swarm, choice),
    traffic: predictTraffic(swarm),
  }
}

/** The cost of a daemon before its model counts. */
export const baseCost: Pick<DaemonCost, 'memory' | 'disk'> = {
  memory: { least: 0, peak: 300e6 },
  disk: { least: 0, peak: 0, underAttack: 0 },
}

function predictMemory(swarm: ResolvedSwarm, choice: CostChoice): Need {
  const copy = copyBytesOf(swarm)
  // The last model and the next one. During a return, also one that is being transferred and one for catching up.
  const least = 4 * copy
  const vectors = isStreaming(swarm, choice) ? 0 : memberVectors(swarm).usual
  const copies = trainingCopies(swarm, choice) + ownRuleCopies(swarm)
  const threads = isStreaming(swarm, choice) ? (threadsFor(swarm.plan.dimension) - 1) * passThreadBytes : 0
  return { least, peak: baseCost.memory.peak + least + copies * copy + vectors + threads }
}

/** What each further thread of a rule takes. The base cost includes the first. */
const passThreadBytes = 20e6

/** A user's function needs all vectors whole, and gets copies of them. A rule whose file is not known counts as such. */
function ownRuleCopies({ settings, plan }: ResolvedSwarm): number {
  const isFunction = isOwnRuleSetting(settings.agreement.rule) && plan.rule.prepareStored === undefined
  return isFunction ? 2 * plan.n : 0
}

/**
 * Counts the further copies of the parameters, as far as the settings tell them. These cases need more:
 * - a script that answers after the others have finished the round: 2, for that round;
 * - the protocol's parameter `every` above 0: 1 for each agreement on models, until it is garbage collected;
 * - a return by a median: 2f + 1 models, each with the optimiser's state;
 * - a program's own `Learner`: 2 new ones in each round, because it may keep them.
 */
function trainingCopies(swarm: ResolvedSwarm, choice: CostChoice): number {
  const { modelKind, settings, plan } = swarm
  const { localSteps } = swarm.protocol
  // Weights, gradient, and the two moments of an optimiser.
  const ofEngine = modelKind === 'own' ? 0 : 4
  if (!traitsOf(swarm.protocol).sendsModels) {
    const reusesVectors = canWorkInBlocks(swarm, choice) && isLargeModel(plan.dimension)
    // LEARN keeps the model with which it began, the gradient, and a script's result. Without reuse, garbage adds as much.
    const ofEnd = modelKind === 'own' && needsPreciseEnd(plan) ? 1 : 0
    return ofEngine + (reusesVectors ? 3 : 6) + (settings.training.scriptMomentum ? 1 : 0) + ofEnd
  }
  // A script also keeps the round's first model, in case the round closes early.
  const ofSteps = localSteps === 1 ? 0 : modelKind === 'own' ? 2 : 1
  return ofEngine + ofSteps + (settings.training.scriptMomentum ? 3 : 0)
}

function predictDisk(swarm: ResolvedSwarm, choice: CostChoice): DiskNeed {
  const copy = copyBytesOf(swarm)
  // The first model, the checkpoint, the trained model and a temporary copy.
  const least = 4 * copy
  const files = storedBytes(swarm, choice)
  if (!isStreaming(swarm, choice)) return { least, peak: files, underAttack: files }
  const { usual, most, expired } = memberVectors(swarm)
  // Old messages, and the positions that a return replaces, stay until a garbage collection.
  const garbage = Math.min(maxUncollectedBytes, expired + swarm.plan.n * copy)
  return {
    least,
    peak: files + garbage + usual,
    underAttack: files + garbage + most + swarm.plan.f * attackerBytes(swarm),
  }
}

/** Returns the size of the named files in the state directory, at the moment of a save. */
function storedBytes(swarm: ResolvedSwarm, { best }: CostChoice): number {
  // A model file also has the frozen weights.
  const model = Math.max(copyBytesOf(swarm), swarm.settings.modelFile.bytes)
  const formats = swarm.modelKind === 'own' ? 1 : 2
  const results = best === undefined ? 1 : 2
  // The first model, each result and its replacement, the checkpoint and its spare file.
  return model + (results + 1) * formats * model + 2 * stateBytes(swarm) + savedRoundBytes(swarm)
}

/** Whether the members keep their round on disk, to go on with it after a restart. */
export const savesRounds = ({ protocol, settings }: ResolvedSwarm): boolean =>
  traitsOf(protocol).keepsPositions && settings.saveEverySteps > 0

/** The positions and their replacement, the updates of two rounds, the vectors of two agreements, and a rule's earlier state. */
function savedRoundBytes(swarm: ResolvedSwarm): number {
  if (!savesRounds(swarm)) return 0
  const { protocol, plan } = swarm
  const copies = (plan.rule.withRound ? 3 : 2) * plan.n
  return (
    copies * copyBytesOf(swarm) + 2 * stateBytes(swarm) + 2 * (protocol.describeUpdates?.(plan).bytes ?? 0)
  )
}

/** The model with the server optimiser's state. */
export const stateBytes = (swarm: ResolvedSwarm): number =>
  (1 + stateVectorCount(swarm.plan.serverOptimiser)) * copyBytesOf(swarm)

/** A protocol's rounds differ, but repeat. */
const sampledRounds = 1000

function predictTraffic(swarm: ResolvedSwarm): MemberTraffic {
  const ofMember = (unit: 'bytes' | 'messages') =>
    meanTraffic(swarm, unit, sampledRounds) / memberCount(swarm.roles)
  const others = swarm.plan.n - 1
  const saved = others * savedByCompression(swarm)
  const gradients = others * firstGradientBytes(swarm)
  const lastGradients = others * firstGradientBytes(swarm, { isLast: true })
  const round = sendsOnlyFirstGradient(swarm) ? gradients : ofMember('bytes') - saved
  return {
    round,
    messagesInRound: ofMember('messages'),
    // The last round has smaller scales, which compress less. Under LEARN, it has more bits.
    run: roundsOf(swarm) * round + saved + (lastGradients - gradients),
    model: copyBytesOf(swarm),
    comeback: traitsOf(swarm.protocol).needsSameModel ? stateBytes(swarm) : undefined,
  }
}

/** Compression takes an update from 0.52 to about 0.29 bytes a parameter. This leaves a margin for framing and gossip. */
const savedPerParameter = 0.2

/** Returns how many bytes compression takes off one update. */
function savedByCompression({ protocol, plan, settings }: ResolvedSwarm): number {
  const updates = protocol.describeUpdates?.(plan)
  if (!updates?.isCompressible(settings.training.steps)) return 0
  const isGossiped = updates.bytes <= settings.limits.inlineBytes
  return isGossiped ? 0 : savedPerParameter * updates.quantisedValues
}
