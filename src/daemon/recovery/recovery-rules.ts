/**
 * The rules by which a member returns to its run after a restart, sleep, a partition or a power cut. The member
 * publishes nothing for a while, loads the model of the others, and continues. src/README.md explains and
 * proves the rules.
 *
 * This is a state machine without sockets, files and clock. `recover.ts` runs it in a daemon. A test runs it through
 * thousands of simulated failures.
 *
 * Assumes: n >= 3f+1 members. At most f of them are attackers or never return.
 *
 * Guarantees:
 * - An honest member never publishes two different messages under one tag, even if it crashes during a write.
 * - Once n - f honest members are connected, all of them train together again.
 *
 * A member that repeated a training step would publish a second, different message under the same tag. To prevent this,
 * the steps are grouped into *blocks*: 1 to 8, 9 to 16, and so on. Before a member publishes in a block, it *reserves*
 * the block by writing the block's last step to disk. For example, a member that crashes in step 11 finds 16 on disk,
 * and publishes nothing before step 17.
 *
 * A member of local steps reserves single rounds. If it has also stored their messages, it skips nothing (daemon/saved-rounds).
 * A member of LEARN reserves single steps while they are long.
 */

import type { Milliseconds, PeerId, Step } from '../../messaging/mesh.ts'
import { Quorums } from '../../messaging/quorums.ts'
import type { ResumableRound } from '../../protocols/round-saver.ts'

/**
 * The default number of steps in a block. At the start of each block, a member saves the number of the block's last
 * step to disk. After a crash, the member resumes after that step, so it never takes a step twice.
 */
export const blockSteps = 8

/**
 * A member gives up a stuck step after a timeout, which doubles each time it expires. In a swarm without servers, the
 * doubling stops at this limit.
 */
const maxPatienceMs: Milliseconds = 10 * 60_000

/**
 * The members of one kind: either all servers, or all members that train. At most `f` of them are attackers. A step can
 * end only if `quorum` members of each group take part.
 */
interface Group {
  readonly members: readonly PeerId[]
  readonly f: number
  readonly quorum: number
}

export interface RecoverySettings {
  readonly self: PeerId
  /** All members, including `self`. */
  readonly members: readonly PeerId[]
  /** The members that only follow the model. No step needs them, so they cannot make others skip one. */
  readonly evaluators?: ReadonlySet<PeerId> | undefined
  /** The servers among `members`, and how many of these servers may be attackers. */
  readonly servers?: Omit<Group, 'quorum'>
  /** The largest number of attackers among the members that train. Servers do not count. */
  readonly f: number
  /** The number of members that must send a value before an exchange can end: n - f. Servers and evaluators do not count. */
  readonly quorum: number
  /** Members keep messages of the current step, and of this many steps before and after it. */
  readonly window: number
  /** The step with which the run begins. It is later than 1 if the run continues a finished one. @default 1 */
  readonly firstStep?: Step
  /** The number of the last step. */
  readonly steps: Step
  /**
   * Whether members exchange their final models after the last step. The tags of this exchange have the next step
   * number: 101 in a run of 100 steps.
   * @default false
   */
  readonly hasClosingStep?: boolean
  /** The deadline of an exchange. */
  readonly deadlineMs: Milliseconds
  /** How long members wait for each other before the first step. */
  readonly readyTimeoutMs: Milliseconds
  /** Whether the run has started without a member, so that the first step does not wait for it again. @default false */
  readonly isAbsent?: ((peer: PeerId) => boolean) | undefined
  /** Whether the run has started without this member. Hellos do not show it how far the others are. @default false */
  readonly isLatecomer?: boolean | undefined
  /**
   * How many steps a member reserves at once. A member reserves steps on disk before it publishes in them, and skips
   * them after a crash. A larger number saves disk writes, but a crash then costs more steps.
   * @default 8
   */
  readonly blockSteps?: number
  /** Whether a member may return in the middle of a block. It then reserves single steps. @default false */
  readonly entersInAnyStep?: boolean
  /**
   * Under `entersInAnyStep`, lets the pace decide: a member reserves and skips single steps while this returns true, and
   * otherwise blocks. Members need not agree on that.
   */
  readonly areStepsLong?: (() => boolean) | undefined
}

/** The state that a member finds on disk when its process starts. */
export interface SavedState {
  /**
   * The last step that this member has reserved on disk. A member reserves a step before it publishes in the step, so
   * it has published nothing later than `floor`. 0 if no step is reserved yet; undefined if the record was lost.
   */
  readonly floor: Step | undefined
  /** The step after which the model was saved; 0 for the initial model. */
  readonly modelStep: Step
  /** Present if this member has a sound saved round. */
  readonly resumable?: ResumableRound | undefined
  /** The last step whose stored messages this member sends again. It may be later than `floor` (stopped-round.ts). */
  readonly repeatedStep?: Step | undefined
}

/** What a member must do next. */
export type RecoveryAction =
  /**
   * The member must pause training until step `from`, for the reason `why`. It returns to the model of its last
   * complete step. It announces `from` in a hello, so that the others do not wait for its messages before then.
   */
  | { readonly is: 'wait'; readonly from: Step; readonly why: WaitReason }
  /** The member must load the model that the others had after `step`, and then call `completed`. */
  | { readonly is: 'adopt'; readonly step: Step }
  /** The member must get its round and model (`choose-model.ts`), and train from `step` on at the earliest. */
  | { readonly is: 'learn'; readonly step: Step }
  /** The member has nothing new to do. It must call `decide` again when something changes, or at the time `until`. */
  | { readonly is: 'pause'; readonly until: Milliseconds | undefined }

/**
 * Why a member pauses training and waits for a later step:
 *
 * - `start`: the process has not trained yet. Every process first waits until enough members are ready for the same step.
 * - `joined`: more than f members already wait for a later step, and this member joins them at once. Without them, the
 *   current step cannot get a quorum.
 * - `stalled`: some members wait for a later step, but at most f. This member tried to finish the current step without
 *   them, and gave up after a timeout.
 * - `behind`: the other members are more than a window ahead, so they have deleted the messages that this member needs.
 *   Or they have fixed their updates of the current step before they knew of this member, or skip from a later step.
 * - `old-state`: the state directory is out of date, for example restored from a backup. Another member holds a message
 *   that this member signed for a later step than the directory records.
 */
export type WaitReason = 'start' | 'joined' | 'behind' | 'stalled' | 'old-state'

export class RecoveryRules {
  readonly #settings: RecoverySettings
  readonly #blockSteps: number
  readonly #groups: readonly Group[]
  #mode: 'WAIT' | 'LEARN' = 'WAIT'
  /** While this member trains: the current step. While it waits: the step at which it will resume. */
  #at: Step
  #floor: Step
  /**
   * True while this member does not know in which steps it has already published, because the record on disk is lost.
   * Meanwhile it publishes nothing, so that it cannot contradict an earlier message.
   */
  #isFloorLost: boolean
  /** The last step whose model this member has. */
  #model: Step
  /** The step at which this member last started or resumed training. */
  #learnsFrom: Step = 0
  /** The step in which this process last stopped training to wait. */
  #leftStep: Step | undefined
  /** For each member, the first step in which it may publish messages, according to its hello. */
  readonly #from = new Map<PeerId, Step>()
  /** Tracks how far each member has got: the latest step for which it has signed a message. */
  readonly #spoke = new Map<PeerId, Step>()
  /**
   * The latest step in which this member published a message, according to the other members' hellos. Used to detect
   * that this member's state on disk is out of date.
   */
  #shown: Step = 0
  /** The members that are connected and have sent a hello since connecting. */
  #present: ReadonlySet<PeerId> = new Set()
  #isAwaitingVectors = false
  #patience: Milliseconds
  /** Whether this member has given up a stalled step since its last complete one. */
  #hasLeftStall = false
  #roundMs: Milliseconds = 0
  #startedAt: Milliseconds | undefined
  /**
   * The time since which the current step has looked stuck; undefined if it does not look stuck. The sign of a stuck
   * step is that another member is already waiting for a later one. After a timeout, this member gives up the step
   * (rule LEAVE in src/README.md).
   */
  #stalledSince: Milliseconds | undefined
  /** The time at which enough members were ready to resume training. This member waits a little longer for the rest. */
  #readySince: Milliseconds | undefined
  /** True once this waiting member has obtained the model that it needs to resume. Reset when a new wait begins. */
  #hasCaughtUp = false
  /**
   * True once this process has published in a new step. Until then, any later message with this member's signature must
   * come from an earlier process.
   */
  #hasPublished = false
  /** The last step in which an earlier process may have published. */
  readonly #savedFloor: Step
  readonly #repeatedStep: Step
  /** Undefined once this member has skipped. */
  #resumable: SavedState['resumable']

  constructor(settings: RecoverySettings, { floor, modelStep, resumable, repeatedStep = 0 }: SavedState) {
    this.#settings = settings
    this.#blockSteps = settings.blockSteps ?? blockSteps
    const { members, servers, f, quorum } = settings
    const { trainers } = new Quorums(members, settings)
    this.#groups = [
      { members: trainers.filter((peer) => !servers?.members.includes(peer)), f, quorum },
      ...(servers === undefined ? [] : [{ ...servers, quorum: servers.members.length - servers.f }]),
    ]
    this.#floor = floor ?? 0
    this.#savedFloor = floor ?? 0
    this.#repeatedStep = repeatedStep
    this.#resumable = resumable
    this.#isFloorLost = floor === undefined
    this.#model = modelStep
    this.#at = 0
    this.#patience = 2 * settings.deadlineMs
  }

  /**
   * Returns the first decision of a new process, which is always to wait. To the others, a member with a saved round
   * looks as if it had only been cut off.
   */
  start(): RecoveryAction {
    if (this.#resumable === undefined) return this.skipReserved()
    this.#at = this.#resumable.step
    this.#from.set(this.#settings.self, this.#resumable.since)
    return { is: 'wait', from: this.#at, why: 'start' }
  }

  /** Waits for the step after the last one in which this member may have published. */
  skipReserved(): RecoveryAction {
    return this.#wait(this.#floor + 1, 'start')
  }

  /** Whether this member goes on from a saved round, and has skipped nothing since. */
  get isResuming(): boolean {
    return this.#resumable !== undefined
  }

  /** Whether this member reserves single steps because they are long. */
  get hasLongSteps(): boolean {
    return this.#settings.areStepsLong?.() === true
  }

  /** Whether a member lacks a quorum in mid-round, or for its saved round. The others may have finished and left. */
  get isStranded(): boolean {
    const isInRound = this.isResuming || this.#mode === 'LEARN'
    return isInRound && !this.isQuorum((peer) => peer === this.#settings.self || this.#present.has(peer))
  }

  get mode(): 'WAIT' | 'LEARN' {
    return this.#mode
  }

  /** While this member trains: the current step. While it waits: the step at which it will resume. */
  get at(): Step {
    return this.#at
  }

  /** The first step in which this member may publish messages. Its hello contains this step. */
  get from(): Step {
    return this.#from.get(this.#settings.self) ?? 0
  }

  /** The latest step that at least one honest member has certainly reached. */
  get reached(): Step {
    return this.#vouched(this.#spoke)
  }

  /**
   * The last step that this member takes, normally the setting `steps`. It is later if a restart has made the member
   * skip past the end of the run.
   */
  get lastStep(): Step {
    return Math.max(this.#settings.steps, this.from)
  }

  /** Whether this member takes the last step again, under a later number, before peers exchange their final models. */
  get isRepeatingLastStep(): boolean {
    const { steps, hasClosingStep = false } = this.#settings
    return (
      this.#mode === 'LEARN' &&
      hasClosingStep &&
      !this.#hasServers &&
      this.#learnsFrom > steps &&
      !this.isDone
    )
  }

  /** Whether the run is over for this member, because it has the model of the last step. */
  get isDone(): boolean {
    return this.#model >= this.#settings.steps
  }

  /** How long this member waits for a quorum before it reports that training is stalled. */
  get stallMs(): Milliseconds {
    const { readyTimeoutMs, deadlineMs } = this.#settings
    return this.#isAtStart ? readyTimeoutMs : 2 * deadlineMs
  }

  /**
   * Records a hello from `peer`. Returns true if `peer` has jumped ahead, which means that it is returning after an
   * interruption.
   *
   * @param from the first step in which `peer` may publish messages
   * @param shown the step of our own newest message that `peer` has received; 0 if there is none
   */
  heardHello(peer: PeerId, from: Step, shown: Step): boolean {
    const before = this.#from.get(peer)
    const now = Math.max(before ?? 0, 1, from)
    this.#from.set(peer, now)
    this.#shown = Math.max(this.#shown, shown)
    return before !== undefined && this.#startOfBlock(now) > before
  }

  /** Records that `peer` takes part in `step`, whatever its hellos have said. */
  cancelSkip(peer: PeerId, step: Step): void {
    this.#from.set(peer, Math.min(this.firstStepOf(peer), step))
  }

  /** Records that `peer` has signed a message of `step`. */
  heardStep(peer: PeerId, step: Step): void {
    if (step > (this.#spoke.get(peer) ?? 0)) this.#spoke.set(peer, step)
  }

  /** Records which members are connected and have sent a hello since they connected. */
  setPresent(present: ReadonlySet<PeerId>): void {
    this.#present = present
  }

  /** Whether the members for which `counts` is true are enough to take a step. */
  isQuorum(counts: (peer: PeerId) => boolean): boolean {
    return this.#groups.every(({ members, quorum }) => members.filter(counts).length >= quorum)
  }

  /** Records that the protocol has jumped ahead to `step`. Has no effect while this member waits to resume. */
  skipTo(step: Step): void {
    if (this.#mode === 'LEARN') this.#at = Math.max(this.#at, step)
  }

  /** Whether this member can say that it publishes nothing before `step`, without making the others skip to it too. */
  maySkipAlone(step: Step): boolean {
    const announced = new Map(this.#from).set(this.#settings.self, step)
    return this.#vouched(announced) < step
  }

  /**
   * Moves the step at which this member resumes to `step`, in which the others are. Call it before this member publishes.
   *
   * @returns whether `from` has changed, so that the member must send a new hello
   */
  enterAt(step: Step): boolean {
    this.#at = step
    this.#learnsFrom = step
    return this.maySkipAlone(step) && this.announceSkippedSteps()
  }

  /** Whether a later step follows, and this member can skip to it alone. */
  get mayYieldStep(): boolean {
    return this.#at < this.#settings.steps && this.maySkipAlone(this.#at + 1)
  }

  /** Whether an honest member is among those that have closed the current step, and it can end without this member. */
  isClosedBy(closed: readonly PeerId[]): boolean {
    const { self, f } = this.#settings
    const takesPart = (peer: PeerId) => peer !== self && this.#present.has(peer) && this.isAwaited(peer)
    return closed.length > f && this.isQuorum(takesPart) && this.maySkipAlone(this.#at + 1)
  }

  /** Lets the current step pass. */
  yieldStep(): RecoveryAction {
    return this.#wait(this.#at + 1, 'behind')
  }

  /**
   * Call this if the step with which this member has resumed does not end. The member may have skipped the step before,
   * which only looked complete. The others give that step up only if they know that this member will not come.
   *
   * @returns whether `from` has changed, so that the member must send a new hello
   */
  announceSkippedSteps(): boolean {
    if (this.#mode !== 'LEARN' || this.#at !== this.#learnsFrom || this.from >= this.#at) return false
    if (this.isResuming) return false
    this.#from.set(this.#settings.self, this.#at)
    return true
  }

  /** Whether `peer` is expected in the current step. False if its hello says that it starts at a later step. */
  isAwaited(peer: PeerId): boolean {
    return this.firstStepOf(peer) <= this.#at
  }

  /** Returns the first step in which `peer` may publish, according to its hello; 0 without one. */
  firstStepOf(peer: PeerId): Step {
    return this.#from.get(peer) ?? 0
  }

  /** Whether this member cannot publish, because it does not know in which steps it already has. */
  get isFloorLost(): boolean {
    return this.#isFloorLost
  }

  /** Records whether this member is currently waiting for other members' vectors. */
  setAwaitingVectors(isAwaitingVectors: boolean): void {
    this.#isAwaitingVectors = isAwaitingVectors
  }

  /**
   * Sets how long an exchange may take at the swarm's current pace. This member waits at least this long before it
   * gives up a stalled step.
   */
  setRoundMs(roundMs: Milliseconds): void {
    this.#roundMs = roundMs
  }

  /** Records that this member has the model of `step`, because it took part in the step or took over the model. */
  completed(step: Step): void {
    this.#model = Math.max(this.#model, step)
    this.#patience = 2 * this.#settings.deadlineMs
    this.#hasLeftStall = false
    if (step + 1 < this.#at) return
    this.#hasCaughtUp = this.#mode === 'WAIT'
    this.#at = step + 1
    this.#stalledSince = undefined
  }

  /**
   * Whether this member is training and may publish messages of `step`. The step must also be reserved on disk before a
   * message is sent: see `reserve`.
   */
  mayPublish(step: Step): boolean {
    return this.#mode === 'LEARN' && step >= this.#learnsFrom
  }

  /**
   * Reserves `step`, so that this member skips it after a crash. To save disk writes, a whole block of steps is
   * reserved at once, unless the settings ask for single steps. For example, reserving step 3 reserves steps 1 to 8.
   *
   * @returns the last reserved step, which the caller must write to disk before it publishes; undefined if `step` was
   * already reserved
   */
  reserve(step: Step): Step | undefined {
    this.skipTo(step)
    if (step <= this.#floor) return undefined
    // Count the block as reserved even before the write. After a crash, the disk may contain the old or the new
    // number.
    const { areStepsLong, entersInAnyStep } = this.#settings
    this.#floor = (areStepsLong?.() ?? entersInAnyStep) ? step : this.#endOfBlock(step)
    return this.#floor
  }

  /**
   * Records that this member publishes a message of `step`. Call this function just before publishing the
   * message.
   */
  published(step: Step): void {
    this.#hasPublished ||= step > this.#savedFloor
    this.heardStep(this.#settings.self, step)
  }

  /**
   * Returns what to do next, according to the first recovery rule that applies. Call this function again after each
   * decision, and whenever something has changed.
   *
   * @param modelsOf the latest step for which n - f members have sent their resulting model; 0 if there is none
   * @param isEndSigned whether this member is offered a final model that more than f members have signed
   */
  decide(now: Milliseconds, modelsOf: Step, isEndSigned = false): RecoveryAction {
    this.#startedAt ??= now
    const { window, steps } = this.#settings
    const { reached } = this
    // Another member has a message by this member that is later than the reservation on disk. So the state
    // directory was restored from a copy. Skip one more step, because this member may have published a message
    // that nobody received.
    const isOld = this.#shown > Math.max(this.#floor, this.#repeatedStep)
    // At the end of a block, a copy cannot be ruled out. With single steps, that would cost every restart a round.
    const mayBeOld = this.#shown === this.#floor && this.#shown > 0 && !this.#settings.entersInAnyStep
    if ((isOld || mayBeOld) && !this.#hasPublished) {
      // Members that skip together must meet at the start of a block. A single one need not.
      const entersAlone = this.#settings.entersInAnyStep && this.maySkipAlone(this.#shown + 1)
      this.#floor = entersAlone ? this.#shown + 1 : this.#endOfBlock(this.#shown + 1)
      this.#isFloorLost = false
      return this.#wait(this.#floor + 1, isOld ? 'old-state' : 'start')
    }
    // JOIN: more than f members publish nothing before the step `joint`. So fewer than n - f members can take
    // part in the current step.
    const joint = this.#vouched(this.#from)
    if (joint > this.#at || (joint === this.#at && this.#isUnannouncedWorker()))
      return this.#wait(joint, this.#reasonToSkip('joined'))
    // BEHIND: the other members no longer keep the messages of this member's step.
    if (reached > this.#at + window)
      return this.#wait(this.#nextEntry(Math.max(reached, this.#floor)), 'behind')
    // The others have finished after all, so nobody is left to repeat the last step with this member.
    if (this.isRepeatingLastStep && modelsOf >= steps && modelsOf < this.#learnsFrom)
      return this.#wait(this.#nextBlock(this.#at), 'behind')
    if (this.#mode === 'LEARN' && this.isStranded) {
      if (this.isResuming && modelsOf >= steps) return this.skipReserved()
      // Exchanged models do not show that the run is over: their senders may only be restarting in the closing agreement.
      if (isEndSigned) return this.#wait(this.#nextBlock(this.#at), 'behind')
    }
    // ADOPT: take over the latest model that n - f members have sent. But not that of the first step, in which the
    // others wait for this member: a fast member's vector can arrive before the last hello.
    const isAwaited = this.#isAtStart && modelsOf === this.#at && modelsOf < steps
    if (this.#mode === 'WAIT' && modelsOf > this.#model && !isAwaited) return { is: 'adopt', step: modelsOf }
    // LEAVE: n - f members are present, but the step does not end, because some of them publish only in later
    // steps.
    const leaveAt = this.#leaveAt(now)
    if (leaveAt !== undefined && now >= leaveAt) {
      // A server computes no gradients, so it cannot know how long a step takes until one has ended.
      // Until then, an attacker or a restarted worker can make it skip blocks. Its timeout is 40 s for the first two,
      // and then doubles until it covers a round. A `synchrony.deadlineMs` as long as a round prevents this.
      this.#patience = this.#hasServers ? 2 * this.#patience : Math.min(2 * this.#patience, maxPatienceMs)
      const from = this.#nextEntry(Math.max(reached, this.#at))
      this.#hasLeftStall = true
      return this.#wait(from, this.#reasonToSkip('stalled'))
    }
    if (this.#mode === 'LEARN' || !this.isQuorum((peer) => this.#from.has(peer)) || this.#isFloorLost)
      return { is: 'pause', until: leaveAt }
    if (this.#hasCaughtUp || (!this.#isAtStart && (this.isResuming || this.#isInStep))) return this.#learn()
    return this.#begin(now, leaveAt)
  }

  /**
   * Decides whether this waiting member resumes training (rule BEGIN in src/README.md). It may resume if n - f
   * members wait for the same step as it does, or if the others have reached that step.
   */
  #begin(now: Milliseconds, leaveAt: Milliseconds | undefined): RecoveryAction {
    const { members, deadlineMs, readyTimeoutMs, isAbsent, isLatecomer } = this.#settings
    const { reached } = this
    const isReady = this.#isReady
    if (!isReady && reached < this.#at) return { is: 'pause', until: leaveAt }
    this.#readySince ??= now
    if (this.#isAtStart) {
      // All members start with the same first model, so no member needs the models of others.
      const until = (this.#startedAt ?? now) + readyTimeoutMs
      const areAllReady = !isLatecomer && members.every((peer) => this.#from.has(peer) || isAbsent?.(peer))
      return areAllReady || reached >= this.#at || now >= until
        ? this.#learn()
        : { is: 'pause', until: earlier(until, leaveAt) }
    }
    const isComplete = [...this.#present].every((peer) => (this.#from.get(peer) ?? 0) >= this.#at)
    const until = this.#readySince + deadlineMs
    if (!(isReady && reached <= this.#at && isComplete) && now < until)
      return { is: 'pause', until: earlier(until, leaveAt) }
    return this.#learn()
  }

  /**
   * A step can get stuck because other members have skipped ahead. Returns the time at which this member will give up
   * such a step (rule LEAVE in src/README.md), or undefined if the step is not stuck in this way.
   */
  #leaveAt(now: Milliseconds): Milliseconds | undefined {
    const { members, readyTimeoutMs } = this.#settings
    const holds =
      (this.#mode === 'WAIT' ? !this.#isReady : this.#isAwaitingVectors) &&
      members.some((peer) => (this.#from.get(peer) ?? 0) > this.#at) &&
      this.isQuorum((peer) => this.#hasArrived(peer))
    if (!holds) {
      this.#stalledSince = undefined
      return undefined
    }
    this.#stalledSince ??= now
    // Before step 1, wait longer for members that are still loading their data.
    const isFirst = this.#mode === 'WAIT' && this.#isAtStart
    // A worker may wait while servers wait: one deadline for gradients, and two for each other.
    const serversMs = this.#hasServers ? 4 * this.#settings.deadlineMs : 0
    return (
      this.#stalledSince + Math.max(this.#patience, this.#roundMs, serversMs, isFirst ? readyTimeoutMs : 0)
    )
  }

  /**
   * Whether this member is a worker that must tell the servers which step it has reached.
   *
   * A worker stays silent until it gets the servers' models. But restarted servers stay silent until they know the
   * workers' step. A hello from the worker breaks this deadlock.
   */
  #isUnannouncedWorker(): boolean {
    const servers = this.#settings.servers?.members ?? []
    const isWorker = servers.length > 0 && !servers.includes(this.#settings.self)
    return isWorker && this.#mode === 'LEARN' && this.from < this.#at && this.#floor < this.#at
  }

  /** Whether `peer` has reached this member's step, as far as this member can tell. */
  #hasArrived(peer: PeerId): boolean {
    const { self } = this.#settings
    if (peer === self || [this.#from, this.#spoke].some((steps) => (steps.get(peer) ?? 0) >= this.#at))
      return true
    // Servers and workers send their vectors only to the other role. With several servers, nobody sees all members.
    const servers = this.#settings.servers?.members ?? []
    const isUnseen = servers.length > 1 && servers.includes(peer) === servers.includes(self)
    return isUnseen && this.#mode === 'LEARN' && this.#present.has(peer)
  }

  /** Whether a quorum takes part in this member's step. One that has just completed the step before sends no hello. */
  get #isReady(): boolean {
    return this.isQuorum((peer) => [this.#from, this.#spoke].some((steps) => steps.get(peer) === this.#at))
  }

  /** Whether a quorum has taken the step before, and this member has its model or is needed in any case. */
  get #isInStep(): boolean {
    const { self, f, entersInAnyStep, areStepsLong } = this.#settings
    // Under LEARN, the model before this step is on its way, or else the others skip to this step.
    const needsModel = f > 0 || areStepsLong !== undefined
    if (!entersInAnyStep || this.#leftStep !== undefined || (needsModel && this.#model < this.#at - 1))
      return false
    return this.isQuorum((peer) => peer === self || (this.#spoke.get(peer) ?? 0) >= this.#at - 1)
  }

  get #isAtStart(): boolean {
    return this.#at === (this.#settings.firstStep ?? 1)
  }

  get #hasServers(): boolean {
    return (this.#settings.servers?.members.length ?? 0) > 0
  }

  /**
   * Returns `why` only if the swarm gives up the step in which this member has trained. A member that returns may be at
   * a step that the others have completed long ago.
   */
  #reasonToSkip(why: 'joined' | 'stalled'): WaitReason {
    const ownStep = this.#mode === 'LEARN' ? this.#at : this.#leftStep
    if (ownStep === undefined) return 'start'
    return this.reached > ownStep ? 'behind' : why
  }

  #wait(wanted: Step, why: WaitReason): RecoveryAction {
    const { steps, hasClosingStep } = this.#settings
    const earliest = Math.max(wanted, this.#savedFloor + 1)
    // This member would train in the step in which the others exchange the final model.
    const from = hasClosingStep && earliest === steps + 1 ? this.#nextBlock(earliest) : earliest
    if (this.#mode === 'LEARN') this.#leftStep = this.#at
    this.#resumable = undefined
    this.#mode = 'WAIT'
    this.#at = from
    this.#from.set(this.#settings.self, from)
    this.#stalledSince = undefined
    this.#readySince = undefined
    this.#hasCaughtUp = false
    return { is: 'wait', from, why }
  }

  #learn(): RecoveryAction {
    this.#mode = 'LEARN'
    this.#learnsFrom = this.#at
    this.#isAwaitingVectors = false
    this.#stalledSince = undefined
    return { is: 'learn', step: this.#at }
  }

  /**
   * Returns the latest step that at least one honest member has reached, given the step that each member reports.
   *
   * At most f reports are lies, so the result is the (f+1)-th highest. With f = 1, the reports 90, 12, 11 and 11 give
   * 12. Servers and workers are counted separately, each with their own f, and the later step wins.
   */
  #vouched(numbers: ReadonlyMap<PeerId, Step>): Step {
    const vouchedBy = ({ members, f }: Group) =>
      members.map((peer) => numbers.get(peer) ?? 0).sort((a, b) => b - a)[f] ?? 0
    return Math.max(...this.#groups.map(vouchedBy))
  }

  #startOfBlock(step: Step): Step {
    return step - ((step - 1) % this.#blockSteps)
  }

  #endOfBlock(step: Step): Step {
    return this.#startOfBlock(step) + this.#blockSteps - 1
  }

  /**
   * Returns the step for which a member waits when it gives up `step`. If skipping one step has not ended a stall, a
   * needed member may have reserved the whole block.
   */
  #nextEntry(step: Step): Step {
    return this.hasLongSteps && !this.#hasLeftStall ? step + 1 : this.#nextBlock(step)
  }

  /** Returns the first step of the following block. With blocks of 8 steps, steps 1 to 8 all give 9. */
  #nextBlock(step: Step): Step {
    return this.#endOfBlock(step) + 1
  }
}

function earlier(a: Milliseconds, b: Milliseconds | undefined): Milliseconds {
  return b === undefined ? a : Math.min(a, b)
}
