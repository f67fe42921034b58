/**
 * The rule `lenient`. `arc>caf` always leaves somebody out, and without attackers that is the largest or the most
 * unusual honest member. But an attacker opposes what the others want, whereas an honest outlier mostly wants something
 * on which they have no opinion. So this rule adds back what `arc>caf` left out, less the part that opposes its result.
 *
 * - Formula, for inputs x_j with the sizes n_j:
 *       r = sum c_j x_j                       the result of arc>fill>caf
 *       q_j = min(n_j, U) / sum min(n_k, U)   U is the largest cap at which f members hold at most max(1/3, f/n)
 *       s_j = min(1, R_j / |x_j|)             R_j = R sqrt(clip(q_j / Q, 1, 2)); R and Q are the (f+1)-th largest length and q
 *       t_j = clip(1 + 4 cos(x_j, r), 0, 1)
 *       e_j = max(0, q_j s_j - c_j) t_j
 *       result = r + sum e_j (x_j - min(0, <x_j, r>) / |r|^2 r)
 *   With f = 0 it is the mean by size.
 * - Cost: O(n^2 d), in two passes: the inner products, and the result.
 * - Bound: n >= 2f+1. Use it with the clamp; src/agreement/PROOFS.md says what is then proven.
 */
import type { Rule } from '../gar.ts'
import { distancesFrom, dot, type Matrix, multiply } from '../matrix.ts'
import { cafWeights } from './caf.ts'
import { keptInputs } from './fill.ts'
import { arcScales } from './pre-aggregators.ts'

/** The share of the weight that f members can get by their sizes, unless equal sizes give them more. */
const maxShare = 1 / 3

/** A claim of size buys both weight and length, and attackers gain their product. So length counts only this far. */
const mostEpochs = 2

/** An input gets nothing back from this cosine with r downwards. */
const leastCosine = -1 / 4

/** Below this share of the largest squared length, r has no direction by which to judge the inputs, and is the result. */
const leastSquare = 1e-5

export const lenient: Rule = function* ({ n, f, sizes }) {
  const shares = cappedShares(completeSizes(sizes, n), f)
  if (f === 0) return { kind: 'weighted', weights: shares }
  const products = yield { kind: 'inner-products' }
  const lengths = shares.map((_, j) => Math.sqrt(products[j * n + j] as number))
  // From here on, weights refer to the clipped inputs.
  const by = arcScales(lengths, f)
  const scaled = products.map((x, at) => x * ((by[Math.floor(at / n)] as number) * (by[at % n] as number)))
  const gram = { n, values: scaled }
  const clipped = lengths.map((length, j) => length * (by[j] as number))
  const [usualLength, usualShare] = [belowLargest(lengths, f), belowLargest(shares, f)]
  const wanted = shares.map((share, j) => {
    // An epoch over k times as many records goes about sqrt(k) times as far.
    const radius = usualLength * Math.sqrt(Math.min(mostEpochs, Math.max(1, share / usualShare)))
    return clipped[j] === 0 ? 0 : (share * Math.min(radius, lengths[j] as number)) / (clipped[j] as number)
  })
  const distances = distancesFrom(gram)
  const strict = filledCafWeights(distances, keptInputs(clipped, distances, f), f)
  const weights = addBack(strict, wanted, gram, clipped)
  return { kind: 'weighted', weights: weights.map((weight, j) => weight * (by[j] as number)) }
}

/** Returns the weights of `fill>caf`. The distances to the mean of the `active` inputs follow from the others. */
function filledCafWeights(distances: Matrix, active: readonly number[], f: number): Float64Array {
  const { n } = distances
  const mean = Float64Array.from({ length: n }, (_, j) => (active.includes(j) ? 1 / active.length : 0))
  const toActive = multiply(distances, mean)
  const variance = dot(mean, toActive) / 2
  const values = distances.values.map((distance, at) => {
    const [i, j] = [Math.floor(at / n), at % n].filter((k) => mean[k] !== 0)
    if (i === undefined) return 0
    return j === undefined ? Math.max(0, (toActive[i] as number) - variance) : distance
  })
  const weights = cafWeights({ n, values }, f)
  const filled = weights.reduce((total, weight, j) => (mean[j] === 0 ? total + weight : total), 0)
  return mean.map((share, j) => (share === 0 ? 0 : (weights[j] as number) + share * filled))
}

/** Returns the (f+1)-th largest value. f members cannot raise it above all honest values. */
export const belowLargest = (values: Float64Array, f: number) =>
  values.toSorted()[values.length - f - 1] as number

/** Raises each weight of `strict` towards `wanted`, as far as its input agrees with the result of `strict`. */
function addBack(strict: Float64Array, wanted: Float64Array, gram: Matrix, lengths: Float64Array) {
  const along = multiply(gram, strict)
  const square = dot(strict, along)
  if (square <= leastSquare * Math.max(...lengths) ** 2) return strict
  const extra = wanted.map((weight, j) => {
    const missing = weight - (strict[j] as number)
    if (missing <= 0) return 0
    const cosine = (along[j] as number) / ((lengths[j] as number) * Math.sqrt(square))
    return missing * Math.min(1, Math.max(0, 1 - cosine / leastCosine))
  })
  const opposed = dot(
    extra,
    along.map((product) => Math.max(0, -product)),
  )
  return strict.map((weight, j) => weight * (1 + opposed / square) + (extra[j] as number))
}

/** A size of 0 is unknown, and counts as the median of the others. */
export function completeSizes(sizes: readonly number[] | undefined, n: number): Float64Array {
  const known = Float64Array.from(sizes?.filter((size) => size > 0) ?? []).sort()
  const typical = known[Math.floor((known.length - 1) / 2)] ?? 1
  return Float64Array.from({ length: n }, (_, j) => sizes?.[j] || typical)
}

/** Returns each member's share of all sizes, after the largest have been cut so that f members hold at most `maxShare`. */
export function cappedShares(sizes: Float64Array, f: number): Float64Array {
  const n = sizes.length
  const most = Math.max(maxShare, f / n)
  const sorted = sizes.toSorted().reverse()
  const sum = (values: Float64Array) => values.reduce((total, value) => total + value, 0)
  const excess = (cap: number) => {
    const cut = sorted.map((size) => Math.min(size, cap))
    return sum(cut.subarray(0, f)) - most * sum(cut)
  }
  // The excess is linear between two neighbouring sizes, and never positive at the smallest, apart from rounding.
  const fitting = sorted.findIndex((size, i) => i === n - 1 || excess(size) <= 0)
  const [low, high = low] = [sorted[fitting] as number, sorted[fitting - 1]]
  const [below, above] = [excess(low), excess(high)]
  const cap = below < 0 && above > 0 ? low + ((high - low) * below) / (below - above) : low
  const capped = sizes.map((size) => Math.min(size, cap))
  const total = sum(capped)
  return capped.map((size) => size / total)
}
