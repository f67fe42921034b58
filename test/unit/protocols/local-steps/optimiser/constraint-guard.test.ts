import assert from 'node:assert/strict'
import { test } from 'node:test'
import { layoutOf } from '../../../../../src/model/flatten.ts'
import { MemberOptimiser } from '../../../../../src/protocols/local-steps/optimiser/member-optimiser.ts'
import { memoryStore } from '../../../../../src/protocols/local-steps/round-store.ts'
import { parseServerOptimiser } from '../../../../../src/protocols/parse-optimiser.ts'
import { seededRandom } from '../../../../../src/util/prng.ts'

const steps = 12

interface Case {
  readonly name?: string
  readonly f?: number
  readonly first: readonly number[]
  readonly shape?: readonly number[]
  /** The rule's result for the value `w` at the position `k`. */
  train(w: number, k: number, step: number): number
}

/** Returns the tensor after each round. A free tensor precedes it, which must always get the optimiser. */
async function run(
  { name = 'tensor', first, shape = [first.length], f = 1, train }: Case,
  isGuarded: boolean,
) {
  const layout = layoutOf([
    { name: 'free', shape: [2] },
    { name, shape },
  ])
  let model: Float32Array = Float32Array.from([-1, 1, ...first])
  const optimiser = new MemberOptimiser(
    memoryStore(model.length, { bits: 4, isExact: model.length <= 10_000 }),
    { trainedNormOf: () => 0 },
    {
      serverOptimiser: parseServerOptimiser('nesterov'),
      steps,
      f,
      layout,
      ...(isGuarded && { buffers: 0 }),
    },
  )
  const rounds: number[][] = []
  for (let step = 1; step <= steps; step++) {
    const aggregate = model.map((w, k) => (k < 2 ? 1.1 * w : train(w, k - 2, step)))
    model = await optimiser.apply(step, { before: model, received: [] }, aggregate)
    rounds.push([...model.subarray(2)])
  }
  return { rounds, free: model[0] }
}

const constrained: Record<string, Case & { holds(values: number[], round: number): boolean }> = {
  'a variance stays positive': {
    name: 'bias_variance',
    first: [1],
    train: (w) => Math.sqrt(0.001 * Math.abs(w)),
    holds: ([variance = 0]) => variance > 0.0005,
  },
  'a large factor stays non-negative in its last block': {
    name: 'b',
    shape: [100, 700],
    first: new Array(70_000).fill(2),
    train: (w, k) => (k === 69_999 ? w / 10 : w),
    holds: (values) => values.every((w) => w >= 0),
  },
  'probabilities stay below 1': {
    first: [0.5, 0.4],
    train: (w) => 0.999 - (0.999 - w) / 10,
    holds: (values) => values.every((w) => w < 1),
  },
  'log-probabilities stay negative': {
    first: [-3, -2],
    train: (w) => w / 10,
    holds: (values) => values.every((w) => w < 0),
  },
  'clipped weights keep their bound': {
    first: [0.4, 0.1, -0.4, -0.3],
    train: (w, k) => (k === 2 ? w : Math.min(0.5, w + 0.15)),
    holds: (values) => values.every((w) => w <= 0.500001),
  },
  'pruned weights stay 0': {
    first: [0.3, -2, 1],
    train: (w, k, step) => (k === 0 && step > 9 ? 0 : w + 0.01),
    holds: ([pruned], round) => round < 9 || pruned === 0,
  },
  'shares keep their sum if f is 0': {
    f: 0,
    first: [0.3, 0.3, 0.4],
    train: (w, k) => w / 10 + (k === 0 ? 0 : 0.45),
    holds: ([a = 0, b = 0, c = 0]) => a > 0 && Math.abs(a + b + c - 1) < 1e-6,
  },
  'a rising correlation stays below 1': {
    first: [2, -0.1, -0.1, 8],
    shape: [2, 2],
    train: (w, k) => (k % 3 === 0 ? w : -3.99 + (w + 3.99) / 10),
    holds: ([a = 0, b = 0, c = 0, d = 0]) => b === c && a * d > b * c,
  },
  'a covariance matrix stays positive definite': {
    first: [1, -0.5, -0.5, 2],
    shape: [1, 2, 2],
    train: (w) => w / 10,
    holds: ([a = 0, b = 0, , d = 0]) => a > 0 && a * d > b * b,
  },
}

for (const [title, one] of Object.entries(constrained))
  test(`under server momentum, ${title}`, async () => {
    const [guarded, unguarded] = [await run(one, true), await run(one, false)]
    assert.deepEqual([guarded.rounds.every(one.holds), unguarded.rounds.every(one.holds)], [true, false])
    assert.equal(guarded.free, unguarded.free)
  })

test('the weights, gains and biases of an ordinary network keep all their bits', async () => {
  const noise = (k: number, step: number) => seededRandom(k, 'noise', step).normal()
  const train = (w: number, k: number, step: number) => w + 0.02 * noise(k, step)
  const cases: Case[] = [
    { first: Array.from({ length: 64 }, (_, k) => 0.1 * noise(k, 0)), shape: [8, 8], train },
    { first: new Array(16).fill(1), train },
    { name: 'head.bias', first: [0.25], train: (w) => w - 0.12 },
  ]
  for (const one of cases) assert.deepEqual(await run(one, true), await run(one, false))
})

/** Attackers shape the rule's result so that a free tensor looks constrained. Its last value trains honestly. */
const feigned: Record<string, Case> = {
  'a zero': {
    first: [0.01, -1, 2],
    train: (w, k, step) => (k === 0 ? 0.01 * (step % 2) : w + 0.02),
  },
  'a limit of 0': { first: [0.01, 2], train: (w, k) => (k === 0 ? w / 10 : w + 0.02) },
  'a limit of 0 in a quantised model': {
    first: [0.01, ...new Array(10_000).fill(2)],
    train: (w, k) => (k === 0 ? w / 10 : w + 0.02),
  },
  'a limit of 1': { first: [1, 1], train: (w, k, step) => (k === 0 ? 1 - 0.01 * (step % 2) : w - 0.01) },
  'a clipping bound': {
    first: [2, 2, -1],
    train: (w, k, step) => [2, 2 - 0.01 * (step % 2)][k] ?? w - 0.02,
  },
  'a covariance matrix': {
    first: [1, 0, 0, 1],
    shape: [2, 2],
    train: (w, k) => (k % 3 === 0 ? w + 0.02 : -0.01),
  },
  'a symmetric matrix': {
    first: [0, 0, 0, 0],
    shape: [2, 2],
    train: (w, k) => (k % 3 === 0 ? w + 0.01 : w - 0.02),
  },
}

for (const [title, one] of Object.entries(feigned))
  test(`attackers that feign ${title} leave the other values their optimiser`, async () => {
    const lastValues = async (isGuarded: boolean) =>
      (await run(one, isGuarded)).rounds.map((values) => values.at(-1))
    assert.deepEqual(await lastValues(true), await lastValues(false))
  })

test('attackers that hold a whole tensor at a limit get only the falling rate for their last push', async () => {
  const gains: Case = { first: [1, 1, 1], train: (w, _, step) => (step < steps ? w : 0.5) }
  const [guarded, unguarded] = [await run(gains, true), await run(gains, false)]
  assert.equal(guarded.rounds.at(-1)?.[0]?.toFixed(5), unguarded.rounds.at(-1)?.[0]?.toFixed(5))
})
