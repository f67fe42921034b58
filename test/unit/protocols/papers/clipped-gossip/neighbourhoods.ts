/** Exchanges of clipped gossip without a network. Attackers choose the worst model for each honest peer. */
import { maxAttackerWeight } from '../../../../../src/protocols/papers/clipped-gossip/clipped-gossip.ts'
import type { ClipFactors } from '../../../../../src/protocols/papers/clipped-gossip/clipping.ts'
import { createClippingRule } from '../../../../../src/protocols/papers/clipped-gossip/clipping.ts'
import type { Topology } from '../../../../../src/protocols/papers/topology/graph.ts'
import { metropolisWeights } from '../../../../../src/protocols/papers/topology/metropolis-weights.ts'

/** By position; undefined for attackers. */
export type Models = readonly (Float32Array | undefined)[]

/** An honest peer as the attackers see it. */
export interface Victim {
  readonly own: Float32Array
  /** Its honest neighbours. */
  readonly honest: readonly { readonly weight: number; readonly model: Float32Array }[]
  /** Total weight of the attackers among its neighbours. */
  readonly actualWeight: number
}

/** Returns models that all attackers could send to a victim, or undefined for silence. The worst of them is used. */
export type Forgeries = (victim: Victim) => readonly (Float32Array | undefined)[]

export interface Exchange {
  readonly graph: Topology
  readonly clipFactors: ClipFactors
  /** Declared number of attackers among the neighbours of a peer. */
  readonly declared: number
  readonly forgeries: Forgeries
}

/** Returns the models after one exchange. Each victim receives the forgery that moves it farthest from the honest mean. */
export function exchangeOnce(models: Models, { graph, clipFactors, declared, forgeries }: Exchange): Models {
  const center = meanOf(models)
  const nodes = metropolisWeights(graph)
  return models.map((own, i) => {
    const node = nodes[i]
    if (own === undefined || node === undefined) return undefined
    const honest = node.neighbours.flatMap(({ neighbour, weight }) => {
      const model = models[neighbour]
      return model === undefined ? [] : [{ weight, model }]
    })
    const attackerWeights = node.neighbours.flatMap(({ neighbour, weight }) =>
      models[neighbour] === undefined ? [weight] : [],
    )
    const actualWeight = attackerWeights.reduce((sum, weight) => sum + weight, 0)
    const attackerWeight = maxAttackerWeight(node, declared)
    const outcomes = forgeries({ own, honest, actualWeight }).map((forgery) => {
      const forged =
        forgery === undefined ? [] : attackerWeights.map((weight) => ({ weight, model: forgery }))
      const received = [{ weight: node.own, model: own }, ...honest, ...forged]
      const weights = Float64Array.from(received, ({ weight }) => weight)
      const rule = createClippingRule('clipping', clipFactors, { weights, attackerWeight })
      return rule.aggregate(
        received.map(({ model }) => model),
        0,
        { own: 0 },
      )
    })
    return outcomes.reduce((worst, one) =>
      squaredDistance(one, center) > squaredDistance(worst, center) ? one : worst,
    )
  })
}

/** Dissensus: pulls the victim away from its honest neighbours, epsilon times as strongly as they pull it towards them. */
export function dissensus(epsilon: number): Forgeries {
  return ({ own, honest, actualWeight }) => [
    own.map((x, k) => {
      const pull = honest.reduce((sum, { weight, model }) => sum + weight * ((model[k] ?? 0) - x), 0)
      return actualWeight === 0 ? x : x - (epsilon * pull) / actualWeight
    }),
  ]
}

export function meanOf(models: Models): Float64Array {
  const honest = models.filter((model) => model !== undefined)
  return Float64Array.from(
    honest[0] ?? [],
    (_, k) => honest.reduce((sum, x) => sum + (x[k] ?? 0), 0) / honest.length,
  )
}

/** Mean squared distance of the honest models from `center`. */
export function variance(models: Models, center: Float64Array): number {
  const honest = models.filter((model) => model !== undefined)
  return honest.reduce((sum, model) => sum + squaredDistance(model, center), 0) / honest.length
}

export function squaredDistance(a: ArrayLike<number>, b: ArrayLike<number>): number {
  return Array.from(a).reduce((sum, x, k) => sum + (x - (b[k] ?? 0)) ** 2, 0)
}

/** The undirected graph with these edges. */
export function graphFromEdges(size: number, edges: readonly (readonly [number, number])[]): Topology {
  const neighbours = Array.from({ length: size }, () => new Set<number>())
  for (const [i, j] of edges) {
    neighbours[i]?.add(j)
    neighbours[j]?.add(i)
  }
  return neighbours.map((set) => [...set].sort((a, b) => a - b))
}
