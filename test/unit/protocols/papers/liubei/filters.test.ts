/** LiuBei's models filter and Lipschitz filter without a network, and why rejected coefficients are kept. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  applyFilters,
  type FilterOptions,
  LipschitzFilter,
  type LocalStep,
  maxModelDistance,
} from '../../../../../src/protocols/papers/liubei/filters.ts'
import { seededRandom } from '../../../../../src/util/prng.ts'
import { seeded, seedsUpTo } from '../../../lab/simulator/seeded.ts'

test('the models filter accepts (3T+2)(n-f)/(4f) + 2((t-1) mod T) lengths of the first step after an exchange among servers', () => {
  // With T = 10, n = 7 and f = 2: 32 * 5 / 8 = 20.
  const sizes = { n: 7, f: 2, gather: 10 }
  assert.equal(maxModelDistance(1, sizes), 20)
  assert.equal(maxModelDistance(10, sizes), 38)
  assert.equal(maxModelDistance(11, sizes), 20)
  // The paper's experiments have T = 1, n = 20 and f = 8: 5 * 12 / 32.
  assert.equal(maxModelDistance(5, { n: 20, f: 8, gather: 1 }), 1.875)
})

test('with f = 0 the models filter passes everything', () => {
  assert.equal(maxModelDistance(7, { n: 7, f: 0, gather: 10 }), Number.POSITIVE_INFINITY)
})

test('the Lipschitz filter uses the (servers - f_s) / servers quantile, once it has a coefficient for each server', () => {
  const filter = new LipschitzFilter({ servers: 4, serverF: 1, window: 8 })
  for (const k of [3, 1, 4, 2]) {
    assert.equal(filter.accepts(1e9), true, 'cold')
    filter.keep(k)
  }
  assert.equal(filter.bound, 3)
  assert.deepEqual([filter.accepts(3), filter.accepts(3.1)], [true, false])
  // 3/4 of 5 is 3.75, so the fourth value is the quantile.
  filter.keep(9)
  assert.equal(filter.bound, 4)
})

test('the Lipschitz filter forgets coefficients beyond its window', () => {
  const filter = new LipschitzFilter({ servers: 4, serverF: 1, window: 4 })
  for (const k of [100, 100, 100, 100, 1, 2, 3]) filter.keep(k)
  assert.equal(filter.bound, 3)
  filter.keep(4)
  assert.equal(filter.bound, 3)
})

test('an infinite coefficient does not break the Lipschitz filter', () => {
  const filter = new LipschitzFilter({ servers: 4, serverF: 1, window: 8 })
  for (const k of [1, Number.POSITIVE_INFINITY, 2, 3]) filter.keep(k)
  assert.equal(filter.bound, 3)
  assert.equal(filter.accepts(Number.POSITIVE_INFINITY), false)
})

/** Returns how many coefficients are drawn a step until one is accepted, over 400 steps with independent draws. */
function pullsAStep(seed: number, keeps: 'all' | 'accepted'): number {
  const filter = new LipschitzFilter({ servers: 4, serverF: 1, window: 100 })
  const random = seededRandom(seed, 'coefficients')
  const steps = 400
  let pulls = 0
  for (let step = 0; step < steps; step++)
    for (let isTaken = false; !isTaken; pulls++) {
      const k = Math.exp(random.normal())
      isTaken = filter.accepts(k)
      if (keeps === 'all' || isTaken) filter.keep(k)
    }
  return pulls / steps
}

// For these seeds 1.33 to 1.37, and 4.7 to 25. Over 1,000 steps: 1.34 to 1.36, and more than 120.
seeded(
  'four servers take 4/3 requests a step; keeping only accepted coefficients takes ever more',
  ({ seed }) => {
    const [all, accepted] = [pullsAStep(seed, 'all'), pullsAStep(seed, 'accepted')]
    assert.ok(all > 1.2 && all < 1.5, `${all}`)
    assert.ok(accepted > 3 * all, `${accepted}`)
  },
  { seeds: seedsUpTo(10) },
)

/** The worker's last step had length 1 along the first coordinate, from 0, where its gradient was -1. */
const own: LocalStep = {
  step: 2,
  gradient: Float32Array.of(-1, 0),
  guess: Float32Array.of(1, 0),
  stepLength: 1,
  referenceLength: 1,
}

function options(filters: FilterOptions['filters'], gradient: Float32Array): FilterOptions {
  const lipschitz = new LipschitzFilter({ servers: 4, serverF: 1, window: 8 })
  for (const k of [1, 1, 1, 5]) lipschitz.keep(k)
  return { n: 7, f: 2, gather: 10, filters, lipschitz, gradientAt: async () => gradient }
}

test('the models filter rejects before a gradient is computed, the Lipschitz filter after', async () => {
  // The model is within 20 + 2 of the guess, and the gradient changes by exactly the quantile, 1.
  const [near, far] = [Float32Array.of(20, 0), Float32Array.of(24, 0)]
  const [gentle, steep] = [Float32Array.of(0, 0), Float32Array.of(0.5, 0)]
  assert.deepEqual(await applyFilters(near, own, options('both', gentle)), { gradient: gentle })
  assert.deepEqual(await applyFilters(far, own, options('both', gentle)), { rejection: 'too far' })
  assert.deepEqual(await applyFilters(near, own, options('both', steep)), {
    gradient: steep,
    rejection: 'too steep',
  })
  assert.deepEqual(await applyFilters(far, own, options('lipschitz', gentle)), { gradient: gentle })
  assert.deepEqual(await applyFilters(near, own, options('models', steep)), { gradient: steep })
  assert.deepEqual(await applyFilters(far, own, options('none', steep)), { gradient: steep })
})

test('a model with a gradient that is not finite never passes', async () => {
  const gradient = Float32Array.of(Number.NaN, 0)
  const near = Float32Array.of(1, 0)
  for (const filters of ['both', 'models', 'lipschitz', 'none'] as const)
    assert.equal((await applyFilters(near, own, options(filters, gradient))).rejection, 'too steep')
})

test('a gradient that is not finite is rejected even before the Lipschitz filter has a bound', async () => {
  const lipschitz = new LipschitzFilter({ servers: 4, serverF: 1, window: 8 })
  const cold = { ...options('lipschitz', Float32Array.of(Number.NaN, 0)), lipschitz }
  assert.equal((await applyFilters(Float32Array.of(1, 0), own, cold)).rejection, 'too steep')
})
