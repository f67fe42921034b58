/** The end of a run, from the last step until no other member needs this one. `DaemonOptions.onFinished` follows it. */
import type { PeerId, Step } from '../../messaging/mesh.ts'
import { isLargeSwarm } from '../../messaging/relay-times.ts'
import { connectingMs, waitForFinish } from '../../protocols/rendezvous.ts'
import { isEvaluationRun } from '../../settings/swarm-file/evaluation-run.ts'
import { savesRounds } from '../cost/predict-cost.ts'
import { saveWhenPossible } from '../state/save-model.ts'
import { timesWithLimit } from '../waiting/swarm-times.ts'
import { logMissing, rendezvousOptions } from './rendezvous-options.ts'
import { stayForLateMembers } from './stay-for-late-members.ts'
import type { TrainOptions, TrainSignals } from './train-options.ts'

/**
 * Many members finish at widely different times. One that left before most others would lack their signatures, and a
 * relay would also cut them off from each other.
 */
const maxLingersForQuorum = 20

interface LastStep {
  /** Whether this member has a model of the run. Attackers and some servers have none. */
  readonly hasModel: boolean
  /** Whether an earlier process had taken all steps already. */
  readonly isRepeated: boolean
}

/** A process may end between any two stages, so each says what a restart does. */
export async function finishRun(
  options: TrainOptions,
  { hasModel, isRepeated }: LastStep,
  { signal, outdated }: TrainSignals,
): Promise<void> {
  const { swarm, tracker, log, record, scores, script, save } = options
  const untilOutdated = AbortSignal.any([signal, outdated])
  // Members that were away at the same time may have skipped the last step and taken a later one instead.
  const step = Math.max(swarm.settings.training.steps, tracker.step)

  const hasTrainedModel = hasModel && !isEvaluationRun(swarm.settings)

  // 1. Put the model on disk, and take the others' if it differs. A restart takes no round again, but compares again.
  tracker.comparesModels = hasTrainedModel && comparesFinalModel(options)
  if (hasTrainedModel) await options.saveUnevaluated(step)
  if (tracker.comparesModels) await takeCommonModel(options, step, untilOutdated)
  tracker.comparesModels = false

  const isSaved = await options.waiting.rounds.whileOutsideRounds(async () => {
    // 2. Evaluate. A restart evaluates again, but leaves the best round of a saved result as it is, and sends
    // the scores that it has stored.
    if (hasTrainedModel) await evaluate(options, step, { canRetry: true })

    // 3. Save the model's files. A restart keeps the stored files.
    const isSaved = !hasModel || (await save(step))
    await scores.settle(signal)

    // 4. Sign, before the others hear that this member has finished. A restart signs only under a new roster.
    if (hasModel && isSaved) await record.sign(step)
    return isSaved
  })

  // 5. Deliver the published metrics, and wait for the others. Once a process has got past this, a restart waits only
  // for those that lack the model.
  // A member that attackers hold in the closing agreement is awaited until `limits.lingerMs` after the timetable. One
  // that still evaluates or saves gets the limit on training, or any time if f = 0. One that has crashed gets
  // `lingerMs`.
  const isOver = isRepeated ? !hasRestartedAtEnd(options) : options.recovery?.source.isFromRestartedMember
  if (isOver && isRepeated) await stayForLateMembers(options, signal)
  await Promise.all([
    isOver ? tracker.published?.settle() : stayForOthers(options, step, untilOutdated),
    scores.meetAfterRestart(isRepeated, untilOutdated),
  ])
  // Until now, another member could have needed the saved messages.
  await options.recovery?.resuming?.discard()

  // 6. On a full disk, make up for stages 3 and 4. The others must not wait for that.
  if (!isSaved) {
    tracker.enterPhase('done', 'waiting for room to save the model')
    await saveWhenPossible(save, step, { signal })
    await record.sign(step)
  }

  // 7. Collect the statements, and compare models that differ. A restart adds only what is missing.
  await record.complete(isRepeated || !isSaved ? signal : untilOutdated)

  // 8. Hand over to a script that was busy or away in stage 2. A restart repeats this with its new script.
  const lastAnswer = hasModel ? script?.endRounds?.() : undefined
  if (lastAnswer === undefined) return
  log.info('the model is saved; the trainer gets it after its round or its restart')
  tracker.enterPhase('done', "waiting for the trainer's last round")
  await lastAnswer
  signal.throwIfAborted()
  await evaluate(options, step, { canRetry: false })
  await scores.settle(signal)
}

/** Whether the model of the last step is not yet the final one, because this member must compare it with the others'. */
export function comparesFinalModel({ recovery, isRepeated }: TrainOptions): boolean {
  // More than f members have signed the model of a restarted member, and the others have left.
  return recovery?.agreeOnFinalModel !== undefined && !isRepeated && !recovery.source.isFromRestartedMember
}

async function takeCommonModel(
  { recovery, swarm, learner, waiting, log, saveUnevaluated }: TrainOptions,
  step: Step,
  signal: AbortSignal,
): Promise<void> {
  const { updatesMs = 0, modelsMs = 0 } = timesWithLimit(swarm) ?? {}
  await recovery?.agreeOnFinalModel?.({
    // Adaptive deadlines have no bound that all members know.
    lastExchangeMs: Math.max(updatesMs + modelsMs, swarm.settings.limits.readyTimeoutMs),
    whileDownloading: (download) => waiting.rounds.whileOutsideRounds(download),
    async onModel(model) {
      log.info(
        'the last round has left the members with different models, so this member takes their common one',
      )
      recovery.onModel(model)
      await learner.load(model.parameters, { isLent: true })
      await saveUnevaluated(step)
    },
    log,
    signal,
  })
}

async function evaluate(
  { learner, script, swarm, tracker, scores, keepIfBest, saveInterrupted }: TrainOptions,
  step: Step,
  { canRetry }: { readonly canRetry: boolean },
): Promise<void> {
  const checksLabels = tracker.findings.isCheckDue(step)
  const evaluation = await learner
    .evaluate({ checksLabels, ...scores.evaluateOptions })
    .catch(async (error) => {
      // Unreadable test data must not cost the trained model.
      if (canRetry) await saveInterrupted(step)
      throw error
    })
  tracker.recordEvaluation(step, evaluation)
  await scores.publish(evaluation)
  const isBusy = evaluation.fromScript?.source === 'training' && tracker.hasEvaluated
  if (isBusy && canRetry) return
  // Rounds compete on the same samples. A script chooses these itself.
  const { samples } = swarm.settings.evaluation
  await keepIfBest?.(step, script ? evaluation : await learner.evaluate({ samples }))
}

/** Whether the previous process was in the last round, or past it, and did not live to the run's end. */
function hasRestartedAtEnd({ recovery, swarm }: TrainOptions): boolean {
  return (recovery?.resuming?.resumable?.step ?? 0) >= swarm.settings.training.steps
}

/** Whether a member without a connection may be restarting, and would then miss only the end of the run. */
function mayReturn(options: TrainOptions, peer: PeerId, lastStep: Step): boolean {
  const { recovery, swarm } = options
  const reached = recovery?.greeter.states.get(peer)?.reached ?? 0
  if (recovery?.rules.hasLongSteps) return reached >= Math.max(1, lastStep - 1)
  // Such a member has taken part in the closing agreement. After a restart of all, nobody knows who has.
  return savesRounds(swarm) && (hasRestartedAtEnd(options) || reached > lastStep)
}

async function stayForOthers(options: TrainOptions, step: Step, signal: AbortSignal): Promise<void> {
  const { mesh, swarm, tracker, waiting, record, log } = options
  tracker.enterPhase('done', 'staying for those who are not done')
  const { lingerMs } = swarm.settings.limits
  const { steps } = swarm.settings.training
  const isPatient = isLargeSwarm(mesh.members.length)
  // A process that has begun after the last step has had no time to connect to all members.
  const hasJustStarted = (options.recovery?.savedStep ?? 0) >= steps
  const connectBy = hasJustStarted ? mesh.clock.now() + connectingMs : 0
  const wait = () =>
    waitForFinish(mesh, step, {
      ...rendezvousOptions(options, lingerMs, signal),
      maxTimeouts: isPatient ? maxLingersForQuorum : 1,
      wasHeldUp: (peer, since) =>
        waiting.rounds.wasAgreeing(peer, since) || waiting.rounds.wasOutsideRounds(peer, since),
      connectBy,
      mayReturn: (peer) => mayReturn(options, peer, step),
      // A member that restarts with its model saved publishes nothing, but it signs.
      hasFinished: (peer) => (record.exchange.statements.get(peer)?.predicate.step ?? -1) >= steps,
      // Training is over, so a long wait is no stall.
      onWaiting: (waitingFor) => tracker.setWaitingFor(waitingFor),
    })
  const missing = await (tracker.published?.finish(wait, lingerMs, signal) ?? wait())
  signal.throwIfAborted()
  const absent = tracker.attendance()?.absentThroughout ?? []
  logMissing(
    log,
    'done',
    missing.filter((peer) => !absent.includes(peer)),
  )
  tracker.setWaitingFor([])
}
