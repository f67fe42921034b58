import assert from 'node:assert/strict'
import { test } from 'node:test'
import { quadraticLearner } from '../../../src/model/quadratic-learner.ts'
import { withMomentum, withMomentumAt, withStepMomentum } from '../../../src/model/training/momentum.ts'

const learnerAt = (center: number) =>
  quadraticLearner({ center: Float32Array.of(center), schedule: { kind: 'constant', rate: 0.5 } })

test('momentum applied to the step equals worker momentum at every member, if all gradients arrive', async () => {
  const members = [1, 2, 6].map((center) => withMomentum(learnerAt(center), 0.5))
  const plain = [1, 2, 6].map(learnerAt)
  const stepping = withStepMomentum(learnerAt(0), 0.5)
  const mean = (vectors: readonly Float32Array[]) =>
    Float32Array.of(vectors.reduce((sum, [x = 0]) => sum + x / vectors.length, 0))
  for (let step = 1; step <= 5; step++) {
    const own = mean(await Promise.all(members.map((one) => one.gradient({ step }))))
    for (const one of members) await one.apply(own, step)
    const drawn = mean(await Promise.all(plain.map((one) => one.gradient({ step }))))
    await stepping.apply(drawn, step)
    const model = await stepping.parameters()
    for (const one of plain) await one.load(model)
    const [theirs] = await Promise.all(members.map((one) => one.parameters()))
    assert.ok(Math.abs((model[0] ?? 0) - (theirs?.[0] ?? 1)) < 1e-6, `step ${step}`)
  }
})

test('with momentum at the step gradients have none; with worker momentum a server has none', async () => {
  const gradientsOf = async (place: 'worker' | 'step', isServer: boolean) => {
    const learner = withMomentumAt(place, learnerAt(8), { momentum: 0.5, isServer })
    const first = await learner.gradient({ step: 1 })
    return [first[0], (await learner.gradient({ step: 2 }))[0]]
  }
  assert.deepEqual(await gradientsOf('step', false), [-8, -8])
  assert.deepEqual(await gradientsOf('worker', false), [-4, -6])
  assert.deepEqual(await gradientsOf('worker', true), [-8, -8])
  const stepOf = async (place: 'worker' | 'step', isServer: boolean) => {
    const learner = withMomentumAt(place, learnerAt(8), { momentum: 0.5, isServer })
    await learner.apply(Float32Array.of(-8), 1)
    return (await learner.parameters())[0]
  }
  assert.equal(await stepOf('step', true), 2)
  assert.equal(await stepOf('worker', true), 4)
})

test('with momentum 0 the learner itself is returned', () => {
  const learner = learnerAt(1)
  assert.equal(withStepMomentum(learner, 0), learner)
})

test('a member that returns to a run starts its momentum with its first gradient', async () => {
  const learner = withMomentum(learnerAt(8), 0.9)
  assert.deepEqual(await learner.gradient({ step: 17 }), Float32Array.of(-8))
  assert.deepEqual(await learner.gradient({ step: 18 }), Float32Array.of(-8))
})

test('after a return, momentum is the mean of the new gradients until their weight has fallen to 1 - beta', async () => {
  const learner = withMomentum(learnerAt(0), 0.75)
  const sent: number[] = []
  for (const [i, gradient] of [12, 0, 0, 0, 0].entries()) {
    await learner.load(Float32Array.of(gradient))
    sent.push(...(await learner.gradient({ step: 17 + i })))
  }
  assert.deepEqual(sent, [12, 6, 4, 3, 2.25])
})

test('buffers get no momentum, wherever it is applied', async () => {
  for (const place of ['worker', 'step'] as const) {
    const plain = quadraticLearner({ center: Float32Array.of(8, 8), schedule: { kind: 'constant', rate: 1 } })
    const learner = withMomentumAt(place, plain, { momentum: 0.75, buffers: 1 })
    await learner.apply(await learner.gradient({ step: 1 }), 1)
    assert.deepEqual(await learner.parameters(), Float32Array.of(2, 8), place)
  }
})
