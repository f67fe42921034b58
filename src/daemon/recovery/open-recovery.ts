/**
 * Prepares a member to enter its run: on its first start, after a restart, and after each change of the roster. The
 * founder does the same as any other member.
 *
 * Nothing new is signed here. `learnWithRecovery` (recover.ts) then waits for a quorum, compares the model with the
 * others' (choose-model.ts), and trains.
 */

import type { Step } from '../../messaging/mesh.ts'
import type { Attestation } from '../../peer/services/claims.ts'
import type { Witnesses } from '../../peer/services/witnesses.ts'
import { canReturn } from '../../protocols/recovery-method.ts'
import { traitsOf } from '../../protocols/traits.ts'
import { isEvaluationRun } from '../../settings/swarm-file/evaluation-run.ts'
import type { Lifetime } from '../../util/cleanup.ts'
import type { StoredBytes } from '../../util/stored-data.ts'
import { type ExactReturns, openExactReturns } from '../exact-returns/exact-returns.ts'
import type { Resuming } from '../saved-rounds/open-resuming.ts'
import { CheckpointSaver } from './checkpoint-saver.ts'
import { createModelSource } from './create-model-source.ts'
import { createRules } from './create-rules.ts'
import { fileTimeoutMs, modelBytes } from './handover.ts'
import { LatestModel } from './latest-model.ts'
import { attestationOf, digestOfModel } from './model-digest.ts'
import type { StepModel } from './model-source.ts'
import { type AgreeOnFinalModel, openFinalModel } from './open-final-model.ts'
import { openSavedRound } from './open-saved-round.ts'
import { otherMembersOf } from './other-members.ts'
import { findOwnModel } from './own-model.ts'
import type { RecoveryParts } from './recover.ts'
import type { OpenRecoveryOptions, RecoveringPeer } from './recovery-inputs.ts'
import type { RecoveryRules } from './recovery-rules.ts'
import { readReservedSteps } from './reserved-steps.ts'
import { loadStartingModel } from './starting-model.ts'
import { StepLengths } from './step-lengths.ts'
import type { StoppedRound } from './stopped-round.ts'
import type { VouchedModels } from './vouched-models.ts'
import { publishReserved } from './write-then-sign.ts'

/** Lets a peer save its progress while it trains, and rejoin the run after an interruption. */
export interface Recovery extends RecoveryParts {
  readonly source: VouchedModels
  readonly returns: ExactReturns['service'] | undefined
  /** Undefined if this member saves no rounds. */
  readonly resuming: Resuming | undefined
  /** Undefined unless this member saves only the round in which it is stopped. */
  readonly stopped: StoppedRound | undefined
  /**
   * The final model, if this peer had already finished training before the roster changed. The peer then repeats the
   * last step, to help slower members reach their quorum.
   */
  readonly result: StepModel | undefined
  /**
   * The model with which all members started the run. The protocol `local-steps` sends changes of this model, so a
   * returning member needs it to decode them. Undefined for other recovery methods than `catch-up`. A member that streams keeps it in a file.
   */
  readonly firstModel: Float32Array | StoredBytes | undefined
  /** The step after which the loaded model was saved; 0 for the initial model. */
  readonly savedStep: Step
  /** Saves the model of the last complete step, from which this peer continues after a restart. */
  readonly save: () => Promise<void>
  /** Like `save`, unless the swarm saves nothing in mid-run. A full disk is no error. */
  readonly saveProgress: () => Promise<void>
  /** Undefined if this member keeps the model of its last step in any case. */
  readonly agreeOnFinalModel: AgreeOnFinalModel | undefined
  /** This member's model from before an early end, if that lacks the last round. */
  readonly modelWithoutLastRound: Attestation | undefined
}

/** Returns undefined if the protocol does not let members return, and in an evaluation, which a restart simply repeats. */
export async function openRecovery(
  peer: RecoveringPeer,
  options: OpenRecoveryOptions,
  lifetime: Lifetime,
): Promise<Recovery | undefined> {
  const { data, log } = peer
  const { swarm, mesh, served, kept } = options
  if (!canReturn(swarm) || isEvaluationRun(swarm.settings)) return undefined

  const { settings, plan, window } = swarm
  const { keepsPositions, exchangesModels, handsOver } = traitsOf(swarm.protocol)
  const lengths = exchangesModels ? new StepLengths(mesh.clock, 4 * plan.dimension) : undefined

  // 1. Load this member's model, which after a restart is the checkpoint. If an added member, or one of a continued
  // run, has none, it downloads the others'.
  const own = await findOwnModel(data, options)
  const latest = new LatestModel(data, own, options)
  const others = otherMembersOf(peer, options, { latest, lengths })
  const { witnesses, transfer } = others
  const start = await loadStartingModel({ origin: own.origin, latest, transfer }, options, lifetime.signal)

  // 2. Read in which steps this member may have signed. If it has saved those messages, send the same bytes again.
  const reserved = await readReservedSteps(peer, options)
  const found = { latest, start, reserved, witnesses }
  const { resuming, stopped } = await openSavedRound(peer, options, found, lifetime)
  lifetime.cleanup.add(() => reserved.close())

  // 3. The rules go on in the saved round, or else after the floor. Computing a signed step anew would give a second
  // message under the same tag, which proves its sender an attacker.
  const rules = createRules(options, lengths, {
    resumable: resuming?.resumable,
    floor: reserved.floorFor(start.modelStep),
    modelStep: start.modelStep,
    ...(await stopped?.takeUp()),
  })

  // 4. Prepare for the next interruption, of this member or of another.
  const reservingMesh = publishReserved(
    stopped?.mesh ?? mesh,
    rules,
    (floor) => reserved.reserve(floor),
    resuming,
  )
  const saver = new CheckpointSaver({ latest, resuming, settings, log })
  if (keepsPositions) kept.returns = openReturns(options, witnesses, rules, latest)

  // After an early end, no round is saved, and the repeated one may be a whole measuring pass.
  if (own.origin === 'memory' && own.endedRound === 'held') await saver.saveProgress()

  return {
    mesh: reservingMesh,
    greeter: mesh.greeter,
    postponed: mesh.postponed,
    steps: settings.training.steps,
    window,
    exchangesModels,
    handsOver,

    rules,
    resuming,
    stopped,
    transfer,
    source: createModelSource(options, { rules, others, start, log }),
    chooseRound: kept.returns?.chooseRound,
    returns: kept.returns?.service,

    result: start.result,
    firstModel: kept.firstModel,
    savedStep: latest.model.step,
    latestModel: () => latest.model,
    onModel(model) {
      latest.replace(model)
      served.release((_, step) => step < model.step - window)
    },

    // A script may have got the result already.
    agreeOnFinalModel: start.result ? undefined : openFinalModel(options, others, latest),
    modelWithoutLastRound: own.endedRound === 'lacking' ? await attestationOf(own.model) : undefined,

    save: () => saver.save(),
    saveProgress: () => saver.saveProgress(),
    saveTransferred: () => saver.saveTransferred(),
    saveLongStep: lengths && (() => saver.saveLongStep(lengths)),
  }
}

function openReturns(
  { swarm, mesh, changes, served }: OpenRecoveryOptions,
  witnesses: Witnesses,
  rules: RecoveryRules,
  latest: LatestModel,
): ExactReturns {
  return openExactReturns({
    swarm,
    mesh,
    changes,
    served,
    witnesses,
    rules,
    greeter: mesh.greeter,
    modelTimeoutMs: fileTimeoutMs(modelBytes(swarm.plan.dimension)),
    ownModel: {
      step: () => latest.model.step,
      digest: () => digestOfModel(latest.model),
    },
  })
}
