/**
 * Commit, then reveal: a round in which no member sees an honest update before its own is fixed. An attacker that has
 * seen the honest updates can copy their noise, and then looks more typical than any honest member.
 *
 * Each member does this:
 *   1. Publish a commitment to its update, and collect those of the others.
 *   2. Publish a closing, which lists them.
 *   3. Reveal the update once n - f trainers have closed.
 *   4. Collect the updates whose commitment most closings list (closings.ts). Only these enter the rule.
 *
 * A late update still moves its sender's position, so the sender takes part again in the next round. It enters this
 * round only if the round would otherwise stall. That takes more than f members that attack, or are absent or slow.
 *
 * `RoundWait` decides when each step happens. This file tells it what has arrived, and carries out its decisions.
 */
import type { Codec } from '../../../messaging/codec.ts'
import type { ExchangeResult } from '../../../messaging/exchange.ts'
import { askDirectly, gatherValues } from '../../../messaging/gather-values.ts'
import type { Delivery, Mesh, Milliseconds, PeerId, Step, Tag } from '../../../messaging/mesh.ts'
import { type Action, type RoundRules, RoundWait, type Wait } from '../../../messaging/waiting/round-wait.ts'
import { abortable, withChildSignal } from '../../../util/signal.ts'
import type { WaitIfCutOff } from '../round-exchange.ts'
import { type PublishedPositions, updateTags } from '../updates/positions.ts'
import { ClosingLists } from './closing-lists.ts'
import { Closings } from './closings.ts'
import { closingFor, closingListTags, closingTags, commitTags } from './commitment-messages.ts'
import { type OwnUpdate, RevealedUpdates } from './revealed-updates.ts'

export interface RoundContext {
  readonly mesh: Mesh
  readonly positions: PublishedPositions
  readonly rules: RoundRules
  /** Calls `proceed` on all rounds. */
  readonly onChange: () => void
  readonly onWait: (wait: Wait, tag: Tag) => void
  readonly hasSpoilt: (peer: PeerId, step: Step) => boolean
  readonly onFalseSkip: (peer: PeerId, step: Step) => void
  /** Aborts `signal` with an error of work in the background. */
  readonly fail: (error: unknown) => void
  readonly signal: AbortSignal
}

/** The wait that this member is in. */
interface OpenWait {
  /** The tag of the vectors. */
  readonly tag: Tag
  readonly reveal: (() => Promise<void>) | undefined
  readonly end: (isComplete: boolean) => void
  readonly signal: AbortSignal
  latest?: Wait
}

export class CommitReveal {
  readonly wait: RoundWait
  readonly #step: Step
  readonly #context: RoundContext
  readonly #closings: Closings
  readonly #lists: ClosingLists
  /** The members that had said that they skip this round before anybody could begin it. */
  #skipping = new Set<PeerId>()
  #updates: RevealedUpdates | undefined
  #open: OpenWait | undefined

  constructor(step: Step, context: RoundContext) {
    const { mesh, rules, onChange } = context
    this.#step = step
    this.#context = context
    this.wait = new RoundWait(step, rules)
    this.#closings = new Closings(rules.quorums)
    this.#lists = new ClosingLists(mesh, step, rules.quorums.trainers, (listed) => {
      this.#closings.count(listed)
      this.#updates?.review()
      onChange()
    })
  }

  addCommitment(delivery: Delivery): void {
    this.#lists.addCommitment(delivery)
    this.wait.addTrained(delivery.from)
    this.#reportFalseSkips()
  }

  /** Reports those of `peers` that commit in this round, or have done so. */
  expectSkips(peers: readonly PeerId[]): void {
    this.#skipping = new Set(peers)
    this.#reportFalseSkips()
  }

  addClosing(delivery: Delivery): void {
    if (!this.#closings.add(delivery)) return
    this.wait.addClosed(delivery.from, this.#context.mesh.clock.now())
    this.#lists.add(delivery)
  }

  /** Carries out all decisions that are due. Returns the time of the next one. */
  proceed(now: Milliseconds): Milliseconds {
    for (;;) {
      const decision = this.wait.decide(now)
      if (decision.is === 'wait' && this.#open) this.#report(decision, this.#open)
      if (decision.is !== 'go') return decision.until
      this.#act(decision.to).catch(this.#context.fail)
    }
  }

  /**
   * Call this after the commitment. Tells `positions` which updates the rule may use. Returns false if this member must
   * rejoin the others instead.
   *
   * @param startedBy the time by which all honest members have begun to train
   */
  async reveal(own: OwnUpdate, startedBy: Milliseconds, waitIfCutOff: WaitIfCutOff): Promise<boolean> {
    const { mesh, positions, rules, onChange } = this.#context
    const [step, wait, closings] = [this.#step, this.wait, this.#closings]
    const { quorums } = rules
    const { decoder } = positions
    const updates = new RevealedUpdates({ mesh, step, quorums, decoder, closings, own, wait, onChange })
    const tag = { ...updateTags, step }
    let revealed: Promise<void> | undefined
    // An outage can outlast the deadline. If all were cut off, each would then use the updates that it happened to have.
    do {
      this.#updates = updates
      wait.awaitTraining(startedBy, mesh.clock.now())
      const isComplete = await this.#waitWhile(
        tag,
        (signal) => Promise.all([updates.follow(signal), positions.applyOnArrival(step, signal)]),
        () => (revealed ??= mesh.publish(tag, own.update)),
      )
      this.#updates = undefined
      // The next round reuses the memory of the update.
      await revealed
      if (!isComplete || !(await this.#applyUpdates(tag, updates))) return false
    } while (await waitIfCutOff())
    return true
  }

  /** Moves the positions by the updates that hold. Returns false if this member must rejoin the others. */
  #applyUpdates(tag: Tag, updates: RevealedUpdates): Promise<boolean> {
    const { mesh, positions, rules, hasSpoilt, onChange, signal } = this.#context
    const [step, wait] = [this.#step, this.wait]
    for (const { peer, value } of updates.holding) positions.take(peer, step, value)
    positions.committed.admit(step, updates.holding)
    // No closure may refer to `updates`: `wait` would keep their payloads for a whole window.
    const senders = updates.holding.map(({ peer }) => peer)

    wait.awaitPositions(() => new Set(positions.movedIn(step).map(({ peer }) => peer)), mesh.clock.now())
    return this.#waitWhile(tag, async (waiting) => {
      // With the longer signal, because requests for the positions of further members continue after the wait.
      await positions.after(step, rules.updateQuorum, signal)
      wait.addQuorumOfPositions()
      onChange()
      const present = senders.filter((peer) => !rules.members.isAbsent(peer, step))
      // An equivocator has several positions, and nobody may hold the one that its next update fits.
      const sound = present.filter((peer) => !hasSpoilt(peer, step) && !hasSpoilt(peer, step - 1))
      await positions.waitForDownloads(step, sound, waiting)
    })
  }

  /**
   * Returns the trainers' models; undefined if this member must rejoin the others.
   *
   * @param mesh the mesh that encodes the models
   */
  async collectModels<T>(
    mesh: Mesh,
    tag: Tag,
    codec: Codec<T>,
    isLast: boolean,
  ): Promise<ExchangeResult<T> | undefined> {
    const { rules, onChange } = this.#context
    const models = gatherValues(mesh, codec)
    const receive = async (signal: AbortSignal) => {
      for await (const delivery of mesh.listen(tag, { signal })) {
        if (models.add(delivery)) this.wait.accept(delivery.from)
        else this.wait.refuse(delivery.from)
        onChange()
      }
    }
    this.wait.awaitExchange(isLast, mesh.clock.now())
    return (await this.#waitWhile(tag, receive)) ? models.resultOf(rules.quorums.trainers) : undefined
  }

  /** Runs `work` until it ends, or until the decision is to aggregate. Returns false if it is to rejoin. */
  #waitWhile(
    tag: Tag,
    work: (signal: AbortSignal) => Promise<unknown>,
    reveal?: OpenWait['reveal'],
  ): Promise<boolean> {
    return withChildSignal(this.#context.signal, async (signal) => {
      const { promise, resolve, reject } = Promise.withResolvers<boolean>()
      this.#open = { tag, reveal, end: resolve, signal }
      work(signal).then(() => resolve(true), reject)
      this.#context.onChange()
      try {
        return await abortable(promise, signal)
      } finally {
        this.#open = undefined
      }
    })
  }

  async #act(action: Action): Promise<void> {
    const { mesh, positions, rules } = this.#context
    const [step, open] = [this.#step, this.#open]
    switch (action) {
      case 'close': {
        if (!rules.quorums.isTrainer(mesh.self)) return
        const list = this.#lists.ownList()
        mesh.offer({ ...closingListTags, step }, list)
        return mesh.publish({ ...closingTags, step }, closingFor(rules.quorums.trainers, list))
      }
      case 'start-timetable':
        if (open) this.#lists.startAsking(open.signal)
        return open?.reveal?.()
      case 'admit-late':
        return positions.admitLate(step)
      case 'aggregate':
        return open?.end(true)
      case 'rejoin':
        return open?.end(false)
    }
  }

  #reportFalseSkips(): void {
    for (const peer of this.#skipping)
      if (this.wait.hasTrained(peer) && this.#skipping.delete(peer))
        this.#context.onFalseSkip(peer, this.#step)
  }

  #report(wait: Wait, open: OpenWait): void {
    if (wait.why !== open.latest?.why && wait.why !== 'positions') void this.#askIfLost(wait, open)
    open.latest = wait
    this.#context.onWait(wait, open.tag)
  }

  /** Asks for the messages that are still missing after a while, in case gossip has lost them. */
  async #askIfLost({ why }: Wait, open: OpenWait): Promise<void> {
    const { mesh, rules } = this.#context
    const { tag, signal } = open
    await mesh.clock.sleep(Math.min(rules.times.graceMs, rules.times.updatesMs) / 2, { signal })
    if (signal.aborted || open.latest?.why !== why) return
    const { peers } = open.latest
    if (why === 'commitments') askDirectly(mesh, { ...tag, ...commitTags }, peers, signal)
    if (why === 'updates' || why === 'models') askDirectly(mesh, tag, peers, signal)
    // An update may lack only the closings that make it hold.
    if (why === 'updates' || why === 'closings')
      askDirectly(mesh, { ...tag, ...closingTags }, this.#closings.open, signal)
  }
}
