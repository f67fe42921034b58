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
 * The operations on vectors of the ring. All are pure: they return new vectors and leave their arguments unchanged. The
 * two arguments of `add`, `subtract` and `multiply` must have equal lengths. All rows of one call must have equal
 * lengths.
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
   * Returns the inner product of each of the n rows of `a` with each of the m rows of `b`, [n * m]. The product of rows
   * i and j is at i * m + j. O(n m d) for rows of d elements.
   */
  products(a: readonly Words[], b: readonly Words[]): Words
  /** Returns the sum of n rows of d elements, [d]. Row i is multiplied by element i of `weights`. O(n d). */
  weigh(weights: Words, rows: readonly Words[]): Words
  /**
   * Returns the inner products of each of the n rows with `count` random vectors, [n][count]. O(n count d) for rows of
   * d elements.
   *
   * Random vector j comes from stream j of `seed` (see `expand`). Each of its elements takes two bits of the stream,
   * lowest bits first: 01 means 1, 10 means -1, and 00 and 11 mean 0.
   */
  project(seed: Uint8Array, count: number, rows: readonly Words[]): Words[]
}

/** Length of a seed in bytes. A seed is a ChaCha20 key. */
export const seedBytes = 32

/** Returns 64-bit integers as a vector of the ring, without copying them. */
export function wordsOf(elements: BigUint64Array): Words {
  return new Uint32Array(elements.buffer, elements.byteOffset, 2 * elements.length)
}

/** Returns a vector of the ring as bytes, without copying it. */
export function bytesOf(words: Words): Uint8Array {
  return new Uint8Array(words.buffer, words.byteOffset, words.byteLength)
}

/** Returns the number of ring elements; 0 for undefined. */
export function lengthOf(words: Words | undefined): number {
  return (words?.length ?? 0) / 2
}
