/**
 * Deadlines that follow the pace of the swarm (`synchrony.deadlineMs: auto`).
 *
 * Lateness is measured from the moment when a quorum has answered and at most f members are missing. While more are
 * missing, attackers alone cannot be the cause of the delay. Each late member has two time budgets:
 *
 * - the *allowance*, granted afresh in every exchange: 100 ms, plus twice this peer's computing time, plus half of the
 *   time that this peer waited for the quorum. Both times are medians of the last three exchanges;
 * - its *reserve*, at most 10 s. Lateness beyond the allowance drains the reserve, and unused allowance refills it.
 *
 * So a busy machine may pause for seconds now and then, while a member that is always late gets only the allowance.
 * docs/PROOFS.md 6 has the bounds.
 */
import type { Clock, Milliseconds, PeerId } from './mesh.ts'

/**
 * The time budget that each member has for occasional long delays. Being late drains the budget, and being punctual
 * refills it up to this value.
 */
export const reserveMs: Milliseconds = 10_000

/**
 * The delay that every member is always allowed. It covers differences in network latency, which dominate in rounds
 * with almost no computation.
 */
const minAllowanceMs: Milliseconds = 100

/** Returns the setting `synchrony.deadlineMs` as a number, for code that needs a fixed deadline. `auto` gives 10 s. */
export function fixedDeadlineMs(setting: Milliseconds | 'auto'): Milliseconds {
  return setting === 'auto' ? reserveMs : setting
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
class Pace {
  readonly computing = new TypicalDuration()
  readonly waiting = new TypicalDuration()
  readonly reserves = new Map<PeerId, Milliseconds>()

  get allowanceMs(): Milliseconds {
    // Attackers can lengthen the wait by delaying other members. With a factor of 1 or more it would grow without end.
    return minAllowanceMs + 2 * this.computing.ms + this.waiting.ms / 2
  }

  /** How late `peer` may be in the current exchange. */
  creditMs(peer: PeerId): Milliseconds {
    return this.allowanceMs + (this.reserves.get(peer) ?? reserveMs)
  }
}

/** Decides how long this peer waits in each exchange, based on earlier exchanges. Times use the mesh's clock. */
export class AdaptiveDeadline {
  readonly #f: number
  readonly #paces = new Map<string, Pace>()
  readonly #arrivals = new Map<PeerId, Milliseconds>()
  #pace = new Pace()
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
    return reserveMs + 2 * (this.#pace.computing.ms + this.#pace.waiting.ms)
  }

  /** Restarts the measurement of this peer's computing time. Call it when the protocol starts or resumes. */
  resume(now: Milliseconds): void {
    this.#computesSince = now
  }

  /**
   * Starts an exchange. Timing statistics are kept for each `kind`, so exchanges of one kind should take about the same
   * time.
   */
  begin(kind: string, now: Milliseconds): void {
    this.#pace = this.#paces.get(kind) ?? new Pace()
    this.#paces.set(kind, this.#pace)
    this.#pace.computing.add(now - this.#computesSince)
    this.#beganAt = now
    this.#quorumAt = undefined
    this.#lateSince = undefined
    this.#arrivals.clear()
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
    if (this.#quorumAt === undefined) this.#pace.waiting.add(now - this.#beganAt)
    this.#quorumAt ??= now
    // A quorum may be smaller than n - f. The exchange must then end even if more than f members skip it.
    const latest = this.#quorumAt + this.#pace.allowanceMs + reserveMs
    if (awaited.length > this.#f) return latest
    this.#lateSince ??= now
    // A member that disconnects before the end must still pay for the wait.
    for (const peer of awaited) this.#arrivals.set(peer, Number.POSITIVE_INFINITY)
    return Math.min(
      latest,
      this.#lateSince + Math.max(0, ...awaited.map((peer) => this.#pace.creditMs(peer))),
    )
  }

  /**
   * Ends the exchange, and updates how late each member may be in future. A member that exceeded its allowed delay gets
   * less time, and a punctual member regains some.
   */
  end(now: Milliseconds): void {
    for (const [peer, arrivedAt] of this.#arrivals) {
      const lateMs = Math.max(0, Math.min(arrivedAt, now) - (this.#lateSince ?? now))
      this.#pace.reserves.set(peer, Math.max(0, Math.min(reserveMs, this.#pace.creditMs(peer) - lateMs)))
    }
    this.resume(now)
  }

  /**
   * Runs the deadline timer for one exchange, which lasts until `signal` aborts. For protocols that gather messages
   * themselves instead of using `collect`.
   *
   * Returns a function that takes the list of members that are still awaited. Call it when a quorum has answered, and
   * again whenever the list changes.
   *
   * @param senders the members that are expected to answer
   * @param onTime called when the deadline has passed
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
  return async (time: Milliseconds): Promise<void> => {
    if (time === current) return
    current = time
    await clock.sleep(Math.max(0, time - clock.now()), { signal })
    if (time === current && !signal.aborted) onTime()
  }
}
