/** The clock and the random numbers of a daemon, both from the operating system. */
import { randomFillSync } from 'node:crypto'
import type { Clock } from '../../messaging/mesh.ts'
import { type Random, randomFrom } from '../../util/prng.ts'
import { IdleTimer } from './own-time.ts'

export const systemClock: Clock = {
  now: () => performance.now(),
  async sleep(ms, { signal } = {}) {
    if (signal?.aborted) return
    const { promise, resolve } = Promise.withResolvers<void>()
    const timer = new IdleTimer(ms, resolve)
    const wake = () => resolve()
    signal?.addEventListener('abort', wake, { once: true })
    await promise
    timer.stop()
    signal?.removeEventListener('abort', wake)
  },
  hold: (work) => work,
}

/**
 * The number of random 32-bit words that one request to the operating system fetches. Fetching each word separately
 * takes a hundred times as long.
 */
const blockWords = 4096

export function systemRandom(): Random {
  const block = new Uint32Array(blockWords)
  let used = blockWords
  return randomFrom(() => {
    if (used === blockWords) {
      randomFillSync(block)
      used = 0
    }
    const word = block[used] as number
    // The word is erased, because it may have become part of a secret.
    block[used++] = 0
    return word
  })
}
