import type { Clock, Milliseconds } from '../mesh.ts'
import { never } from './member-table.ts'

/** The timers of Node.js overflow after 24 days. */
const maxSleepMs: Milliseconds = 86_400_000

interface Lifetime {
  /** Gets an error of the callback. */
  readonly fail: (error: unknown) => void
  readonly signal: AbortSignal
}

/** Runs a state machine on a clock: after each event, and at the time that its last run has returned. */
export class Alarm {
  readonly #clock: Clock
  readonly #run: (now: Milliseconds) => Milliseconds
  readonly #lifetime: Lifetime
  #timer = new AbortController()
  #ringsAt: Milliseconds = never
  #isQueued = false

  constructor(clock: Clock, run: (now: Milliseconds) => Milliseconds, lifetime: Lifetime) {
    this.#clock = clock
    this.#run = run
    this.#lifetime = lifetime
    lifetime.signal.addEventListener('abort', () => this.#set(never))
  }

  /** Runs the callback once the caller has finished its changes. */
  ringSoon(): void {
    if (this.#isQueued) return
    this.#isQueued = true
    Promise.resolve()
      .then(() => {
        this.#isQueued = false
        if (!this.#lifetime.signal.aborted) this.#set(this.#run(this.#clock.now()))
      })
      .catch(this.#lifetime.fail)
  }

  #set(time: Milliseconds): void {
    if (time === this.#ringsAt) return
    this.#ringsAt = time
    this.#timer.abort('replaced')
    if (time === never || this.#lifetime.signal.aborted) return
    this.#timer = new AbortController()
    const { signal } = this.#timer
    const ms = Math.min(maxSleepMs, Math.max(0, Math.ceil(time - this.#clock.now())))
    void this.#clock.sleep(ms, { signal }).then(() => {
      if (signal.aborted) return
      this.#ringsAt = never
      this.ringSoon()
    })
  }
}
