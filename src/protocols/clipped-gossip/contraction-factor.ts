/**
 * Upper bound on the factor by which one exchange changes the honest models' distance to their mean. The bound holds
 * whatever the attackers send, if they have at most their declared weight. It follows the papers' approach but was
 * derived here; docs/protocols/clipped-gossip.md has the proof.
 */
import { largestEigenpair } from '../../gar/matrix.ts'
import type { NodeWeights } from '../topology/metropolis-weights.ts'

export interface WeightBounds {
  /** The largest total weight that attacking neighbours can have in one peer's average. The proof calls it delta. */
  readonly attackers: number
  readonly heaviest: number
  /** Whether all members have the same weight, which allows a tighter bound. */
  readonly areEqual: boolean
}

/**
 * Bounds the error that clipping and attackers cause in the model of a peer i. Returns the constant c in
 *
 *     |error|^2 <= c * (sum of W_ij |x_i - x_j|^2 over the honest neighbours j)
 *
 * where x are the models before the exchange, and W_ij is the weight of neighbour j.
 */
export type ErrorBound = (weights: WeightBounds) => number

export const csPlusError: ErrorBound = (weights) => 2 * weights.attackers + excessWeight(weights)

export const gtsError: ErrorBound = (weights) => 4 * (weights.attackers + excessWeight(weights))

export const clippedGossipError: ErrorBound = ({ attackers, heaviest }) =>
  (1.25 * Math.sqrt(attackers) + Math.sqrt(attackers + heaviest)) ** 2

/**
 * Returns an upper bound on the weight that a peer ignores needlessly, because it can ignore only whole neighbours. For
 * example, if attackers may weigh 0.3 and the farthest neighbours weigh 0.2 each, the peer ignores two of them: 0.1 too
 * much.
 */
function excessWeight({ heaviest, areEqual }: WeightBounds): number {
  return areEqual ? 0 : heaviest
}

/**
 * The smallest and largest eigenvalues of I - W, where W is the weight matrix. The eigenvalue that belongs to the
 * all-ones vector is excluded.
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
 * Returns an upper bound on the honest models' spread after an exchange, divided by their spread before it. Both
 * spreads are root-mean-square distances from the honest mean before the exchange. A value of 1 or more guarantees
 * nothing.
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
 * Values of the free parameter t in the proof (docs/protocols/clipped-gossip.md). Each value gives a bound, and the
 * smallest of these bounds is close to the optimum.
 */
const candidates = Array.from({ length: 49 }, (_, k) => 2 ** ((k - 24) / 4))
