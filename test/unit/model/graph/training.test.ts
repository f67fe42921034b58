/** Graphs of training and of evaluation: dropout, stored statistics and small types. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import type { NamedTensors } from '../../../../src/model/engines/engine.ts'
import { onnxruntimeEngine } from '../../../../src/model/engines/onnxruntime.ts'
import { Builder } from '../../../../src/model/graph/builder.ts'
import { type Graph, sizeOf, type Tensor } from '../../../../src/model/graph/graph.ts'
import { readGraph } from '../../../../src/model/graph/read.ts'
import { evaluationGraph, type TrainingTask, trainingGraph } from '../../../../src/model/graph/training.ts'
import { relativeDistance } from '../helpers.ts'

const engine = onnxruntimeEngine()

async function run(graph: Graph, feeds: NamedTensors): Promise<NamedTensors> {
  const program = await engine.compile(graph)
  const outputs = await program.run(feeds)
  await program.close()
  return outputs
}

test('dropout passes the gradient where it passed the value, and the seed decides where', async () => {
  const w: Tensor = { type: 'float32', shape: [200], data: new Float32Array(200).fill(1) }
  const half: Tensor = { type: 'float32', shape: [], data: Float32Array.of(0.2) }
  const on: Tensor = { type: 'bool', shape: [], data: Uint8Array.of(1) }
  const node = { layer: '', attributes: {} }
  const model: Graph = {
    opset: 17,
    nodes: [
      { ...node, operation: 'Dropout', inputs: ['w', 'ratio', 'on'], outputs: ['y'] },
      {
        ...node,
        operation: 'ReduceSum',
        inputs: ['y'],
        outputs: ['sum'],
        attributes: { keepdims: { int: 0 } },
      },
    ],
    initializers: new Map<string, Tensor>([
      ['w', w],
      ['ratio', half],
      ['on', on],
    ]),
    inputs: [],
    outputs: [{ name: 'sum' }],
  }
  const gradient = async (seed: number) => {
    const task: TrainingTask = { inputs: new Map(), loss: { kind: 'output' }, trained: new Set(['w']), seed }
    const outputs = await run(trainingGraph(model, task), new Map([['parameter/w', w]]))
    const slopes = [...((outputs.get('gradient/w')?.data as Float32Array) ?? [])]
    const loss = Number(outputs.get('loss')?.data[0])
    assert.ok(Math.abs(slopes.reduce((sum, slope) => sum + slope, 0) - loss) < 1e-3)
    return slopes
  }
  const first = await gradient(1)
  assert.deepEqual([...new Set(first)].sort(), [0, 1.25])
  assert.deepEqual(await gradient(1), first)
  assert.notDeepEqual(await gradient(2), first)
})

test('evaluation uses the stored statistics of batch normalisation: a sample does not depend on its batch', async () => {
  const path = new URL('../../../fixtures/vectors/gradients/batchnorm2d-train.onnx', import.meta.url)
  const model = readGraph(readFileSync(path))
  const [input] = model.inputs
  assert.ok(input?.shape)
  const sample = input.shape.slice(1).map(Number)
  const outputOf = async (batch: number) => {
    const shape = [batch, ...sample]
    const data = Float32Array.from({ length: sizeOf(shape) }, (_, i) => Math.sin(i))
    const task: TrainingTask = {
      inputs: new Map([[input.name, shape]]),
      loss: { kind: 'mse' },
      trained: new Set(),
    }
    const graph = evaluationGraph(model, task)
    const target = graph.inputs.find(({ name }) => name === 'target')?.shape?.map(Number) ?? []
    const feeds: [string, Tensor][] = [
      [`input/${input.name}`, { type: 'float32', shape, data }],
      ['target', { type: 'float32', shape: target, data: new Float32Array(sizeOf(target)) }],
    ]
    const output = (await run(graph, new Map(feeds))).get('output') ?? assert.fail()
    return (output.data as Float32Array).slice(0, 8)
  }
  // The order of the sums in a convolution depends on the batch size, so the results are rounded differently.
  assert.ok(relativeDistance(await outputOf(1), await outputOf(3)) < 1e-6)
})

test('a number beside a float16 value becomes a float16', async () => {
  const b = new Builder()
  const x = b.input('x', 'float16', [1])
  const graph = b.toGraph(new Map([['y', b.cast(b.mul(x, 0.5), 'float32')]]))
  const one: Tensor = { type: 'float16', shape: [1], data: Uint16Array.of(0x3c00) }
  assert.deepEqual((await run(graph, new Map([['x', one]]))).get('y')?.data, Float32Array.of(0.5))
})

test('an integer divided by -1 is its negative, and does not end the process if it is the smallest', async () => {
  const integers = (...numbers: number[]): Tensor => ({
    type: 'int32',
    shape: [numbers.length],
    data: Int32Array.from(numbers),
  })
  const node = { layer: '', attributes: {} }
  const model: Graph = {
    opset: 18,
    nodes: [
      { ...node, operation: 'Div', inputs: ['a', 'b'], outputs: ['quotient'] },
      { ...node, operation: 'Cast', inputs: ['quotient'], outputs: ['y'], attributes: { to: { int: 1 } } },
    ],
    initializers: new Map(),
    inputs: ['a', 'b'].map((name) => ({ name, type: 'int32', shape: [3] })),
    outputs: [{ name: 'y' }],
  }
  const inputs = new Map(['a', 'b'].map((name) => [name, [3]]))
  const outputs = await run(
    evaluationGraph(model, { inputs, loss: { kind: 'mse' }, trained: new Set() }),
    new Map<string, Tensor>([
      ['input/a', integers(-(2 ** 31), 7, 7)],
      ['input/b', integers(-1, -1, 2)],
      ['target', { type: 'float32', shape: [3], data: new Float32Array(3) }],
    ]),
  )
  assert.deepEqual(outputs.get('output')?.data, Float32Array.of(-(2 ** 31), -7, 3))
})
