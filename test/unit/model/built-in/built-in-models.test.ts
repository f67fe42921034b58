/** Built-in models learn. */
import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { test } from 'node:test'
import type { BatchTensor, Samples, TensorSpec } from '../../../../src/data/samples.ts'
import { builtInModels, parseBuiltInModel } from '../../../../src/model/built-in/built-in-models.ts'
import type { ModelTask } from '../../../../src/model/built-in/define-model.ts'
import { onnxruntimeEngine } from '../../../../src/model/engines/onnxruntime.ts'
import { initialState, takeStep } from '../../../../src/model/optimisers.ts'
import { GraphNetwork } from '../../../../src/model/training/graph-network.ts'
import { isCodedError } from '../../../../src/util/coded-error.ts'
import { normals, relativeDistance } from '../helpers.ts'

const loss = { kind: 'cross-entropy' } as const

const networkOf = (text: string, seed = 1, task?: ModelTask) => {
  const { example, toGraph } = parseBuiltInModel(text)
  return new GraphNetwork({ model: toGraph(task ?? example, seed), engine: onnxruntimeEngine(), loss, seed })
}

/** Random numbers, or categories in a repeating order. */
function tensorOf({ name, type, shape, cardinalities }: TensorSpec, size: number): BatchTensor {
  const length = shape.reduce((product, axis) => product * axis, size)
  const whole = { name, shape: [size, ...shape] }
  if (type === 'float32') return { ...whole, type, data: normals(length, name) }
  const smallest = Math.min(...(cardinalities ?? [2]))
  return { ...whole, type: 'int32', data: Int32Array.from({ length }, (_, i) => (i * i + 1) % smallest) }
}

function samplesOf({ inputs, outputs }: ModelTask, size: number): Samples {
  const [first] = inputs
  const isText = inputs.length === 1 && first?.cardinalities !== undefined
  const target: TensorSpec = {
    name: 'target',
    type: 'int32',
    shape: isText ? first.shape : [],
    cardinalities: [outputs],
  }
  return { size, inputs: inputs.map((input) => tensorOf(input, size)), target: tensorOf(target, size) }
}

const small: Readonly<Record<string, string>> = {
  gpt: 'gpt:layers=2,width=32,heads=2',
  resnet: 'resnet:width=4',
}

for (const name of Object.keys(builtInModels))
  test(`${name} can memorise a batch, and accepts batches of any size`, async () => {
    const text = small[name] ?? name
    const network = networkOf(text)
    const { example } = parseBuiltInModel(text)
    const samples = samplesOf(example, 4)
    const parameters = network.initialParameters()
    const optimiser = { kind: 'adam', beta1: 0.9, beta2: 0.99, epsilon: 1e-8, weightDecay: 0 } as const
    const lossNow = async (of: Samples) => (await network.evaluate(parameters, of, new Map())).loss
    const before = await lossNow(samples)
    let state = initialState(optimiser, network.dimension)
    for (let step = 0; step < 30; step++) {
      const direction = await network.gradient(parameters, samples)
      state = takeStep(optimiser, state, { parameters, direction, rate: 0.01 })
    }
    const after = await lossNow(samples)
    assert.ok(after < 0.3 * before, `from ${before} to ${after}`)
    assert.ok(Number.isFinite(await lossNow(samplesOf(example, 3))))
    await network.close()
  })

test('a large frozen weight, which is fed at each run, leaves the other gradients as they were', async () => {
  const { example, toGraph } = parseBuiltInModel('mlp')
  const [model, samples] = [toGraph(example, 1), samplesOf(example, 4)]
  const gradientWithout = async (freeze: readonly string[]) => {
    const network = new GraphNetwork({
      model,
      engine: onnxruntimeEngine(),
      loss,
      selection: { freeze },
      seed: 1,
    })
    const gradient = await network.gradient(network.initialParameters(), samples)
    await network.close()
    return gradient
  }
  const [all, others] = [await gradientWithout([]), await gradientWithout(['dense1.weight'])]
  assert.equal(others.length, all.length - 784 * 100)
  assert.deepEqual(others, all.slice(784 * 100))
})

test('the initial weights depend only on the seed', () => {
  const weights = (seed: number) => networkOf('table', seed).initialParameters()
  assert.deepEqual(weights(1), weights(1))
  assert.notDeepEqual(weights(1), weights(2))
})

test('gpt predicts a token only from those before it', async () => {
  const network = networkOf('gpt:layers=1,width=8,heads=2')
  const data = Int32Array.from({ length: 64 }, (_, i) => i)
  const outputsOf = async (tokens: Int32Array) => {
    const inputs = [{ name: 'tokens', type: 'int32', shape: [1, 64], data: tokens }] as const
    const target = { name: 'next', type: 'int32', shape: [1, 64], data } as const
    return (await network.evaluate(network.initialParameters(), { size: 1, inputs, target }, new Map()))
      .outputs
  }
  const [before, after] = [await outputsOf(data), await outputsOf(data.with(40, 200))]
  assert.deepEqual(after.slice(0, 40 * 256), before.slice(0, 40 * 256))
  assert.notDeepEqual(after.slice(-256), before.slice(-256))
  await network.close()
})

const digestOf = (numbers: Float32Array) => createHash('sha256').update(numbers).digest('hex').slice(0, 16)

test('first weights are the same on every machine, and so are gradients on WebAssembly', async () => {
  for (const [name, dimension, weights, slopes] of [
    ['mlp', 79_510, '296af0bd7cd21786', '27953dfd95592c80'],
    ['cnn', 90_460, '5259593cb5d3445e', '8411b75ee0d94643'],
  ] as const) {
    const { example, toGraph } = parseBuiltInModel(name)
    const engine = onnxruntimeEngine({ device: 'wasm' })
    const network = new GraphNetwork({ model: toGraph(example, 1), engine, loss, seed: 1 })
    assert.equal(network.dimension, dimension)
    const parameters = network.initialParameters()
    const gradient = await network.gradient(parameters, samplesOf(example, 8))
    assert.deepEqual([digestOf(parameters), digestOf(gradient)], [weights, slopes], name)
    const onCpu = await networkOf(name).gradient(parameters, samplesOf(example, 8))
    assert.ok(relativeDistance(gradient, onCpu) < 1e-5, name)
    await network.close()
  }
})

test('invalid texts and data that do not match the model are rejected with a code', () => {
  const refusal = (text: string, code: string, task?: ModelTask) =>
    assert.throws(
      () => networkOf(text, 1, task),
      (error) => isCodedError(error, code),
    )
  refusal('perceptron', 'MODEL_UNKNOWN')
  refusal('mlp:depth=2', 'MODEL_BAD_PARAMETER')
  refusal('mlp:hidden=0', 'MODEL_BAD_VALUE')
  refusal('gpt:heads=3', 'MODEL_BAD_VALUE')
  refusal('table:hidden=65536', 'MODEL_ONNX_TOO_LARGE')
  const row: ModelTask = { inputs: [{ name: 'x', type: 'float32', shape: [4] }], outputs: 2 }
  for (const model of ['cnn', 'resnet', 'gpt']) refusal(model, 'MODEL_UNFIT_DATA', row)
})
