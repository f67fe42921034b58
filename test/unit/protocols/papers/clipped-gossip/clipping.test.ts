/** The three limits of clipped gossip: reference values, and the error bounds that the guard relies on. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseRule } from '../../../../../src/gar/pipeline.ts'
import {
  type ClipFactors,
  clippedGossipFactors,
  clippedGossipRadius,
  createClippingRule,
  csPlusFactors,
  csPlusRadius,
  gtsFactors,
  type NeighbourDistances,
} from '../../../../../src/protocols/papers/clipped-gossip/clipping.ts'
import {
  clippedGossipError,
  csPlusError,
  gtsError,
} from '../../../../../src/protocols/papers/clipped-gossip/contraction-factor.ts'
import { type Random, seededRandom } from '../../../../../src/util/prng.ts'

// Seven points, the last from an attacker. The expected values are from an independent computation.
const points = [
  [1, 1],
  [1.2, 0.9],
  [0.9, 1.1],
  [1.1, 1.2],
  [0.8, 0.9],
  [1, 0.8],
  [10, -10],
].map((point) => Float32Array.from(point))
const equalWeights = new Float64Array(7).fill(1 / 7)
const neighbourhood: NeighbourDistances = {
  weights: equalWeights,
  distances: Float64Array.from(points, (point) => Math.hypot(...point.map((x) => x - 1))),
  attackerWeight: 1 / 7,
}

const close = (actual: ArrayLike<number>, expected: readonly number[]) => {
  for (const [k, x] of expected.entries())
    assert.ok(Math.abs((actual[k] ?? Number.NaN) - x) < 1e-6, `${Array.from(actual)}`)
}
const aggregate = (clipFactors: ClipFactors, own = 0) =>
  createClippingRule('clipping', clipFactors, neighbourhood).aggregate(points, 0, { own })

test('ClippedGossip around the first of seven points has radius 0.4', () => {
  close([clippedGossipRadius(neighbourhood)], [0.4])
  close(aggregate(clippedGossipFactors), [1.036185, 0.941488])
})

test('CS+ around the first of seven points has the radius of the fifth nearest', () => {
  close([csPlusRadius(neighbourhood)], [Math.sqrt(0.05)])
  close(aggregate(csPlusFactors), [1.020228, 0.960991])
})

test('GTS with equal weights is nearest-neighbour averaging, with the weight of ignored members added to the own model', () => {
  const nearest = parseRule('monna').aggregate(points, 1, { own: 0 })
  close(nearest, [1, 0.983333])
  close(
    aggregate(gtsFactors),
    Array.from(nearest, (x) => (6 * x + 1) / 7),
  )
})

test('without attackers all three are the weighted mean', () => {
  const weights = Float64Array.of(0.4, 0.3, 0.2, 0.05, 0.05, 0, 0)
  for (const clipFactors of [clippedGossipFactors, csPlusFactors, gtsFactors]) {
    const rule = createClippingRule('clipping', clipFactors, { weights, attackerWeight: 0 })
    const mean = [0, 1].map((k) => points.reduce((sum, x, j) => sum + (weights[j] ?? 0) * (x[k] ?? 0), 0))
    close(rule.aggregate(points, 0, { own: 0 }), mean)
  }
})

test('a peer that is alone or has as many attackers as honest neighbours does not move under CS+', () => {
  assert.equal(
    csPlusRadius({ weights: Float64Array.of(1), distances: Float64Array.of(0), attackerWeight: 0 }),
    0,
  )
  const three = {
    weights: new Float64Array(3).fill(1 / 3),
    distances: Float64Array.of(0, 1, 2),
    attackerWeight: 1 / 3,
  }
  assert.equal(csPlusRadius(three), 0)
  assert.equal(clippedGossipRadius(three), 0)
  assert.deepEqual(gtsFactors(three), Float64Array.of(1, 1, 0))
})

test('if the cumulative weight jumps past its limit, CS+ uses the distance before the jump', () => {
  const weights = Float64Array.of(0.3, 0.4, 0.3)
  const jumping = { weights, distances: Float64Array.of(0, 1, 2), attackerWeight: 0.2 }
  // The limit is 1 - 2 * 0.2 = 0.6, and the peer and its nearest neighbour already weigh 0.7.
  assert.equal(csPlusRadius(jumping), 0)
  assert.equal(csPlusRadius({ ...jumping, attackerWeight: 0.15 }), 1)
})

test('rounding errors in sums of weights do not change the result', () => {
  for (const n of [3, 6, 7, 10, 49, 100]) {
    const weights = new Float64Array(n).fill(1 / n)
    const distances = Float64Array.from({ length: n }, (_, j) => j)
    for (let attackers = 0; 2 * attackers < n; attackers++) {
      const at = `n = ${n}, attackers = ${attackers}`
      const given = { weights, distances, attackerWeight: attackers / n }
      assert.equal(csPlusRadius(given), n - 2 * attackers - 1, at)
      assert.equal(
        gtsFactors(given).reduce((sum, c) => sum + c, 0),
        n - attackers,
        at,
      )
      if (attackers === 0) continue
      const squares = Array.from({ length: n - attackers - 1 }, (_, j) => j * j).reduce(
        (sum, x) => sum + x,
        0,
      )
      assert.ok(Math.abs(clippedGossipRadius(given) - Math.sqrt(squares / attackers)) < 1e-9, at)
    }
  }
})

/** A random neighbourhood in one dimension, given by the offsets from the own model. */
function drawNeighbourhood(random: Random) {
  const m = 3 + random.below(10)
  const isEqual = random.below(2) === 0
  const raw = Float64Array.from({ length: m }, () => (isEqual ? 1 : 0.2 + random.uniform()))
  const total = raw.reduce((sum, weight) => sum + weight, 0)
  const weights = raw.map((weight) => weight / total)
  const attackers = random.below(Math.ceil(m / 2))
  const offsets = Float64Array.from({ length: m }, (_, j) =>
    j === 0 ? 0 : random.normal() * 10 ** random.below(3),
  )
  return { weights, offsets, attackers, isEqual }
}

test('attackers cause no larger error than the bound of each variant', () => {
  for (let seed = 1; seed <= 3000; seed++) {
    const random = seededRandom(seed, 'shift')
    const { weights, offsets, attackers, isEqual } = drawNeighbourhood(random)
    // The last `attackers` members are attackers, and their actual weight is declared.
    const isAttacker = (j: number) => j >= weights.length - attackers
    const weightOf = (of: (j: number) => boolean) => weights.reduce((sum, w, j) => sum + (of(j) ? w : 0), 0)
    const attackerWeight = weightOf(isAttacker)
    const heaviest = Math.max(...weights)
    const bounds = { attackers: attackerWeight, heaviest, areEqual: isEqual }
    const honest = offsets.reduce((sum, x, j) => sum + (isAttacker(j) ? 0 : (weights[j] ?? 0) * x), 0)
    const spread = offsets.reduce((sum, x, j) => sum + (isAttacker(j) ? 0 : (weights[j] ?? 0) * x * x), 0)
    for (const [name, clipFactors, errorBound] of [
      ['CS+', csPlusFactors, csPlusError],
      ['GTS', gtsFactors, gtsError],
      ['ClippedGossip', clippedGossipFactors, clippedGossipError],
    ] as const) {
      const c = errorBound(bounds)
      const factors = clipFactors({ weights, distances: offsets.map(Math.abs), attackerWeight })
      const result = offsets.reduce((sum, x, j) => sum + (weights[j] ?? 0) * (factors[j] ?? 0) * x, 0)
      assert.ok((result - honest) ** 2 <= c * spread * (1 + 1e-9), `fixed seed ${seed}: ${name}`)
    }
  }
})
