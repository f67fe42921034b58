/**
 * Runs `normalise>nnm>mda` with one pass for its choices instead of three. All three follow from the inner products of the
 * inputs, their Gram matrix.
 *
 * The result keeps its bits. The norms are the matrix's diagonal, summed in the same order. The distances are only
 * estimates, but NNM and MDA use nothing except their order. So an estimate replaces a pass unless rounding could change
 * that order where it matters.
 */
import type { Mix, StageContext } from './gar.ts'
import type { CombinationPass, Plan, ReductionPass } from './plan.ts'
import { allIndices } from './rules/indices.ts'
import { smallestDiameter } from './rules/mda.ts'

type Counts = Pick<StageContext, 'n' | 'f'>

/** Row i holds the factor of each input in the i-th mixed vector. */
type Weights = readonly (readonly number[])[]

interface Estimate {
  readonly weights: Weights
  /** The squared distances between the mixed vectors. */
  readonly distances: Float64Array
  /** Estimates that differ by more than this have the same order as the measured distances. */
  readonly margin: number
}

/** Each of two vectors is rounded to float32 twice. That changes their distance by at most this share of the longest norm. */
const roundingError = 4 * 2 ** -24

/** Bounds the error of the float64 sums over up to 2^33 coordinates, as a share of the longest squared norm. */
const summingError = 2 ** -29

/** Below this squared norm, subnormal values could have a larger rounding error. */
const minSquaredNorm = 2 ** -160

/** The estimates take O(n^4) operations, and near ties become the rule among more vectors. */
const maxVectors = 32

export function hasGramPlan(stages: readonly { readonly name: string }[], { n }: Counts): boolean {
  return n <= maxVectors && stages.map(({ name }) => name).join('>') === 'normalise>nnm>mda'
}

/** @param plan the usual plan, which has not begun */
export function* withGramMatrix(plan: Plan, counts: Counts): Plan {
  const { n } = counts
  const forNorms = plan.next().value as ReductionPass
  const gram = yield { ...forNorms, reduction: { kind: 'inner-products' } }

  const squaredNorms = Float64Array.from(allIndices(n), (i) => gram[i * n + i] as number)
  const forNnm = plan.next(squaredNorms).value as ReductionPass
  const scaled = estimateDistances(gram, forNnm.mixes, n)

  const forMda = plan.next(decidesNeighbours(scaled, counts) ? scaled.distances : yield forNnm)
    .value as ReductionPass
  const mixed = estimateDistances(gram, forMda.mixes, n)

  return plan.next(decidesDiameter(mixed, counts) ? mixed.distances : yield forMda).value as CombinationPass
}

/** Whether the n - f nearest vectors of each are clearly nearer than the rest. */
function decidesNeighbours({ distances, margin }: Estimate, { n, f }: Counts): boolean {
  return allIndices(n).every((i) => {
    const sorted = distances.subarray(i * n, (i + 1) * n).toSorted()
    return (sorted[n - f] ?? Number.POSITIVE_INFINITY) - (sorted[n - f - 1] as number) > margin
  })
}

/**
 * Whether every distance is clearly above or below the smallest diameter, or else equals it exactly. Vectors with the same
 * neighbours have the same bits, and so the same distances from all others.
 */
function decidesDiameter({ weights, distances, margin }: Estimate, { n, f }: Counts): boolean {
  const diameter = smallestDiameter(distances, n, f)
  const texts = weights.map(String)
  const kinds = texts.map((text) => texts.indexOf(text))

  const nearDiameter = new Set<string>()
  for (const [i, one] of kinds.entries())
    for (const [j, other] of kinds.entries())
      if (one <= other && Math.abs((distances[i * n + j] as number) - diameter) <= margin)
        nearDiameter.add(one === other ? 'equal' : `${one} ${other}`)
  return Number.isFinite(margin) && nearDiameter.size === 1
}

function estimateDistances(gram: Float64Array, mixes: readonly Mix[], n: number): Estimate {
  const squaredNormOf = (factors: readonly number[]) => {
    let sum = 0
    for (const [i, one] of factors.entries())
      if (one !== 0)
        for (const [j, other] of factors.entries()) sum += one * other * (gram[i * n + j] as number)
    return Math.max(0, sum)
  }

  const identity = allIndices(n).map((i) => allIndices(n).map((j) => Number(i === j)))
  const weights = mixes.reduce(applyMix, identity)
  const distances = Float64Array.from(
    weights.flatMap((one) =>
      weights.map((other) => squaredNormOf(one.map((x, k) => x - (other[k] as number)))),
    ),
  )

  const longest = Math.max(...mixes.slice(0, 1).reduce(applyMix, identity).map(squaredNormOf))
  if (longest < minSquaredNorm) return { weights, distances, margin: Number.POSITIVE_INFINITY }

  const summing = summingError * longest
  const farthest = Math.sqrt(distances.reduce((a, b) => Math.max(a, b)) + summing)
  const error = 2 * farthest * roundingError * Math.sqrt(longest) + 2 * summing
  return { weights, distances, margin: 2 * error }
}

function applyMix(weights: Weights, mix: Mix): Weights {
  if (mix.kind === 'scales') return weights.map((row, i) => row.map((x) => x * (mix.by[i] as number)))

  const meanAt = (rows: readonly number[], k: number) =>
    rows.reduce((sum, i) => sum + (weights[i]?.[k] as number), 0) / rows.length
  return mix.of.map((rows) => weights.map((_, k) => meanAt(rows, k)))
}
