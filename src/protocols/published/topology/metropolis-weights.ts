/**
 * Metropolis weights for averaging with the neighbours in a graph: W_ij = 1/(1 + max(deg_i, deg_j)) for neighbours i
 * and j, where deg_i is the number of neighbours of i. W_ii is 1 minus the sum of all W_ij. W is
 * symmetric, so its rows and columns sum to 1, and repeated averaging converges to the mean of all members' vectors.
 * Each member only needs to know its neighbours' degrees.
 *
 * Source: L. Xiao, S. Boyd, S. Lall, "Distributed average consensus with time-varying Metropolis weights", 2006.
 */
import { largestEigenpair } from '../../../gar/matrix.ts'
import type { Topology } from './graph.ts'

/** The weights with which one member averages its own vector and its neighbours' vectors. */
export interface NodeWeights {
  readonly own: number
  readonly neighbours: readonly { readonly neighbour: number; readonly weight: number }[]
}

export function metropolisWeights(graph: Topology): readonly NodeWeights[] {
  const degreeOf = (i: number) => graph[i]?.length ?? 0
  return graph.map((positions, i) => {
    const neighbours = positions.map((neighbour) => ({
      neighbour,
      weight: 1 / (1 + Math.max(degreeOf(i), degreeOf(neighbour))),
    }))
    return { own: 1 - neighbours.reduce((sum, { weight }) => sum + weight, 0), neighbours }
  })
}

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
