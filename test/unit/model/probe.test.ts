/** `Learner.probe`: the objectives and gradients that attacks ask for. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { logitLayout } from '../../../src/data/logit-layout.ts'
import { type Dataset, memoryDataset, type Samples } from '../../../src/data/samples.ts'
import { createLearner } from '../../../src/model/create/create-learner.ts'
import { onnxruntimeEngine } from '../../../src/model/engines/onnxruntime.ts'
import type { Loss } from '../../../src/model/graph/losses.ts'
import { readGraph } from '../../../src/model/graph/read.ts'
import type { Learner, Probe, ProbeOptions } from '../../../src/model/learner.ts'
import type { LearnerOptions } from '../../../src/model/learner-options.ts'
import { plainSgd } from '../../../src/model/optimisers.ts'
import { startLearner } from '../../../src/model/thread/worker-learner.ts'
import { GraphLearner } from '../../../src/model/training/graph-learner.ts'
import { GraphNetwork } from '../../../src/model/training/graph-network.ts'
import { seededRandom } from '../../../src/util/prng.ts'
import { normals, relativeDistance } from './helpers.ts'

const size = 8
const inputs = [{ name: 'x', type: 'float32', shape: [size, 3, 4], data: normals(12 * size, 'x') }] as const
const file = readGraph(
  readFileSync(new URL('../../fixtures/vectors/gradients/file-dynamic-batch.onnx', import.meta.url)),
)
const networkOf = (loss: Loss) =>
  new GraphNetwork({ model: file, engine: onnxruntimeEngine(), loss, seed: 1 })
const [, outputs = 0] = networkOf({ kind: 'output' }).outputShape({ size, inputs })
const classes = Array.from({ length: outputs }, (_, i) => `${i}`)

type Target = NonNullable<Samples['target']>
const labelled = (labels: number[]): Target => ({
  ...{ name: 'y', type: 'int32', shape: [size], classes },
  data: Int32Array.from(labels),
})
const numbers = (data: Float32Array): Target => ({ name: 'y', type: 'float32', shape: [size, outputs], data })
const sigmoid = (x: number) => 1 / (1 + Math.exp(-x))
const mean = (values: number[]) => values.reduce((sum, x) => sum + x, 0) / values.length

function learnerOn(network: GraphNetwork, train: Dataset, batches?: 'balanced'): Learner {
  const schedule = { kind: 'constant', rate: 0.1 } as const
  const options = { seed: 1, member: 0, batch: size, batches, optimiser: plainSgd, schedule }
  return new GraphLearner({ network, train, test: train, ...options })
}

async function probed(learner: Learner, options: ProbeOptions): Promise<Probe> {
  const found: Probe | undefined = await learner.probe?.(options)
  assert.ok(found)
  return found
}

/** Returns the smoothed error of the labels that are not -100, straight from its definition. */
function smoothedError(logits: Float32Array, labels: ArrayLike<number>): number {
  const errors = Array.from(labels).flatMap((label, i) => {
    const row = [...logits.subarray(i * outputs, (i + 1) * outputs)]
    const others = row.reduce((sum, z, c) => sum + (c === label ? 0 : Math.exp(z)), 0)
    return label < 0 ? [] : sigmoid((Math.log(others) - Number(row[label])) / 2)
  })
  return mean(errors)
}

const cases: [string, Loss, Target, (logits: Float32Array, target: ArrayLike<number>) => number][] = [
  ['classes', { kind: 'cross-entropy' }, labelled([0, 1, 2, 0, 1, 2, 0, 1]), smoothedError],
  ['ignored labels', { kind: 'cross-entropy' }, labelled([0, -100, 2, 0, -100, 2, 0, 1]), smoothedError],
  [
    'binary outputs',
    { kind: 'bce-logits' },
    numbers(normals(size * outputs, 'y').map((x) => Number(x > 0))),
    (logits, target) => mean(Array.from(logits, (z, k) => sigmoid((target[k] === 1 ? -z : z) / 2))),
  ],
  [
    'regression',
    { kind: 'mse' },
    numbers(normals(size * outputs, 'y')),
    (values, target) => mean(Array.from(values, (z, k) => (z - Number(target[k])) ** 2)),
  ],
]

for (const [name, loss, target, marginOf] of cases)
  test(`${name}: the margin has its defined value, and both gradients match finite differences`, async (t) => {
    const network = networkOf(loss)
    t.after(() => network.close())
    const learner = learnerOn(network, memoryDataset({ inputs, target }))
    const noise = normals(learner.dimension, 'model')
    const model = (await learner.parameters()).map((x, k) => x + 0.2 * Number(noise[k]))
    const logits = (await network.predict(model, { size, inputs })).outputs
    const margin = await probed(learner, { model, objective: 'margin', samples: size })
    assert.ok(Math.abs(margin.loss - marginOf(logits, target.data as Float32Array)) < 1e-5, `${margin.loss}`)
    for (const objective of ['loss', 'margin'] as const) {
      const at = (model: Float32Array) => probed(learner, { model, objective, samples: 2 * size })
      const differences = new Float32Array(model.length)
      for (const [k, x] of model.entries())
        differences[k] =
          ((await at(model.with(k, x + 1e-3))).loss - (await at(model.with(k, x - 1e-3))).loss) / 2e-3
      const apart = relativeDistance((await at(model)).gradient, differences)
      assert.ok(apart < 0.02, `${objective}: ${apart}`)
    }
  })

test('a probe has no class mask, so a member with one class still gets a gradient', async (t) => {
  const network = networkOf({ kind: 'cross-entropy' })
  t.after(() => network.close())
  const train = memoryDataset({ inputs, target: labelled(new Array(size).fill(1)) })
  const learner = learnerOn(network, train, 'balanced')
  assert.ok((await learner.gradient({ step: 1 })).every((x) => x === 0))
  const { gradient } = await probed(learner, { model: await learner.parameters(), objective: 'loss' })
  assert.ok(gradient.some((x) => Math.abs(x) > 0.01))
})

const options: LearnerOptions = {
  model: 'mlp:hidden=4',
  backend: 'cpu',
  seed: 1,
  data: { source: 'mnist', split: { kind: 'iid' }, members: 7, index: 2 },
  batch: 32,
  schedule: { kind: 'constant', rate: 0.1 },
  momentum: 0.9,
}

test('a probe passes momentum and the worker thread, repeats its draws, and leaves training as it is', async (t) => {
  const [here, there] = [await createLearner(options), await startLearner(options)]
  t.after(() => Promise.all([here.close(), there.close()]))
  const model = normals(here.dimension, 'other').map((x) => 0.05 * x)
  assert.ok((await probed(here, { model, objective: 'loss', mode: 'train', samples: 1 })).ignoresMode)
  for (const step of [1, 2]) {
    await probed(there, { model, objective: 'margin' })
    for (const learner of [here, there]) await learner.apply(await learner.gradient({ step }), step)
  }
  assert.deepEqual(await there.parameters(), await here.parameters())
  const first = await probed(here, { model, objective: 'margin' })
  assert.deepEqual(await probed(there, { model, objective: 'margin' }), first)
  assert.notEqual((await probed(here, { model, objective: 'margin', draw: 1 })).loss, first.loss)
  await assert.rejects(
    async () => there.probe?.({ model: model.subarray(1), objective: 'loss' }),
    /MODEL_WRONG_LENGTH/,
  )
})

test('a private member gives a gradient without noise only in a simulation', async (t) => {
  const mechanism = { sampling: 0.01, noise: 1, countNoise: 10, clip: 1 }
  const real = await createLearner({ ...options, privacy: { ...mechanism, heldOutKey: 'secret' } })
  const simulated = await createLearner({
    ...options,
    privacy: { ...mechanism, randomFor: (purpose) => seededRandom(1, purpose) },
  })
  t.after(() => Promise.all([real.close(), simulated.close()]))
  const request = { model: await real.parameters(), objective: 'loss' } as const
  assert.equal(await real.probe?.(request), undefined)
  assert.ok((await probed(simulated, request)).loss > 1)
})

test('a binary label of -100 adds nothing to the loss, the margin or their gradients', async (t) => {
  const network = networkOf({ kind: 'bce-logits' })
  t.after(() => network.close())
  const probeWith = async (objective: 'loss' | 'margin', isKnown: (k: number) => boolean) => {
    const labels = normals(size * outputs, 'y').map((x, k) => (isKnown(k) ? Number(x > 0) : -100))
    const learner = learnerOn(network, memoryDataset({ inputs, target: numbers(labels) }))
    return probed(learner, { model: await learner.parameters(), objective, samples: size })
  }
  for (const objective of ['loss', 'margin'] as const) {
    const whole = await probeWith(objective, () => true)
    const even = await probeWith(objective, (k) => k % 2 === 0)
    const odd = await probeWith(objective, (k) => k % 2 === 1)
    assert.ok(Math.abs(even.loss + odd.loss - whole.loss) < 1e-5, objective)
    const sum = even.gradient.map((x, k) => x + Number(odd.gradient[k]))
    assert.ok(relativeDistance(sum, whole.gradient) < 1e-5, objective)
  }
})

test('a sample whose labels are all -100 does not count as measured', async (t) => {
  const logits = logitLayout({ isExclusive: false, output: [size, outputs], inputRank: 2, names: [] })
  const network = new GraphNetwork({
    model: file,
    engine: onnxruntimeEngine(),
    loss: { kind: 'bce-logits' },
    logits,
    seed: 1,
  })
  t.after(() => network.close())
  const labels = new Float32Array(size * outputs).fill(-100).fill(1, 0, outputs + 1)
  const learner = learnerOn(network, memoryDataset({ inputs, target: numbers(labels) }))
  assert.equal((await learner.evaluate()).samples, 2)
})
