/** Starts the protocol with the swarm's settings, and under recovery if the protocol lets members return. */

import type { KnownFaults } from '../../agreement/assess-exchange.ts'
import type { AgreementWait } from '../../agreement/averaging-agreement.ts'
import type { StepReport } from '../../agreement/step-report.ts'
import type { Mesh, PeerId, Step } from '../../messaging/mesh.ts'
import { quorumsOf } from '../../messaging/quorums.ts'
import type { RoundWaiting } from '../../messaging/waiting/interfaces.ts'
import type { Wait } from '../../messaging/waiting/round-wait.ts'
import { type GradientOptions, type Learner, wrapLearner } from '../../model/learner.ts'
import { memberCount } from '../../peer/membership/roster.ts'
import type { ReturnOptions, RunOptions } from '../../protocols/protocol.ts'
import { type MemberRunOptions, runOptions, scheduleOf } from '../../protocols/run-options.ts'
import { traitsOf } from '../../protocols/traits.ts'
import { pausesInOutage } from '../../settings/swarm-file/pausing.ts'
import { missTexts } from '../../util/format.ts'
import { logLineOf, silentLog } from '../../util/log.ts'
import { daemonError } from '../errors.ts'
import { inRehearsedOrder } from '../learner/rehearsal-stage.ts'
import type { ModelReason, Start } from '../recovery/choose-model.ts'
import { startTimeoutMs } from '../recovery/handover.ts'
import type { Recovery } from '../recovery/open-recovery.ts'
import { learnWithRecovery, type RunFrom } from '../recovery/recover.ts'
import type { WaitReason } from '../recovery/recovery-rules.ts'
import { reportResumption } from '../recovery/report-resumption.ts'
import { stallLogger } from '../status/stall-log.ts'
import { announcedSkips } from '../waiting/announced-skips.ts'
import { swarmTimes } from '../waiting/swarm-times.ts'
import { leewayRequirement } from './held-remedy.ts'
import { chooseMeasuringStep } from './measuring-step.ts'
import type { TrainOptions } from './train-options.ts'

export function startProtocol(options: TrainOptions, signal: AbortSignal): AsyncIterable<StepReport> {
  const { mesh, learner, swarm, recovery } = options
  const { protocol, settings } = swarm
  const { steps } = settings.training
  const round = roundOptions(options)
  const { wait } = round
  const stallAdvice = () => (signal.aborted ? undefined : options.tracker.status().stallAdvice)
  const run = protocolRunner(options, round, heldTensorsWatch(options), stallAdvice)
  if (recovery === undefined)
    return run(mesh, { lastStep: steps, onAwaiting() {}, onReplayed() {}, onDiverged() {}, signal })
  return learnWithRecovery({
    ...recovery,
    mesh,
    learner,
    run,
    role: options.role === protocol.trainer ? protocol.trainer : 'server',
    ...recoveryReports(options, wait, stallAdvice),
    hasClosings: recovery.exchangesModels === true && options.waiting.rounds.isInUse,
    onResume: (start) => reportResumption(options, start),
    signal,
  })
}

/** Returns a function that runs the protocol from a given step. Recovery calls it again after each interruption. */
function protocolRunner(
  {
    mesh: { self },
    learner,
    swarm,
    tracker,
    log,
    recovery,
    waiting,
    unreached,
    isHonest,
    layout,
    ruleContext,
    blockwise,
    onStart,
    stop,
  }: TrainOptions,
  round: MemberRunOptions,
  heldTensors: RunOptions['heldTensors'],
  stallAdvice: () => string | undefined,
): (mesh: Mesh, from: Omit<RunFrom, 'start'> & { readonly start?: Start }) => AsyncIterable<StepReport> {
  const { protocol, settings, plan } = swarm
  const { wait } = round
  // An attacker that withholds its update runs ahead, and would report a stall while the others wait for it.
  const logStall = stallLogger(
    isHonest ? log : silentLog,
    self,
    settings.n - settings.f,
    unreached,
    stallAdvice,
  )
  const adaptive = wait.policy === 'synchronous' ? wait.adaptive : undefined
  const trainer = recovery?.stopped?.withoutRepeatedTraining(learner) ?? learner
  let trainedStep: Step = 0
  return (mesh, { start, lastStep, onAwaiting, onReplayed, onDiverged, signal }) =>
    protocol.run(
      inRehearsedOrder(mesh, swarm),
      start?.isBehind || start?.isTransferred ? withoutOldMomentum(trainer) : trainer,
      {
        ...round,
        ...startOptions(start),
        returns: isHonest ? recovery?.returns && { ...recovery.returns, onReplayed, onDiverged } : undefined,
        saver: recovery?.resuming,
        wait: waiting.rounds.isInUse ? reportingStalls(wait, onAwaiting) : wait,
        ...(recovery && startModels(recovery)),
        steps: lastStep,
        layout,
        heldTensors,
        ruleContext,
        onStart,
        ...blockwise,
        onProgress(progress) {
          if (!waiting.rounds.isInUse) {
            if (adaptive !== undefined) recovery?.rules.setRoundMs(adaptive.stallMs)
            // A step that waits for working members is not stuck, so recovery must not give it up.
            const isPatient = waiting.patience.limits.size > 0 && !progress.stalled
            onAwaiting(progress.doing === 'exchange' && !isPatient)
          }
          if (progress.doing === 'compute') trainedStep = progress.step
          // Under local steps, a member that catches up publishes the model that it has taken over.
          else if (
            traitsOf(protocol).keepsPositions &&
            !plan.evaluators?.has(mesh.self) &&
            progress.phase === 'gradient' &&
            progress.step > trainedStep &&
            !(start?.resumed?.update && progress.step === start.step) &&
            progress.doing === 'exchange'
          )
            tracker.histories.addUntrained(progress.step, 'behind')
          tracker.updateProgress(progress)
          if (!signal.aborted) stop?.follow(progress)
          // An exchange that recovery has just given up still reports the returning member as missing.
          if (!signal.aborted)
            logStall({ ...progress, step: Math.min(progress.step, settings.training.steps) })
        },
        signal,
      },
    )
}

/** @param start undefined if the protocol does not let members return */
function startOptions(start: Start | undefined): ReturnOptions & { readonly firstStep: Step } {
  if (start === undefined) return { firstStep: 1, modelStep: 0, isBehind: false }
  const { step, model, isBehind, isOutdated, resumed } = start
  return {
    firstStep: step,
    modelStep: model.step,
    optimiserState: model.optimiserState,
    isModelOutdated: isOutdated,
    isBehind,
    resumed,
  }
}

/** Lets recovery read each decision of the rounds with a timetable. */
function reportingStalls(policy: AgreementWait, onStall: (isStalled: boolean) => void): AgreementWait {
  if (policy.policy !== 'synchronous' || policy.rounds === undefined) return policy
  const { rounds } = policy
  const onWait = (wait: Wait | undefined) => {
    rounds.onWait?.(wait)
    onStall(wait?.isStalled === true)
  }
  return { ...policy, rounds: { ...rounds, onWait } }
}

/** The clamp holds nothing with f = 0, and the noise of privacy moves every value. */
function heldTensorsWatch({ swarm, layout, isHonest, tracker }: TrainOptions): RunOptions['heldTensors'] {
  const { f, dimension, buffers = 0, tables = [] } = swarm.plan
  if (layout === undefined || f === 0 || swarm.settings.privacy !== undefined || !isHonest) return undefined
  return {
    layout: layout.filter(({ end }) => end <= dimension - buffers),
    onHeld(tensors) {
      const areTables = tensors.every((one) => tables.some(({ name }) => name === one))
      const requirement = leewayRequirement(swarm)
      tracker.findings.add(daemonError({ code: 'DAEMON_TENSOR_HELD', tensors, areTables, requirement }))
    },
  }
}

function startModels({ firstModel, latestModel }: Recovery): Pick<ReturnOptions, 'firstModel' | 'streamed'> {
  if (firstModel === undefined || firstModel instanceof Float32Array) return { firstModel }
  return { streamed: { firstModel, model: latestModel().parameters } }
}

/**
 * Wraps the learner of a returning member so that its first gradient ignores the stored momentum. That momentum is
 * outdated, because the model has changed during the member's absence.
 */
export function withoutOldMomentum(learner: Learner): Learner {
  let gradients = 0
  const mark = (options: GradientOptions) => ({ ...options, isReturning: gradients++ === 0 })
  const { takeSteps } = learner
  return wrapLearner(learner, {
    gradient: (options) => learner.gradient(mark(options)),
    takeSteps:
      takeSteps && ((options) => takeSteps.call(learner, { ...options, batches: options.batches.map(mark) })),
  })
}

/** Returns callbacks that update the log and the status while this peer waits for others or rejoins the run. */
function recoveryReports(
  { mesh, tracker, log, swarm, data, waiting, unreached, stop, isEnded }: TrainOptions,
  wait: AgreementWait,
  stallAdvice: () => string | undefined,
) {
  const logStall = stallLogger(
    log,
    mesh.self,
    memberCount(swarm.roles) - swarm.settings.f - swarm.protocol.serverF,
    unreached,
    stallAdvice,
  )
  const first = (swarm.settings.continues?.step ?? 0) + 1
  // A last step that is taken again needs a new number for its messages. To users, it is still the last step.
  const shown = (step: Step) => Math.min(step, swarm.settings.training.steps)
  let from: Step = first
  return {
    onReturn: (peer: PeerId) => 'attendance' in wait && wait.attendance.forgive(peer),
    onAdopt: (step: Step) => tracker.setStep(step),
    onWait(next: Step, why: WaitReason) {
      stop?.release()
      from = next
      const step = tracker.step + 1
      if ((why === 'joined' || why === 'stalled') && from > step)
        log.warn(...logLineOf(daemonError({ code: 'DAEMON_SKIPPED', step: shown(step), from: shown(from) })))
      if (why === 'old-state')
        log.warn(...logLineOf(daemonError({ code: 'DAEMON_OLD_STATE', data, from: shown(from) })))
      tracker.enterPhase(
        'ready',
        from === first ? 'waiting for all to be ready' : `waiting for round ${shown(from)}`,
      )
    },
    onLearn(step: Step, catchUps: number, reason: ModelReason) {
      if (wait.policy === 'synchronous') wait.adaptive?.resume(mesh.clock.now())
      waiting.patience.resume()
      // A slow state transfer can bring a later model. Under local steps, this peer then goes on from there.
      const { keepsPositions } = traitsOf(swarm.protocol)
      const next = keepsPositions ? Math.max(step, tracker.step + 1) : step
      const isEstimate = reason === 'estimated' && keepsPositions
      const returned = { step: shown(next), missed: catchUps, ...(isEstimate && { isEstimate }) }
      // After an early end, all members begin the closing step in this way, although none was away.
      if (step > first && !(isEnded && catchUps === 0)) {
        log.info(...logLineOf(daemonError({ code: 'DAEMON_RETURNED', ...returned })))
        tracker.histories.watchOwn(next, (cause) =>
          log.info(`this member has missed round ${shown(next)} after all: ${missTexts[cause]}`),
        )
      }
      tracker.enterPhase('learning', 'starting')
    },
    onMissing(waitingFor: readonly PeerId[], stalled: boolean) {
      tracker.setWaitingFor(waitingFor, stalled)
      const step = shown(Math.max(from, tracker.step + 1))
      logStall({ step, waitingFor, stalled })
    },
  }
}

/** Rounds without a timetable only measure the training time, from which a rehearsal suggests a limit. */
function beginWaiting({ mesh, swarm, waiting, recovery }: TrainOptions): RoundWaiting {
  const { plan, settings } = swarm
  const times = swarmTimes(swarm)
  if (times === undefined) {
    waiting.rounds.end()
    return { settings: settings.synchrony, work: waiting.rounds.work }
  }
  return waiting.rounds.begin({
    quorums: quorumsOf(mesh.members, plan),
    times,
    readyTimeoutMs: startTimeoutMs(settings, mesh.members.length),
    rules: recovery?.rules,
    skips: recovery && announcedSkips(mesh, recovery),
  })
}

function roundOptions(options: TrainOptions): MemberRunOptions {
  const { swarm, aggregator, isEnded, attendance, waiting } = options
  const { patience } = waiting
  const round = runOptions(
    { ...swarm, ...scheduleOf(swarm.settings) },
    { aggregator, patience, rounds: beginWaiting(options), pauses: pausesInOutage() },
  )
  const { wait } = round
  if (wait.policy === 'synchronous') {
    patience.onFreshStart = (peer) => wait.attendance.forgive(peer)
    patience.resume()
  }
  const { continues, training } = swarm.settings
  // After an early end, members repeat a round without training. The optimiser must not move the model on in it.
  const after = isEnded ? training.steps : (continues?.step ?? 0)
  return {
    ...round,
    optimisedRounds: { after, last: training.steps },
    roundingSeed: swarm.settings.seed,
    measuringStep: chooseMeasuringStep(options),
    modelWatch: options.modelWatch,
    isAbsent: attendance?.isAbsent,
    knownFaults: knownFaults(options),
    lastEquivocationOf: options.lastEquivocationOf,
  }
}

function knownFaults({ tracker, recovery }: TrainOptions): KnownFaults {
  return {
    isAttacker: (peer) => tracker.hasBrokenProtocol(peer),
    isAway: (peer, step) => tracker.isAway(peer) || (recovery?.rules.firstStepOf(peer) ?? 0) > step,
  }
}
