/**
 * Minimum-diameter averaging (MDA): averages the n-f inputs that lie closest together. The search for them is exact,
 * but does not visit all C(n, f) subsets.
 *
 * To test whether some n-f inputs all lie within distance t of each other:
 * 1. Build a graph with an edge (a conflict) between any two inputs that are farther apart than t.
 * 2. Check whether removing f inputs can remove all edges. This is the vertex cover problem.
 *
 * A binary search over the pairwise distances finds the smallest t that passes the test.
 */

import type { Rule } from '../gar.ts'

/**
 * Minimum-diameter averaging (MDA), also called Brute.
 *
 * - Formula: the mean of the n-f inputs with the smallest diameter, which is their largest pairwise distance. In a tie,
 *   the subset with the lexicographically smallest indices wins.
 * - Cost: O(n^2 d), and a search that does not depend on d.
 * - Bound: n >= 2f+1.
 * - Source: El Mhamdi, Guerraoui, Rouault, "The Hidden Vulnerability of Distributed Learning in Byzantium", ICML 2018.
 */
export const mda: Rule = function* ({ n, f }) {
  // Squared distances have the same order as distances.
  const distances = yield { kind: 'squared-distances' }
  return { kind: 'mean', positions: mostCompactSubset(distances, n, f) }
}

/**
 * Returns the indices, in ascending order, of the n-f inputs whose largest pairwise distance is smallest.
 *
 * @param distances element `i * n + j` is the distance between the inputs i and j
 */
export function mostCompactSubset(distances: Float64Array, n: number, f: number): number[] {
  return firstSubset(conflictsBeyond(smallestDiameter(distances, n, f), distances, n), f)
}

/** Returns the diameter of the subset that `mostCompactSubset` chooses. */
export function smallestDiameter(distances: Float64Array, n: number, f: number): number {
  const noneRemoved = new Uint8Array(n)
  const candidates = distances.toSorted()
  // For the largest distance there are no conflicts, so a cover always exists.
  let low = 0
  let high = candidates.length - 1
  while (low < high) {
    const middle = (low + high) >> 1
    const conflicts = conflictsBeyond(candidates[middle] as number, distances, n)
    if (hasVertexCover(conflicts, noneRemoved, f)) high = middle
    else low = middle + 1
  }
  return candidates[low] as number
}

function conflictsBeyond(diameter: number, distances: Float64Array, n: number): AdjacencyMatrix {
  const edges = new Uint8Array(distances.length)
  for (let pair = 0; pair < edges.length; pair++) if ((distances[pair] as number) > diameter) edges[pair] = 1
  return { n, edges }
}

/**
 * Returns the indices of n-f inputs that all lie close together. `conflicts` has an edge for each pair that lies too
 * far apart. If there are several solutions, returns the lexicographically first.
 */
function firstSubset(conflicts: AdjacencyMatrix, f: number): number[] {
  const chosen: number[] = []
  let removed: Uint8Array = new Uint8Array(conflicts.n)
  let budget = f
  for (let position = 0; chosen.length < conflicts.n - f; position++) {
    if (removed[position] === 1) continue
    const rivals = neighborsOf(conflicts, removed, position)
    const rest = markRemoved(removed, rivals)
    if (rivals.length <= budget && hasVertexCover(conflicts, rest, budget - rivals.length)) {
      chosen.push(position)
      removed = rest
      budget -= rivals.length
    } else {
      removed = markRemoved(removed, [position])
      budget -= 1
    }
  }
  return chosen
}

/** An undirected graph with n vertices. `edges[i * n + j]` is 1 if an edge joins the vertices i and j. */
export interface AdjacencyMatrix {
  readonly n: number
  readonly edges: Uint8Array
}

/**
 * Returns whether at most `budget` vertices suffice to touch every edge of the graph (a vertex cover). Vertex i and its
 * edges are ignored if `removed[i]` is 1.
 *
 * The search is exact. It branches on the vertex of highest degree: either that vertex is in the cover, or all its
 * neighbours are. The search tree has at most 1.47^budget nodes, and only a few in practice. Each node takes O(n^2).
 */
export function hasVertexCover(graph: AdjacencyMatrix, removed: Uint8Array, budget: number): boolean {
  const degrees = degreesOf(graph, removed)
  const hub = degrees.indexOf(Math.max(...degrees))
  const highest = degrees[hub] as number
  if (highest === 0) return true
  // `budget` vertices cover at most `budget * highest` edges, because `highest` is the largest degree.
  const edgeCount = degrees.reduce((sum, degree) => sum + degree, 0) / 2
  if (edgeCount > budget * highest) return false
  const leaf = degrees.indexOf(1)
  if (leaf >= 0) {
    // The neighbour of a leaf covers at least as many edges as the leaf.
    return hasVertexCover(graph, markRemoved(removed, neighborsOf(graph, removed, leaf)), budget - 1)
  }
  if (hasVertexCover(graph, markRemoved(removed, [hub]), budget - 1)) return true
  return (
    highest <= budget &&
    hasVertexCover(graph, markRemoved(removed, neighborsOf(graph, removed, hub)), budget - highest)
  )
}

/** The neighbours of `vertex` that are not `removed`. */
export function neighborsOf({ n, edges }: AdjacencyMatrix, removed: Uint8Array, vertex: number): number[] {
  const neighbors: number[] = []
  for (let other = 0; other < n; other++) {
    if (removed[other] === 0 && edges[vertex * n + other] === 1) neighbors.push(other)
  }
  return neighbors
}

/** Returns a copy of `removed` that also marks `vertices` as removed. */
export function markRemoved(removed: Uint8Array, vertices: readonly number[]): Uint8Array {
  const copy = removed.slice()
  for (const vertex of vertices) copy[vertex] = 1
  return copy
}

function degreesOf(graph: AdjacencyMatrix, removed: Uint8Array): number[] {
  const degrees: number[] = []
  for (let vertex = 0; vertex < graph.n; vertex++)
    degrees.push(removed[vertex] === 1 ? 0 : neighborsOf(graph, removed, vertex).length)
  return degrees
}
