/** Gives the learner the model with which a member waits for its first step under a roster. */
import type { PeerId, Step } from '../../messaging/mesh.ts'
import { traitsOf } from '../../protocols/traits.ts'
import { withChildSignal } from '../../util/signal.ts'
import { declareFrozen } from '../../util/typed-array.ts'
import { fileTimeoutMs } from './handover.ts'
import type { LatestModel } from './latest-model.ts'
import type { StepModel } from './model-source.ts'
import { type FoundModel, reopenIfEnded, wasAdmittedLater } from './own-model.ts'
import type { OpenRecoveryOptions } from './recovery-inputs.ts'
import type { StateTransfer } from './state-transfer.ts'

export interface StartingModel {
  /** The last step that counts as complete. */
  readonly modelStep: Step
  /** See `Recovery.result`. */
  readonly result: StepModel | undefined
}

interface Models {
  readonly origin: FoundModel['origin']
  readonly latest: LatestModel
  readonly transfer: StateTransfer
}

export async function loadStartingModel(
  { origin, latest, transfer }: Models,
  options: OpenRecoveryOptions,
  signal: AbortSignal,
): Promise<StartingModel> {
  const { swarm, learner, tracker, kept } = options
  const { steps } = swarm.settings.training

  if (needsModelAtOnce(latest.model, options)) {
    const received = await receiveModel(latest.model, transfer, options, signal)
    latest.replace(reopenIfEnded(received, undefined, options))
  }

  const { model } = latest
  if (origin !== 'initial' || model.step > 0) {
    await learner.load(model.parameters, { isLent: true })
    tracker.setStep(model.step)
  }
  kept.steps = steps

  // The roster can change when some members have finished and others have not. The slower ones take the last step again
  // under the new roster, and could lack a quorum without this one. A restart from a final checkpoint repeats nothing.
  const repeatsLastStep = model.step >= steps && origin !== 'checkpoint'
  if (!repeatsLastStep) return { modelStep: model.step, result: undefined }

  // The repeated step must not reuse the memory of the result.
  declareFrozen(model.parameters)
  return { modelStep: steps - 1, result: model }
}

/**
 * A member that joins a trained swarm evaluates its model before its first step, and must know whether the others have
 * finished. Any other member gets the others' model later, with its round (choose-model.ts).
 */
function needsModelAtOnce(own: StepModel, options: OpenRecoveryOptions): boolean {
  const { settings, protocol } = options.swarm
  const joinsTrainedSwarm = settings.continues !== undefined || wasAdmittedLater(options)
  return own.step === 0 && joinsTrainedSwarm && !traitsOf(protocol).handsOver
}

/**
 * Returns the swarm's model for a member that has only the `first` one.
 *
 * After a change of the roster, the others may have finished and left. So the member then gives up after a while, and
 * waits like any other that has lost its checkpoint.
 */
async function receiveModel(
  first: StepModel,
  transfer: StateTransfer,
  options: OpenRecoveryOptions,
  parent: AbortSignal,
): Promise<StepModel> {
  const { swarm, mesh, tracker } = options
  const { continues, training } = swarm.settings
  const request = {
    wantedStep: Math.min(Math.max(1, continues?.step ?? 0), training.steps - 1),
    isPatient: () => true,
    onMissing: (missing: readonly PeerId[]) => tracker.setWaitingFor(missing),
  }

  const giveUp = async (signal: AbortSignal) => {
    await mesh.clock.sleep(mesh.members.length * fileTimeoutMs(first.parameters.byteLength), { signal })
    parent.throwIfAborted()
    return first
  }

  tracker.enterPhase('loading', 'receiving the latest model')
  return withChildSignal(parent, (signal) => {
    const received = transfer(first, { ...request, signal }).then(({ model }) => model)
    return wasAdmittedLater(options) ? Promise.race([received, giveUp(signal)]) : received
  })
}
