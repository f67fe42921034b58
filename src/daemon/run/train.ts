/**
 * Training. A member waits for the others, takes all steps, evaluates and saves the model, and stays until the others
 * have finished.
 *
 * Some members also evaluate and save at intervals during the run. These are the members whose model is the run's
 * output (`Protocol.resultRole`): a server if the protocol has servers, and otherwise all peers.
 */

import type { AgreementWait } from '../../agreement/averaging-agreement.ts'
import type { Combine } from '../../agreement/rule.ts'
import type { StepReport } from '../../agreement/step-report.ts'
import { synchronousWait } from '../../mesh/exchange.ts'
import type { Mesh, PeerId, Step } from '../../mesh/mesh.ts'
import { type Learner, wrapLearner } from '../../model/learner.ts'
import { memberCount } from '../../peer/membership/roster.ts'
import { canReturn } from '../../protocols/protocol.ts'
import { type RendezvousOptions, waitForFinish, waitForStart } from '../../protocols/rendezvous.ts'
import { maxAttackersByRole } from '../../protocols/roles.ts'
import { type CodedError, isCodedError } from '../../util/coded-error.ts'
import { type Log, logLineOf } from '../../util/log.ts'
import { withChildSignal } from '../../util/signal.ts'
import { daemonError } from '../errors.ts'
import { startTimeoutMs } from '../recovery/handover.ts'
import { learnWithRecovery, type RecoveryOptions } from '../recovery/recover.ts'
import type { WaitReason } from '../recovery/recovery-rules.ts'
import { saveWhenPossible, type TrySave } from '../state/save-model.ts'
import type { StatusTracker } from '../status/status-tracker.ts'
import { UnprovenRoundLog } from '../status/throttled-warnings.ts'
import type { ResolvedSwarm } from '../swarm/resolve-swarm.ts'
import type { SwarmSettings } from '../swarm/swarm-schema.ts'
import type { Recovery } from './open-recovery.ts'

export interface TrainOptions {
  /** The mesh and the learner for the protocol. For an attacker, they come from `wrapForAttack`. */
  readonly mesh: Mesh
  readonly learner: Learner
  /**
   * The components that let this member return after an interruption. Undefined if the protocol does not let members
   * return.
   */
  readonly recovery: Recovery | undefined
  readonly swarm: ResolvedSwarm
  readonly tracker: StatusTracker
  readonly log: Log
  /** The path of the state directory, for log lines. */
  readonly data: string
  /** Returns the time spent transferring payloads since the mesh was opened, in milliseconds. */
  readonly transferMs: () => number
  /** Applies a rule to the members' vectors. */
  readonly combine: Combine
  /** This peer's role in the roster. */
  readonly role: string
  /** Whether this member is honest. An attacker neither evaluates nor saves its model. */
  readonly isHonest: boolean
  readonly save: TrySave
  /** Saves the swarm's last model when the run is interrupted. `step` is the last completed step. Never rejects. */
  readonly saveInterrupted: (step: Step) => Promise<void>
  /** Aborts when the roster changes. This peer then stops training, or stops waiting for slower members to finish. */
  readonly outdated: AbortSignal
  readonly onStep: (stepMs: number) => void
  readonly signal: AbortSignal
}

/**
 * Trains the model, and returns undefined on success. If training diverges, returns the error AGREEMENT_DIVERGED. A
 * diverged model is evaluated but not saved.
 */
export async function train(options: TrainOptions): Promise<CodedError | undefined> {
  // The signal must cover all phases, because the protocol continues to answer slower members after its last
  // step.
  return withChildSignal(options.signal, (signal) => runPhases({ ...options, signal }))
}

async function runPhases(options: TrainOptions): Promise<CodedError | undefined> {
  const { mesh, learner, swarm, tracker, log, role, isHonest, save, saveInterrupted, recovery } = options
  const { protocol, settings } = swarm
  const hasModel = isHonest && (role === protocol.resultRole || role === protocol.trainer)

  tracker.enterPhase('ready', 'waiting for all to be ready')
  if (recovery === undefined) {
    const notReady = await waitForStart(
      mesh,
      rendezvousOptions(options, startTimeoutMs(settings, mesh.members.length)),
    )
    logMissing(log, 'ready', notReady)
    tracker.enterPhase('learning', 'starting')
  }
  const isComplete = recovery?.rules.isDone ?? false
  if (isComplete) log.info('this peer has taken part in the whole run already', { step: recovery?.savedStep })
  const signal = AbortSignal.any([options.signal, options.outdated])
  const diverged = await takeStepsIfNeeded({ ...options, signal }).catch(async (error) => {
    if (options.signal.aborted && hasModel && tracker.step > 0) await saveInterrupted(tracker.step)
    return returnIfDiverged(error)
  })
  // Members that were away at the same time may have skipped the last step and taken a later one instead.
  const steps = Math.max(settings.training.steps, tracker.step)

  tracker.enterPhase('done', 'measuring')
  // Evaluate even if this member has skipped the last step, because it has received the model of that step.
  if (hasModel) {
    const evaluation = await learner.evaluate().catch(async (error) => {
      // Unreadable test data must not cost the trained model.
      if (diverged === undefined) await saveInterrupted(steps)
      throw error
    })
    tracker.recordEvaluation(diverged === undefined ? steps : tracker.step, evaluation)
  }
  // After divergence, this peer has no vector that another member needs.
  if (diverged !== undefined) return diverged
  const isSaved = !hasModel || (await save(steps))

  // If this peer had already finished before it started, no other member needs it now.
  if (isComplete) return undefined
  tracker.enterPhase('done', 'staying for those who are not done')
  const lingering = rendezvousOptions({ ...options, signal }, settings.limits.lingerMs)
  const notDone = await waitForFinish(mesh, steps, lingering)
  options.outdated.throwIfAborted()
  logMissing(log, 'done', notDone)
  if (isSaved) return undefined
  tracker.enterPhase('done', 'waiting for room to save the model')
  await saveWhenPossible(save, steps, options)
  return undefined
}

/**
 * Runs the training steps.
 *
 * After a roster change, a finished peer may train again, to help slower members reach their quorum. The peer stops if
 * training stalls, and in any case restores its finished model afterwards.
 */
async function takeStepsIfNeeded(options: TrainOptions): Promise<undefined> {
  const { mesh, learner, tracker, swarm, recovery } = options
  const result = recovery?.result
  if (result === undefined) return takeSteps(options)
  const unneeded = new AbortController()
  const giveUp = async (signal: AbortSignal) => {
    do await mesh.clock.sleep(swarm.settings.limits.lingerMs, { signal })
    while (!signal.aborted && recovery?.rules.mode === 'LEARN' && !tracker.status().stalled)
    if (!signal.aborted) unneeded.abort()
  }
  try {
    await withChildSignal(options.signal, (signal) => {
      void giveUp(signal)
      return takeSteps({ ...options, signal: AbortSignal.any([options.signal, unneeded.signal]) })
    })
  } catch (error) {
    if (!unneeded.signal.aborted) throw error
  } finally {
    recovery?.onModel(result)
    await learner.load(result.parameters)
  }
}

/**
 * Wraps the learner of a returning member so that its first gradient ignores the stored momentum. That momentum is
 * outdated, because the model has changed during the member's absence.
 */
function withoutOldMomentum(learner: Learner): Learner {
  let gradients = 0
  return wrapLearner(learner, {
    gradient: (options) => learner.gradient({ ...options, isReturning: gradients++ === 0 }),
  })
}

function returnIfDiverged(error: unknown): CodedError {
  if (isCodedError(error, 'AGREEMENT_DIVERGED')) return error
  throw error
}

/**
 * The model is saved after this time even if `saveEverySteps` steps have not passed yet. Otherwise, with slow steps, a
 * power cut could cost hours of training.
 */
const maxUnsavedMs = 10 * 60_000

async function takeSteps(options: TrainOptions): Promise<undefined> {
  const { mesh, learner, swarm, tracker, log, save, transferMs, onStep, signal, combine } = options
  const { protocol, settings, plan, window } = swarm
  const { training, evaluation, saveEverySteps } = settings
  const holdsResult = options.isHonest && options.role === protocol.resultRole
  const isDue = (every: number, step: Step) => every > 0 && step % every === 0 && step < training.steps
  const measure = async (step: Step) =>
    tracker.recordEvaluation(step, await learner.evaluate({ samples: evaluation.samples }))
  // Evaluate before the first step, so that even a run that ends early has an evaluation.
  if (holdsResult && evaluation.everySteps > 0) await measure(options.recovery?.savedStep ?? 0)

  const unprovenRounds = new UnprovenRoundLog(log)
  const logStall = stallLogger(log, settings.n - settings.f)
  let startedAt = performance.now()
  let savedAt = mesh.clock.now()
  let transferredMs = transferMs()
  let isWarned = false
  const wait = waitOptions(settings, canReturn(swarm))
  const adaptive = wait.policy === 'synchronous' ? wait.adaptive : undefined
  const run: RecoveryOptions['run'] = (mesh, { lastStep, onProgress, signal, ...start }) =>
    protocol.run(mesh, start.isBehind ? withoutOldMomentum(learner) : learner, {
      ...plan,
      ...{
        ...start,
        firstModel: options.recovery?.firstModel,
        steps: lastStep,
        batch: growingBatch(settings),
        window,
        wait,
        combine,
      },
      onProgress(progress) {
        if (adaptive !== undefined) options.recovery?.rules.setRoundMs(adaptive.stallMs)
        onProgress(progress)
        tracker.updateProgress(progress)
        logStall(progress)
      },
      signal,
    })
  const { recovery } = options
  const reports =
    recovery === undefined
      ? run(mesh, {
          ...{ firstStep: 1, isBehind: false, lastStep: training.steps, onProgress: () => {}, signal },
        })
      : learnWithRecovery({
          ...{ ...recovery, mesh, learner, run, signal, window, steps: training.steps },
          handsOver: protocol.handsOver ?? false,
          role: options.role === protocol.trainer ? protocol.trainer : 'server',
          ...recoveryReports(options, wait),
        })
  for await (const report of reports) {
    const { step } = report
    tracker.recordStep(report, transferMs() - transferredMs)
    onStep(performance.now() - startedAt)
    logStep(log, report, unprovenRounds)
    const warning: CodedError | undefined = isWarned ? undefined : tracker.ignoredWarning
    if (warning !== undefined) log.warn(...logLineOf(warning))
    isWarned ||= warning !== undefined
    if (holdsResult && isDue(evaluation.everySteps, step)) await measure(step)
    const isOverdue = saveEverySteps > 0 && mesh.clock.now() - savedAt >= maxUnsavedMs
    if (holdsResult && isDue(isOverdue ? 1 : saveEverySteps, step)) {
      await save(step)
      savedAt = mesh.clock.now()
    }
    startedAt = performance.now()
    transferredMs = transferMs()
  }
}

/** Returns callbacks that update the log and the status while this peer waits for others or rejoins the run. */
function recoveryReports({ mesh, tracker, log, swarm, data }: TrainOptions, wait: AgreementWait) {
  const logStall = stallLogger(log, memberCount(swarm.roles) - swarm.settings.f - swarm.protocol.serverF)
  let from: Step = 1
  return {
    onReturn: (peer: PeerId) => 'attendance' in wait && wait.attendance.forgive(peer),
    onAdopt: (step: Step) => tracker.setStep(step),
    onWait(next: Step, why: WaitReason) {
      from = next
      const step = tracker.step + 1
      if ((why === 'joined' || why === 'stalled') && from > step)
        log.warn(...logLineOf(daemonError({ code: 'DAEMON_SKIPPED', step, from })))
      if (why === 'old-state') log.warn(...logLineOf(daemonError({ code: 'DAEMON_OLD_STATE', data, from })))
      tracker.enterPhase('ready', from === 1 ? 'waiting for all to be ready' : `waiting for step ${from}`)
    },
    onLearn(step: Step, catchUps: number) {
      if (wait.policy === 'synchronous') wait.adaptive?.resume(mesh.clock.now())
      if (from > 1) log.info(...logLineOf(daemonError({ code: 'DAEMON_RETURNED', step, missed: catchUps })))
      tracker.enterPhase('learning', 'starting')
    },
    onMissing(waitingFor: readonly PeerId[], stalled: boolean) {
      tracker.setWaitingFor(waitingFor, stalled)
      logStall({ step: Math.max(from, tracker.step + 1), waitingFor, stalled })
    },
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
  if (refusal !== undefined) log.warn(`step ${step} left the model unchanged: ${refusal}`)
}

function rendezvousOptions(
  { swarm, tracker, log, signal }: TrainOptions,
  timeoutMs: number,
): RendezvousOptions {
  const { protocol, settings, roles } = swarm
  const logStall = stallLogger(log, memberCount(roles) - settings.f - protocol.serverF)
  return {
    maxAttackers: maxAttackersByRole(protocol, settings.f),
    timeoutMs,
    onWaiting(waitingFor, stalled) {
      tracker.setWaitingFor(waitingFor)
      logStall({ step: 0, waitingFor, stalled })
    },
    signal,
  }
}

function logMissing(log: Log, phase: 'ready' | 'done', missing: readonly string[]): void {
  if (missing.length > 0)
    log.warn(`not all members are ${phase}; going on without them`, { missing: missing.join(',') })
}

/**
 * Returns the batch size schedule for the setting `growingBatch`: t samples in step t, up to `training.batch`. Returns
 * undefined if the setting is off; the learner then uses its own batch size.
 */
function growingBatch({ agreement, training }: SwarmSettings): ((step: Step) => number) | undefined {
  return agreement.growingBatch ? (step) => Math.min(step, training.batch) : undefined
}

function waitOptions({ synchrony, f }: SwarmSettings, canAdapt: boolean): AgreementWait {
  const { policy } = synchrony
  if (policy !== 'synchronous') return { policy }
  return synchronousWait(synchrony, { f, canAdapt })
}

interface Waiting {
  readonly step: Step
  readonly waitingFor: readonly string[]
  readonly stalled: boolean
}

/**
 * Returns a function that logs when the swarm stalls and when it continues.
 *
 * @param least the number of members that must answer before a step can end
 */
function stallLogger(log: Log, least: number): (waiting: Waiting) => void {
  let wasStalled = false
  return ({ step, waitingFor, stalled }) => {
    if (stalled && !wasStalled)
      log.warn(...logLineOf(daemonError({ code: 'DAEMON_STALLED', step, missing: waitingFor, least })))
    if (wasStalled && !stalled) log.info('the swarm goes on', { step })
    wasStalled = stalled
  }
}
