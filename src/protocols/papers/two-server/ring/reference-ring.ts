/**
 * Vector arithmetic modulo 2^64 in plain TypeScript, on 32-bit words. It is slow. The WebAssembly implementation must
 * give the same results.
 */
import { copyBytes } from '../../../../util/typed-array.ts'
import { lengthOf, type Ring, type Words } from './ring.ts'

export const referenceRing: Ring = {
  name: 'reference',
  expand: (seed, stream, length) => keystream(keyOf(seed), stream, 2 * length),
  add: (a, b) => mapElements(a, (out, k) => addTo(out, k, low(b, k), high(b, k))),
  subtract: (a, b) => mapElements(a, (out, k) => subtractFrom(out, k, low(b, k), high(b, k))),
  multiply: (a, b) => {
    const out = new Uint32Array(a.length)
    for (let k = 0; k < a.length; k += 2) addProduct(out, k, a, k, b, k)
    return out
  },
  products(a, b) {
    const out = new Uint32Array(2 * a.length * b.length)
    for (const [i, x] of a.entries())
      for (const [j, y] of b.entries())
        for (let k = 0; k < x.length; k += 2) addProduct(out, 2 * (i * b.length + j), x, k, y, k)
    return out
  },
  weigh(weights, rows) {
    const out = new Uint32Array(rows[0]?.length ?? 0)
    for (const [i, row] of rows.entries())
      for (let k = 0; k < out.length; k += 2) addProduct(out, k, weights, 2 * i, row, k)
    return out
  },
  project(seed, count, rows) {
    const key = keyOf(seed)
    const sums = rows.map(() => new Uint32Array(2 * count))
    for (let j = 0; j < count; j++) {
      const signs = keystream(key, j, Math.ceil(lengthOf(rows[0]) / 16))
      for (const [i, row] of rows.entries()) addSigned(sums[i] as Words, 2 * j, row, signs)
    }
    return sums
  },
}

function keyOf(seed: Uint8Array): Uint32Array {
  return new Uint32Array(copyBytes(seed).buffer)
}

function addSigned(sums: Words, at: number, row: Words, signs: Uint32Array): void {
  for (let k = 0; k < row.length; k += 2) {
    const bits = ((signs[k >> 5] as number) >>> (k & 31)) & 3
    if (bits === 1) addTo(sums, at, low(row, k), high(row, k))
    if (bits === 2) subtractFrom(sums, at, low(row, k), high(row, k))
  }
}

function mapElements(a: Words, change: (out: Words, k: number) => void): Words {
  const out = a.slice()
  for (let k = 0; k < out.length; k += 2) change(out, k)
  return out
}

function low(x: Words, k: number): number {
  return x[k] as number
}

function high(x: Words, k: number): number {
  return x[k + 1] as number
}

function addTo(out: Words, k: number, lower: number, upper: number): void {
  const sum = low(out, k) + lower
  out[k] = sum
  out[k + 1] = high(out, k) + upper + (sum > 0xffffffff ? 1 : 0)
}

function subtractFrom(out: Words, k: number, lower: number, upper: number): void {
  const difference = low(out, k) - lower
  out[k] = difference
  out[k + 1] = high(out, k) - upper - (difference < 0 ? 1 : 0)
}

/**
 * Computes out[k] += x[i] * y[j] modulo 2^64. Each number takes two 32-bit words, and its index points to the low word.
 */
function addProduct(out: Words, k: number, x: Words, i: number, y: Words, j: number): void {
  const [a, b] = [low(x, i), low(y, j)]
  const crossed = Math.imul(high(x, i), b) + Math.imul(a, high(y, j))
  addTo(out, k, Math.imul(a, b) >>> 0, (highProduct(a, b) + crossed) >>> 0)
}

function highProduct(a: number, b: number): number {
  const [a0, a1, b0, b1] = [a & 0xffff, a >>> 16, b & 0xffff, b >>> 16]
  const middle = a1 * b0 + ((a0 * b0) >>> 16)
  const lower = a0 * b1 + (middle & 0xffff)
  return a1 * b1 + Math.floor(middle / 0x10000) + Math.floor(lower / 0x10000)
}

// ChaCha20 (RFC 8439, section 2.3).

const constants = [0x61707865, 0x3320646e, 0x79622d32, 0x6b206574]
const columns = [0, 1, 2, 3].map((k) => [k, k + 4, k + 8, k + 12] as const)
const diagonals = [0, 1, 2, 3].map(
  (k) => [k, 4 + ((k + 1) % 4), 8 + ((k + 2) % 4), 12 + ((k + 3) % 4)] as const,
)

/**
 * Returns the first `length` 32-bit integers of a ChaCha20 keystream.
 *
 * @param key the 256-bit key
 * @param stream selects one of the key's independent keystreams. The nonce is [0, 0, `stream`]
 */
export function keystream(key: Uint32Array, stream: number, length: number): Uint32Array {
  const out = new Uint32Array(Math.ceil(length / 16) * 16)
  const state = Uint32Array.of(...constants, ...key, 0, 0, 0, stream)
  for (let at = 0; at < out.length; at += 16) {
    const block = state.slice()
    for (let round = 0; round < 10; round++) {
      for (const places of columns) quarterRound(block, places)
      for (const places of diagonals) quarterRound(block, places)
    }
    for (let k = 0; k < 16; k++) out[at + k] = (block[k] as number) + (state[k] as number)
    state[12] = (state[12] as number) + 1
  }
  return out.slice(0, length)
}

function quarterRound(x: Uint32Array, [a, b, c, d]: readonly [number, number, number, number]): void {
  mix(x, a, b, d, 16)
  mix(x, c, d, b, 12)
  mix(x, a, b, d, 8)
  mix(x, c, d, b, 7)
}

function mix(x: Uint32Array, a: number, b: number, c: number, by: number): void {
  x[a] = (x[a] as number) + (x[b] as number)
  const mixed = (x[c] as number) ^ (x[a] as number)
  x[c] = (mixed << by) | (mixed >>> (32 - by))
}
