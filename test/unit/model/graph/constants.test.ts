/** Arithmetic with shapes, as PyTorch's exporters write it, and what is computed while the graph is built. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { onnxruntimeEngine } from '../../../../src/model/engines/onnxruntime.ts'
import { Builder } from '../../../../src/model/graph/builder.ts'
import { forwardPass } from '../../../../src/model/graph/forward.ts'
import type { Graph, Node } from '../../../../src/model/graph/graph.ts'
import { bytesField, textField, varintField } from '../../../../src/model/graph/protobuf.ts'
import { readGraph } from '../../../../src/model/graph/read.ts'
import { inspectModel } from '../../../../src/model/use/inspect-model.ts'

test('a shape stays known through Split and a reduction', () => {
  const b = new Builder()
  const [rows, columns] = b.split(b.numbers('int64', [2, 3, 4]), [1, 2], 0)
  assert.ok(rows && columns)
  const shape = b.concat([b.one('ReduceProd', [columns]), rows], 0)
  assert.deepEqual(b.one('Reshape', [b.input('x', 'float32', [24]), shape]).shape, [12, 2])
  const parts = b.split(b.numbers('float32', [1, 2, 3, 4, 5, 6], [2, 3]), [2, 1], -1)
  assert.deepEqual(
    parts.map(({ numbers }) => numbers),
    [
      [1, 2, 4, 5],
      [3, 6],
    ],
  )
})

test('the largest int64 still means the end of the axis after it was reshaped', () => {
  const b = new Builder()
  const largest = b.constant({ type: 'int64', shape: [], data: BigInt64Array.of(2n ** 63n - 1n) })
  const inputs = [b.input('x', 'float32', [5]), b.numbers('int64', [2]), b.reshape(largest, [1])]
  assert.deepEqual(b.one('Slice', inputs).shape, [3])
})

test('a constant can be expanded to a scalar, and to an empty tensor with a long axis', () => {
  const b = new Builder()
  const expanded = (...shape: number[]) =>
    b.one('Expand', [b.numbers('float32', [7], []), b.numbers('int64', shape)])
  assert.deepEqual(expanded().numbers, [7])
  assert.deepEqual(expanded(2 ** 40, 0).numbers, [])
})

test('an omitted input does not receive the unused output of another operation', async (t) => {
  const b = new Builder()
  const x = b.input('x', 'float32', [1, 1, 1, 2])
  const image = b.one('Conv', [x, b.numbers('float32', [1], [1, 1, 1, 1])], {
    kernel_shape: { ints: [1, 1] },
    strides: { ints: [1, 1] },
    dilations: { ints: [1, 1] },
    pads: { ints: [0, 0, 0, 0] },
  })
  const [normalised] = b.record('LayerNormalization', [image, b.full([2], 1)], {}, 3)
  const y = b.one('Clip', [normalised, undefined, b.operand(0.5, 'float32')])
  const program = await onnxruntimeEngine().compile(b.toGraph(new Map([['y', y]])))
  t.after(() => program.close())
  const outputs = await program.run(
    new Map([['x', { type: 'float32', shape: x.shape, data: Float32Array.of(0, 2000) }]]),
  )
  assert.deepEqual(outputs.get('y')?.data, Float32Array.of(-1, 0.5))
})

const product: Node = { operation: 'MatMul', layer: 'fc', inputs: ['x', 'w'], outputs: ['y'], attributes: {} }
const linear: Graph = {
  opset: 18,
  nodes: [product],
  initializers: new Map([['w', { type: 'float32', shape: [3, 1], data: Float32Array.of(1, 2, 3) }]]),
  inputs: [{ name: 'x', type: 'float32', shape: ['batch', 3] }],
  outputs: [{ name: 'y', type: 'float32', shape: ['y_dim_0', 'y_dim_1'] }],
}
const inspect = (model: Graph) =>
  inspectModel(model, { selection: {}, batch: 2, sizes: new Map() }, { choice: 'cpu', check: false })

test('the loss fits the real shape of an output whose declared shape is symbolic in every axis', async () => {
  assert.equal((await inspect(linear)).loss, 'mse')
})

test('a default argument that the exporter turned into an input is refused', async () => {
  const select: Node = { ...product, operation: 'Gather', inputs: ['y', 'onnx::Gather_2'], outputs: ['z'] }
  const inputs = [...linear.inputs, { name: 'onnx::Gather_2', type: 'int64', shape: [] } as const]
  await assert.rejects(
    inspect({ ...linear, nodes: [product, select], inputs, outputs: [{ name: 'z' }] }),
    /MODEL_ONNX_UNSUPPORTED.*Gather in layer fc.*default argument.*docs\/guides\/data\.md/,
  )
})

test('a Loop is refused with its layer and a way out', () => {
  const body = bytesField(5, textField(1, 'body'), varintField(20, 5))
  const loop = bytesField(1, textField(3, '/decoder/Loop'), textField(4, 'Loop'), body)
  const file = Buffer.concat([bytesField(7, loop), bytesField(8, varintField(2, 18))])
  assert.throws(() => readGraph(file), /Loop in layer decoder, which is control flow.*--trainer/)
})

test('a fixed batch size is refused if a batch would need too many parts', () => {
  const reshape: Node = { ...product, operation: 'Reshape', inputs: ['y', 'shape'], outputs: ['z'] }
  const model: Graph = {
    ...linear,
    nodes: [product, reshape],
    initializers: new Map([
      ...linear.initializers,
      ['shape', { type: 'int64', shape: [1], data: BigInt64Array.of(2n) }],
    ]),
    inputs: [{ name: 'x', type: 'float32', shape: [2, 3] }],
    outputs: [{ name: 'z', type: 'float32', shape: [2] }],
  }
  const outputFor = (batch: number) =>
    forwardPass(model, { inputs: new Map([['x', [batch, 3]]]), trained: new Set() }).output
  assert.deepEqual(outputFor(5).shape, [5])
  assert.throws(() => outputFor(1_000_000), /fixed at 2.*docs\/guides\/data\.md/)
})
