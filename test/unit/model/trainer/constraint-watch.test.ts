import assert from 'node:assert/strict'
import { test } from 'node:test'
import { modelError } from '../../../../src/model/errors.ts'
import { layoutOf } from '../../../../src/model/flatten.ts'
import { ConstraintWatch } from '../../../../src/model/trainer/constraint-watch.ts'
import { seededRandom } from '../../../../src/util/prng.ts'

type Change = (value: number, k: number) => number

const random = seededRandom(1, 'constraints')
const noisy = (value: number) => value + 0.01 * random.normal()

/** Returns the findings of six rounds, in which the script applies `train` and the swarm applies `aggregate`. */
function findings(
  first: Change,
  train: Change,
  aggregate: Change,
  { length = 2_000, fails = false } = {},
): string {
  const found: string[] = []
  const watch = new ConstraintWatch(layoutOf([{ name: 'w', shape: [length] }]), (all) =>
    found.push(...all.map(({ lost }) => lost)),
  )
  let model = new Float32Array(length).map(first)
  for (let round = 0; round < 6; round++) {
    watch.receive(model)
    const trained = model.map(train)
    for (let from = 0; from < length; from += 701) watch.send(from, trained.subarray(from, from + 701))
    model = trained.map(aggregate)
  }
  watch.receive(model)
  if (fails) watch.fail()
  return found.join()
}

test('lost zeros, signs and bounds are each reported once, and only if they are lost', () => {
  const scripts: Record<string, [Change, Change]> = {
    zeros: [noisy, (w, k) => (k % 2 ? 0 : w)],
    signs: [() => random.uniform() ** 4, (w) => 0.9 * w],
    bounds: [noisy, (w) => Math.max(-0.01, Math.min(0.01, w))],
  }
  for (const [lost, [first, train]] of Object.entries(scripts))
    assert.deepEqual([findings(first, train, noisy), findings(first, train, (w) => w)], [lost, ''])
})

test('negative signs and a floor are watched too', () => {
  assert.equal(
    findings(
      () => -(random.uniform() ** 4),
      (w) => 0.9 * w,
      noisy,
    ),
    'signs',
  )
  assert.equal(
    findings(
      () => random.uniform(),
      (w) => Math.max(0.5, w),
      noisy,
    ),
    'bounds',
  )
})

test('the advice covers many layers by a pattern', () => {
  const tensors = Array.from({ length: 20 }, (_, i) => ({ name: `layers.${i}.weight`, lost: 'zeros' }))
  const { message } = modelError({ code: 'MODEL_TRAINER_LOST_CONSTRAINT', tensors, endangered: ['scale'] })
  assert.ok(message.includes("['layers.*.weight', 'scale']"), message)
})

test('a tensor whose signs all flip at once is reported', () => {
  assert.equal(
    findings(
      () => 1,
      (w) => w / 2,
      (w) => w - 1,
    ),
    'signs',
  )
})

test('a positive value that is rounded to 0 has lost its sign', () => {
  assert.equal(
    findings(
      () => 0,
      (w) => w + random.uniform(),
      Math.round,
    ),
    'signs',
  )
})

test('one negative value counts if the script keeps repairing it, or fails', () => {
  const rounds: [Change, Change, Change] = [() => 1, Math.abs, (w, k) => (k === 1 ? -0.1 : w)]
  assert.equal(findings(...rounds), 'signs')
  assert.equal(findings(...rounds, { length: 2 }), '')
  assert.equal(findings(...rounds, { length: 2, fails: true }), 'signs')
})

test('a lost sign also names the non-negative tensors that come close to 0', (t) => {
  const onLost = t.mock.fn()
  const layout = layoutOf(['lost', 'close', 'gain'].map((name) => ({ name, shape: [16] })))
  const watch = new ConstraintWatch(layout, onLost)
  const model = new Float32Array(48).map((_, k) => (k % 16) + (k < 32 ? 0.1 : 100))
  watch.send(0, model)
  watch.receive(model.fill(-0.1, 0, 4))
  assert.deepEqual(onLost.mock.calls[0]?.arguments, [[{ name: 'lost', lost: 'signs' }], ['close']])
})

test('free weights raise no alarm', () => {
  const cases: Record<string, [Change, Change, Change]> = {
    'a dense layer': [noisy, noisy, noisy],
    'rows that only other sites train': [() => 0, (w, k) => (k < 100 ? noisy(w) : w), noisy],
    'a layer that only other sites train': [() => 0, (w) => w, noisy],
    'a site with one class': [() => 0, (w) => w + 0.001 * random.uniform(), noisy],
    'a gain that drifts below 0': [() => 1, noisy, (w, k) => (k === 1 ? w - 0.4 : w)],
  }
  for (const [name, rounds] of Object.entries(cases))
    assert.equal(findings(...rounds, { fails: true }), '', name)
})
