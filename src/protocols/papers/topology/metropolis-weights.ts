/**
 * Metropolis weights for averaging with the neighbours in a graph: W_ij = 1/(1 + max(deg_i, deg_j)) for neighbours i
 * and j, where deg_i is the number of neighbours of i. W_ii is 1 minus the sum of all W_ij. W is
 * symmetric, so its rows and columns sum to 1, and repeated averaging converges to the mean of all members' vectors.
 * Each member only needs to know its neighbours' degrees.
 *
 * Source: L. Xiao, S. Boyd, S. Lall, "Distributed average consensus with time-varying Metropolis weights", 2006.
 */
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
