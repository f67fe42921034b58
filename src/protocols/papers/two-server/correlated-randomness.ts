/**
 * The random masks that let two servers compute on vectors that neither may see (Beaver, "Efficient multiparty
 * protocols using circuit randomization", CRYPTO 1991).
 *
 * A mask is a random value that is subtracted from a secret, so that the difference can be revealed. To multiply two
 * masked secrets, the servers also need the product of the two masks. A third party, the dealer, draws the masks and
 * computes these products. Every step needs new masks, because a second use would reveal differences between vectors.
 *
 * The dealer gives each server a secret share of the masks and products. The only exception is the mask of the rule's
 * weights. The second server gets that mask whole, because it computes the weights itself.
 *
 * To save traffic, each server gets only a seed, and generates random shares from it. Random shares would not
 * add up to the right products, so the second server also gets a *correction*.
 */
import { lengthOf, type Ring, type Words } from './ring/ring.ts'

export interface ShareSizes {
  readonly workers: number
  readonly dimension: number
  /**
   * The length of a worker's range proof, which shows that its vector's norm is small enough. 0 if norms are not
   * checked.
   */
  readonly proof: number
}

/**
 * The random values that one server needs for a step.
 *
 * The servers hide each secret by subtracting a random mask from it. To multiply two hidden secrets, they also need the
 * product of the two masks. Each field below is only a secret share. The two servers' shares add up
 * to the true value.
 */
export interface ServerRandomness {
  /** Returns this server's share of the random mask that hides worker i's vector, one value for each coordinate. */
  row(i: number): Words
  /**
   * Returns this server's share of the random mask that hides worker i's proof. The proof is a list of
   * `ShareSizes.proof` bits, which shows that the worker's vector has a small norm. The mask has one number for each
   * bit.
   */
  proofMask(i: number): Words
  /** Like `proofMask`, but with each number of the mask squared. The result is this server's secret share. */
  squaredProofMask(i: number): Words
  /**
   * This server's secret share of the matrix U U^T, stored row by row. Row i of U is the random mask that hides worker
   * i's vector. The servers need U U^T to compute the distances between the hidden vectors.
   */
  readonly gram: Words
  /**
   * A precomputed vector that the servers need for the weighted sum, as a secret share. Each worker has a mask for its
   * vector and a mask for its weight. This vector adds up the products of these pairs.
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

export function correctionLength({ workers, dimension, proof }: ShareSizes): number {
  return workers * workers + dimension + workers * proof
}

export function expandForFirst(
  ring: Ring,
  seed: Uint8Array,
  { workers: n, dimension, proof }: ShareSizes,
): ServerRandomness {
  return {
    row: (i) => ring.expand(seed, i, dimension),
    proofMask: (i) => ring.expand(seed, n + i, proof),
    squaredProofMask: (i) => ring.expand(seed, 2 * n + i, proof),
    gram: ring.expand(seed, 3 * n, n * n),
    weighted: ring.expand(seed, 3 * n + 1, dimension),
  }
}

export function expandForSecond(
  ring: Ring,
  seed: Uint8Array,
  correction: Words,
  { workers: n, dimension, proof }: ShareSizes,
): SecondServerRandomness {
  const slice = (start: number, length: number) => correction.subarray(2 * start, 2 * (start + length))
  return {
    row: (i) => ring.expand(seed, i, dimension),
    proofMask: (i) => ring.expand(seed, n + i, proof),
    squaredProofMask: (i) => slice(n * n + dimension + i * proof, proof),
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
 * Computes the correction: the data that the dealer sends to the second server besides a seed.
 *
 * Both servers need secret shares of some products of masks. The first server generates random shares from its seed.
 * The correction contains the matching shares for the second server: each product minus the first server's share.
 *
 * Takes O(n^2 d) time for n workers with vectors of length d.
 *
 * @returns the second server's `gram`, `weighted` and `squaredProofMask` (see `ServerRandomness`), concatenated
 */
export function computeCorrection(
  ring: Ring,
  firstSeed: Uint8Array,
  secondSeed: Uint8Array,
  sizes: ShareSizes,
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
    const mask = reveal((randomness) => randomness.proofMask(i))
    append(ring.multiply(mask, mask), first.squaredProofMask(i))
  }
  return correction
}
