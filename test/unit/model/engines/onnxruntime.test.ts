/** ONNX Runtime on the CPU fulfils the contract of an engine. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { onnxruntimeEngine } from '../../../../src/model/engines/onnxruntime.ts'
import type { Graph, Tensor } from '../../../../src/model/graph/graph.ts'
import { isCodedError } from '../../../../src/util/coded-error.ts'

const engine = onnxruntimeEngine()

const vector = (...numbers: number[]): Tensor => ({
  type: 'float32',
  shape: [numbers.length],
  data: Float32Array.from(numbers),
})

const sum = (a: string, b: string, total: string) => ({
  operation: 'Add',
  layer: '',
  inputs: [a, b],
  outputs: [total],
  attributes: {},
})

const graph: Graph = {
  opset: 18,
  nodes: [sum('x', 'one', 'y'), sum('y', 'one', 'z')],
  initializers: new Map([['one', vector(1)]]),
  inputs: [{ name: 'x', type: 'float32', shape: ['n'] }],
  outputs: [{ name: 'y' }, { name: 'z' }],
}

test('a program computes all outputs, for any value of the symbolic sizes', async () => {
  const program = await engine.compile(graph)
  for (const x of [vector(1, 2), vector(3)]) {
    const outputs = await program.run(new Map([['x', x]]))
    assert.deepEqual(outputs.get('y'), vector(...Array.from(x.data as Float32Array, (value) => value + 1)))
    assert.deepEqual(outputs.get('z'), vector(...Array.from(x.data as Float32Array, (value) => value + 2)))
  }
  await program.close()
})

test('an output is written to the tensor that the caller provides', async () => {
  const program = await engine.compile(graph, { once: true })
  const flat = new Float32Array(4)
  const z: Tensor = { type: 'float32', shape: [2], data: flat.subarray(1, 3) }
  const outputs = await program.run(new Map([['x', vector(1, 2)]]), new Map([['z', z]]))
  assert.deepEqual(flat, Float32Array.of(0, 3, 4, 0))
  assert.equal(outputs.get('z'), z)
  assert.deepEqual(outputs.get('y'), vector(2, 3))
  await program.close()
})

test('numbers of every type keep their bits on the way in and out', async () => {
  const tensors: Tensor[] = [
    { type: 'float32', shape: [1, 2], data: Float32Array.of(0.1, -2) },
    { type: 'float64', shape: [1], data: Float64Array.of(0.1) },
    { type: 'float16', shape: [2], data: Uint16Array.of(0x3c00, 0x8001) },
    { type: 'int32', shape: [], data: Int32Array.of(-7) },
    { type: 'int64', shape: [1], data: BigInt64Array.of(-7n) },
    { type: 'uint8', shape: [1], data: Uint8Array.of(255) },
    { type: 'bool', shape: [2], data: Uint8Array.of(1, 0) },
  ]
  const same = { operation: 'Identity', layer: '', attributes: {} }
  const program = await engine.compile({
    opset: 18,
    nodes: tensors.map(({ type }) => ({ ...same, inputs: [type], outputs: [`${type}-out`] })),
    initializers: new Map(),
    inputs: tensors.map(({ type, shape }) => ({ name: type, type, shape })),
    outputs: tensors.map(({ type }) => ({ name: `${type}-out` })),
  })
  const outputs = await program.run(new Map(tensors.map((tensor) => [tensor.type, tensor])))
  for (const tensor of tensors) assert.deepEqual(outputs.get(`${tensor.type}-out`), tensor)
  await program.close()
})

test('an invalid graph ends in a coded error when it is compiled or run', async () => {
  const unknown = {
    ...graph,
    nodes: [{ ...sum('x', 'one', 'y'), operation: 'Nonsense' }],
    outputs: [{ name: 'y' }],
  }
  await assert.rejects(engine.compile(unknown), (error) => isCodedError(error, 'MODEL_ENGINE_FAILED'))
  const program = await engine.compile(graph)
  await assert.rejects(program.run(new Map()), (error) => isCodedError(error, 'MODEL_ENGINE_FAILED'))
  await program.close()
})
