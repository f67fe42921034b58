/**
 * The ring Z_2^64: the integers modulo 2^64. The servers compute in this ring. WebAssembly (wasm-ring.ts) and plain
 * TypeScript (reference-ring.ts) implement it with identical results.
 */
/**
 * A vector of integers modulo 2^64. Element k has its low 32 bits at index 2k and its high 32 bits at 2k + 1. Payloads
 * have the same little-endian layout, so they can be used as vectors without copying.
 */
export type Words = Uint32Array

/**
 * Arithmetic on vectors of integers modulo 2^64. All operations return new vectors and leave their arguments unchanged.
 * The vectors passed to one call must have equal lengths, except for the `weights` of `weigh`.
 */
export interface Ring {
  readonly name: 'wasm' | 'reference'
  /**
   * Expands a 32-byte `seed` into `length` elements that look uniformly random to anyone without the seed. Each
   * `stream` number gives different elements.
   *
   * The elements are the keystream of ChaCha20 (RFC 8439), with `seed` as key and the words [0, 0, `stream`] as nonce.
   */
  expand(seed: Uint8Array, stream: number, length: number): Words
  add(a: Words, b: Words): Words
  subtract(a: Words, b: Words): Words
  multiply(a: Words, b: Words): Words
  /**
   * Returns all inner products between the n vectors `a` and the m vectors `b`. The product of `a[i]` and `b[j]` is
   * element i * m + j. Takes O(n m d) time for vectors of length d.
   */
  products(a: readonly Words[], b: readonly Words[]): Words
  /** Returns the weighted sum of the vectors `rows`, with one weight for each. O(n d) for n vectors of length d. */
  weigh(weights: Words, rows: readonly Words[]): Words
  /**
   * Returns, for each vector in `rows`, its inner products with `count` random vectors. The elements of the random
   * vectors are -1, 0 or 1. Takes O(n count d) time for n vectors of length d.
   *
   * Random vector j is made from the pseudorandom bits of `expand(seed, j, ...)`, read from the lowest bit up. Every
   * two bits give one element: 01 gives 1, 10 gives -1, and 00 and 11 give 0.
   */
  project(seed: Uint8Array, count: number, rows: readonly Words[]): Words[]
}

/** Length of a seed in bytes. A seed is a ChaCha20 key. */
export const seedBytes = 32

/** Returns a view of `elements` in which each 64-bit integer is two 32-bit words. Nothing is copied. */
export function wordsOf(elements: BigUint64Array): Words {
  return new Uint32Array(elements.buffer, elements.byteOffset, 2 * elements.length)
}

/** Returns how many 64-bit integers `words` holds; 0 for undefined. */
export function lengthOf(words: Words | undefined): number {
  return (words?.length ?? 0) / 2
}
