import assert from 'node:assert/strict'
import { test } from 'node:test'
import { wrapLearner } from '../../../../src/model/learner.ts'
import { withBudget } from '../../../../src/model/private/budget.ts'
import { Mechanism } from '../../../../src/model/private/mechanism.ts'
import { poissonSample, recordsOf } from '../../../../src/model/private/records.ts'
import { secureRandom } from '../../../../src/model/private/secure-random.ts'
import { quadraticLearner } from '../../../../src/model/quadratic-learner.ts'
import { withMomentum } from '../../../../src/model/training/momentum.ts'
import { seededRandom } from '../../../../src/util/prng.ts'

const settings = { sampling: 0.1, noise: 2, countNoise: 7, clip: 1 }
const simulated = { ...settings, randomFor: (purpose: string) => seededRandom(1, purpose) }
const mean = (values: ArrayLike<number>, of = (x: number) => x) =>
  Array.from(values).reduce((sum, x) => sum + of(x), 0) / values.length
const assertNear = (found: number, expected: number, tolerance: number) =>
  assert.ok(Math.abs(found - expected) < tolerance, `${found} is not ${expected} +- ${tolerance}`)

// These numbers cannot be seeded. Each tolerance is at least seven standard errors.
test('secure normal numbers have the moments of a standard normal, and two streams are unrelated', () => {
  const [one, other] = [secureRandom(), secureRandom()]
  const z = Float64Array.from({ length: 200_000 }, one.normal)
  assertNear(mean(z), 0, 0.016)
  assertNear(
    mean(z, (x) => x ** 2),
    1,
    0.023,
  )
  assertNear(
    mean(z, (x) => x ** 4),
    3,
    0.16,
  )
  assertNear(
    mean(z, (x) => x * other.normal()),
    0,
    0.016,
  )
  assert.equal(new Set(z).size, z.length)
})

test('the size of a batch is binomial', () => {
  const random = seededRandom(1)
  const sizes = Array.from({ length: 4000 }, () => poissonSample(recordsOf(100), 0.1, random).length)
  assertNear(mean(sizes), 10, 0.2)
  assertNear(
    mean(sizes, (size) => (size - 10) ** 2),
    9,
    0.8,
  )
})

test('a unit is sampled as often as a single record, with one of its samples', () => {
  const units = ['a', 'a', undefined, null, 'a', undefined]
  const records = recordsOf(units.length, (index) => units[index])
  const random = seededRandom(2)
  const batches = Array.from({ length: 6000 }, () => [...poissonSample(records, 0.3, random)])
  assert.ok(batches.every((batch) => batch.filter((index) => units[index] === 'a').length <= 1))
  for (const [index, share] of [0.1, 0.1, 0.3, 0, 0.1, 0.3].entries())
    assertNear(mean(batches.map((batch) => Number(batch.includes(index)))), share, 0.02)
})

test('counts have their noise, and a unit counts once', () => {
  const labels = Int32Array.from({ length: 40_000 }, (_, i) => Math.floor(i / 20))
  const records = recordsOf(labels.length, (index) => `${Math.floor(index / 4)}`)
  const { counts } = new Mechanism(simulated, { records, classes: { count: 2000, labels } })
  assertNear(mean(counts), 5, 0.5)
  assertNear(Math.sqrt(mean(counts, (count) => (count - 5) ** 2)), 7, 0.4)
})

test('offsets and the divisor follow from the stored counts, whatever the records are', async () => {
  const stored = { ...simulated, noise: 0, counts: [700, -3, 303] }
  const mechanism = new Mechanism(stored, { records: recordsOf(5) })
  assert.deepEqual(mechanism.offsets, Float32Array.of(0, Math.log(0.01), Math.log(303 / 700)))
  assert.deepEqual(await mechanism.gradient(async () => Float64Array.of(50)), Float32Array.of(0.5))
  assert.equal(new Mechanism({ ...stored, counts: [-9, 1, 0, 2] }, { records: recordsOf(0) }).size, 14)
})

test('an empty batch gets the whole noise in every coordinate', async () => {
  const mechanism = new Mechanism({ ...simulated, counts: [100] }, { records: recordsOf(0) })
  const gradient = await mechanism.gradient(async () => new Float64Array(20_000))
  assert.ok(gradient.every((x) => x !== 0))
  assertNear(Math.sqrt(mean(gradient, (x) => x * x)), 0.2, 0.004)
})

test('two real mechanisms with equal settings share neither counts nor batches', async () => {
  const draw = async () => {
    const mechanism = new Mechanism({ ...settings, heldOutKey: 'k' }, { records: recordsOf(1000) })
    let batch = ''
    await mechanism.gradient(async (indices) => {
      batch = indices.join()
      return new Float64Array(1)
    })
    return { batch, count: mechanism.size }
  }
  const [one, other] = [await draw(), await draw()]
  assert.notEqual(one.batch, other.batch)
  assert.notEqual(one.count, other.count)
})

function budgeted(charge: (events: string[]) => Promise<boolean>) {
  const events: string[] = []
  const schedule = { kind: 'constant', rate: 0.1 } as const
  const plain = withMomentum(
    quadraticLearner({ center: Float32Array.of(1), schedule, weightDecay: 0.5 }),
    0.6,
  )
  const watched = wrapLearner(plain, {
    gradient: (options) => {
      events.push('gradient')
      return plain.gradient(options)
    },
  })
  return { events, learner: withBudget(watched, { steps: 2, charge: () => charge(events) }) }
}

test('gradients are paid for beforehand, and a spent budget leaves the model as it is', async () => {
  const { events, learner } = budgeted(async (events) => events.push('charge') < 5)
  const models: number[] = []
  for (let step = 1; step <= 8; step++) {
    await learner.apply(await learner.gradient({ step }), step)
    models.push(...(await learner.parameters()))
  }
  assert.equal(events.join(' '), 'charge gradient gradient charge gradient gradient charge')
  assert.notEqual(models[2], models[3])
  assert.deepEqual(new Set(models.slice(3)), new Set([models[3]]))
})

test('a failed charge pays for nothing, and calls that overlap are all paid for', async () => {
  const { events, learner } = budgeted(async (events) => {
    if (events.push('charge') === 1) throw new Error('disk full')
    return true
  })
  await assert.rejects(learner.gradient({ step: 1 }), /disk full/)
  await Promise.all([1, 2, 3].map((step) => learner.gradient({ step })))
  assert.equal(events.filter((event) => event === 'charge').length, 3)
})
