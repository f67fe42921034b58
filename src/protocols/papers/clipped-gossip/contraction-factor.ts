/**
 * Computes how much closer one exchange is guaranteed to bring the honest models. Attackers may send anything, but
 * their total weight in a peer's average must not exceed `WeightBounds.attackers`.
 *
 * The bound is medoid's own, modelled on published ones. In its proof below, V is the mean squared distance of the honest
 * models from their mean, and V' that from the same point after one exchange.
 *
 * W is the matrix of Metropolis weights. For an honest peer i let S_i be the sum over honest j of W_ij |x_i - x_j|^2, and
 * let (Lx)_i be the sum over honest j of W_ij (x_i - x_j). After the exchange the models are y = x - Lx + s, where s_i is
 * the error that clipping and attackers cause at peer i.
 *
 * The error is bounded: |s_i|^2 <= c S_i. Let delta be the largest weight of the attackers among the neighbours.
 *
 * - CS+ sets aside the farthest neighbours with a total weight of 2 delta. Where weights differ, this total may exceed 2
 *   delta by less than one neighbour's weight, called the excess. It clips at tau, the distance of the next neighbour.
 *   Nearer honest neighbours are not clipped. The honest neighbours that are set aside have a weight M between delta and 2
 *   delta + excess, so
 *
 *       |s_i| <= sum over these of W_ij (d_ij - tau) + delta tau <= sum over these of W_ij d_ij <= sqrt(M S_i),   c = 2 delta + excess.
 *
 * - GTS ignores neighbours with a total weight of delta (plus the excess). Each attacker that it keeps is no farther away
 *   than an honest neighbour that it ignores instead. So |s_i| is at most twice the sum of W_ij d_ij over the ignored
 *   honest neighbours, and c = 4 (delta + excess).
 * - ClippedGossip has delta tau^2 = sum of W_ij d_ij^2 over the nearest neighbours. These weigh less than all honest
 *   neighbours, so their sum is at most S_i. With d - tau <= d^2/(4 tau) for the nearer ones, |s_i| is at most (5/4) delta
 *   tau plus the sum of W_ij d_ij over the farther honest ones. These weigh at most delta plus the heaviest neighbour w,
 *   so c = (5/4 sqrt(delta) + sqrt(delta + w))^2.
 *
 * The graph mixes. The sum of all S_i is 2 x.Lx. Let mu_2 and mu_max be the smallest and the largest eigenvalue of I -
 * W for the whole graph, on vectors with sum zero. L is the part of I - W at the honest positions, minus at most delta on
 * the diagonal. Its eigenvalues therefore lie between mu_2 - delta and mu_max. For every t > 0 and h honest peers
 *
 *     h V' <= (1+t) |(I - L)(x - xbar)|^2 + (1+1/t) sum |s_i|^2 <= h V max over mu of [ (1+t)(1-mu)^2 + (1+1/t) 2c mu ].
 *
 * The bracket is convex in mu, so its maximum is at one end of the interval. `medoid check` takes the best of 49 values of
 * t. A silent neighbour has no term: it counts as part of delta and only increases M.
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
 * Returns a bound on the term "excess" of the proof above: the largest averaging weight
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
 * The formula in `contractionFactor` has a free parameter t > 0 (see the proof above). The function tries
 * these values, from 1/64 to 64, and keeps the tightest bound.
 */
const candidates = Array.from({ length: 49 }, (_, k) => 2 ** ((k - 24) / 4))
