/**
 * Runs an aggregation rule for a server that cannot see the vectors, but knows the distances between them. The rule
 * gives each vector a weight, and the aggregate is the weighted sum.
 *
 * Some rules, such as `nnm>krum`, also need the distance between two weighted means of the vectors x_i. It follows from
 * the squared distances D between the vectors (Schoenberg 1935). Let c_i be the weight of x_i in the first mean minus
 * its weight in the second. The squared distance between the means is:
 *
 *     |sum c_i x_i|^2 = - 1/2 sum_ij c_i c_j D_ij
 */
import type { AgreementRule } from '../../../agreement/rule.ts'
import type { Combination, Mix, Point, Reduction } from '../../../gar/gar.ts'
import type { Pipeline } from '../../../gar/pipeline.ts'
import type { Plan } from '../../../gar/plan.ts'
import type { Random } from '../../../util/prng.ts'
import { twoServerError } from './errors.ts'

/**
 * A rule that a server can run without seeing the vectors, such as Krum. The method `plan` returns a generator, which
 * asks the server for distances between the vectors, and finally says how to combine the vectors.
 */
export type DistanceRule = Pick<Pipeline, 'text' | 'minimum' | 'check' | 'plan'>

export function requireDistanceRule({ text, minimum, check, plan }: AgreementRule): DistanceRule {
  if (check === undefined || plan === undefined) throw unsupported(text, 'the vectors themselves')
  return { text, minimum, check, plan }
}

export interface SelectionOptions {
  readonly rule: Pick<DistanceRule, 'plan' | 'text'>
  readonly f: number
  readonly random?: Random
}

/**
 * Runs the rule, and returns one weight for each vector: how much that vector contributes to the aggregate.
 *
 * @param distances the squared distances between all pairs of vectors: a square matrix, stored row by row
 * @throws AGREEMENT_TWO_SERVER_COORDINATES if the rule needs more than distances
 */
export function selectWeights(distances: Float64Array, { rule, f, random }: SelectionOptions): Float64Array {
  const n = Math.sqrt(distances.length)
  const input = { n, rule: rule.text, distances }
  const plan: Plan = rule.plan({ n, f, random })
  let pass = plan.next()
  while (pass.done !== true) {
    if (pass.value.withStart) throw unsupported(rule.text, 'a starting point')
    pass = plan.next(answerPass(input, pass.value.reduction, applyMixes(input, pass.value.mixes)))
  }
  return finalWeights(input, pass.value.combination, applyMixes(input, pass.value.mixes))
}

interface RuleInput {
  readonly n: number
  readonly rule: string
  readonly distances: Float64Array
}

/** A weighted mean of the secret vectors. Only the weights are stored, one for each vector. */
type Mean = Float64Array

function applyMixes({ n, rule }: RuleInput, mixes: readonly Mix[]): readonly Mean[] {
  const vectors: readonly Mean[] = Array.from({ length: n }, (_, i) => new Float64Array(n).fill(1, i, i + 1))
  return mixes.reduce((means, mix) => {
    if (mix.kind === 'scales') throw unsupported(rule, 'scaled vectors')
    return mix.of.map((positions) => meanOf(means, positions))
  }, vectors)
}

function answerPass(input: RuleInput, reduction: Reduction, means: readonly Mean[]): Float64Array {
  if (reduction.kind === 'inner-products') throw unsupported(input.rule, 'norms')
  const others = reduction.kind === 'squared-distances' ? means : [toMean(input, reduction.point, means)]
  return Float64Array.from(
    means.flatMap((mean) => others.map((other) => squaredDistance(input, mean, other))),
  )
}

function toMean({ rule }: RuleInput, point: Point, means: readonly Mean[]): Mean {
  if (point.kind === 'zero') throw unsupported(rule, 'norms')
  if (point.kind === 'ranks') throw unsupported(rule, 'medians of coordinates')
  const mean = weightedSum(means, point.weights)
  const total = mean.reduce((sum, weight) => sum + weight, 0)
  if (Math.abs(total - 1) > 1e-9) throw unsupported(rule, 'distances to a point that is not a mean')
  return mean
}

function squaredDistance({ n, distances }: RuleInput, a: Mean, b: Mean): number {
  const positions = Array.from(a.keys()).filter((i) => a[i] !== b[i])
  const c = (i: number) => (a[i] as number) - (b[i] as number)
  let sum = 0
  for (const i of positions)
    for (const j of positions) {
      const distance = i === j ? 0 : (distances[i * n + j] as number)
      if (distance === Number.POSITIVE_INFINITY) return distance
      sum -= c(i) * c(j) * distance
    }
  return Math.max(0, sum / 2)
}

function finalWeights({ rule }: RuleInput, combination: Combination, means: readonly Mean[]): Mean {
  switch (combination.kind) {
    case 'copy':
      return meanOf(means, [combination.position])
    case 'mean':
      return meanOf(means, combination.positions)
    case 'weighted':
      return weightedSum(means, combination.weights)
    default:
      throw unsupported(rule, 'ranks of coordinates')
  }
}

function meanOf(means: readonly Mean[], positions: readonly number[]): Mean {
  const weights = new Float64Array(means.length)
  for (const position of positions) weights[position] = 1 / positions.length
  return weightedSum(means, weights)
}

function weightedSum(means: readonly Mean[], weights: Float64Array): Mean {
  const sum = new Float64Array(means[0]?.length ?? 0)
  for (const [i, mean] of means.entries())
    for (let k = 0; k < sum.length; k++)
      sum[k] = (sum[k] as number) + (weights[i] as number) * (mean[k] as number)
  return sum
}

function unsupported(rule: string, asked: string): Error {
  return twoServerError({ code: 'AGREEMENT_TWO_SERVER_COORDINATES', rule, asked })
}

/**
 * Weights as fractions: weight i is `numerators[i] / divisor`. The numerators are integers, because a secret share can
 * be multiplied only by an integer.
 */
export interface IntegerWeights {
  readonly numerators: Float64Array
  readonly divisor: number
}

/**
 * Converts a rule's fractional weights to integers: a weight w becomes round(w * 2^24). With this scale the weighted
 * sum stays below 2^53, so float64 holds it exactly.
 */
const weightScale = 2 ** 24

/**
 * Converts `weights` to fractions with a common divisor. A plain mean stays exact: [1/3, 0, 1/3, 1/3] becomes
 * [1, 0, 1, 1] / 3. All other weights are rounded to multiples of 2^-24.
 */
export function integerWeights(weights: Float64Array): IntegerWeights {
  const largest = weights.reduce((most, weight) => Math.max(most, weight), 0)
  const count = weights.reduce((sum, weight) => sum + (weight === 0 ? 0 : 1), 0)
  const areEqual = weights.every((weight) => weight === 0 || weight === largest)
  if (areEqual && Math.abs(largest * count - 1) < 1e-9)
    return { numerators: weights.map((weight) => (weight === 0 ? 0 : 1)), divisor: count }
  return { numerators: weights.map((weight) => Math.round(weight * weightScale)), divisor: weightScale }
}
