/**
 * Stages 6 and 7 of a daemon. A member waits for the others, takes all steps, evaluates and saves the model, and stays
 * until the others have finished.
 *
 * Some members also evaluate and save at intervals during the run. These are the members whose model is the run's
 * output (`Protocol.resultRole`): a server if the protocol has servers, and otherwise all peers.
 */

import { waitForStart } from '../../protocols/rendezvous.ts'
import { isEvaluationRun } from '../../settings/swarm-file/evaluation-run.ts'
import { type CodedError, isCodedError } from '../../util/coded-error.ts'
import { startTimeoutMs } from '../recovery/handover.ts'
import { evaluateFirstModel } from './evaluate-first-model.ts'
import { comparesFinalModel, finishRun } from './finish-run.ts'
import { logMissing, rendezvousOptions } from './rendezvous-options.ts'
import { takeStepsIfNeeded } from './take-steps.ts'
import type { TrainOptions, TrainSignals } from './train-options.ts'

/** Trains the model, and returns undefined on success. If training diverges, returns the error AGREEMENT_DIVERGED. */
export async function train(
  options: TrainOptions,
  { signal, outdated }: TrainSignals,
): Promise<CodedError | undefined> {
  const { swarm, tracker, recovery } = options
  await waitUntilReady(options, signal)

  const work = isEvaluationRun(swarm.settings) ? evaluateFirstModel : takeStepsIfNeeded
  try {
    return await work(options, AbortSignal.any([signal, outdated]))
  } catch (error) {
    if (signal.aborted && followsModel(options) && tracker.step > 0) await saveStopped(options)
    if (signal.aborted) await (recovery?.resuming ?? recovery?.stopped)?.save()
    if (isCodedError(error, 'AGREEMENT_DIVERGED')) return error
    throw error
  }
}

/** A restart takes a model's file of the last step for the final model. So one that is not compared yet gets none. */
async function saveStopped(options: TrainOptions): Promise<void> {
  const { swarm, tracker } = options
  const isInterim = tracker.step >= swarm.settings.training.steps && comparesFinalModel(options)
  await (isInterim ? options.saveUnevaluated(tracker.step) : options.saveInterrupted(tracker.step))
}

export async function finishTraining(
  options: TrainOptions,
  divergence: CodedError | undefined,
  signals: TrainSignals,
): Promise<void> {
  const { learner, tracker, waiting, recovery, isHonest, isRepeated } = options
  const hasModel = isHonest && followsModel(options)

  waiting.onEnd()
  tracker.enterPhase('done', 'measuring')
  if (divergence === undefined) return finishRun(options, { hasModel, isRepeated }, signals)

  // After divergence, this peer has nothing to save, and no vector that another member needs.
  if (hasModel) tracker.recordEvaluation(tracker.step, await learner.evaluate())
  await recovery?.resuming?.discard()
}

async function waitUntilReady(options: TrainOptions, signal: AbortSignal): Promise<void> {
  const { mesh, swarm, tracker, log, recovery } = options
  tracker.enterPhase('ready', 'waiting for all to be ready')

  if (options.isRepeated) {
    log.info('this member has taken part in the whole run already', { step: recovery?.savedStep })
    return
  }
  // If members may return, the rules of recovery decide when the first step begins.
  if (recovery !== undefined) return
  // The members have met already, and no round follows that an absent one could miss.
  if (isEvaluationRun(swarm.settings) && options.attendance !== undefined) return

  const timeoutMs = startTimeoutMs(swarm.settings, mesh.members.length)
  logMissing(log, 'ready', await waitForStart(mesh, rendezvousOptions(options, timeoutMs, signal)))
  tracker.enterPhase('learning', 'starting')
}

function followsModel({ role, swarm: { protocol } }: TrainOptions): boolean {
  return role === protocol.resultRole || role === protocol.trainer
}
