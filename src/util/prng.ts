/**
 * Random numbers from a seed. One seed determines a whole run. Each part of the program has its own stream of random
 * numbers, which it selects by names. So if one part draws an additional number, the numbers of all other parts stay
 * the same.
 */
import { indicesBelow } from './typed-array.ts'

/** A stream of random numbers. */
export interface Random {
  /** A uniform number in [0, 1). */
  uniform(): number
  /** A uniform integer in [0, bound). */
  below(bound: number): number
  /** A normally distributed number with mean 0 and variance 1. */
  normal(): number
  bytes(length: number): Uint8Array
}

/**
 * The stream of random numbers that `seed` and `names` select, for example `seededRandom(7, 'peer', 3, 'links')`. Not
 * for cryptography.
 */
export function seededRandom(seed: number, ...names: readonly (string | number)[]): Random {
  return randomFrom(sfc32(mix(`${seed}/${names.join('/')}`)))
}

/** A random permutation of the integers from 0 to `length - 1` (Fisher-Yates). */
export function permutation(length: number, random: Random): Uint32Array {
  const order = indicesBelow(length)
  for (let i = length - 1; i > 0; i--) {
    const j = random.below(i + 1)
    const moved = order[i] as number
    order[i] = order[j] as number
    order[j] = moved
  }
  return order
}

/** Creates a random number generator from a function that returns uniform 32-bit integers. */
export function randomFrom(word: () => number): Random {
  // 53 random bits: every multiple of 2^-53 in [0, 1) is possible.
  const uniform = () => ((word() >>> 5) * 0x4000000 + (word() >>> 6)) / 0x20000000000000
  let spare: number | undefined
  return {
    uniform,
    below: (bound) => Math.floor(uniform() * bound),
    normal() {
      if (spare !== undefined) {
        const value = spare
        spare = undefined
        return value
      }
      // Marsaglia's polar method: each accepted point of the unit disc gives two independent normal numbers.
      for (;;) {
        const u = 2 * uniform() - 1
        const v = 2 * uniform() - 1
        const s = u * u + v * v
        if (s > 0 && s < 1) {
          const scale = Math.sqrt((-2 * Math.log(s)) / s)
          spare = v * scale
          return u * scale
        }
      }
    },
    bytes: (length) => Uint8Array.from({ length }, () => word() & 0xff),
  }
}

/** Returns a function that draws uniform 32-bit integers: the generator sfc32 by Chris Doty-Humphrey (PractRand). */
function sfc32([a, b, c, d]: [number, number, number, number]): () => number {
  const next = () => {
    const t = (((a + b) | 0) + d) | 0
    d = (d + 1) | 0
    a = b ^ (b >>> 9)
    b = (c + (c << 3)) | 0
    c = (c << 21) | (c >>> 11)
    c = (c + t) | 0
    return t >>> 0
  }
  for (let i = 0; i < 15; i++) next()
  return next
}

/** Hashes a text to 128 bits of state (cyrb128, public domain). */
function mix(text: string): [number, number, number, number] {
  let h1 = 1779033703
  let h2 = 3144134277
  let h3 = 1013904242
  let h4 = 2773480762
  for (let i = 0; i < text.length; i++) {
    const k = text.charCodeAt(i)
    h1 = h2 ^ Math.imul(h1 ^ k, 597399067)
    h2 = h3 ^ Math.imul(h2 ^ k, 2869860233)
    h3 = h4 ^ Math.imul(h3 ^ k, 951274213)
    h4 = h1 ^ Math.imul(h4 ^ k, 2716044179)
  }
  h1 = Math.imul(h3 ^ (h1 >>> 18), 597399067)
  h2 = Math.imul(h4 ^ (h2 >>> 22), 2869860233)
  h3 = Math.imul(h1 ^ (h3 >>> 17), 951274213)
  h4 = Math.imul(h2 ^ (h4 >>> 19), 2716044179)
  return [h1 ^ h2 ^ h3 ^ h4, h2 ^ h1, h3 ^ h1, h4 ^ h1]
}
