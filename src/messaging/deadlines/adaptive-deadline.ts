/**
 * Deadlines that follow the pace of the swarm (`synchrony.deadlineMs: auto`).
 *
 * When all but f members have answered, an exchange gives each missing member some extra time. This time has two parts:
 *
 * - The *allowance* is the same for all members, and is new in every exchange. It is 100 ms + 2c + w/2, where c is this
 *   peer's computing time and w is its wait for a quorum. Both are medians of the last three exchanges. An exchange
 *   with a pacemaker adds its grace period, 100 ms + c, for members that answered in the previous exchange. Attackers can
 *   have held them up for that long.
 * - The *reserve* belongs to one member, and holds up to 10 s. A member that needs more than the allowance pays from
 *   its reserve. A member that needs less refills its reserve.
 *
 * So a busy machine may pause for seconds now and then, while a member that is always slow gets only the allowance.
 *
 * The bounds use the terms of src/agreement/PROOFS.md 6. The reserve is at most R. A member's *overtime* is its budget
 * for delays beyond the grace period g. It is at most R/(2f), and refills by 10 ms / f in each exchange. So in k
 * exchanges of the same kind, all attackers together cause at most R/2 + 10k ms of overtime, however they take turns.
 * They cannot use an honest member's budget. Fast attackers can reduce w to 0, but cannot reduce an allowance below 200
 * ms + 3c. That gives the conditions of the proof.
 *
 * In k exchanges of the same kind, one attacker makes a member wait for it no longer than R plus the k allowances.
 * Attackers can lengthen w by making other honest members wait. Let G be the longest wait after a quorum, and W the
 * longest w among honest members that start together. Then G <= R + 200 ms + 3c + (W + G)/2, so G <= 2R + 400 ms + 6c +
 * W, however long the run is.
 */
import type { Clock, Milliseconds, PeerId, Tag } from '../mesh.ts'

/**
 * How much extra waiting time a member can save up. A member saves time by answering early, and spends it by answering
 * late.
 */
export const delayBudgetMs: Milliseconds = 10_000

/**
 * The shortest time for which an exchange waits for the remaining members once it has a quorum. This time covers
 * differences in network latency, which dominate in rounds with almost no computation.
 */
export const minAllowanceMs: Milliseconds = 100

/** Returns the setting `synchrony.deadlineMs` as a number, for code that needs a fixed deadline. `auto` gives 10 s. */
export function fixedDeadlineMs(setting: Milliseconds | 'auto'): Milliseconds {
  return setting === 'auto' ? delayBudgetMs : setting
}

/** Names the group of exchanges that take about as long as the one under `tag`. */
export function exchangeKind({ phase, round }: Tag): string {
  return `${phase}/${round === 0 ? 'first' : 'later'}`
}

/** Tracks the median of the last three durations, so that a single outage does not distort the estimate. */
class TypicalDuration {
  #last: readonly Milliseconds[] = []

  add(ms: Milliseconds): void {
    this.#last = [...this.#last.slice(-2), ms]
  }

  get ms(): Milliseconds {
    return this.#last.toSorted((a, b) => a - b)[Math.floor((this.#last.length - 1) / 2)] ?? 0
  }
}

/**
 * The measured durations of one kind of exchange. Kinds differ in speed: for example, an exchange of gradients has to
 * wait for their computation, while an exchange of models does not.
 */
class ExchangeDurations {
  readonly computing = new TypicalDuration()
  readonly waiting = new TypicalDuration()
  readonly reserves = new Map<PeerId, Milliseconds>()
  isPaced = false

  get allowanceMs(): Milliseconds {
    // Attackers can lengthen the wait by delaying other members. With a factor of 1 or more it would grow without end.
    return minAllowanceMs + 2 * this.computing.ms + this.waiting.ms / 2
  }

  /** How late `peer` may be in the current exchange. */
  creditMs(peer: PeerId): Milliseconds {
    return this.allowanceMs + (this.reserves.get(peer) ?? delayBudgetMs)
  }
}

/** Decides how long this peer waits in each exchange, based on earlier exchanges. Times use the mesh's clock. */
export class AdaptiveDeadline {
  readonly #f: number
  readonly #durationsByKind = new Map<string, ExchangeDurations>()
  readonly #arrivals = new Map<PeerId, Milliseconds>()
  readonly #excusedAt = new Map<PeerId, Milliseconds>()
  #answeredBefore: ReadonlySet<PeerId> = new Set()
  #durations = new ExchangeDurations()
  #computesSince: Milliseconds = 0
  #beganAt: Milliseconds = 0
  #quorumAt: Milliseconds | undefined
  #lateSince: Milliseconds | undefined

  /** @param f the largest number of attackers */
  constructor(f: number) {
    this.#f = f
  }

  /** How long the current exchange may go without a quorum before it counts as stalled. */
  get stallMs(): Milliseconds {
    return delayBudgetMs + 2 * (this.#durations.computing.ms + this.#durations.waiting.ms)
  }

  /**
   * How long this peer must wait in the current exchange after it has been overtaken (pacemaker.ts). Others compute for
   * c before they overtake it. So with this, it waits 100 ms + 2c for a value on a slow link.
   *
   * @param ratio how many times as long as the others this peer computes. It must not be late by that time again
   */
  graceMs(ratio = 1): Milliseconds {
    return this.#durations.isPaced ? minAllowanceMs + this.#durations.computing.ms / ratio : 0
  }

  /** Restarts the measurement of this peer's computing time. Call it when the protocol starts or resumes. */
  resume(now: Milliseconds): void {
    this.#computesSince = now
  }

  /**
   * Starts timing an exchange.
   *
   * @param kind names a group of exchanges whose deadlines are computed from the same statistics. The caller must give
   *   the same name only to exchanges that take about equally long
   * @param isPaced whether the exchange has a pacemaker
   */
  begin(kind: string, now: Milliseconds, isPaced = false): void {
    this.#durations = this.#durationsByKind.get(kind) ?? new ExchangeDurations()
    this.#durationsByKind.set(kind, this.#durations)
    this.#durations.isPaced = isPaced
    this.#durations.computing.add(now - this.#computesSince)
    this.#answeredBefore = new Set(
      this.#arrivals.keys().filter((peer) => Number.isFinite(this.#arrivals.get(peer))),
    )
    this.#beganAt = now
    this.#quorumAt = undefined
    this.#lateSince = undefined
    this.#arrivals.clear()
    this.#excusedAt.clear()
  }

  /** Records that `peer` does not pay for the rest of the wait. */
  excuse(peer: PeerId, now: Milliseconds): void {
    this.#excusedAt.set(peer, now)
  }

  /** Whether the message of `peer` arrived in the previous exchange. */
  hasAnsweredBefore(peer: PeerId): boolean {
    return this.#answeredBefore.has(peer)
  }

  /** Records that the message of `peer` has arrived, valid or not. */
  arrived(peer: PeerId, now: Milliseconds): void {
    this.#arrivals.set(peer, now)
  }

  /**
   * Returns the deadline for `awaited`, the members that have not answered yet. Call this method when a quorum has
   * answered, and again whenever `awaited` changes.
   */
  endsAt(awaited: readonly PeerId[], now: Milliseconds): Milliseconds {
    if (this.#quorumAt === undefined) this.#durations.waiting.add(now - this.#beganAt)
    this.#quorumAt ??= now
    // A quorum may be smaller than n - f. The exchange must then end even if more than f members skip it.
    const latest = this.#quorumAt + this.#durations.allowanceMs + this.graceMs() + delayBudgetMs
    if (awaited.length > this.#f) return latest
    this.#lateSince ??= now
    // A member that disconnects before the end must still pay for the wait.
    for (const peer of awaited) this.#arrivals.set(peer, Number.POSITIVE_INFINITY)
    return Math.min(latest, this.#lateSince + Math.max(0, ...awaited.map((peer) => this.#creditMs(peer))))
  }

  /**
   * Ends the exchange, and updates each member's budget for being late. A late member has used up part of its budget,
   * so it cannot delay every exchange. A punctual member regains some.
   */
  end(now: Milliseconds): void {
    for (const [peer, arrivedAt] of this.#arrivals) {
      const waitedUntil = Math.min(arrivedAt, this.#excusedAt.get(peer) ?? now)
      const lateMs = Math.max(0, waitedUntil - (this.#lateSince ?? now))
      const unusedMs = this.#creditMs(peer) - lateMs
      this.#durations.reserves.set(peer, Math.max(0, Math.min(delayBudgetMs, unusedMs)))
    }
    this.resume(now)
  }

  #creditMs(peer: PeerId): Milliseconds {
    return this.#durations.creditMs(peer) + (this.hasAnsweredBefore(peer) ? this.graceMs() : 0)
  }

  /**
   * Runs the deadline of one exchange, for a protocol that gathers the answers itself.
   *
   * @param senders the members that are expected to answer
   * @param signal aborts when the exchange is over
   * @param onTime called when the deadline has passed
   * @returns a function for reporting which members are still missing. The deadline starts with the first report. So
   *   report once a quorum has answered, and again after each further answer
   */
  watch(senders: readonly PeerId[], clock: Clock, signal: AbortSignal, onTime: () => void) {
    this.begin('watched', clock.now())
    signal.addEventListener('abort', () => this.end(clock.now()), { once: true })
    const endAt = movableTimer(clock, signal, onTime)
    let pending = senders
    return async (awaited: readonly PeerId[]): Promise<void> => {
      if (signal.aborted) return
      for (const peer of pending) if (!awaited.includes(peer)) this.arrived(peer, clock.now())
      pending = awaited
      await endAt(this.endsAt(awaited, clock.now()))
    }
  }
}

/** Creates a timer that calls `onTime`. The returned function sets the timer, replacing any earlier setting. */
export function movableTimer(clock: Clock, signal: AbortSignal, onTime: () => void) {
  let current: Milliseconds | undefined
  let cancel = () => {}
  return async (time: Milliseconds): Promise<void> => {
    if (time === current || signal.aborted) return
    current = time
    // Another member can move the deadline with every note, so replaced timers must not pile up.
    cancel()
    const timer = new AbortController()
    const stop = () => {
      signal.removeEventListener('abort', stop)
      timer.abort('replaced or over')
    }
    cancel = stop
    signal.addEventListener('abort', stop)
    await clock.sleep(Math.max(0, time - clock.now()), { signal: timer.signal })
    if (!timer.signal.aborted) onTime()
  }
}
