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
  const nextBlock = () => {
    const words = new Uint32Array(zeros.length / 4)
    new Uint8Array(words.buffer).set(cipher.update(zeros))
    return words
  }
  return { ...randomFrom(oneByOne(nextBlock)), normal: oneByOne(() => normalsFrom(nextBlock())) }
}

/** Hands out the numbers of one block after another. */
function oneByOne(nextBlock: () => Uint32Array | Float64Array): () => number {
  let block: Uint32Array | Float64Array = new Float64Array()
  let next = 0
  return () => {
    while (next === block.length) {
      block = nextBlock()
      next = 0
    }
    return block[next++] as number
  }
}

/** Noise costs more than the gradient of a small model, so a whole block is made in one loop. */
function normalsFrom(words: Uint32Array): Float64Array {
  const halves = new Float64Array(words.length / 4)
  let count = 0
  for (let at = 0; at < words.length; at += 4) {
    const u = (((words[at] as number) >>> 5) * 2 ** 26 + ((words[at + 1] as number) >>> 6)) * 2 ** -52 - 1
    const v = (((words[at + 2] as number) >>> 5) * 2 ** 26 + ((words[at + 3] as number) >>> 6)) * 2 ** -52 - 1
    const square = u * u + v * v
    // A point of the unit disc gives two independent normal numbers: u and v, times the root.
    if (square > 0 && square < 1) halves[count++] = (u + v) * Math.sqrt((-2 * Math.log(square)) / square)
  }
  const normals = halves.subarray(0, count >> 1)
  for (let i = 0; i < normals.length; i++)
    normals[i] = ((halves[2 * i] as number) + (halves[2 * i + 1] as number)) / 2
  return normals
}
