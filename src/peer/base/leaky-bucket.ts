/** A leaky-bucket rate limiter. An `Allowance` gives the size of the bucket and the rate at which it drains. */
import type { Milliseconds } from '../../messaging/mesh.ts'
import type { Allowance } from '../limits/allowance.ts'

export class LeakyBucket {
  #used = 0
  #since: Milliseconds = 0

  /** Uses up `amount` of the allowance and returns true. If too little is left, uses nothing and returns false. */
  take(amount: number, { atOnce, perSecond }: Allowance, now: Milliseconds): boolean {
    this.#used = Math.max(0, this.#used - ((now - this.#since) / 1_000) * perSecond)
    this.#since = now
    if (this.#used + amount > atOnce) return false
    this.#used += amount
    return true
  }
}
