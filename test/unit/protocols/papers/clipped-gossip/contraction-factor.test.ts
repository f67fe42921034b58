/** The proven contraction factor against the worst attacks, and dissensus on sparse graphs. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  type ClipFactors,
  clippedGossipFactors,
  csPlusFactors,
  gtsFactors,
} from '../../../../../src/protocols/papers/clipped-gossip/clipping.ts'
import {
  clippedGossipError,
  computeSpectrum,
  contractionFactor,
  csPlusError,
  type ErrorBound,
  gtsError,
  type WeightBounds,
} from '../../../../../src/protocols/papers/clipped-gossip/contraction-factor.ts'
import { createGraph, type Topology } from '../../../../../src/protocols/papers/topology/graph.ts'
import { metropolisWeights } from '../../../../../src/protocols/papers/topology/metropolis-weights.ts'
import { type Random, seededRandom } from '../../../../../src/util/prng.ts'
import {
  dissensus,
  type Exchange,
  exchangeOnce,
  type Forgeries,
  graphFromEdges,
  type Models,
  meanOf,
  variance,
} from './neighbourhoods.ts'

const variants: readonly (readonly [string, ClipFactors, ErrorBound])[] = [
  ['CS+', csPlusFactors, csPlusError],
  ['GTS', gtsFactors, gtsError],
  ['ClippedGossip', clippedGossipFactors, clippedGossipError],
]

const equalWeights = (attackers: number, degree: number): WeightBounds => ({
  attackers: attackers / (degree + 1),
  heaviest: 1 / (degree + 1),
  areEqual: true,
})

test('the eigenvalues of a ring and of the complete graph match their closed forms', () => {
  for (const n of [5, 8, 13]) {
    const mu = (k: number) => (2 - 2 * Math.cos((2 * Math.PI * k) / n)) / 3
    const { min, max } = computeSpectrum(metropolisWeights(createGraph('ring', n)))
    assert.ok(Math.abs(min - mu(1)) < 1e-9 && Math.abs(max - mu(Math.floor(n / 2))) < 1e-9)
    const complete = computeSpectrum(metropolisWeights(createGraph('complete', n)))
    assert.ok(Math.abs(complete.min - 1) < 1e-9 && Math.abs(complete.max - 1) < 1e-9)
  }
})

test('on the complete graph the factor is below 1 from n = 5f+1 for CS+, 9f+1 for GTS and 12f to 16f for ClippedGossip', () => {
  const minMembers = (f: number, errorBound: ErrorBound) => {
    let n = 2 * f + 1
    while (contractionFactor({ min: 1, max: 1 }, equalWeights(f, n - 1), errorBound) >= 1) n += 1
    return n
  }
  for (let f = 1; f <= 5; f++) {
    assert.equal(minMembers(f, csPlusError), 5 * f + 1)
    assert.equal(minMembers(f, gtsError), 9 * f + 1)
    const n = minMembers(f, clippedGossipError)
    assert.ok(n >= 12 * f && n <= 16 * f, `${n}`)
  }
})

test('on random graphs of 40 with one attacker per neighbourhood, CS+ is proven from degree 12 but not for sparse graphs', () => {
  const factor = (degree: number, errorBound: ErrorBound) =>
    contractionFactor(
      computeSpectrum(metropolisWeights(createGraph('random', 40, { degree }))),
      equalWeights(1, degree),
      errorBound,
    )
  assert.ok(factor(12, csPlusError) < 1)
  assert.ok(factor(8, csPlusError) > 1)
  assert.equal(factor(4, csPlusError), Number.POSITIVE_INFINITY)
  assert.ok(factor(20, gtsError) < 1)
})

test('the smallest proven degrees are those in src/protocols/papers/clipped-gossip/README.md', () => {
  for (const [n, errorBound, smallest] of [
    [40, csPlusError, 12],
    [40, gtsError, 19],
    [40, clippedGossipError, 26],
    [100, csPlusError, 14],
    [100, gtsError, 21],
    [100, clippedGossipError, 31],
  ] as const) {
    const isProven = (degree: number) => {
      const spectrum = computeSpectrum(metropolisWeights(createGraph('random', n, { degree })))
      return contractionFactor(spectrum, equalWeights(1, degree), errorBound) < 1
    }
    assert.deepEqual([smallest - 1, smallest].map(isProven), [false, true], `${smallest} of ${n}`)
  }
})

/** Draws as many attackers as possible so that no honest peer has more than `max` of them as neighbours. */
function drawAttackers(graph: Topology, max: number, random: Random): ReadonlySet<number> {
  const attackers = new Set<number>()
  for (let tries = 0; tries < 3 * graph.length; tries++) {
    const next = new Set(attackers).add(random.below(graph.length))
    const isAllowed = graph.every(
      (neighbours, i) => next.has(i) || neighbours.filter((j) => next.has(j)).length <= max,
    )
    if (isAllowed && next.size < graph.length / 3) attackers.add([...next].at(-1) ?? 0)
  }
  return attackers
}

/** Silence, dissensus, and in one dimension steps of all relevant sizes in both directions. */
const worstForgeries: Forgeries = (victim) => {
  const { own, honest } = victim
  const distances = honest.map(({ model }) => Math.hypot(...model.map((x, k) => x - (own[k] ?? 0))))
  const steps = [...distances.flatMap((d) => [d * 0.999, d]), 100].flatMap((d) => [d, -d])
  const shifted = own.length === 1 ? steps.map((step) => own.map((x) => x + step)) : []
  return [undefined, ...dissensus(1.5)(victim), ...dissensus(10)(victim), ...shifted]
}

test('no attack exceeds the proven factor', () => {
  for (let seed = 1; seed <= 32; seed++) {
    const random = seededRandom(seed, 'mixing')
    const n = 12 + random.below(14)
    const degree = 6 + random.below(n - 7)
    const graph = createGraph(seed % 4 === 0 ? 'complete' : 'random', n, { degree, seed })
    const declared = 1 + random.below(2)
    const attackers = drawAttackers(graph, declared, random)
    const d = 1 + random.below(2)
    const place = () =>
      Float32Array.from({ length: d }, () => (random.below(2) === 0 ? 1 : -1) + random.normal())
    const models: Models = graph.map((_, i) => (attackers.has(i) ? undefined : place()))
    const nodes = metropolisWeights(graph)
    const weights = nodes.flatMap(({ own, neighbours }) => [own, ...neighbours.map(({ weight }) => weight)])
    const heaviest = Math.max(...weights)
    // An upper bound on the weight of `declared` neighbours.
    const bounds = {
      attackers: declared * heaviest,
      heaviest,
      areEqual: heaviest - Math.min(...weights) < 1e-9,
    }
    const before = variance(models, meanOf(models))
    for (const [name, clipFactors, errorBound] of variants) {
      const factor = contractionFactor(computeSpectrum(nodes), bounds, errorBound)
      const after = exchangeOnce(models, { graph, clipFactors, declared, forgeries: worstForgeries })
      const left = Math.sqrt(variance(after, meanOf(models)) / before)
      assert.ok(left <= factor + 1e-6, `fixed seed ${seed}: ${name} has ${left}, proven is ${factor}`)
    }
  }
})

/** Returns the spread of the honest models after `rounds` exchanges, relative to before. */
function relativeSpread(initial: Models, rounds: number, exchange: Exchange): number {
  let models = initial
  for (let round = 0; round < rounds; round++) models = exchangeOnce(models, exchange)
  return Math.sqrt(variance(models, meanOf(models)) / variance(initial, meanOf(initial)))
}

/** Two cliques of five peers, an honest peer that connects them, and an attacker that is everybody's neighbour. */
function twoCliques(): { readonly graph: Topology; readonly models: Models } {
  const pairs = (members: readonly number[]) =>
    members.flatMap((i) => members.filter((j) => j < i).map((j) => [i, j] as const))
  const [left, right, joint, attacker] = [[0, 1, 2, 3, 4], [5, 6, 7, 8, 9], 10, 11]
  const honest = [...left, ...right, joint]
  const edges = [
    ...pairs(left),
    ...pairs(right),
    [joint, 0],
    [joint, 5],
    ...honest.map((i) => [i, attacker] as const),
  ]
  const random = seededRandom(1, 'cliques')
  const centerOf = (i: number) => (left.includes(i) ? -1 : right.includes(i) ? 1 : 0)
  const models = honest.map((i) =>
    Float32Array.from({ length: 3 }, () => centerOf(i) + 0.2 * random.normal()),
  )
  return {
    graph: graphFromEdges(12, edges as readonly (readonly [number, number])[]),
    models: [...models, undefined],
  }
}

test('two connected cliques under dissensus: plain averaging stalls or diverges, and with clipping the cliques stay apart', () => {
  const { graph, models } = twoCliques()
  const plain = (epsilon: number) =>
    relativeSpread(models, 20, {
      graph,
      clipFactors: csPlusFactors,
      declared: 0,
      forgeries: dissensus(epsilon),
    })
  assert.ok(Math.abs(plain(1) - 1) < 1e-5)
  assert.ok(plain(1.5) > 100)
  for (const [name, clipFactors] of variants)
    for (const epsilon of [1, 1.5, 3]) {
      const left = relativeSpread(models, 100, {
        graph,
        clipFactors,
        declared: 1,
        forgeries: dissensus(epsilon),
      })
      assert.ok(left > 0.9 && left < 1.05, `${name}, epsilon = ${epsilon}: ${left}`)
    }
})

test('two connected cliques with a silent attacker: plain averaging merges them, clipping does not', () => {
  const { graph, models } = twoCliques()
  const silence: Forgeries = () => [undefined]
  assert.ok(
    relativeSpread(models, 100, { graph, clipFactors: csPlusFactors, declared: 0, forgeries: silence }) < 0.1,
  )
  for (const [name, clipFactors] of variants) {
    const left = relativeSpread(models, 100, { graph, clipFactors, declared: 1, forgeries: silence })
    assert.ok(left > 0.9 && left < 1.05, `${name}: ${left}`)
  }
})

test('on sparse random graphs honest models converge although every peer has a neighbour that sends dissensus', () => {
  for (let seed = 1; seed <= 10; seed++) {
    const honest = 20
    const random = seededRandom(seed, 'sparse')
    const edges = createGraph('random', honest, { degree: 6, seed }).flatMap((neighbours, i) =>
      neighbours.map((j) => [i, j] as const),
    )
    const graph = graphFromEdges(honest + 1, [
      ...edges,
      ...Array.from({ length: honest }, (_, i) => [i, honest] as const),
    ])
    const models: Models = graph.map((_, i) =>
      i === honest ? undefined : Float32Array.from({ length: 3 }, () => random.normal()),
    )
    const plain = { graph, clipFactors: csPlusFactors, declared: 0, forgeries: dissensus(1.5) }
    assert.ok(relativeSpread(models, 20, plain) > 100, `fixed seed ${seed}`)
    for (const [name, clipFactors] of variants) {
      const left = relativeSpread(models, 20, { ...plain, clipFactors, declared: 1 })
      assert.ok(left < 0.1, `fixed seed ${seed}: ${name} has ${left}`)
    }
  }
})

test('with more attackers in a neighbourhood than declared, each variant fails', () => {
  const graph = createGraph('complete', 13)
  const random = seededRandom(1, 'too many')
  for (const [name, clipFactors] of variants)
    for (const [count, holds] of [
      [1, true],
      [3, false],
    ] as const) {
      const models: Models = graph.map((_, i) =>
        i < count ? undefined : Float32Array.from({ length: 2 }, () => random.normal()),
      )
      const farAway: Forgeries = ({ own }) => [own.map((x) => x + 1000)]
      const after = exchangeOnce(models, { graph, clipFactors, declared: 1, forgeries: farAway })
      const moved = Math.hypot(...meanOf(after).map((x, k) => x - (meanOf(models)[k] ?? 0)))
      assert.equal(moved < 1, holds, `${name}, ${count} attackers: ${moved}`)
    }
})
