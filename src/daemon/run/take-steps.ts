/** Follows the protocol step by step: records each report, and evaluates and saves the model at intervals. */
import { needsMeasuring } from '../../agreement/measuring-round.ts'
import type { StepReport } from '../../agreement/step-report.ts'
import type { Step } from '../../messaging/mesh.ts'
import type { Log } from '../../util/log.ts'
import { withChildSignal } from '../../util/signal.ts'
import { tellRehearsal } from '../learner/rehearsal-stage.ts'
import { UnprovenRoundLog } from '../status/throttled-warnings.ts'
import { startProtocol } from './start-protocol.ts'
import type { TrainOptions } from './train-options.ts'

/**
 * Runs the training steps.
 *
 * After a roster change, a finished peer may train again, to help slower members reach their quorum. The peer stops if
 * training stalls, and in any case restores its finished model afterwards.
 */
export async function takeStepsIfNeeded(options: TrainOptions, signal: AbortSignal): Promise<undefined> {
  const { mesh, learner, tracker, swarm, recovery } = options
  const result = recovery?.result
  if (result === undefined) return takeSteps(options, signal)
  const unneeded = new AbortController()
  const giveUp = async (signal: AbortSignal) => {
    do await mesh.clock.sleep(swarm.settings.limits.lingerMs, { signal })
    while (!signal.aborted && recovery?.rules.mode === 'LEARN' && !tracker.status().stalled)
    if (!signal.aborted) unneeded.abort()
  }
  try {
    await withChildSignal(signal, (watching) => {
      void giveUp(watching)
      return takeSteps(options, AbortSignal.any([signal, unneeded.signal]))
    })
  } catch (error) {
    if (!unneeded.signal.aborted) throw error
  } finally {
    recovery?.onModel(result)
    await learner.load(result.parameters)
  }
}

/**
 * The model is saved after this time even if `saveEverySteps` steps have not passed yet. Otherwise, with slow steps, a
 * power cut could cost hours of training.
 */
const maxUnsavedMs = 10 * 60_000

/** A member that stops after a round stays this much longer, so that its last messages arrive. */
const lastMessagesMs = 2_000

async function takeSteps(options: TrainOptions, signal: AbortSignal): Promise<undefined> {
  const { mesh, learner, swarm, tracker, log, save, transferMs, onStep, stop } = options
  const { protocol, settings } = swarm
  const { training, evaluation, saveEverySteps } = settings
  const saves = options.role === protocol.resultRole
  const holdsResult = options.isHonest && saves
  const isDue = (every: number, step: Step) => every > 0 && step % every === 0 && step < training.steps
  const evaluate = async (step: Step, isFirst = false) => {
    const checksLabels = tracker.findings.isCheckDue(step)
    const forScores = isFirst ? options.scores.evaluateOptions : {}
    const result = await learner.evaluate({ samples: evaluation.samples, checksLabels, ...forScores })
    if (isFirst) options.scores.check(result)
    tracker.recordEvaluation(step, result)
    await options.keepIfBest?.(step, result)
  }
  // The protocol runs only once its reports are read, but the round limit already applies to the first evaluation.
  const reports = startProtocol(options, signal)
  // Evaluate before the first step, so that even a run that ends early has an evaluation.
  // After a change of the roster, it has one already, and a script may be busy with the next round.
  // The end of the run evaluates a final model that has only its checkpoint.
  const isAtEnd = options.isEnded || (options.recovery?.rules.isDone === true && !options.isRepeated)
  const needsEvaluation = holdsResult && evaluation.everySteps > 0 && !isAtEnd && !tracker.hasEvaluated
  // Without its checkpoint, this peer would evaluate the initial model with trained local tensors, and call that round 0.
  if (needsEvaluation && options.damagedCheckpoint === undefined && !options.isPastEvaluation)
    await options.waiting.rounds.whileOutsideRounds(() => evaluate(options.recovery?.savedStep ?? 0, true))

  const unprovenRounds = new UnprovenRoundLog(log)
  let startedAt = performance.now()
  let savedAt = mesh.clock.now()
  let transferredMs = transferMs()
  for await (const report of reports) {
    const { step } = report
    tracker.recordStep(report, transferMs() - transferredMs, options.isEnded)
    onStep(performance.now() - startedAt)
    options.waiting.models?.addRound(report)
    logStep(log, report, unprovenRounds)
    if (options.isHonest) tellRehearsal(report)
    stop?.noteDelivered()
    // The others' downloads get twice the time of this member's own.
    if (stop?.isRequested) await mesh.clock.sleep(lastMessagesMs + transferMs() - transferredMs, { signal })
    // A restart does not evaluate a round that its local tensors may have passed.
    if (holdsResult && isDue(evaluation.everySteps, step) && !stop?.signal.aborted) await evaluate(step)
    stop?.endRound(step >= training.steps)
    if (stop?.signal.aborted) throw stop.signal.reason
    const isOverdue = saveEverySteps > 0 && mesh.clock.now() - savedAt >= maxUnsavedMs
    if (saves && isDue(isOverdue ? 1 : saveEverySteps, step)) {
      await save(step)
      savedAt = mesh.clock.now()
    }
    // A restart could not make up for the last trained round: the step after it only measures, or closes the run.
    const precedesMeasuring = step + 1 === training.steps && needsMeasuring(swarm.plan, options.layout)
    if (saves && (precedesMeasuring || options.ending.isNear())) await options.recovery?.saveProgress()
    await options.ending.afterStep(step, signal)
    startedAt = performance.now()
    transferredMs = transferMs()
  }
}

function logStep(
  log: Log,
  { step, model, gradient, missing, refusal }: StepReport,
  unprovenRounds: UnprovenRoundLog,
): void {
  if (gradient !== undefined) unprovenRounds.add(step, 'gradient', gradient)
  if (model !== undefined) unprovenRounds.add(step, 'model', model)
  const absent = model?.missing ?? gradient?.missing ?? missing
  log.debug('step complete', { step, missing: absent?.join(',') || undefined })
  if (gradient?.uncommitted !== undefined)
    log.info('too few members committed in time, so this round uses late updates', {
      step,
      peers: gradient.uncommitted.join(','),
    })
  if (refusal !== undefined) log.warn(`round ${step} left the model unchanged: ${refusal}`)
}
