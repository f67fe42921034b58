/** The learner for ONNX models, tested on files exported by PyTorch. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { type Dataset, memoryDataset, readClasses, subsetOf } from '../../../src/data/samples.ts'
import type { DrawKind } from '../../../src/data/sampling/batches.ts'
import { onnxruntimeEngine } from '../../../src/model/engines/onnxruntime.ts'
import type { Loss } from '../../../src/model/graph/losses.ts'
import type { ParameterSelection } from '../../../src/model/graph/parameters.ts'
import { readGraph } from '../../../src/model/graph/read.ts'
import { plainSgd } from '../../../src/model/optimisers.ts'
import { GraphLearner } from '../../../src/model/training/graph-learner.ts'
import { GraphNetwork, type GraphNetworkOptions } from '../../../src/model/training/graph-network.ts'
import { isCodedError } from '../../../src/util/coded-error.ts'
import { normals } from './helpers.ts'

const modelOf = (name: string) =>
  readGraph(readFileSync(new URL(`../../fixtures/vectors/gradients/${name}.onnx`, import.meta.url)))

const classes = ['a', 'b', 'c']

/** Random inputs around `mean`. The class is the position of the largest of the first three numbers. */
function samplesOf(size: number, shape: readonly number[], mean = 0, names = classes): Dataset {
  const length = shape.reduce((product, axis) => product * axis, 1)
  const data = normals(size * length, 'samples', size).map((value) => value + mean)
  const labels = Int32Array.from({ length: size }, (_, i) => {
    const first = [...data.subarray(i * length, i * length + 3)]
    return first.indexOf(Math.max(...first)) % names.length
  })
  return memoryDataset({
    inputs: [{ name: 'numbers', type: 'float32', shape: [size, ...shape], data }],
    target: { name: 'class', type: 'int32', shape: [size], data: labels, classes: names },
  })
}

const loss: Loss = { kind: 'cross-entropy' }

const networkOf = (name: string, options: Partial<GraphNetworkOptions> = {}) =>
  new GraphNetwork({ model: modelOf(name), engine: onnxruntimeEngine(), loss, seed: 1, ...options })

const learnerOf = (network: GraphNetwork, train: Dataset, held: Dataset, batch = 32) =>
  new GraphLearner({
    network,
    train,
    test: held,
    seed: 1,
    member: 0,
    batch,
    optimiser: { kind: 'adamw', beta1: 0.9, beta2: 0.999, epsilon: 1e-8, weightDecay: 0 },
    schedule: { kind: 'cosine', rate: 0.05, steps: 60 },
  })

test('a learner announces each batch before it reads it, and gets the same gradients', async () => {
  const network = networkOf('file-dynamic-batch')
  const plain = samplesOf(50, [3, 4])
  const [read, announced]: [number[][], number[][]] = [[], []]
  const watched: Dataset = {
    ...plain,
    read: (indices) => {
      read.push(Array.from(indices))
      return plain.read(indices)
    },
    prefetch: (indices) => announced.push(Array.from(indices)),
  }
  const rows = Uint32Array.from({ length: 40 }, (_, i) => 49 - i)
  const [ahead, usual] = [
    learnerOf(network, subsetOf(watched, rows), watched, 4),
    learnerOf(network, subsetOf(plain, rows), plain, 4),
  ]
  for (const step of [1, 2, 3])
    assert.deepEqual(await ahead.gradient({ step }), await usual.gradient({ step }))
  assert.deepEqual(announced.splice(0).slice(0, 2), read.splice(0).slice(1))
  assert.deepEqual(await ahead.evaluate(), await usual.evaluate())
  assert.deepEqual([announced, announced.length], [read.slice(1), 3])
  await network.close()
})

test('a learner trains a model exported by PyTorch, and reports its accuracy by class', async () => {
  const network = networkOf('file-dynamic-batch')
  const learner = learnerOf(network, samplesOf(500, [3, 4]), samplesOf(100, [3, 4]))
  assert.equal(learner.dimension, 6 * 4 + 6 + 3 * 9 + 3)
  const before = await learner.evaluate()
  for (let step = 1; step <= 60; step++) await learner.apply(await learner.gradient({ step }), step)
  const after = await learner.evaluate()
  assert.ok(before.accuracy < 0.6 && after.accuracy > 0.75, `from ${before.accuracy} to ${after.accuracy}`)
  assert.equal(after.samples, 100)
  assert.deepEqual(
    after.figures?.byClass?.map(({ name }) => name),
    classes,
  )
  await network.close()
})

test('a gradient depends only on the step and the parameters, and does not change them', async () => {
  const network = networkOf('file-dynamic-batch')
  const data = samplesOf(100, [3, 4])
  const [one, two] = [learnerOf(network, data, data), learnerOf(network, data, data)]
  const first = await one.gradient({ step: 1 })
  assert.notDeepEqual(await one.gradient({ step: 2 }), first)
  assert.deepEqual(await one.gradient({ step: 1 }), first)
  assert.deepEqual(await two.gradient({ step: 1 }), first)
  await two.load((await one.parameters()).map((value) => 2 * value))
  assert.notDeepEqual(await two.gradient({ step: 1 }), first)
  assert.deepEqual(await one.gradient({ step: 1 }), first)
  await network.close()
})

test('the vector excludes frozen parameters, and the gradient of the others stays the same', async () => {
  const data = samplesOf(64, [3, 4])
  const gradientOf = async (selection: ParameterSelection) => {
    const network = networkOf('file-dynamic-batch', { selection })
    const gradient = await learnerOf(network, data, data).gradient({ step: 1 })
    await network.close()
    return { gradient, layout: network.layout }
  }
  const all = await gradientOf({})
  const head = await gradientOf({ freeze: ['a.*'] })
  assert.deepEqual(
    head.layout.map(({ name }) => name),
    ['b.weight', 'b.bias'],
  )
  assert.deepEqual(head.gradient, all.gradient.slice(-head.gradient.length))
})

test('balanced batches of an ONNX model leave out classes without samples, and outputs without a class', async () => {
  const network = networkOf('file-dynamic-batch')
  const slopesOf = async (batches: DrawKind, names: string[], rows?: Uint32Array) => {
    const all = samplesOf(100, [3, 4], 0, names)
    const train = rows ? subsetOf(all, rows) : all
    const options = { optimiser: plainSgd, schedule: { kind: 'constant', rate: 1 } } as const
    const learner = new GraphLearner({
      ...{ network, train, test: all, seed: 1, member: 0, batch: 32, batches, ...options },
    })
    // The last parameters are the biases of the three outputs.
    return Array.from((await learner.gradient({ step: 1 })).slice(-3), (slope) => slope !== 0)
  }
  const labels = await readClasses(samplesOf(100, [3, 4]))
  const withoutB = Uint32Array.from(labels.keys()).filter((row) => labels[row] !== 1)
  assert.deepEqual(await slopesOf('auto', classes, withoutB), [true, false, true])
  assert.deepEqual(await slopesOf('uniform', classes, withoutB), [true, true, true])
  assert.deepEqual(await slopesOf('auto', ['a', 'b']), [true, true, false])
  await assert.rejects(slopesOf('auto', ['a', 'b', 'c', 'd']), { code: 'MODEL_LOSS_MISMATCH' })
  await network.close()
})

test('a soft mask lowers the logit of an absent class, and still leaves out outputs without a class', async () => {
  const network = networkOf('file-dynamic-batch')
  const all = samplesOf(100, [3, 4], 0, ['a', 'b'])
  const labels = await readClasses(all)
  const onlyA = Uint32Array.from(labels.keys()).filter((row) => labels[row] === 0)
  const learner = new GraphLearner({
    ...{ network, train: subsetOf(all, onlyA), test: all, seed: 1, member: 0, batch: 8 },
    ...{ batches: 'balanced', softMask: 4, optimiser: plainSgd, schedule: { kind: 'constant', rate: 1 } },
  })
  // All three logits are 0 now, and the slope of a bias is its probability minus its label.
  await learner.load(new Float32Array(learner.dimension))
  const [a = 0, b = 0, unused] = (await learner.gradient({ step: 1 })).slice(-3)
  const expected = 1 / (1 + Math.exp(4))
  assert.ok(Math.abs(a + expected) < 1e-6 && Math.abs(b - expected) < 1e-6, `${a} and ${b}`)
  assert.equal(unused, 0)
  await network.close()
})

test('quantities are drawn uniformly by default, and cannot be balanced', async () => {
  const network = networkOf('file-dynamic-batch', { loss: { kind: 'mse' } })
  const { inputs } = await samplesOf(40, [3, 4]).read(Uint32Array.from({ length: 40 }, (_, i) => i))
  const target = { name: 'y', type: 'float32', shape: [40, 3], data: normals(120, 'y') } as const
  const train = memoryDataset({ inputs, target })
  const gradient = (batches: DrawKind) =>
    new GraphLearner({
      ...{ network, train, test: train, seed: 1, member: 0, batch: 32, batches, optimiser: plainSgd },
      schedule: { kind: 'constant', rate: 1 },
    }).gradient({ step: 1 })
  assert.deepEqual(await gradient('auto'), await gradient('uniform'))
  await assert.rejects(gradient('balanced'), { code: 'DATA_BAD_TARGET' })
  await network.close()
})

test("batch normalisation is evaluated with statistics of the member's own data, so shifting all inputs has no effect", async () => {
  const network = networkOf('file-like-torch2-batchnorm', { batchStatistics: true })
  const parameters = network.initialParameters()
  const measure = async (mean: number) => {
    const data = samplesOf(200, [1, 6, 6], mean)
    const [samples, learner] = [await data.read([0, 1, 2, 3, 4]), learnerOf(network, data, data, 5)]
    const stored = await network.evaluate(parameters, samples, network.storedStatistics)
    return { own: (await learner.evaluate()).loss, stored: stored.loss }
  }
  const [near, far] = [await measure(0), await measure(20)]
  assert.ok(Math.abs(near.own - far.own) < 1e-3, `${near.own} and ${far.own}`)
  assert.ok(Math.abs(near.stored - far.stored) > 0.01, `${near.stored} and ${far.stored}`)
  await network.close()
})

test('data that do not match the model are rejected with a code, and only targets are blamed on targets', async () => {
  const network = networkOf('file-dynamic-batch')
  const { inputs } = await samplesOf(8, [3, 4]).read([0, 1])
  const refusal = (samples: Parameters<GraphNetwork['gradient']>[1], code: string) =>
    assert.rejects(
      network.gradient(network.initialParameters(), samples),
      (error) =>
        isCodedError(error, code) && /target/.test(error.message) === (code === 'MODEL_LOSS_MISMATCH'),
    )
  await refusal({ size: 2, inputs }, 'MODEL_LOSS_MISMATCH')
  await refusal({ size: 2, inputs: [] }, 'MODEL_INPUT_MISSING')
  await refusal({ size: 2, inputs: (await samplesOf(8, [5, 5]).read([0])).inputs }, 'MODEL_SHAPE_MISMATCH')
  await network.close()
})

test('a growing batch keeps only the last few compiled programs, and each gives the same gradient again', async () => {
  const real = onnxruntimeEngine()
  const open = new Set<unknown>()
  const compile: typeof real.compile = async (graph) => {
    const program = await real.compile(graph)
    open.add(program)
    const close = () => {
      open.delete(program)
      return program.close()
    }
    return { run: (feeds, into) => program.run(feeds, into), close }
  }
  const network = networkOf('file-dynamic-batch', { engine: { ...real, compile }, dropout: false })
  const learner = learnerOf(network, samplesOf(40, [3, 4]), samplesOf(1, [3, 4]))
  const first = await learner.gradient({ step: 2, batch: 2 })
  for (let step = 3; step <= 14; step++) await learner.gradient({ step, batch: step })
  assert.equal(open.size, 8)
  assert.deepEqual(await learner.gradient({ step: 2, batch: 2 }), first)
  await network.close()
  assert.equal(open.size, 0)
})

test('the weight prior is divided by the number of samples, and spares a member with one class', async () => {
  const network = networkOf('file-dynamic-batch')
  const shrinkage = async (train: Dataset) => {
    const learner = new GraphLearner({
      ...{ network, train, test: train, seed: 1, member: 0, batch: 8, batches: 'balanced' },
      optimiser: { kind: 'sgd', momentum: 0, weightDecay: 0, weightPrior: 10 },
      schedule: { kind: 'constant', rate: 1 },
    })
    const [before = 0] = await learner.parameters()
    await learner.apply((await learner.gradient({ step: 1 })).fill(0), 1)
    return (Number((await learner.parameters())[0]) / before).toFixed(4)
  }
  assert.equal(await shrinkage(samplesOf(100, [3, 4])), '0.9000')
  assert.equal(await shrinkage(samplesOf(200, [3, 4])), '0.9500')
  const all = samplesOf(100, [3, 4])
  const labels = await readClasses(all)
  assert.equal(
    await shrinkage(
      subsetOf(
        all,
        Uint32Array.from(labels.keys()).filter((i) => labels[i] === 0),
      ),
    ),
    '1.0000',
  )
  await network.close()
})
