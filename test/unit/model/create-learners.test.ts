import assert from 'node:assert/strict'
import { test } from 'node:test'
import { createLearner } from '../../../src/model/create/create-learner.ts'
import { createLearners } from '../../../src/model/create/create-learners.ts'
import { startLearner } from '../../../src/model/thread/worker-learner.ts'
import { learnerSettings, trainingSettings } from '../../../src/settings/training.ts'

const members = 3
const options = {
  model: 'mlp',
  backend: 'wasm',
  seed: 2,
  batch: 16,
  schedule: { kind: 'constant', rate: 0.1 },
  momentum: 0.9,
} as const
const data = { source: 'mnist', split: { kind: 'dirichlet', alpha: 0.5 }, members } as const

test('learners that share a network and the data compute the bits of learners of their own, poisoned ones too', async () => {
  const poison = (position: number) => (position === 2 ? 'label-flip' : undefined)
  const together = await createLearners({ ...options, data, poison })
  assert.equal(together.length, members)
  for (const [index, shared] of together.entries()) {
    const alone = await createLearner({ ...options, data: { ...data, index, poison: poison(index) } })
    for (const step of [1, 2]) {
      const [a, b] = [await shared.gradient({ step }), await alone.gradient({ step })]
      assert.deepEqual(a, b)
      await Promise.all([shared.apply(a, step), alone.apply(b, step)])
    }
    assert.deepEqual(await shared.evaluate({ samples: 200 }), await alone.evaluate({ samples: 200 }))
  }
})

test('where momentum is at the step, alone and together, a gradient depends on model and draw alone', async () => {
  const [together] = await createLearners({ ...options, data, momentumAt: 'step' })
  const alone = await createLearner({ ...options, data: { ...data, index: 0 }, momentumAt: 'step' })
  for (const learner of [together, alone]) {
    assert.ok(learner)
    const first = await learner.gradient({ step: 1 })
    assert.deepEqual(await learner.gradient({ step: 1 }), first)
    await learner.apply(first, 1)
  }
  assert.deepEqual(await together?.parameters(), await alone.parameters())
})

test('what one member learns changes no other', async () => {
  const [first, second] = await createLearners({ ...options, data })
  assert.ok(first && second)
  const before = await second.parameters()
  await first.apply(await first.gradient({ step: 1 }), 1)
  assert.deepEqual(await second.parameters(), before)
  assert.notDeepEqual(await first.parameters(), before)
})

test('with balanced batches the loss leaves out the classes that a learner does not have', async () => {
  const split = { kind: 'dirichlet', alpha: 0.1 } as const
  for (const model of ['mlp', 'cnn'] as const) {
    const balanced = { ...options, model, batches: 'balanced' } as const
    const alone = await createLearner({ ...balanced, data: { ...data, split, index: 0 } })
    const [together] = await createLearners({ ...balanced, data: { ...data, split } })
    const gradient = await alone.gradient({ step: 1 })
    assert.deepEqual(await together?.gradient({ step: 1 }), gradient)
    // The last parameters are the biases of the ten classes.
    const isMoved = Array.from(gradient.slice(-10), (slope) => slope !== 0)
    const isOwn = alone.summary.histogram.map((samples) => samples >= 5)
    assert.ok(isOwn.includes(false))
    assert.deepEqual(isMoved, isOwn, model)
  }
})

test('training.softMask reaches simulated learners and those in a thread, on each CPU backend', async () => {
  const split = { kind: 'dirichlet', alpha: 0.1 } as const
  const { batches, softMask } = learnerSettings(trainingSettings.parse({ softMask: 4 }))
  for (const backend of ['wasm', 'cpu'] as const) {
    const soft = { ...options, batches, softMask, backend }
    const inThread = await startLearner({ ...soft, threads: 1, data: { ...data, split, index: 0 } })
    const [simulated] = await createLearners({ ...soft, data: { ...data, split } })
    const gradient = await inThread.gradient({ step: 1 })
    await inThread.close()
    assert.deepEqual(await simulated?.gradient({ step: 1 }), gradient)
    await simulated?.close()
    // The slope of an absent class's bias is its probability: positive, and far below a tenth.
    const absent = gradient.slice(-10).filter((_, label) => Number(inThread.summary.histogram[label]) < 5)
    assert.ok(absent.length > 0 && absent.every((slope) => slope > 0 && slope < 0.02), `${absent}`)
  }
})
