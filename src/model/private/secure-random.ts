/** The random numbers on which privacy rests. No other process can predict or repeat them. */
import { createCipheriv, randomBytes } from 'node:crypto'
import { type Random, randomFrom } from '../../util/prng.ts'

const zeros = new Uint8Array(65_536)

/**
 * Returns a stream from AES-256 in counter mode, under a new key that is never stored.
 *
 * A normal number is half the sum of four, each made by the polar form of Box-Muller from 53-bit uniform numbers. A
 * single one leaves gaps between its possible values, which can betray the number that it was added to (Holohan and
 * Braghin, "Secure random sampling in differential privacy", 2021).
 */
export function secureRandom(): Random {
  const cipher = createCipheriv('aes-256-ctr', randomBytes(32), randomBytes(16))
  const words = new Uint32Array(zeros.length / 4)
  const bytes = new Uint8Array(words.buffer)
  let next = words.length
  const random = randomFrom(() => {
    if (next === words.length) {
      bytes.set(cipher.update(zeros))
      next = 0
    }
    return words[next++] as number
  })
  const { normal } = random
  return { ...random, normal: () => (normal() + normal() + normal() + normal()) / 2 }
}
