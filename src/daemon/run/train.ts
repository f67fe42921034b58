/**
 * Training. A member waits for the others, takes all steps, evaluates and saves the model, and stays until the others
 * have finished.
 *
 * Some members also evaluate and save at intervals during the run. These are the members whose model is the run's
 * output (`Protocol.resultRole`): a server if the protocol has servers, and otherwise all peers.
 */

import { waitForStart } from '../../protocols/rendezvous.ts'
import { isEvaluationRun } from '../../swarm-file/evaluation-run.ts'
import { type CodedError, isCodedError } from '../../util/coded-error.ts'
import { withChildSignal } from '../../util/signal.ts'
import { startTimeoutMs } from '../recovery/handover.ts'
import { evaluateFirstModel } from './evaluate-first-model.ts'
import { finishRun } from './finish-run.ts'
import { logMissing, rendezvousOptions } from './rendezvous-options.ts'
import { takeStepsIfNeeded } from './take-steps.ts'
import type { TrainOptions, TrainSignals } from './train-options.ts'

/**
 * Trains the model, and returns undefined on success. If training diverges, returns the error AGREEMENT_DIVERGED. A
 * diverged model is evaluated but not saved.
 */
export async function train(
  options: TrainOptions,
  { signal, outdated }: TrainSignals,
): Promise<CodedError | undefined> {
  // The signal must cover all phases, because the protocol continues to answer slower members after its last
  // step.
  return withChildSignal(signal, (signal) => runPhases(options, { signal, outdated }))
}

async function runPhases(
  options: TrainOptions,
  { signal, outdated }: TrainSignals,
): Promise<CodedError | undefined> {
  const { mesh, learner, swarm, tracker, log, role, isHonest, saveInterrupted, recovery, isRepeated } =
    options
  const { protocol, settings } = swarm
  const followsModel = role === protocol.resultRole || role === protocol.trainer
  const hasModel = isHonest && followsModel

  tracker.enterPhase('ready', 'waiting for all to be ready')
  // The members have met already, and no round follows that an absent one could miss.
  const hasWaited = isEvaluationRun(settings) && options.attendance !== undefined
  if (recovery === undefined && !isRepeated && !hasWaited) {
    const notReady = await waitForStart(
      mesh,
      rendezvousOptions(options, startTimeoutMs(settings, mesh.members.length), signal),
    )
    logMissing(log, 'ready', notReady)
    tracker.enterPhase('learning', 'starting')
  }
  if (isRepeated) log.info('this peer has taken part in the whole run already', { step: recovery?.savedStep })
  const untilOutdated = AbortSignal.any([signal, outdated])
  const work = isEvaluationRun(settings) ? evaluateFirstModel : takeStepsIfNeeded
  const diverged = await work(options, untilOutdated).catch(async (error) => {
    if (signal.aborted && followsModel && tracker.step > 0) await saveInterrupted(tracker.step)
    return returnIfDiverged(error)
  })
  options.pace.onEnd()
  tracker.enterPhase('done', 'measuring')
  if (diverged === undefined) await finishRun(options, { hasModel, isRepeated }, { signal, outdated })
  // After divergence, this peer has nothing to save, and no vector that another member needs.
  else if (hasModel) tracker.recordEvaluation(tracker.step, await learner.evaluate())
  if (diverged !== undefined) await recovery?.resuming?.discard()
  return diverged
}

function returnIfDiverged(error: unknown): CodedError {
  if (isCodedError(error, 'AGREEMENT_DIVERGED')) return error
  throw error
}
