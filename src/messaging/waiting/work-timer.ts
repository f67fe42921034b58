import type { Milliseconds } from '../mesh.ts'

/** Measures a member's own work in each round: evaluating, saving and training. It contains no wait for another member. */
export class WorkTimer {
  /** True while a script goes on with a round that the swarm has left. Its training then spans several rounds. */
  isOvertaken = false
  #since: Milliseconds | undefined
  #longestMs: Milliseconds | undefined

  /** Undefined until the first training has ended. */
  get longestMs(): Milliseconds | undefined {
    return this.#longestMs
  }

  /** Returns for how long the current work has been going on; 0 while this member waits. */
  elapsedMs(now: Milliseconds): Milliseconds {
    return now - (this.#since ?? now)
  }

  start(now: Milliseconds): void {
    if (!this.isOvertaken) this.#since = now
  }

  /** Leaves the last `ms` out of the current work. */
  exclude(ms: Milliseconds, now: Milliseconds): void {
    if (this.#since !== undefined) this.#since = Math.min(now, this.#since + ms)
  }

  /** Stops without a measurement. */
  cancel(): void {
    if (!this.isOvertaken) this.#since = undefined
  }

  finish(now: Milliseconds): void {
    if (!this.isOvertaken) this.#longestMs = Math.max(this.#longestMs ?? 0, this.elapsedMs(now))
    this.cancel()
  }
}
