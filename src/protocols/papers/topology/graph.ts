/**
 * Graphs that say which members exchange models. The nodes are the member indices 0..n-1, and every member computes the
 * same graph. Graphs are connected and undirected, and no node is its own neighbour.
 */
import { type Random, seededRandom } from '../../../util/prng.ts'

/** An adjacency list: `graph[i]` holds the indices of the neighbours of member i, in ascending order. */
export type Topology = readonly (readonly number[])[]

export const graphKinds = ['complete', 'ring', 'torus', 'random'] as const
export type GraphKind = (typeof graphKinds)[number]

/** The options of `random` graphs. */
export interface GraphOptions {
  /** Number of neighbours, at least 2. If it is n - 1 or more, the graph is complete. @default 4 */
  readonly degree?: number
  readonly seed?: number
}

export function createGraph(
  kind: GraphKind,
  n: number,
  { degree = 4, seed = 1 }: GraphOptions = {},
): Topology {
  if (kind === 'complete') return complete(n)
  if (kind === 'ring') return ringLattice(n, 2)
  if (kind === 'torus') return torus(n)
  const atLeast2 = Math.max(2, degree)
  return atLeast2 >= n - 1 ? complete(n) : randomRegular(n, atLeast2, seed)
}

export function maxDegree(graph: Topology): number {
  return Math.max(0, ...graph.map(({ length }) => length))
}

export function isConnected(graph: Topology): boolean {
  const reached = new Set([0])
  for (const i of reached) for (const j of graph[i] ?? []) reached.add(j)
  return graph.length === 0 || reached.size === graph.length
}

function complete(n: number): Topology {
  return graphFrom(n, (i) => Array.from({ length: n }, (_, j) => j).filter((j) => j !== i))
}

/** A grid whose opposite edges are connected. The grid is as square as possible, and a ring if n is prime. */
function torus(n: number): Topology {
  const rows = largestDivisor(n)
  const columns = n / rows
  return graphFrom(n, (i) => {
    const [row, column] = [Math.floor(i / columns), i % columns]
    const at = (r: number, c: number) => ((r + rows) % rows) * columns + ((c + columns) % columns)
    return [at(row - 1, column), at(row + 1, column), at(row, column - 1), at(row, column + 1)]
  })
}

function largestDivisor(n: number): number {
  for (let divisor = Math.floor(Math.sqrt(n)); divisor > 1; divisor--) if (n % divisor === 0) return divisor
  return 1
}

/**
 * Returns a Harary graph (1962), which stays connected if any `degree` - 1 nodes are removed. The nodes lie on a ring.
 * - Even `degree`: each node is connected to the `degree` nearest nodes.
 * - Odd `degree`: to the `degree` - 1 nearest nodes, and to the opposite node. If n is odd too, one node gets an extra
 *   neighbour.
 */
function ringLattice(n: number, degree: number): Topology {
  const reach = Math.floor(degree / 2)
  const edges = Array.from({ length: n }, (_, i) =>
    Array.from({ length: reach }, (_, k) => [i, (i + k + 1) % n] as const),
  ).flat()
  if (degree % 2 === 1)
    for (let i = 0; i < Math.ceil(n / 2); i++) edges.push([i, (i + Math.floor(n / 2)) % n])
  const neighbours = Array.from({ length: n }, (): number[] => [])
  for (const [i, j] of edges) {
    neighbours[i]?.push(j)
    neighbours[j]?.push(i)
  }
  return graphFrom(n, (i) => neighbours[i] ?? [])
}

function randomRegular(n: number, degree: number, seed: number): Topology {
  const random = seededRandom(seed, 'graph', n, degree)
  for (let graph = ringLattice(n, degree); ; ) {
    graph = swapEdges(graph, random)
    if (isConnected(graph)) return graph
  }
}

function graphFrom(n: number, neighboursOf: (position: number) => readonly number[]): Topology {
  return Array.from({ length: n }, (_, i) =>
    [...new Set(neighboursOf(i))].filter((j) => j !== i).sort((a, b) => a - b),
  )
}

/** How many swaps per edge are tried to randomise a graph. This moves almost every edge, except in tiny graphs. */
const swapsPerEdge = 10

/**
 * Randomises a graph by swapping edges.
 * A swap replaces two edges a-b and c-d by a-d and c-b. The result may be disconnected.
 */
function swapEdges(graph: Topology, random: Random): Topology {
  const edges = graph.flatMap((neighbours, i) =>
    neighbours.filter((j) => i < j).map((j): [number, number] => [i, j]),
  )
  const linked = graph.map((neighbours) => new Set(neighbours))
  const canLink = (i: number, j: number) => i !== j && linked[i]?.has(j) !== true
  for (let attempts = swapsPerEdge * edges.length; attempts > 0; attempts--) {
    const first = edges[random.below(edges.length)]
    const second = edges[random.below(edges.length)]
    if (first === undefined || second === undefined) return graph
    const [a, b] = first
    const [c, d] = random.below(2) === 0 ? second : [second[1], second[0]]
    if (!canLink(a, d) || !canLink(c, b)) continue
    unlink(linked, a, b)
    unlink(linked, c, d)
    link(linked, a, d)
    link(linked, c, b)
    first.splice(0, 2, a, d)
    second.splice(0, 2, c, b)
  }
  return linked.map((neighbours) => [...neighbours].sort((a, b) => a - b))
}

function link(linked: readonly Set<number>[], i: number, j: number): void {
  linked[i]?.add(j)
  linked[j]?.add(i)
}

function unlink(linked: readonly Set<number>[], i: number, j: number): void {
  linked[i]?.delete(j)
  linked[j]?.delete(i)
}
