/** Pre-aggregators: stages before a rule. They make honest vectors more alike, or change their norms. */

import { permutation, seededRandom } from '../../util/prng.ts'
import type { PreAggregator } from '../gar.ts'
import { allIndices, smallestIndices } from './indices.ts'

/**
 * Nearest-neighbour mixing (NNM).
 *
 * - Formula: new vector i is the mean of the n-f inputs nearest to input i, including input i itself. Ties go to the
 *   lower index.
 * - Cost: O(n^2 d).
 * - Bound: n >= 2f+1. Use NNM for gradients only. With `nnm>trmean` peers do not reach agreement on models: attackers
 *   that send a different vector to each peer can keep the results apart.
 * - Source: Allouah, Farhadkhani, Guerraoui, Gupta, Pinot, Stephan, "Fixing by Mixing", AISTATS 2023.
 */
export const nnm: PreAggregator = function* ({ n, f }) {
  const distances = yield { kind: 'squared-distances' }
  const neighborhood = (i: number) => smallestIndices(distances.subarray(i * n, (i + 1) * n), n - f)
  return { kind: 'means', of: allIndices(n).map(neighborhood) }
}

export interface BucketingOptions {
  /** Number of vectors in a group. The last group can be smaller. */
  readonly s: number
  /** Seed of the permutation, for callers that give no source of random numbers. */
  readonly seed: number
}

/**
 * Bucketing: replaces the inputs by the means of random groups. These means differ less than the inputs do.
 *
 * - Formula: permute the n inputs at random, split them into groups of s, and return each group's mean.
 * - Cost: O(n d).
 * - Bound: the next stage gets only ceil(n/s) vectors, and must still withstand f bad ones.
 * - Randomness: attackers must not know the groups before they send. So each peer draws its own permutation after it
 *   has received the vectors.
 * - Source: Karimireddy, He, Jaggi, "Byzantine-Robust Learning on Heterogeneous Datasets via Bucketing", ICLR 2022.
 */
export function bucketing({ s, seed }: BucketingOptions): PreAggregator {
  return function* ({ n, random = seededRandom(seed, 'bucketing') }) {
    const order = Array.from(permutation(n, random))
    const groups = Array.from({ length: Math.ceil(n / s) }, (_, i) => order.slice(i * s, (i + 1) * s))
    return { kind: 'means', of: groups, regroups: true }
  }
}

/**
 * Static clipping.
 *
 * - Formula: input x_i becomes x_i min(1, c / |x_i|), so no vector is longer than c.
 * - Cost: O(n d).
 * - Bound: n >= f+1. Clipping guarantees nothing by itself.
 */
export function clipping(c: number): PreAggregator {
  return function* () {
    const norms = (yield { kind: 'squared-distances-to', point: { kind: 'zero' } }).map(Math.sqrt)
    return { kind: 'scales', by: norms.map((norm) => (norm > c ? c / norm : 1)) }
  }
}

/**
 * Adaptive robust clipping (ARC).
 *
 * - Formula: all inputs are clipped to the (k+1)-th largest norm, where k = floor((2f/n)(n-f)).
 * - Cost: O(n d).
 * - Bound: n >= 2f+1.
 * - Source: Allouah, Guerraoui, Gupta, Jellouli, Rizk, Stephan, "Adaptive Gradient Clipping for Robust Federated
 *   Learning", ICLR 2025.
 */
export const arc: PreAggregator = function* ({ f }) {
  const norms = (yield { kind: 'squared-distances-to', point: { kind: 'zero' } }).map(Math.sqrt)
  return { kind: 'scales', by: arcScales(norms, f) }
}

/** Returns the factor by which ARC multiplies each vector. */
export function arcScales(norms: Float64Array, f: number): Float64Array {
  const n = norms.length
  // Keep the order of operations of the published implementation: if the exact value is a whole number, rounding errors
  // decide the result of `floor`.
  const k = Math.floor(((2 * f) / n) * (n - f))
  const longest = norms.toSorted()[n - k - 1] as number
  return norms.map((norm) => (norm > longest ? longest / norm : 1))
}

/** No coordinate of a vector with this norm overflows a float32. */
const largestSafeNorm = 3.4e38

/**
 * Scales all inputs to the median norm. Where honest norms differ widely, a rule that compares distances would
 * otherwise accept an attacker's vector that is as long as the longest honest one.
 *
 * - Formula: input x_i becomes x_i r / |x_i|, where r is the lower median of the norms. A zero vector stays zero.
 * - Cost: O(n d).
 * - Bound: n >= 2f+1, so that r lies between two honest norms. Use it for gradients only, because no contraction is
 *   proven (src/agreement/PROOFS.md 16).
 */
export const normalise: PreAggregator = function* ({ n }) {
  const norms = (yield { kind: 'squared-distances-to', point: { kind: 'zero' } }).map(Math.sqrt)
  const median = norms.toSorted()[Math.floor((n - 1) / 2)] as number
  const scaleOf = (norm: number) => Math.min(median, Math.max(norm, largestSafeNorm)) / norm
  return { kind: 'scales', by: norms.map((norm) => (norm > 0 ? scaleOf(norm) : 1)), equalises: true }
}
