/**
 * Random numbers for single messages, for example to draw a message's latency.
 *
 * The numbers depend only on the seed, the message, its sender and its receiver. So an additional message does not
 * change the numbers of other messages. A single generator object is reseeded for each message, which is much cheaper
 * than keeping many generators.
 */
import type { Random } from '../../util/prng.ts'
import { RunningHash, scramble } from './running-hash.ts'

export function deriveSeed(seed: number, ...names: readonly string[]): number {
  const hash = new RunningHash()
  hash.addText(`${seed}`)
  for (const name of names) hash.addText(name)
  return hash.hash32()
}

export class MessageRandom implements Pick<Random, 'uniform'> {
  #state = 0
  #drawn = 0

  /** Returns the random numbers for one message. The generator is valid until the next call. */
  forMessage(key: number, from: number, to: number): this {
    this.#state = scramble(key ^ scramble(from * 0x10001 + 1) ^ (scramble(to + 0x51ed27) << 1))
    this.#drawn = 0
    return this
  }

  uniform(): number {
    const high = this.#word() >>> 5
    return (high * 0x4000000 + (this.#word() >>> 6)) / 0x20000000000000
  }

  /**
   * Returns the next 32 random bits: a counter with a fixed increment, scrambled as in SplitMix (Steele, Lea, Flood,
   * 2014).
   */
  #word(): number {
    this.#drawn = (this.#drawn + 0x9e3779b9) | 0
    return scramble((this.#state + this.#drawn) | 0)
  }
}
