import { largestEigenpair } from '../../../../../src/gar/matrix.ts'
import type { NodeWeights } from '../../../../../src/protocols/papers/topology/metropolis-weights.ts'

/**
 * Returns the spectral gap, which tells how fast averaging converges: one round multiplies the L2 distance to the mean
 * by at most 1 - gap.
 *
 * The gap is 1 minus the largest absolute eigenvalue of W - J. W is the matrix of `weights`, and all elements of J are
 * 1/n. O(n^3).
 */
export function spectralGap(weights: readonly NodeWeights[]): number {
  const n = weights.length
  const matrix = new Float64Array(n * n).fill(-1 / n)
  for (const [i, { own, neighbours }] of weights.entries()) {
    matrix[i * n + i] = own - 1 / n
    for (const { neighbour, weight } of neighbours) matrix[i * n + neighbour] = weight - 1 / n
  }
  // Squaring a matrix squares its eigenvalues. So the root of the square's largest eigenvalue is the largest absolute
  // eigenvalue of the matrix.
  return 1 - Math.sqrt(Math.max(0, largestEigenpair({ n, values: squareMatrix(matrix, n) }).value))
}

/** Returns the square of a symmetric matrix. */
function squareMatrix(values: Float64Array, n: number): Float64Array {
  const square = new Float64Array(n * n)
  for (let i = 0; i < n; i++)
    for (let j = 0; j < n; j++) {
      let sum = 0
      for (let k = 0; k < n; k++) sum += (values[i * n + k] as number) * (values[j * n + k] as number)
      square[i * n + j] = sum
    }
  return square
}
