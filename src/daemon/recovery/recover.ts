/**
 * Runs a protocol in such a way that it survives restarts, sleep, partitions and power cuts of its members.
 *
 * `recovery-rules.ts` makes the decisions. This file carries them out: it stops and starts the protocol, sends hellos,
 * and loads the other members' model after an absence.
 */

import type { StepReport } from '../../agreement/step-report.ts'
import type { Mesh, Milliseconds, PeerId, Step } from '../../messaging/mesh.ts'
import { findClosedMembers } from '../../messaging/waiting/timed-exchanges.ts'
import { wrapMesh } from '../../messaging/wrap-mesh.ts'
import type { Learner } from '../../model/learner.ts'
import type { Greeter } from '../../peer/messages/greeter.ts'
import type { PostponedPayloads } from '../../peer/pull/postponed-payloads.ts'
import { withChildSignal } from '../../util/signal.ts'
import type { Resuming } from '../saved-rounds/open-resuming.ts'
import { AwaitedMembers } from './awaited-members.ts'
import {
  chooseModel,
  type ModelReason,
  type Start,
  type StartOptions,
  type StartRequest,
} from './choose-model.ts'
import { digestOfModel } from './model-digest.ts'
import type { ModelSource, StepModel } from './model-source.ts'
import { blockSteps, type RecoveryAction, type RecoveryRules, type WaitReason } from './recovery-rules.ts'

/** The parts that a member opens for each roster (open-recovery.ts). */
export interface RecoveryParts extends StartOptions {
  /** The mesh that the protocol must use. A restarted peer cannot equivocate on it (write-then-sign.ts). */
  readonly mesh: Mesh
  readonly greeter: Pick<Greeter, 'states' | 'onChange' | 'greetAll' | 'completed'>
  readonly rules: RecoveryRules
  readonly source: ModelSource
  /** @default this member saves no rounds */
  readonly resuming?: Pick<Resuming, 'saved' | 'discard' | 'reserve'> | undefined
  readonly postponed: Pick<PostponedPayloads, 'fetchFrom' | 'pause' | 'sendersOf'>
  /** Returns the model of the last complete step. The learner must hold it at the start. */
  readonly latestModel: () => StepModel
  /** Called with the model after each complete step. */
  readonly onModel: (model: StepModel) => void
  /** Saves a model that a state transfer has brought. Until then, a power cut of all would find too few copies of it. */
  readonly saveTransferred?: () => Promise<void>
  /** Saves the model of a step that has just ended, if the step was long. */
  readonly saveLongStep?: (() => Promise<void>) | undefined
  /** Whether a member that returns after an absence requests the current model from others (recovery by `handover`). */
  readonly handsOver: boolean
  /** The mesh keeps the messages of the current step and of this many steps before it. */
  readonly window: number
}

export interface RecoveryOptions extends RecoveryParts {
  readonly learner: Learner
  readonly role: 'peer' | 'server' | 'worker'
  /** Whether the second exchange of a step closes the first (timed-exchanges.ts). @default false */
  readonly hasClosings?: boolean
  /** Starts the protocol. */
  readonly run: (mesh: Mesh, options: RunFrom) => AsyncIterable<StepReport>
  /** Called when another member takes part again. */
  readonly onReturn: (peer: PeerId) => void
  /** Called when this peer has loaded the model that the other members had after `step`. */
  readonly onAdopt: (step: Step) => void
  /** Called after each state transfer, unless this member is a worker or has finished. */
  readonly onResume: (start: Start) => void
  readonly onWait: (from: Step, why: WaitReason) => void
  /**
   * Called when this peer starts or resumes training at `step`.
   *
   * @param catchUps the number of times that this peer had to catch up with the others while it waited. 0 means that
   *   the peer continues with its own model
   */
  readonly onLearn: (step: Step, catchUps: number, reason: ModelReason) => void
  /**
   * Called while this peer waits to train. `members` are the absent members. `isStalled` is true if too few members are
   * present to continue.
   */
  readonly onMissing: (members: readonly PeerId[], isStalled: boolean) => void
  readonly signal: AbortSignal
}

export interface RunFrom {
  readonly start: Start
  readonly lastStep: Step
  /** Tells recovery whether the step waits for vectors that may never come. Only then may it give the step up. */
  readonly onAwaiting: (isAwaiting: boolean) => void
  /** Gives recovery the model after a step that the protocol does not report. */
  readonly onReplayed: (model: StepModel) => Promise<void> | void
  /** Tells recovery that this member's model is not the others'. It may then abort `signal`. */
  readonly onDiverged: () => void
  readonly signal: AbortSignal
}

/** The reason with which the protocol is aborted when this peer must wait and rejoin at a later step. */
const interrupted = new DOMException('this peer waits for a later step', 'AbortError')

/** Runs the protocol and yields its reports. Ends when this peer has the model of the last step. */
export async function* learnWithRecovery(
  options: RecoveryOptions,
): AsyncGenerator<StepReport, void, undefined> {
  const ended = new AbortController()
  const signal = AbortSignal.any([options.signal, ended.signal])
  try {
    yield* new Recovery(options, signal).run()
  } finally {
    ended.abort(interrupted)
    options.greeter.onChange = () => {}
  }
}

class Recovery {
  readonly #options: RecoveryOptions
  readonly #signal: AbortSignal
  readonly #awaited: AwaitedMembers
  #connected: ReadonlySet<PeerId> = new Set()
  #wake: () => void = () => {}
  #hasNews = false
  /** The model after the last complete step. */
  #model: StepModel = { step: 0, parameters: new Float32Array() }
  #catchUps = 0
  /** Whether the last state transfer was complete, but ended too late for its step. */
  #hasJustResumed = false
  /** How many rounds this member has let pass since it last trained (entry-round.ts). */
  #yielded = 0
  /** The latest step that the other members completed without this peer. */
  #lastMissedStep: Step | undefined
  /** The mesh's current step, which is the middle of its window. It never decreases. */
  #meshStep: Step = 0
  #waitsSince: Milliseconds = 0

  constructor(options: RecoveryOptions, signal: AbortSignal) {
    this.#options = options
    this.#signal = signal
    this.#awaited = new AwaitedMembers(options.mesh.self, options.onReturn)
  }

  async *run(): AsyncGenerator<StepReport, void, undefined> {
    const { learner, rules, mesh, greeter, source, latestModel } = this.#options
    const { step, parameters, optimiserState } = latestModel()
    this.#setModel({ step, parameters, optimiserState })
    greeter.onChange = () => this.#notify()
    if (rules.isDone) return
    this.#watchPresence().catch(() => {})
    const mayAdopt = () => rules.mode === 'WAIT' || rules.isRepeatingLastStep || rules.isStranded
    source.watch?.(() => mayAdopt() && this.#notify(), this.#signal).catch(() => {})
    let decision = rules.start()
    while (!this.#signal.aborted) {
      if (decision.is === 'wait') await this.#wait(decision.from, decision.why)
      else if (decision.is === 'adopt') {
        await this.#adopt(decision.step)
        if (rules.isDone) {
          await learner.load(this.#model.parameters, { isLent: true })
          return
        }
      } else if (decision.is === 'learn') {
        const interruption = yield* this.#learnFrom(decision.step)
        if (interruption === undefined) return
        decision = interruption
        continue
      } else {
        const now = mesh.clock.now()
        await this.#pause(Math.min(decision.until ?? Number.POSITIVE_INFINITY, this.#reportMissing(now)))
      }
      this.#followOthers()
      decision = this.#decide()
    }
    throw this.#signal.reason
  }

  /**
   * Runs the protocol from `firstStep` on. Returns undefined after the last step. Returns a `wait` decision instead if
   * this peer must stop early and rejoin later.
   */
  async *#learnFrom(firstStep: Step): AsyncGenerator<StepReport, RecoveryAction | undefined, undefined> {
    const { learner, rules, run, role, steps, handsOver } = this.#options
    const interruption = new AbortController()
    // After its last step, the protocol may continue to help slower members. So only an interruption ends it early.
    const signal = AbortSignal.any([this.#options.signal, interruption.signal])
    const finished = new AbortController()
    let decision: RecoveryAction | undefined
    let isAwaitingVectors = false
    this.#moveWindow(firstStep)
    this.#updateAwaited()
    const watch = async () => {
      while (!finished.signal.aborted && !signal.aborted) {
        const next = this.#decide()
        if (next.is === 'wait') {
          decision = next
          interruption.abort(interrupted)
          return
        }
        await this.#pause(next.is === 'pause' ? next.until : undefined)
      }
    }
    const watching = watch()
    if (role === 'peer') void this.#announceIfStuck(finished.signal)
    const leave = (skip: () => RecoveryAction) => {
      decision ??= skip()
      interruption.abort(interrupted)
    }
    try {
      const start = await this.#chooseStart(firstStep, interruption.signal)
      if (start === undefined) return rules.isResuming ? rules.skipReserved() : rules.yieldStep()
      const { expected } = start
      const complete = async (model: StepModel) => {
        if (model.step === expected?.step && (await digestOfModel(model)) !== expected.digest) {
          leave(() => rules.skipReserved())
          // The protocol may have reused the memory of the model before.
          this.#setModel(model)
          throw interrupted
        }
        this.#complete(model)
      }
      const reports = run(this.#protocolMesh(), {
        start,
        onReplayed: complete,
        onDiverged: () => {
          if (this.#model.step < (expected?.step ?? 0)) leave(() => rules.skipReserved())
          else if (rules.mayYieldStep) leave(() => rules.yieldStep())
        },
        lastStep: rules.lastStep,
        onAwaiting: (isAwaiting) => {
          if (isAwaiting === isAwaitingVectors) return
          isAwaitingVectors = isAwaiting
          rules.setAwaitingVectors(isAwaiting)
          this.#notify()
        },
        signal,
      })
      for await (const report of reports) {
        // A worker has the model from before its step. Servers hand out the trained model after their last step.
        const step =
          role === 'peer' ? report.step : Math.min(report.step - Number(role === 'worker'), steps - 1)
        const parameters = report.parameters ?? report.model?.after ?? (await learner.parameters())
        await complete({ step, parameters, optimiserState: report.optimiserState })
        await this.#options.saveLongStep?.()
        yield report
        if (handsOver && role !== 'worker' && report.step < steps) await this.#waitForMajority(signal)
      }
      if (role !== 'peer' && decision === undefined)
        this.#complete({ step: rules.lastStep, parameters: await learner.parameters() })
    } catch (error) {
      // The protocol may have failed with the reason of an earlier interruption.
      this.#signal.throwIfAborted()
      if (decision === undefined) throw error
    } finally {
      finished.abort()
      this.#notify()
      await watching
    }
    return rules.isDone ? undefined : decision
  }

  async #announceIfStuck(signal: AbortSignal): Promise<void> {
    const { mesh, rules, greeter } = this.#options
    await mesh.clock.sleep(rules.stallMs, { signal })
    if (!signal.aborted && rules.announceSkippedSteps()) greeter.greetAll(rules.from)
  }

  /**
   * Gives the learner the model from which this member trains next. Returns undefined if it must skip a round.
   *
   * @param interruption ends the transfer only while it lacks a quorum. Otherwise attackers could prevent every long one
   */
  async #chooseStart(earliest: Step, interruption: AbortSignal): Promise<Start | undefined> {
    const { mesh, rules, resuming, postponed, exchangesModels, onLearn, onMissing } = this.#options
    const stalledAt = mesh.clock.now() + rules.stallMs
    const request: StartRequest = {
      saved: rules.isResuming ? resuming?.saved : undefined,
      entry: {
        earliest,
        yielded: this.#yielded,
        enter: (step) => this.#enter(step, interruption),
        signal: AbortSignal.any([this.#signal, interruption]),
      },
      hasMissedRound: this.#lastMissedStep === earliest - 1,
      areManySkippingTo: (step) => !rules.maySkipAlone(step),
      fetchUpdatesFrom(step) {
        // A round that ends with an exchange of models may end during the transfer, whose model the mesh would fetch too.
        if (!exchangesModels) postponed.fetchFrom(step)
      },
      // Members that give up a step lose its round.
      isPatient: () => !interruption.aborted && !this.#hasJustResumed,
      onMissing(members, lacksQuorum) {
        if (lacksQuorum) interruption.throwIfAborted()
        onMissing(members, lacksQuorum && mesh.clock.now() >= stalledAt)
      },
      signal: this.#signal,
    }
    const start = await chooseModel(this.#model, request, this.#options)
    if (start === undefined) {
      if (request.saved === undefined) this.#yielded += 1
      return void request.entry.signal.throwIfAborted()
    }
    if (start.resumed) onMissing([], false)
    else await this.#load(start, interruption)
    if (await this.#isClosed(start.step)) {
      this.#yielded += 1
      return undefined
    }
    if (exchangesModels) postponed.fetchFrom(start.step)
    onLearn((start.resumed?.missedUntil ?? start.step - 1) + 1, this.#catchUps, start.reason)
    this.#catchUps = 0
    return start
  }

  /** Whether the others would drop an update of `step`, and can end it without this member. They must not wait for it then. */
  async #isClosed(step: Step): Promise<boolean> {
    const { mesh, rules, postponed, hasClosings } = this.#options
    if (!hasClosings || this.#yielded > 0 || rules.reached < step) return false
    return rules.isClosedBy(await findClosedMembers(mesh, step, postponed.sendersOf(step), this.#signal))
  }

  async #load(start: Start, interruption: AbortSignal): Promise<void> {
    const { learner, rules, role, steps, onAdopt, onResume } = this.#options
    const { step, model } = start
    if (start.isTransferred) {
      this.#setModel(model)
      this.#catchUps += 1
      onAdopt(model.step)
    }
    await learner.load(model.parameters, { isLent: true })
    await this.#options.saveTransferred?.()
    this.#hasJustResumed = interruption.aborted
    interruption.throwIfAborted()
    if (step > rules.at) this.#enter(step, interruption)
    // The age of a worker's model says nothing about that of the servers.
    if (role !== 'worker' && this.#model.step < steps) onResume(start)
  }

  #enter(step: Step, interruption: AbortSignal): void {
    const { rules, greeter, onMissing } = this.#options
    interruption.throwIfAborted()
    // The wait for the model can be long, and is no stall.
    if (rules.isQuorum((peer) => greeter.states.get(peer)?.isGreeted !== false)) onMissing([], false)
    if (rules.enterAt(step)) greeter.greetAll(rules.from)
    this.#moveWindow(step)
    this.#updateAwaited()
  }

  #protocolMesh(): Mesh {
    const { mesh, rules, handsOver } = this.#options
    return wrapMesh(mesh, {
      presence: ({ signal }) => this.#awaited.watch(signal),
      advance: (step) => {
        mesh.advance(step)
        if (!handsOver) return
        // A slow worker skips steps by itself, and does not count as behind.
        rules.skipTo(step)
        this.#updateAwaited()
      },
    })
  }

  #complete(model: StepModel): void {
    this.#yielded = 0
    this.#setModel(model)
    this.#options.rules.completed(model.step)
    this.#meshStep = Math.max(this.#meshStep, model.step + 1)
    this.#updateAwaited()
  }

  /**
   * Records the model of a completed step.
   *
   * Under some protocols, a returning member must download a model (recovery by `handover`). So this method also
   * announces that the new model is available:
   * - every `blockSteps` steps, and after the last step;
   * - when another member waits to rejoin at the next step.
   *
   * Workers announce nothing, because only the servers' models are downloaded.
   */
  #setModel(model: StepModel): void {
    const { greeter, rules, onModel, handsOver, role, steps } = this.#options
    const blockOf = ({ step }: StepModel) => (step >= steps ? -1 : Math.floor(step / blockSteps))
    const isNews = blockOf(model) !== blockOf(this.#model)
    this.#model = model
    onModel(model)
    if (!handsOver || role === 'worker') return
    greeter.completed = model.step
    const isAwaited = [...greeter.states.values()].some(({ from }) => from === model.step + 1)
    if ((isNews || isAwaited) && rules.from > 0) greeter.greetAll(rules.from)
  }

  /**
   * Waits until a majority of the members is connected.
   *
   * Under some protocols, an isolated member could otherwise train to the last step alone. When it reconnects, the
   * others would believe that they are behind, and skip the rest of their training.
   */
  async #waitForMajority(signal: AbortSignal): Promise<void> {
    const { mesh, rules, onMissing, steps } = this.#options
    const isMajority = ({ size }: ReadonlySet<PeerId>) => 2 * size > mesh.members.length
    // Members that have finished leave.
    if (isMajority(this.#connected) || rules.reached >= steps) return
    for await (const connected of mesh.presence({ signal })) {
      const missing = mesh.members.map(({ peer }) => peer).filter((peer) => !connected.has(peer))
      onMissing(missing, !isMajority(connected))
      if (isMajority(connected)) return
    }
    signal.throwIfAborted()
  }

  async #wait(from: Step, why: WaitReason): Promise<void> {
    const { greeter, mesh, rules, resuming, postponed, onWait } = this.#options
    postponed.pause()
    if (!rules.isResuming) await resuming?.discard()
    this.#waitsSince = mesh.clock.now()
    // After a restart of all, the others would go on in this round, and no hello would quote it any more.
    if (why === 'old-state') await resuming?.reserve(from - 1)
    greeter.greetAll(rules.from)
    onWait(from, why)
  }

  async #adopt(step: Step): Promise<void> {
    const { rules, source, steps, onAdopt } = this.#options
    this.#setModel(await source.adopt(step, this.#model, this.#signal))
    if (step >= steps && this.#model.step < steps) return
    this.#lastMissedStep = step
    this.#catchUps += 1
    rules.completed(step)
    onAdopt(step)
  }

  /** Moves the mesh's window to the step of the other members, so that the mesh accepts their models. */
  #followOthers(): void {
    const { mode, reached } = this.#options.rules
    if (mode === 'WAIT') this.#moveWindow(reached)
  }

  /**
   * Moves the mesh's window forward to `step`. After a jump of more than one step, asks the other members to resend
   * their messages, because the mesh may have dropped some that lay beyond the old window.
   */
  #moveWindow(step: Step): void {
    const { rules, mesh, greeter } = this.#options
    if (step <= this.#meshStep) return
    const isJump = step > this.#meshStep + 1
    this.#meshStep = step
    mesh.advance(step)
    if (isJump) greeter.greetAll(rules.from, { again: true })
  }

  #decide(): RecoveryAction {
    const { greeter, rules, mesh, source, window } = this.#options
    this.#hasNews = false
    // In a graph, each edge between two members lets one of them be a step ahead.
    const lead = rules.mode === 'LEARN' ? mesh.members.length : 0
    const present = new Set<PeerId>()
    for (const [peer, { from, shown, reached, completed, isGreeted }] of greeter.states) {
      if (from > 0 && rules.heardHello(peer, from, shown)) this.#awaited.expectReturn(peer)
      rules.heardStep(peer, Math.max(reached, completed - lead))
      if (isGreeted && this.#connected.has(peer)) present.add(peer)
    }
    rules.setPresent(present)
    this.#updateAwaited()
    return rules.decide(mesh.clock.now(), source.latest(this.#meshStep - window), source.isEndSigned)
  }

  /**
   * Tells `onMissing` which members have sent no hello, and whether the swarm is stalled. It is stalled if this peer
   * has waited for `stallMs` and still lacks a quorum.
   *
   * Returns the time at which `stallMs` runs out, so that the caller can check again. Returns Infinity once that time
   * has passed.
   */
  #reportMissing(now: Milliseconds): Milliseconds {
    const { greeter, onMissing, rules } = this.#options
    const missing = [...greeter.states].filter(([, { isGreeted }]) => !isGreeted).map(([peer]) => peer)
    const stalledAt = this.#waitsSince + rules.stallMs
    const isTooFew = !rules.isQuorum((peer) => !missing.includes(peer))
    onMissing(missing, isTooFew && now >= stalledAt)
    return now < stalledAt ? stalledAt : Number.POSITIVE_INFINITY
  }

  // Tells `#pause` that something has changed, so that the rules must decide again.
  #notify(): void {
    this.#hasNews = true
    this.#wake()
  }

  /** Waits until something changes, the clock reaches `until`, or the run ends. */
  async #pause(until: Milliseconds | undefined): Promise<void> {
    if (this.#hasNews) return
    const { clock } = this.#options.mesh
    await withChildSignal(this.#signal, async (signal) => {
      const news = new Promise<void>((resolve) => {
        this.#wake = resolve
      })
      const ms = until === undefined || until === Number.POSITIVE_INFINITY ? undefined : until - clock.now()
      // Add a millisecond, because timers of Node.js can end early by up to one.
      const waits = [news, clock.sleep(ms === undefined ? longestPauseMs : Math.max(1, ms + 1), { signal })]
      await Promise.race(waits)
    }).catch(() => {})
  }

  async #watchPresence(): Promise<void> {
    for await (const connected of this.#options.mesh.presence({ signal: this.#signal })) {
      this.#connected = connected
      this.#updateAwaited()
      this.#notify()
    }
  }

  #updateAwaited(): void {
    const { greeter, rules, mesh } = this.#options
    const awaited = [...this.#connected].filter(
      (peer) => peer === mesh.self || (greeter.states.get(peer)?.isGreeted && rules.isAwaited(peer)),
    )
    this.#awaited.set(awaited)
  }
}

/** During a wait without a deadline, this peer wakes up at least this often to decide what to do next. */
const longestPauseMs: Milliseconds = 60_000
