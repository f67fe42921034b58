/**
 * The random masks that let two servers compute on vectors that neither may see (Beaver, "Efficient multiparty
 * protocols using circuit randomization", CRYPTO 1991). A third party, the dealer, draws the masks and computes
 * products of them. Each server gets a share of each value; the two shares add up to the value. Every step needs new
 * masks, because a second use would reveal differences between vectors.
 *
 * There are three masks:
 * - The matrix U hides the workers' vectors, one row for each. Computing their distances needs the product K = U U^T.
 * - The vector u hides the workers' weights. Computing the weighted sum needs the product w = u^T U.
 * - The matrix v hides the workers' proofs that their norms are small enough (range-check.ts). Checking these proofs
 *   needs the element-wise squares of v.
 *
 * Only u is not split into shares: the second server chooses the weights, so it may know their mask.
 *
 * To save traffic, each server generates its shares from a seed. Only the second server's shares of the products must
 * be sent in full, because they depend on both seeds. This message from the dealer is called the correction.
 */
import { lengthOf, type Ring, type Words } from './ring/ring.ts'

export interface Sizes {
  readonly workers: number
  readonly dimension: number
  /**
   * The length of a worker's range proof, which shows that its vector's norm is small enough. 0 if norms are not
   * checked.
   */
  readonly proof: number
}

/**
 * One server's shares of the random masks for a step, and of their products. The two servers' shares of a value add up
 * to the value.
 */
export interface ServerRandomness {
  /** Returns this server's share of the random mask that hides worker i's vector, one value for each coordinate. */
  row(i: number): Words
  /**
   * Returns this server's share of the random mask for worker i's range proof. The share has `Sizes.proof` values. A
   * range proof shows that the norm of the worker's vector is small enough.
   */
  mask(i: number): Words
  /**
   * Returns this server's share of the squared values of a mask: the mask that hides worker i's range proof. The
   * servers need these squares to check that the norm of the worker's vector is small enough.
   */
  squares(i: number): Words
  /**
   * This server's share of a square matrix, stored row by row. Entry i, j is the inner product of two masks: those that
   * hide the vectors of workers i and j.
   */
  readonly gram: Words
  /**
   * Lets the servers compute the weighted sum of the workers' vectors without seeing them. Holds this server's share of
   * the same sum, computed with each vector and each weight replaced by its random mask.
   */
  readonly weighted: Words
}

export interface SecondServerRandomness extends ServerRandomness {
  /**
   * The second server chooses a weight for each worker. This random mask hides the weights from the first server. It
   * has one value for each worker.
   */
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

/** Returns `randomness` with its method `row` memoised. Generating a row is slow, and each is used several times. */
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
 * Computes the products of the random masks, and returns the second server's shares of them: the values `gram`,
 * `weighted` and `squares` of `ServerRandomness`, concatenated.
 *
 * Only the dealer, a third party, can do this, because it alone knows both servers' seeds. Takes O(n^2 d) time for n
 * workers with vectors of length d.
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
