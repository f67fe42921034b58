/** Guarantees of the filters for any gradients from f attackers, without a network. */

import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  type AcceptedGradient,
  GradientFilters,
  LipschitzEstimates,
  type WorkerGradient,
} from '../../../../../src/protocols/papers/kardam/filters.ts'
import { permutation, type Random, seededRandom } from '../../../../../src/util/prng.ts'
import { seeded, seedsUpTo } from '../../../lab/simulator/seeded.ts'

const dimension = 3
const sizes = [
  { n: 4, f: 1, perUpdate: 1 },
  { n: 7, f: 2, perUpdate: 1 },
  { n: 9, f: 2, perUpdate: 3 },
  { n: 10, f: 3, perUpdate: 1 },
  { n: 6, f: 0, perUpdate: 4 },
] as const

interface Play {
  readonly n: number
  readonly f: number
  readonly perUpdate: number
  readonly random: Random
  /** Number of attackers' answers before each honest one. */
  readonly flood: number
  /** Whether attackers send nothing. */
  readonly isSilent?: boolean
  readonly updates: number
}

interface Update {
  readonly accepted: readonly AcceptedGradient[]
  /** Number of honest workers that had answered when the update was complete. */
  readonly honest: number
  readonly longestHonest: number
}

/**
 * Simulates updates in which the first f workers attack: they answer at any time with gradients of length 1e-6 to
 * 1e6. Honest workers answer once in each update, in random order. Their gradients are those of 0.5 ||theta||^2,
 * for some seeds with noise.
 */
function play({ n, f, perUpdate, random, flood, isSilent = false, updates }: Play): Update[] {
  const admission = new GradientFilters({ n, f, perUpdate })
  let model = new Float32Array(dimension).fill(1)
  let before: Float32Array | undefined
  const noise = random.below(2) * 0.3
  const done: Update[] = []
  for (let step = 1; step <= updates; step++) {
    admission.begin()
    const accepted: AcceptedGradient[] = []
    const say = (worker: number, gradient: Float32Array) => {
      if (admission.isFull) return
      accepted.push(
        ...admission.judge({ worker: `${worker}`, step, gradient, model }, { model, before }).accepted,
      )
    }
    const lie = () => {
      const length = 10 ** (12 * random.uniform() - 6)
      say(
        random.below(f),
        Float32Array.from({ length: dimension }, () => length * random.normal()),
      )
    }
    let longestHonest = 0
    let honest = 0
    for (const i of permutation(n - f, random)) {
      for (let k = 0; k < flood && f > 0 && !isSilent; k++) lie()
      if (admission.isFull) break
      const gradient = model.map((x) => x + noise * random.normal())
      longestHonest = Math.max(longestHonest, Math.hypot(...gradient))
      honest += 1
      say(f + i, gradient)
    }
    assert.ok(admission.isFull, `update ${step} has only ${accepted.length} gradients`)
    done.push({ accepted, honest, longestHonest })
    before = model
    // Attackers may move the model anywhere, but it must stay within the range of float32.
    model = model.map((x, k) => {
      const moved = accepted.reduce((sum, { gradient }) => sum - 0.1 * (gradient[k] ?? 0), x)
      return Math.max(-1e9, Math.min(1e9, moved))
    })
  }
  return done
}

seeded(
  'any 2f+1 consecutive accepted gradients come from different workers, even under a flood',
  ({ seed }) => {
    for (const size of sizes) {
      const random = seededRandom(seed, 'play', size.n)
      const workers = play({ ...size, random, flood: seed % 4, updates: 60 }).flatMap(({ accepted }) =>
        accepted.map(({ worker }) => worker),
      )
      const row = 2 * size.f + 1
      for (let i = 0; i + row <= workers.length; i++)
        assert.equal(new Set(workers.slice(i, i + row)).size, row, `n = ${size.n}, from ${i}`)
    }
  },
  { seeds: seedsUpTo(40) },
)

seeded(
  'an update is complete once n - f workers have answered',
  ({ seed }) => {
    for (const size of sizes) {
      const random = seededRandom(seed, 'silence', size.n)
      const updates = play({ ...size, random, flood: 0, isSilent: true, updates: 60 })
      assert.ok(updates.every(({ accepted }) => accepted.length === size.perUpdate))
    }
  },
  { seeds: seedsUpTo(40) },
)

seeded(
  'a gradient accepted by the fallback is no longer than an honest one',
  ({ seed }) => {
    for (const size of sizes) {
      const random = seededRandom(seed, 'length', size.n)
      for (const { accepted, longestHonest } of play({ ...size, random, flood: 2, updates: 60 }))
        for (const { isFallback, gradient } of accepted)
          if (isFallback)
            assert.ok(
              Math.hypot(...gradient) <= longestHonest * (1 + 1e-6),
              `${gradient} and ${longestHonest}`,
            )
    }
  },
  { seeds: seedsUpTo(40) },
)

test('a flooding attacker gets at most one of 2f+1 accepted gradients', () => {
  for (const { n, f } of [
    { n: 4, f: 1 },
    { n: 7, f: 2 },
    { n: 10, f: 3 },
  ]) {
    const admission = new GradientFilters({ n, f, perUpdate: 1 })
    const random = seededRandom(n, 'flood')
    const accepted: string[] = []
    let model = Float32Array.of(1)
    let before: Float32Array | undefined
    for (let turn = 0, step = 1; accepted.length < 52; turn++) {
      const isAttacker = turn % 5 !== 0
      const worker = isAttacker ? 'attacker' : `${1 + (Math.floor(turn / 5) % (n - 1))}`
      const gradient = Float32Array.of(isAttacker ? 50 : (model[0] ?? 0) + 0.1 * random.normal())
      const judged = admission.judge({ worker, step, gradient, model }, { model, before }).accepted
      if (judged.length === 0) continue
      accepted.push(...judged.map((one) => one.worker))
      ;[before, model] = [model, model.map((x) => x - 0.1 * (judged[0]?.gradient[0] ?? 0))]
      step += 1
      admission.begin()
    }
    const share = accepted.filter((worker) => worker === 'attacker').length
    assert.ok(share <= Math.ceil(accepted.length / (2 * f + 1)), `n = ${n}: ${share} of ${accepted.length}`)
  }
})

test('without a bound no gradient passes, and the fallback accepts the shortest', () => {
  const admission = new GradientFilters({ n: 4, f: 1, perUpdate: 1 })
  const model = Float32Array.of(0)
  const judge = (worker: string, gradient: number) =>
    admission.judge(
      { worker, step: 1, gradient: Float32Array.of(gradient), model },
      { model, before: undefined },
    )
  assert.deepEqual(judge('attacker', 1e30), { verdict: 'no-bound', accepted: [] })
  assert.deepEqual(judge('a', 2), { verdict: 'no-bound', accepted: [] })
  const { accepted } = judge('b', 1)
  assert.deepEqual(
    accepted.map(({ worker, isFallback, gradient }) => [worker, isFallback, gradient[0]]),
    [['b', true, 1]],
  )
})

/** Empirical Lipschitz coefficients, computed by hand, and a bound that attackers cannot raise. */

const answer = (worker: string, step: number, gradient: number, model: number): WorkerGradient => ({
  worker,
  step,
  gradient: Float32Array.of(gradient, 0),
  model: Float32Array.of(0, model),
})

/** Gives `worker` the coefficient `k`: its gradient changes by k while the model changes by 1. */
function grow(growth: LipschitzEstimates, worker: string, k: number): void {
  growth.add(answer(worker, 1, 0, 0))
  growth.add(answer(worker, 2, k, 1))
}

test('a coefficient is the change of the gradient divided by that of the model', () => {
  const growth = new LipschitzEstimates()
  growth.add(answer('a', 3, 1, 2))
  assert.equal(growth.bound(0), undefined)
  growth.add(answer('a', 7, 4, 4))
  assert.equal(growth.bound(0), 3 / 2)
})

test('two gradients at equal models give no coefficient', () => {
  const growth = new LipschitzEstimates()
  for (const step of [1, 1, 2]) growth.add(answer('a', step, step, 5))
  assert.equal(growth.bound(0), undefined)
})

test('the largest of the newest 26 coefficients counts', () => {
  const growth = new LipschitzEstimates()
  grow(growth, 'a', 100)
  for (let step = 3; step < 28; step++) growth.add(answer('a', step, 100, step - 1))
  assert.equal(growth.bound(0), 100)
  growth.add(answer('a', 28, 100, 27))
  assert.equal(growth.bound(0), 0)
})

test("in the paper's form, only the latest coefficient counts", () => {
  const growth = new LipschitzEstimates('latest')
  grow(growth, 'a', 100)
  growth.add(answer('a', 3, 103, 2))
  assert.equal(growth.bound(0), 3)
})

test('the bound drops the f largest coefficients, and needs more than f workers', () => {
  const growth = new LipschitzEstimates()
  for (const [worker, k] of [
    ['a', 5],
    ['b', 1],
    ['c', 3],
  ] as const)
    grow(growth, worker, k)
  assert.deepEqual(
    [0, 1, 2, 3].map((f) => growth.bound(f)),
    [5, 3, 1, undefined],
  )
})
