/**
 * Computes how much closer one exchange is guaranteed to bring the honest models. Attackers may send anything, but
 * their total weight in a peer's average must not exceed `WeightBounds.attackers`.
 *
 * The bound is medoid's own, modelled on published ones. src/research/protocols/clipped-gossip/README.md has the proof.
 */
import { largestEigenpair } from '../../../gar/matrix.ts'
import type { NodeWeights } from '../topology/metropolis-weights.ts'

export interface WeightBounds {
  /** The largest total weight that attacking neighbours can have in one peer's average. The proof calls it delta. */
  readonly attackers: number
  readonly heaviest: number
  /** Whether all members have the same weight, which allows a tighter bound. */
  readonly areEqual: boolean
}

/**
 * Returns a factor c that bounds the error of one peer in one exchange.
 *
 * Ideally, peer i would average its model x_i only with the models x_j of its honest neighbours, using the weights
 * W_ij. Attackers and clipping move the actual result away from this ideal. The difference is the error, and
 *
 *     |error|^2 <= c * (sum of W_ij |x_i - x_j|^2 over the honest neighbours j)
 */
export type ErrorBound = (weights: WeightBounds) => number

export const csPlusError: ErrorBound = (weights) => 2 * weights.attackers + excessWeight(weights)

export const gtsError: ErrorBound = (weights) => 4 * (weights.attackers + excessWeight(weights))

export const clippedGossipError: ErrorBound = ({ attackers, heaviest }) =>
  (1.25 * Math.sqrt(attackers) + Math.sqrt(attackers + heaviest)) ** 2

/**
 * Returns a bound on the term "excess" of the proof in src/research/protocols/clipped-gossip/README.md: the largest averaging weight
 * in the graph. If all weights are equal, the proof needs no such term, and the result is 0.
 */
function excessWeight({ heaviest, areEqual }: WeightBounds): number {
  return areEqual ? 0 : heaviest
}

/**
 * Describes how fast averaging with neighbours converges. `min` and `max` are the extreme eigenvalues of I - W, where
 * W_ij is the weight that peer i gives to peer j. The trivial eigenvalue 0 (of the all-ones vector) is left out.
 */
export interface Spectrum {
  readonly min: number
  readonly max: number
}

export function computeSpectrum(weights: readonly NodeWeights[]): Spectrum {
  return {
    min:
      1 -
      largestEigenvalue(
        weights,
        (weight) => weight,
        (weight) => weight,
        -1 / weights.length,
      ),
    max: largestEigenvalue(
      weights,
      (weight) => 1 - weight,
      (weight) => -weight,
      0,
    ),
  }
}

function largestEigenvalue(
  weights: readonly NodeWeights[],
  diagonal: (weight: number) => number,
  offDiagonal: (weight: number) => number,
  offset: number,
): number {
  const n = weights.length
  const values = new Float64Array(n * n).fill(offset)
  for (const [i, { own, neighbours }] of weights.entries()) {
    values[i * n + i] = diagonal(own) + offset
    for (const { neighbour, weight } of neighbours) values[i * n + neighbour] = offDiagonal(weight) + offset
  }
  return largestEigenpair({ n, values }).value
}

/**
 * Returns the largest fraction of the honest models' spread that can remain after one exchange. With 0.5, the spread is
 * at least halved. With 1 or more, nothing is guaranteed.
 *
 * The spread is the root-mean-square distance from a fixed point: the mean of the honest models before the exchange.
 */
export function contractionFactor({ min, max }: Spectrum, weights: WeightBounds, error: ErrorBound): number {
  // Without the attackers, the smallest eigenvalue is lower by at most their weight.
  const honestMin = min - weights.attackers
  if (honestMin <= 0) return Number.POSITIVE_INFINITY
  if (weights.attackers === 0) return Math.max(1 - honestMin, max - 1)
  const c = error(weights)
  const bound = (t: number, mu: number) => (1 + t) * (1 - mu) ** 2 + (1 + 1 / t) * 2 * c * mu
  return Math.sqrt(Math.min(...candidates.map((t) => Math.max(bound(t, honestMin), bound(t, max)))))
}

/**
 * The formula in `contractionFactor` has a free parameter t > 0 (src/research/protocols/clipped-gossip/README.md). The function tries
 * these values, from 1/64 to 64, and keeps the tightest bound.
 */
const candidates = Array.from({ length: 49 }, (_, k) => 2 ** ((k - 24) / 4))
