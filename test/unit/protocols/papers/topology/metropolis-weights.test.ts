/** Metropolis weights are symmetric and doubly stochastic, and the spectral gap bounds how fast they mix. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  createGraph,
  type GraphKind,
  graphKinds,
} from '../../../../../src/protocols/papers/topology/graph.ts'
import {
  metropolisWeights,
  type NodeWeights,
} from '../../../../../src/protocols/papers/topology/metropolis-weights.ts'
import { seededRandom } from '../../../../../src/util/prng.ts'
import { spectralGap } from './spectral-gap.ts'

const close = (actual: number, expected: number, message?: string) =>
  assert.ok(Math.abs(actual - expected) < 1e-9, `${message ?? ''}: ${actual}, not ${expected}`)

const weightsOf = (kind: GraphKind, n: number) => metropolisWeights(createGraph(kind, n, { degree: 3 }))

/** One round of averaging. */
function average(weights: readonly NodeWeights[], x: readonly number[]): number[] {
  return weights.map(({ own, neighbours }, i) =>
    neighbours.reduce((sum, { neighbour, weight }) => sum + weight * (x[neighbour] ?? 0), own * (x[i] ?? 0)),
  )
}

const meanOf = (x: readonly number[]) => x.reduce((sum, value) => sum + value, 0) / x.length
const spreadOf = (x: readonly number[]) => Math.hypot(...x.map((value) => value - meanOf(x)))

test('weights are symmetric and positive, and those of each position sum to 1', () => {
  for (const kind of graphKinds)
    for (const n of [1, 2, 3, 8, 15]) {
      const weights = weightsOf(kind, n)
      for (const [i, { own, neighbours }] of weights.entries()) {
        const name = `${kind}, n = ${n}, position ${i}`
        close(
          neighbours.reduce((sum, { weight }) => sum + weight, own),
          1,
          name,
        )
        assert.ok(own >= 1 / (1 + neighbours.length) - 1e-12, name)
        for (const { neighbour, weight } of neighbours) {
          assert.ok(weight > 0, name)
          assert.equal(weights[neighbour]?.neighbours.find((other) => other.neighbour === i)?.weight, weight)
        }
      }
    }
})

test('in a star all weights follow from the degree of its centre', () => {
  const [centre, leaf] = metropolisWeights([[1, 2, 3], [0], [0], [0]])
  close(centre?.own ?? 0, 1 / 4)
  assert.deepEqual(leaf, { own: 3 / 4, neighbours: [{ neighbour: 0, weight: 1 / 4 }] })
})

test('averaging keeps the mean and reduces the distance to it by at least the spectral gap', () => {
  for (const kind of graphKinds)
    for (let seed = 1; seed <= 20; seed++) {
      const n = 6 + (seed % 9)
      const weights = weightsOf(kind, n)
      const random = seededRandom(seed, 'start')
      const before = Array.from({ length: n }, () => random.normal())
      const after = average(weights, before)
      close(meanOf(after), meanOf(before), `fixed seed ${seed}`)
      const bound = (1 - spectralGap(weights)) * spreadOf(before)
      assert.ok(
        spreadOf(after) <= bound + 1e-9,
        `fixed seed ${seed}: ${kind}, ${spreadOf(after)} of ${bound}`,
      )
    }
})

test('the spectral gaps of the complete graph and of rings match their closed forms', () => {
  close(spectralGap(weightsOf('complete', 7)), 1, 'W = 1/n: one round gives everybody the mean')
  // W is circulant with 1/3 on three diagonals: its eigenvalues are 1/3 + 2/3 cos(2 pi k/n).
  for (const n of [5, 8, 20])
    close(spectralGap(weightsOf('ring', n)), (2 / 3) * (1 - Math.cos((2 * Math.PI) / n)), `ring of ${n}`)
})
