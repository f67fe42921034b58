/**
 * The covariance-bound agnostic filter (CAF): lowers the weights of inputs that deviate in the direction of largest
 * variance.
 */

import { garError } from '../errors.ts'
import type { Rule, StageContext } from '../gar.ts'
import { centeredGram, dot, largestEigenpair, type Matrix, multiply } from '../matrix.ts'

export interface CafOptions {
  /**
   * How to find the direction in which the inputs vary most:
   * - `exact` computes the eigenvector.
   * - `1` estimates it by one step of power iteration from a random vector, exactly as the library byzfl does.
   *
   * The choice also affects outliers. Each round multiplies an input's weight by 1 - (its squared deviation / the
   * largest squared deviation). With `exact`, an outlier stops counting as the largest once its weight is 0. With `1`
   * it keeps counting, so one huge outlier leaves all other weights almost unchanged.
   */
  readonly powerIters: 'exact' | '1'
}

/** Maximum number of rounds. The limit matters only if `powerIters` is `1`, because `exact` needs at most n rounds. */
const maxRounds = 1000

/**
 * CAF.
 *
 * - Formula: the widest direction is the direction of largest variance. Weights start at 1. Each round multiplies
 *   weight i by 1 - t_i / max t, where t_i is the squared deviation of input i in the widest direction. The rounds end
 *   when the weights sum to n-2f or less. The result is the weighted mean of the round with the smallest variance in
 *   its widest direction.
 * - Cost: O(n^2 d), then O(n^3) for each round.
 * - Bound: n >= 2f+1.
 * - Source: Allouah, Guerraoui, Stephan, "Towards Trustworthy Federated Learning with Untrusted Participants", ICML
 *   2025.
 *
 * @throws GAR_NOT_GIVEN if `powerIters` is `1` and there is no source of random numbers
 */
export function caf({ powerIters }: CafOptions): Rule {
  return function* (context) {
    const { n, f } = context
    const isExact = powerIters === 'exact'
    const widest = isExact ? principalDirection : powerStepFrom(context)
    const distances = { n, values: yield { kind: 'squared-distances' } }
    let weights = new Float64Array(n).fill(1)
    let best = weights
    let least = Number.POSITIVE_INFINITY
    for (let round = 0; round < maxRounds && sum(weights) > n - 2 * f; round++) {
      const gram = centeredGram(distances, weights)
      const { direction, variance } = widest(gram, weights)
      if (variance < least) {
        least = variance
        best = weights
      }
      const deviations = multiply(gram, direction).map((product) => product * product)
      const considered = isExact ? deviations.filter((_, i) => weights[i] !== 0) : deviations
      const largest = considered.reduce((max, deviation) => Math.max(max, deviation), 0)
      // All remaining inputs are equal.
      if (largest === 0) break
      weights = weights.map((weight, i) => Math.max(0, weight * (1 - (deviations[i] as number) / largest)))
    }
    const share = 1 / sum(best)
    return { kind: 'weighted', weights: best.map((weight) => weight * share) }
  }
}

/**
 * A direction, and the inputs' variance along it. The direction is stored as one coefficient per input: it is the sum
 * of direction[i] * (input i - weighted mean).
 */
interface Direction {
  readonly direction: Float64Array
  readonly variance: number
}

/**
 * Returns the direction of largest weighted variance. Computes it from the Gram matrix, after scaling each centred row
 * by the square root of its weight.
 */
function principalDirection({ n, values }: Matrix, weights: Float64Array): Direction {
  const roots = weights.map(Math.sqrt)
  const weighted = values.map(
    (value, at) => (roots[Math.floor(at / n)] as number) * value * (roots[at % n] as number),
  )
  const { value, vector } = largestEigenpair({ n, values: weighted })
  return {
    direction: vector.map((share, i) => share * (roots[i] as number)),
    variance: value / sum(weights),
  }
}

/**
 * Returns a function that estimates the direction of largest variance by one step of power iteration. With C the
 * weighted covariance and r a random vector, the direction is C r and the variance is |C r| / |r|.
 */
function powerStepFrom({ drawProjection: project }: StageContext) {
  if (project === undefined)
    throw garError({ code: 'GAR_NOT_GIVEN', rule: 'caf:powerIters=1', what: 'random' })
  return (gram: Matrix, weights: Float64Array): Direction => {
    const { products, length } = project()
    const total = sum(weights)
    const mean = dot(products, weights) / total
    const direction = products.map((product, i) => ((weights[i] as number) * (product - mean)) / total)
    return { direction, variance: Math.sqrt(Math.max(0, dot(direction, multiply(gram, direction)))) / length }
  }
}

function sum(weights: Float64Array): number {
  return weights.reduce((total, weight) => total + weight, 0)
}
