/**
 * Estimates how much of each site's update a model has received. The error of a round cannot tell a missing update
 * from coarse quantisation. A least-squares fit can, because quantisation errors hardly correlate with any one update.
 */
import { type ComplexVector, leastSquares } from '../../src/protocols/papers/draco/complex.ts'

type Vector = readonly number[]

function dot(a: Vector, b: Vector): number {
  let sum = 0
  for (let i = 0; i < a.length; i++) sum += Number(a[i]) * Number(b[i])
  return sum
}

function asComplex(values: Vector): ComplexVector {
  return { re: Float64Array.from(values), im: new Float64Array(values.length) }
}

/**
 * Returns, for each of `moves`, the weights of the combination of `updates` that is closest to it. The exact mean of n
 * updates gives each the weight 1 / n. Errors of size e in N values change a weight by about e / sqrt(N), in units of
 * the updates' spread.
 */
export function updateWeights(updates: readonly Vector[], moves: readonly Vector[]): number[][] {
  const productsWith = (vector: Vector) => asComplex(updates.map((update) => dot(update, vector)))
  // The normal equations have only one row for each site.
  const gram = updates.map(productsWith)
  return moves.map((move) => [...leastSquares(gram, productsWith(move), 0).re])
}
