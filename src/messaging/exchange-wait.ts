/**
 * The wait of one exchange. Each watcher records one kind of event, and then calls `#decide`.
 *
 * The wait never ends without a quorum: a stall is only reported. With a quorum, it ends
 * - at once under the policy `quorum`;
 * - when no sender is awaited any more (sender-table.ts); or
 * - at the deadline (deadlines/exchange-deadline.ts).
 */
import { abortable } from '../util/signal.ts'
import { type AdaptiveDeadline, movableTimer } from './deadlines/adaptive-deadline.ts'
import type { ExchangeDeadline } from './deadlines/exchange-deadline.ts'
import type { CollectOptions } from './exchange-types.ts'
import { askDirectly } from './gather-values.ts'
import type { Delivery, Mesh, Milliseconds, PeerId, Tag } from './mesh.ts'
import type { SenderTable } from './sender-table.ts'

interface ExchangeContext<T> {
  readonly mesh: Mesh
  readonly tag: Tag
  readonly options: CollectOptions<T>
  readonly senders: SenderTable<T>
  readonly deadline: ExchangeDeadline
  /** Ends the watchers. The caller must abort it after `run`. */
  readonly signal: AbortSignal
}

export class ExchangeWait<T> {
  readonly #context: ExchangeContext<T>
  readonly #outcome = Promise.withResolvers<void>()
  readonly #endAt: (time: Milliseconds) => Promise<void>
  #quorumAt: Milliseconds | undefined
  /** Whether a member that lost its connection for a moment has had time to reconnect. */
  #isHalfTime = false
  /** Whether the quorum is due. A deadline that cannot move has then passed too. */
  #isLate = false
  /**
   * `signal` aborts a few microtasks after the decision to end, and queued events still reach the watchers meanwhile.
   * They must drop these, or the result would depend on the number of those microtasks.
   */
  #isOver = false

  constructor(context: ExchangeContext<T>) {
    this.#context = context
    this.#endAt = movableTimer(context.mesh.clock, context.signal, () => this.#end())
  }

  /** Resolves when the wait is over. Rejects if a watcher fails or the signal aborts. */
  async run(): Promise<void> {
    const { options, deadline, signal } = this.#context
    const { wait, busy, maySkip } = options
    const { adaptive, patient } = deadline

    this.#start(this.#watchDeliveries())
    this.#start(this.#watchPresence())
    if (patient) this.#start(patient.watch(() => this.#onClaim(), signal))
    if (busy) this.#start(busy.watch(() => this.#onClaim(), signal))
    if (maySkip && adaptive) this.#start(this.#watchLaterSteps(adaptive))
    if (options.excused) this.#start(this.#watchExcused(options.excused(signal)))
    if ('deadlineMs' in wait) this.#start(this.#watchTime(wait.deadlineMs))

    await abortable(this.#outcome.promise, signal)
  }

  #decide(): void {
    const { senders, deadline } = this.#context
    this.#isOver ||= this.#isComplete()
    if (deadline.canMove && senders.hasQuorum()) this.#moveDeadline()

    if (this.#isOver) this.#end()
    else this.#report()
  }

  #isComplete(): boolean {
    const { options, senders, deadline } = this.#context
    if (!senders.hasQuorum()) return false
    if (options.wait.policy === 'quorum') return true
    if (this.#isLate && !deadline.canMove) return true
    return !senders.isAnyAwaited()
  }

  #moveDeadline(): void {
    const { mesh, senders, deadline } = this.#context

    // The others may have gone on long before this member has its quorum. Its grace period must not run out meanwhile.
    if (this.#quorumAt === undefined && !this.#isOver) this.#start(this.#watchOvertaking())
    this.#quorumAt ??= mesh.clock.now()

    // Even a deadline in the past goes through the timer, so that the values in the inbox are read first.
    const endsAt = deadline.endsAt(senders.awaited(), this.#quorumAt)
    if (!this.#isOver) this.#start(this.#endAt(endsAt))
  }

  #report(): void {
    const { options, senders } = this.#context
    const missing = this.#stalledBy()
    if (missing === undefined) options.onWaiting?.(senders.awaited(), false)
    else options.onWaiting?.(missing, true, options.quorum)
  }

  /** Returns the members that could end the stall; undefined if the exchange is not stalled. */
  #stalledBy(): readonly PeerId[] | undefined {
    const { senders, deadline } = this.#context
    if (senders.hasQuorum()) return undefined

    // This also grants the extensions that the status shows, so it must not wait until the quorum is late.
    const working = deadline.patient ? deadline.countWorking(senders.awaited()) : 0

    const away = this.#isHalfTime ? senders.neededButAway() : []
    const needed = new Set([...away, ...senders.neededButExcused()])
    if (needed.size > 0) return [...needed]
    if (!this.#isLate) return undefined

    const busy = this.#busySenders()
    if (senders.hasQuorum(working + busy.length)) return undefined
    return senders.lacking().filter((peer) => !busy.includes(peer))
  }

  #busySenders(): readonly PeerId[] {
    const { options, senders } = this.#context
    return options.busy?.among(senders.awaited().filter((peer) => !senders.wasAway(peer))) ?? []
  }

  #end(): void {
    this.#isOver = true
    this.#outcome.resolve()
  }

  #start(task: Promise<void>): void {
    task.catch(this.#outcome.reject)
  }

  async #watchDeliveries(): Promise<void> {
    const { mesh, tag, senders, signal } = this.#context
    for await (const delivery of mesh.listen(tag, { signal })) {
      if (this.#isOver) return

      if (senders.isSender(delivery.from)) this.#take(delivery)
      else mesh.blame({ peer: delivery.from, kind: 'AGREEMENT_WRONG_ROLE', tag })
      this.#decide()
    }
  }

  #take(delivery: Delivery): void {
    const { senders, deadline } = this.#context
    const { from } = delivery
    deadline.arrived(from)
    if (senders.add(delivery)) deadline.patient?.arrived(from, senders.wasAway(from))
  }

  async #watchPresence(): Promise<void> {
    const { mesh, senders, signal } = this.#context
    for await (const present of mesh.presence({ signal })) {
      if (this.#isOver) return

      senders.setPresent(present)
      this.#decide()
    }
  }

  #onClaim(): void {
    this.#context.senders.rescan()
    if (!this.#isOver) this.#decide()
  }

  async #watchLaterSteps(adaptive: AdaptiveDeadline): Promise<void> {
    const { mesh, tag, senders, signal } = this.#context
    const { step, ...pattern } = tag
    for await (const delivery of mesh.listen(pattern, { signal })) {
      if (this.#isOver) return

      // A member that keeps up sends this step's message and then the next. If the first download is slow, the second
      // arrives before it. So for such a member, only a message of the step after the next shows a skip.
      const lastExpected = adaptive.hasAnsweredBefore(delivery.from) ? step + 1 : step
      if (delivery.tag.step <= lastExpected) continue

      senders.addAhead(delivery.from)
      this.#decide()
    }
  }

  async #watchExcused(peers: AsyncIterable<PeerId>): Promise<void> {
    const { senders, deadline, signal } = this.#context
    for await (const peer of peers) {
      if (this.#isOver || signal.aborted) return
      if (!senders.excuse(peer)) continue

      deadline.excuse(peer)
      this.#decide()
    }
  }

  async #watchOvertaking(): Promise<void> {
    const { deadline, signal } = this.#context
    if (deadline.paced === undefined) return

    await deadline.paced.watch(signal)
    if (!this.#isOver && !signal.aborted) this.#decide()
  }

  async #watchTime(deadlineMs: Milliseconds): Promise<void> {
    const { mesh, tag, options, senders, deadline, signal } = this.#context
    const halfMs = deadlineMs / 2

    await mesh.clock.sleep(halfMs, { signal })
    if (signal.aborted) return
    askDirectly(mesh, tag, senders.awaited(), signal)
    this.#isHalfTime = true
    if (senders.neededButAway().length > 0) this.#decide()

    await mesh.clock.sleep((options.stallMs ?? deadline.stallMs) - halfMs, { signal })
    if (signal.aborted) return
    this.#isLate = true
    this.#decide()
  }
}
