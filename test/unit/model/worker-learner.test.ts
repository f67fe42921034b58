/** The learner in its thread, against the same learner in this one. */

import assert from 'node:assert/strict'
import { hash } from 'node:crypto'
import { after, test } from 'node:test'
import { Worker } from 'node:worker_threads'
import { createLearner } from '../../../src/model/create/create-learner.ts'
import type { LearnerOptions } from '../../../src/model/learner-options.ts'
import { startLearner, WorkerConnection } from '../../../src/model/thread/worker-learner.ts'
import { isCodedError } from '../../../src/util/coded-error.ts'
import { relativeDistance } from './helpers.ts'

const options: LearnerOptions = {
  model: 'mlp',
  backend: 'wasm',
  seed: 1,
  data: { source: 'mnist', split: { kind: 'dirichlet', alpha: 0.5 }, members: 7, index: 2 },
  batch: 32,
  schedule: { kind: 'step', rate: 0.1, factor: 0.5, every: 2 },
  optimiser: { kind: 'sgd', momentum: 0, weightDecay: 1e-3 },
  momentum: 0.9,
}

const digestOf = (vector: Float32Array) => hash('sha256', vector)

/** Creates a learner on this thread, and closes it when the test ends. */
async function openLearner(options: LearnerOptions) {
  const learner = await createLearner(options)
  after(() => learner.close())
  return learner
}

test('the thread computes what the calling thread would, call for call', async () => {
  const here = await openLearner(options)
  const there = await startLearner(options)
  try {
    assert.deepEqual(there.summary, here.summary)
    assert.equal(there.dimension, 79_510)
    for (let step = 1; step <= 3; step++) {
      const gradient = await here.gradient({ step })
      assert.deepEqual(await there.gradient({ step }), gradient)
      await here.apply(gradient, step)
      await there.apply(gradient, step)
    }
    assert.deepEqual(await there.parameters(), await here.parameters())
    assert.deepEqual(await there.evaluate({ samples: 600 }), await here.evaluate({ samples: 600 }))
    const { cases, loss, accuracy } = await there.evaluate({ samples: 600, keepsCases: true })
    const { labels, predicted } = cases?.scored ?? assert.fail()
    assert.equal(labels.filter((label, i) => label === predicted[i]).length / 600, accuracy)
    assert.equal(Number(cases?.losses?.reduce((sum, one) => sum + one)) / 600, loss)
    assert.equal((await there.evaluate({ samples: 600 })).cases, undefined)
    const zeros = new Float32Array(there.dimension)
    await there.load(zeros)
    assert.deepEqual(await there.parameters(), zeros)
  } finally {
    await there.close()
  }
})

test('training lowers the loss, and an attacker with flipped labels raises it', async () => {
  const plain = { ...options, schedule: { kind: 'constant', rate: 0.2 }, momentum: 0 } as const
  const honest = await openLearner({ ...plain, data: { ...plain.data, split: { kind: 'iid' } } })
  const attacker = await openLearner({
    ...plain,
    data: { ...plain.data, split: { kind: 'iid' }, poison: 'label-flip' },
  })
  const before = await honest.evaluate({ samples: 1000 })
  for (const learner of [honest, attacker]) {
    for (let step = 1; step <= 60; step++) await learner.apply(await learner.gradient({ step }), step)
  }
  const after = await honest.evaluate({ samples: 1000 })
  assert.equal(before.samples, 1000)
  assert.ok(after.loss < before.loss / 2 && after.accuracy > 0.75, JSON.stringify(after))
  assert.ok((await attacker.evaluate({ samples: 1000 })).accuracy < 0.1)
  assert.deepEqual(attacker.summary.histogram, honest.summary.histogram.toReversed())
})

test('a gradient does not change the model, and one step draws one batch', async () => {
  const learner = await openLearner({ ...options, momentum: 0 })
  const parameters = await learner.parameters()
  const gradient = await learner.gradient({ step: 5 })
  assert.deepEqual(await learner.gradient({ step: 5 }), gradient)
  assert.notDeepEqual(await learner.gradient({ step: 6 }), gradient)
  assert.notDeepEqual(await learner.gradient({ step: 5, batch: 8 }), gradient)
  assert.deepEqual(await learner.parameters(), parameters)
})

test('apply is theta - eta * (direction + weightDecay * theta)', async () => {
  const learner = await openLearner(options)
  const theta = await learner.parameters()
  const direction = theta.map((_, i) => (i % 7) - 3)
  await learner.apply(direction, 3)
  // Step 3 of a schedule that halves 0.1 after every two steps: eta = 0.05.
  const expected = theta.map((value, i) => value - 0.05 * (Number(direction[i]) + 1e-3 * value))
  assert.deepEqual(await learner.parameters(), expected)
})

test('members of one swarm start from one model and own different samples', async () => {
  const first = await openLearner({ ...options, data: { ...options.data, index: 0 } })
  const second = await openLearner({ ...options, data: { ...options.data, index: 1 } })
  assert.deepEqual(await first.parameters(), await second.parameters())
  assert.notDeepEqual(await first.gradient({ step: 1 }), await second.gradient({ step: 1 }))
  assert.notDeepEqual(first.summary.histogram, second.summary.histogram)
})

test('vectors that were handed over stay usable', async () => {
  const learner = await startLearner(options)
  try {
    const vector = new Float32Array(learner.dimension).fill(0.5)
    await learner.load(vector)
    await learner.apply(vector, 1)
    assert.equal(vector.length, learner.dimension)
  } finally {
    await learner.close()
  }
})

test('what goes wrong in the thread is the same coded error here', async () => {
  const learner = await startLearner(options)
  try {
    await assert.rejects(learner.gradient({ step: 1, batch: 1_000_000 }), (error) =>
      isCodedError(error, 'DATA_BATCH_TOO_LARGE'),
    )
    await assert.rejects(
      learner.load(new Float32Array(3)),
      (error) =>
        isCodedError(error, 'MODEL_WRONG_LENGTH') &&
        /^MODEL_WRONG_LENGTH: A vector has 3 /.test(error.message),
    )
    assert.equal((await learner.gradient({ step: 1 })).length, learner.dimension)
  } finally {
    await learner.close()
  }
})

test('a thread that cannot start says why: no data, no backend, no such share', async () => {
  const failing: [string, Partial<LearnerOptions>][] = [
    ['DATA_UNREADABLE', { data: { ...options.data, source: '/does/not/exist' } }],
    ['MODEL_ENGINE_FAILED', { backend: 'tensorflow' }],
    ['DATA_BAD_SPLIT', { data: { ...options.data, index: 7 } }],
  ]
  for (const [code, change] of failing) {
    await assert.rejects(startLearner({ ...options, ...change }), (error) => isCodedError(error, code))
  }
})

test('arguments that cannot be sent are refused, and the thread goes on', async () => {
  const learner = await startLearner(options)
  try {
    const unsendable = Object.assign({ step: 1 }, { toString: () => 'a function cannot be cloned' })
    await assert.rejects(learner.gradient(unsendable), { name: 'DataCloneError' })
    assert.equal((await learner.gradient({ step: 1 })).length, learner.dimension)
  } finally {
    await learner.close()
  }
})

test('closing rejects what is pending, and every later call', async () => {
  const learner = await startLearner(options)
  const pending = assert.rejects(learner.evaluate(), (error) => isCodedError(error, 'MODEL_CLOSED'))
  await learner.close()
  await pending
  await assert.rejects(learner.parameters(), (error) => isCodedError(error, 'MODEL_CLOSED'))
  await learner.close()
})

test('starting can be called off', async () => {
  const reason = new Error('changed my mind')
  const controller = new AbortController()
  const starting = startLearner(options, { signal: controller.signal })
  controller.abort(reason)
  await assert.rejects(starting, reason)
  await assert.rejects(startLearner(options, { signal: AbortSignal.abort(reason) }), reason)
})

/** What the calling side does when its thread dies, fails or talks: threads made for the purpose. */

/** A line to a thread that runs `script`, in which `port` is its end. */
function lineTo(script: string): WorkerConnection<unknown> {
  const prelude = "const { parentPort: port } = require('node:worker_threads');"
  return new WorkerConnection(new Worker(prelude + script, { eval: true, stderr: true }))
}

function hasDied(reason: RegExp) {
  return (error: unknown) => isCodedError(error, 'MODEL_WORKER_DIED') && reason.test(error.message)
}

test('a thread that exits rejects all that is pending, and every later call', async () => {
  const line = lineTo("port.once('message', () => process.exit(3))")
  const pending = [line.call({ method: 'parameters' }), line.call({ method: 'evaluate', options: undefined })]
  for (const call of pending) await assert.rejects(call, hasDied(/exit code 3/))
  await assert.rejects(line.call({ method: 'parameters' }), hasDied(/exit code 3/))
  await line.close()
})

test('a thread that throws rejects what is pending with what it threw', async () => {
  const line = lineTo("port.once('message', () => { throw new Error('out of luck') })")
  await assert.rejects(line.call({ method: 'parameters' }), hasDied(/out of luck/))
})

test('a thread that ends before it is ready never becomes ready', async () => {
  await assert.rejects(lineTo('').ready, hasDied(/exit code 0/))
})

test('an error that is not ours arrives as MODEL_WORKER_FAILED with its message', async () => {
  const line = lineTo(`port.on('message', ({ id }) =>
    port.postMessage({ kind: 'failed', id, error: { problem: undefined, sentence: 'no memory' } }))`)
  await assert.rejects(
    line.call({ method: 'parameters' }),
    (error) => isCodedError(error, 'MODEL_WORKER_FAILED') && /no memory/.test(error.message),
  )
  await line.close()
})

test('each answer goes to the call that it belongs to', async () => {
  const line = lineTo(`port.on('message', ({ id, options }) =>
    port.postMessage({ kind: 'answer', id, value: Float32Array.of(options.step) }))`)
  const steps = [5, 6, 7]
  const answers = await Promise.all(steps.map((step) => line.call({ method: 'gradient', options: { step } })))
  assert.deepEqual(answers, [Float32Array.of(5), Float32Array.of(6), Float32Array.of(7)])
  await line.close()
})

test('local steps on a device run in the thread, and an abort ends them early', async () => {
  const small: LearnerOptions = { ...options, model: 'mlp:hidden=2', batch: 2, data: { source: 'mnist' } }
  const here = await openLearner({ ...small, backend: 'cpu' })
  const there = await startLearner({ ...small, backend: 'tfjs' })
  try {
    const batches = Array.from({ length: 200_000 }, (_, i) => ({ step: i + 1 }))
    await there.takeSteps?.({ batches: batches.slice(0, 3), step: 1 })
    for (const batch of batches.slice(0, 3)) await here.apply(await here.gradient(batch), 1)
    assert.ok(relativeDistance(await there.parameters(), await here.parameters()) < 1e-6)
    // These steps would take minutes.
    const stop = new AbortController()
    const steps = there.takeSteps?.({ batches, step: 1, signal: stop.signal })
    stop.abort()
    await steps
  } finally {
    await there.close()
  }
})

test('even a small model takes its local steps in the thread, and an abort ends them early', async () => {
  const small: LearnerOptions = { ...options, model: 'mlp', batch: 2, data: { source: 'mnist' } }
  const here = await openLearner(small)
  const there = await startLearner(small)
  after(() => there.close())
  const takeSteps = there.takeSteps ?? assert.fail('every gradient would be copied between the threads')
  const batches = Array.from({ length: 200_000 }, (_, i) => ({ step: i + 1 }))
  // The learning rate is that of the round, not that of the batch.
  await takeSteps({ batches: batches.slice(0, 3), step: 5 })
  for (const batch of batches.slice(0, 3)) await here.apply(await here.gradient(batch), 5)
  const expected = digestOf(await here.parameters())
  assert.equal(digestOf(await there.parameters()), expected)
  await takeSteps({ batches, step: 6, signal: AbortSignal.abort() })
  assert.equal(digestOf(await there.parameters()), expected)
  // These steps would take minutes.
  const stop = new AbortController()
  const steps = takeSteps({ batches, step: 6, signal: stop.signal })
  stop.abort()
  await steps
})
