/**
 * The stopwatch of a step: how long a member computes, exchanges vectors, and applies rules. Calls may be nested: time
 * counts only for the innermost activity.
 */
import type { Clock, Milliseconds } from '../messaging/mesh.ts'
import type { StepTimes } from './step-report.ts'

export class StepTimer {
  readonly #clock: Clock
  #spent = noTime()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Runs `work`, and counts its time as computing. In the simulator, virtual time stands still meanwhile. */
  compute<T>(work: () => Promise<T>): Promise<T> {
    return this.#measure('computeMs', () => this.#clock.hold(work()))
  }

  exchange<T>(work: () => Promise<T>): Promise<T> {
    return this.#measure('exchangeMs', work)
  }

  rule<T>(work: () => T | Promise<T>): Promise<T> {
    return this.#measure('ruleMs', work)
  }

  take(): StepTimes {
    const spent = this.#spent
    this.#spent = noTime()
    return spent
  }

  async #measure<T>(activity: keyof StepTimes, work: () => T | Promise<T>): Promise<T> {
    const startedAt = this.#clock.now()
    const measuredBefore = total(this.#spent)
    try {
      return await work()
    } finally {
      const nested = total(this.#spent) - measuredBefore
      this.#spent[activity] += this.#clock.now() - startedAt - nested
    }
  }
}

function total({ computeMs, exchangeMs, ruleMs }: StepTimes): Milliseconds {
  return computeMs + exchangeMs + ruleMs
}

function noTime(): Record<keyof StepTimes, Milliseconds> {
  return { computeMs: 0, exchangeMs: 0, ruleMs: 0 }
}
