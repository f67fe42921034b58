/**
 * Correlated randomness (Beaver, "Efficient multiparty protocols using circuit randomization", CRYPTO 1991): random
 * numbers and their products. The dealer splits them into secret shares, one for each server. Each step needs new
 * random numbers, because a second use would reveal differences between vectors.
 *
 *     U, K = U U^T     [n][d] and [n * n], for the distances
 *     u, w = u^T U     [n] and [d], for the weighted sum; the second server knows u, because it chooses the weights
 *     v, v^2           [n][80 * bits], for the range check
 *
 * Everything except u is split into shares. The first server expands all its shares from a seed. The second server
 * expands most of its shares from another seed. The second server's shares of the products K, w and v^2 depend on both
 * seeds, so the dealer sends these shares. They are called the correction.
 */
import { lengthOf, type Ring, type Words } from './ring/ring.ts'

export interface Sizes {
  readonly workers: number
  readonly dimension: number
  /** Length of a worker's range proof; 0 without the range check. */
  readonly proof: number
}

/** One server's shares of the random numbers that the dealer drew for a step. */
export interface ServerRandomness {
  /** Returns this server's share of the random mask that hides the vector of worker i, [d]. */
  row(i: number): Words
  /** Returns this server's share of the random mask that hides the range proof of worker i, [`Sizes.proof`]. */
  mask(i: number): Words
  /** Like `mask`, but returns shares of the mask's element-wise squares. */
  squares(i: number): Words
  /** This server's share of the inner products of all pairs of vector masks (see `row`), [n * n]. */
  readonly gram: Words
  /**
   * This server's share of the sum of the vector masks (see `row`), weighted by the second server's `weightMask`, [d].
   */
  readonly weighted: Words
}

export interface SecondServerRandomness extends ServerRandomness {
  /** The random mask that hides from the first server which weight each worker's vector gets, [n]. */
  readonly weightMask: Words
}

export function correctionLength({ workers, dimension, proof }: Sizes): number {
  return workers * workers + dimension + workers * proof
}

export function expandForFirst(
  ring: Ring,
  seed: Uint8Array,
  { workers: n, dimension, proof }: Sizes,
): ServerRandomness {
  return {
    row: (i) => ring.expand(seed, i, dimension),
    mask: (i) => ring.expand(seed, n + i, proof),
    squares: (i) => ring.expand(seed, 2 * n + i, proof),
    gram: ring.expand(seed, 3 * n, n * n),
    weighted: ring.expand(seed, 3 * n + 1, dimension),
  }
}

export function expandForSecond(
  ring: Ring,
  seed: Uint8Array,
  correction: Words,
  { workers: n, dimension, proof }: Sizes,
): SecondServerRandomness {
  const slice = (start: number, length: number) => correction.subarray(2 * start, 2 * (start + length))
  return {
    row: (i) => ring.expand(seed, i, dimension),
    mask: (i) => ring.expand(seed, n + i, proof),
    squares: (i) => slice(n * n + dimension + i * proof, proof),
    gram: slice(0, n * n),
    weighted: slice(n * n, dimension),
    weightMask: expandWeightMask(ring, seed, n),
  }
}

function expandWeightMask(ring: Ring, seed: Uint8Array, n: number): Words {
  return ring.expand(seed, 3 * n, n)
}

/**
 * Returns `randomness` with the results of `row` cached. A server needs each row three times, and generating it is
 * slow.
 */
export function cacheRows<R extends ServerRandomness>(randomness: R): R {
  const cache = new Map<number, Words>()
  const row = (i: number) => {
    const cached = cache.get(i) ?? randomness.row(i)
    cache.set(i, cached)
    return cached
  }
  return { ...randomness, row }
}

/**
 * Returns the second server's shares of the products of the masks. Only the dealer can compute them, because this takes
 * both servers' seeds. O(n^2 d).
 */
export function computeCorrection(
  ring: Ring,
  firstSeed: Uint8Array,
  secondSeed: Uint8Array,
  sizes: Sizes,
): Words {
  const { workers: n } = sizes
  const first = expandForFirst(ring, firstSeed, sizes)
  const second = expandForSecond(ring, secondSeed, new Uint32Array(), sizes)
  const reveal = (share: (randomness: ServerRandomness) => Words) => ring.add(share(first), share(second))
  const rows = Array.from({ length: n }, (_, i) => reveal((randomness) => randomness.row(i)))
  const correction = new Uint32Array(2 * correctionLength(sizes))
  let position = 0
  const append = (product: Words, firstShare: Words) => {
    correction.set(ring.subtract(product, firstShare), 2 * position)
    position += lengthOf(product)
  }
  append(ring.products(rows, rows), first.gram)
  append(ring.weigh(expandWeightMask(ring, secondSeed, n), rows), first.weighted)
  for (let i = 0; i < n; i++) {
    const mask = reveal((randomness) => randomness.mask(i))
    append(ring.multiply(mask, mask), first.squares(i))
  }
  return correction
}
