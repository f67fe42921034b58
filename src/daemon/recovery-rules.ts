/**
 * The rules by which a member returns to its run after a restart, sleep, a partition or a power cut. The member
 * publishes nothing for a while, takes over the model of the others, and continues. docs/RECOVERY.md explains
 * and proves the rules.
 *
 * This is a state machine without sockets, files and clock. `recover.ts` runs it in a daemon. A test runs it
 * through thousands of simulated failures.
 *
 * Assumes: n >= 3f+1 members. At most f of them are attackers or never return.
 * Guarantees: an honest member never publishes two different messages under one tag, even if it crashes during
 * a write. Once n - f honest members are connected, all of them learn together again.
 * How: steps form blocks of 8. Before a member first publishes in a block, it reserves the block: it marks the block
 * as used, on disk. After an interruption, the member stays silent until an unused block begins.
 */
import type { Milliseconds, PeerId, Step } from '../mesh/mesh.ts'

/**
 * How many steps a member reserves with one disk write, by default. A member reserves a step before it publishes in
 * that step, so that it never repeats the step after a crash.
 */
export const blockSteps = 8

/** The timeout for a stalled step doubles each time it expires, up to this limit. Swarms with servers have no limit. */
const maxPatienceMs: Milliseconds = 10 * 60_000

/**
 * The members that have the same role. A step needs a quorum in every group. If f + 1 members of one group claim to
 * have reached a step, at least one honest member has reached it.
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
  /**
   * The servers among `members`, with their own bound on attackers. The settings `f` and `quorum` do not count servers.
   */
  readonly servers?: Omit<Group, 'quorum'>
  readonly f: number
  /** The number of members that must send a value before an exchange can end: n - f. */
  readonly quorum: number
  /** Members keep messages of the current step, and of this many steps before and after it. */
  readonly window: number
  /** The number of the last step. */
  readonly steps: Step
  /** Whether members exchange the final model under the step number `steps` + 1. @default false */
  readonly hasClosingStep?: boolean
  readonly saveEverySteps: number
  /** The deadline of an exchange. */
  readonly deadlineMs: Milliseconds
  /** How long members wait for each other before the first step. */
  readonly readyTimeoutMs: Milliseconds
  /**
   * Before a member publishes in a step, it marks the step as used, on disk. One write marks this many steps.
   * @default 8
   */
  readonly blockSteps?: number
}

/** The state that a member finds on disk when its process starts. */
export interface SavedState {
  /**
   * This member has certainly published nothing after this step, because it marks steps as used on disk before it
   * publishes. 0 if no step is marked yet; undefined if the record was lost.
   */
  readonly floor: Step | undefined
  /** The step after which the model was saved; 0 for the initial model. */
  readonly modelStep: Step
}

/** What a member must do next. */
export type Decision =
  /**
   * Stop learning, and load the model of the last complete step. Tell all members that this member publishes
   * nothing before the step `from`.
   */
  | { readonly is: 'wait'; readonly from: Step; readonly why: WaitReason }
  /** Combine the received models of `step`, and then call `completed`. */
  | { readonly is: 'adopt'; readonly step: Step }
  /** Take part from `step` on. */
  | { readonly is: 'learn'; readonly step: Step }
  /** Do nothing. Call `decide` again when something has changed, or at the time `until`. */
  | { readonly is: 'pause'; readonly until: Milliseconds | undefined }

/**
 * Why a member waits:
 *
 * - `start`: its process has started.
 * - `joined`: more than f members wait for a later step, so the current step cannot end.
 * - `behind`: the other members are further ahead than the window.
 * - `stalled`: the step did not end, because some members have skipped ahead to a later step.
 * - `stale`: the saved model is many steps old.
 * - `old-state`: its state directory is out of date, for example restored from a backup. The evidence is that this
 *   member once sent a message for a later step than the directory records.
 */
export type WaitReason = 'start' | 'joined' | 'behind' | 'stalled' | 'stale' | 'old-state'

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
  /** For each member, the first step in which it may publish messages, according to its hello. */
  readonly #from = new Map<PeerId, Step>()
  /** Tracks how far each member has got: the latest step for which it has signed a message. */
  readonly #spoke = new Map<PeerId, Step>()
  /**
   * The latest step in which this member published a message, according to the other members' hellos. Used to detect
   * that this member's state on disk is out of date.
   */
  #shown: Step = 0
  /**
   * The members that are connected and have sent a hello since connecting. Before this member resumes training, it
   * gives them time to get ready too.
   */
  #present: ReadonlySet<PeerId> = new Set()
  #isAwaitingVectors = false
  #patience: Milliseconds
  #roundMs: Milliseconds = 0
  #startedAt: Milliseconds | undefined
  /**
   * When the current step began to look stuck. A step can get stuck if it needs a member that has skipped it. After a
   * timeout, this member skips the step too (rule LEAVE in docs/RECOVERY.md).
   */
  #stalledSince: Milliseconds | undefined
  /** The time at which enough members were ready to resume training. This member waits a little longer for the rest. */
  #readySince: Milliseconds | undefined
  /** True once this waiting member has obtained the model that it needs to resume. Reset when a new wait begins. */
  #hasCaughtUp = false
  #hasSatOut = false
  /**
   * True once this process has published a message. Only before that does `decide` check whether the state on disk is
   * out of date.
   */
  #hasPublished = false

  constructor(settings: RecoverySettings, { floor, modelStep }: SavedState) {
    this.#settings = settings
    this.#blockSteps = settings.blockSteps ?? blockSteps
    const { members, servers, f, quorum } = settings
    this.#groups = [
      { members: members.filter((peer) => !servers?.members.includes(peer)), f, quorum },
      ...(servers === undefined ? [] : [{ ...servers, quorum: servers.members.length - servers.f }]),
    ]
    this.#floor = floor ?? 0
    this.#isFloorLost = floor === undefined
    this.#model = modelStep
    this.#at = 0
    this.#patience = 2 * settings.deadlineMs
  }

  /**
   * Returns the first decision after the process starts: wait, and skip all steps in which an earlier process may have
   * published messages.
   */
  start(): Decision {
    return this.#wait(this.#floor + 1, 'start')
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

  /** The step after which this member stops: the setting `steps`, or the step at which it resumes if that is later. */
  get lastStep(): Step {
    return Math.max(this.#settings.steps, this.from)
  }

  /** Whether the run is over for this member, because it has the model of the last step. */
  get isDone(): boolean {
    return this.#model >= this.#settings.steps
  }

  /** How long this member waits for a quorum before it reports that training is stalled. */
  get stallMs(): Milliseconds {
    const { readyTimeoutMs, deadlineMs } = this.#settings
    return this.#at === 1 ? readyTimeoutMs : 2 * deadlineMs
  }

  /**
   * Records a hello. Returns true if the hello announces that `peer` will return after an interruption.
   *
   * @param from the first step in which the sender may publish messages
   * @param shown the latest step for which the sender holds a message from this member; 0 if it holds none
   */
  heardHello(peer: PeerId, from: Step, shown: Step): boolean {
    const before = this.#from.get(peer)
    const now = Math.max(before ?? 0, 1, from)
    this.#from.set(peer, now)
    this.#shown = Math.max(this.#shown, shown)
    return before !== undefined && this.#startOfBlock(now) > before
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

  /** Whether `peer` is expected in the current step. False if its hello says that it starts at a later step. */
  isAwaited(peer: PeerId): boolean {
    return (this.#from.get(peer) ?? 0) <= this.#at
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
    if (step + 1 < this.#at) return
    this.#hasCaughtUp = this.#mode === 'WAIT'
    this.#at = step + 1
    this.#stalledSince = undefined
  }

  /**
   * Whether this member may now publish messages of `step`. Even then, the caller must first call `reserve` and write
   * any returned step to disk.
   */
  mayPublish(step: Step): boolean {
    return this.#mode === 'LEARN' && step >= this.#learnsFrom
  }

  /**
   * Marks `step` as used, so that this member never publishes in it again after a crash. Steps are reserved in blocks,
   * such as 1 to 8.
   *
   * Returns the block's last step, which the caller must write to disk before publishing. Returns undefined if the
   * block is already reserved.
   */
  reserve(step: Step): Step | undefined {
    this.skipTo(step)
    if (step <= this.#floor) return undefined
    // Count the block as reserved even before the write. After a crash, the disk may contain the old or the new
    // number.
    this.#floor = this.#endOfBlock(step)
    return this.#floor
  }

  /**
   * Records that this member publishes a message of `step`. Call this function just before publishing the
   * message.
   */
  published(step: Step): void {
    this.#hasPublished = true
    this.heardStep(this.#settings.self, step)
  }

  /**
   * Returns what to do next, according to the first recovery rule that applies. Call this function again after each
   * decision, and whenever something has changed.
   *
   * @param modelsOf the latest step for which n - f members have sent their resulting model; 0 if there is none
   */
  decide(now: Milliseconds, modelsOf: Step): Decision {
    this.#startedAt ??= now
    const { window } = this.#settings
    const { reached } = this
    // Another member has a message by this member that is later than the reservation on disk. So the state
    // directory was restored from a copy. Skip one more step, because this member may have published a message
    // that nobody received.
    if (this.#shown >= this.#floor && this.#shown > 0 && !this.#hasPublished) {
      const isOld = this.#shown > this.#floor
      this.#floor = this.#endOfBlock(this.#shown + 1)
      this.#isFloorLost = false
      return this.#wait(this.#floor + 1, isOld ? 'old-state' : 'start')
    }
    // JOIN: more than f members publish nothing before the step `joint`. So fewer than n - f members can take
    // part in the current step.
    const joint = this.#vouched(this.#from)
    if (joint > this.#at || (joint === this.#at && this.#isUnannouncedWorker()))
      return this.#wait(joint, 'joined')
    // BEHIND: the other members no longer keep the messages of this member's step.
    if (reached > this.#at + window)
      return this.#wait(this.#nextBlock(Math.max(reached, this.#floor)), 'behind')
    // ADOPT: take over the latest model that n - f members have sent.
    if (this.#mode === 'WAIT' && modelsOf > this.#model) return { is: 'adopt', step: modelsOf }
    // LEAVE: n - f members are present, but the step does not end, because some of them publish only in later
    // steps.
    const leaveAt = this.#leaveAt(now)
    if (leaveAt !== undefined && now >= leaveAt) {
      // A server computes no gradients, so it cannot know how long a step takes until one has ended.
      this.#patience = this.#hasServers ? 2 * this.#patience : Math.min(2 * this.#patience, maxPatienceMs)
      return this.#wait(this.#nextBlock(Math.max(reached, this.#at)), 'stalled')
    }
    if (this.#mode === 'LEARN' || !this.isQuorum((peer) => this.#from.has(peer)) || this.#isFloorLost)
      return { is: 'pause', until: leaveAt }
    if (this.#hasCaughtUp) return this.#learn()
    return this.#begin(now, leaveAt)
  }

  /**
   * Decides whether this waiting member resumes training (rule BEGIN in docs/RECOVERY.md). It may resume if n - f
   * members wait for the same step as it does, or if the others have reached that step.
   */
  #begin(now: Milliseconds, leaveAt: Milliseconds | undefined): Decision {
    const { members, deadlineMs, readyTimeoutMs, saveEverySteps } = this.#settings
    const { reached } = this
    // A member that has just completed the step before never waits. Its message shows that it is ready.
    const isReady = this.isQuorum((peer) =>
      [this.#from, this.#spoke].some((steps) => steps.get(peer) === this.#at),
    )
    if (!isReady && reached < this.#at) return { is: 'pause', until: leaveAt }
    this.#readySince ??= now
    if (this.#at === 1) {
      // All members start with the same first model, so no member needs the models of others.
      const until = (this.#startedAt ?? now) + readyTimeoutMs
      return this.#from.size === members.length || reached >= 1 || now >= until
        ? this.#learn()
        : { is: 'pause', until: earlier(until, leaveAt) }
    }
    const isComplete = [...this.#present].every((peer) => (this.#from.get(peer) ?? 0) >= this.#at)
    const until = this.#readySince + deadlineMs
    if (!(isReady && reached <= this.#at && isComplete) && now < until)
      return { is: 'pause', until: earlier(until, leaveAt) }
    // After a long absence, this member's old model would set the others back. Wait for one more block, to
    // receive a newer one.
    if (this.#at - this.#model > 2 * (saveEverySteps + this.#blockSteps) && !this.#hasSatOut) {
      this.#hasSatOut = true
      return this.#wait(this.#nextBlock(this.#at), 'stale')
    }
    return this.#learn()
  }

  /**
   * A step can get stuck because other members have skipped ahead. Returns the time at which this member will give up
   * such a step (rule LEAVE in docs/RECOVERY.md), or undefined if the step is not stuck in this way.
   */
  #leaveAt(now: Milliseconds): Milliseconds | undefined {
    const { members, readyTimeoutMs } = this.#settings
    const holds =
      (this.#mode === 'WAIT' || this.#isAwaitingVectors) &&
      members.some((peer) => (this.#from.get(peer) ?? 0) > this.#at) &&
      this.isQuorum((peer) => this.#hasArrived(peer))
    if (!holds) {
      this.#stalledSince = undefined
      return undefined
    }
    this.#stalledSince ??= now
    // Before step 1, wait longer for members that are still loading their data.
    const isFirst = this.#mode === 'WAIT' && this.#at === 1
    // A worker may wait while servers wait: one deadline for gradients, and two for each other.
    const serversMs = this.#hasServers ? 4 * this.#settings.deadlineMs : 0
    return (
      this.#stalledSince + Math.max(this.#patience, this.#roundMs, serversMs, isFirst ? readyTimeoutMs : 0)
    )
  }

  /**
   * Whether this member is a worker that has begun a new block of steps, but has not told anyone yet. This risks a
   * deadlock: the worker waits for the servers' models, while servers that resume at this block wait for the worker's
   * hello.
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

  get #hasServers(): boolean {
    return (this.#settings.servers?.members.length ?? 0) > 0
  }

  #wait(earliest: Step, why: WaitReason): Decision {
    const { steps, hasClosingStep } = this.#settings
    // This member would train in the step in which the others exchange the final model.
    const from = hasClosingStep && earliest === steps + 1 ? this.#nextBlock(earliest) : earliest
    this.#mode = 'WAIT'
    this.#at = from
    this.#from.set(this.#settings.self, from)
    this.#stalledSince = undefined
    this.#readySince = undefined
    this.#hasCaughtUp = false
    return { is: 'wait', from, why }
  }

  #learn(): Decision {
    this.#mode = 'LEARN'
    this.#learnsFrom = this.#at
    this.#isAwaitingVectors = false
    this.#stalledSince = undefined
    return { is: 'learn', step: this.#at }
  }

  /**
   * Given the step that each member claims, returns the (f+1)-th highest. Attackers cannot inflate the result: at least
   * one honest member claims this step or a later one. If there are servers, they are counted as a separate group, and
   * the higher result wins.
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

  /** Returns the first step of the following block. With blocks of 8 steps, steps 1 to 8 all give 9. */
  #nextBlock(step: Step): Step {
    return this.#endOfBlock(step) + 1
  }
}

function earlier(a: Milliseconds, b: Milliseconds | undefined): Milliseconds {
  return b === undefined ? a : Math.min(a, b)
}
