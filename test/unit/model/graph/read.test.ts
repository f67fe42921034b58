/** Reading and writing ONNX files. Invalid files end in a coded error. */
import assert from 'node:assert/strict'
import { mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import fc from 'fast-check'
import type { Graph, Node } from '../../../../src/model/graph/graph.ts'
import { bytesField, textField, varintField } from '../../../../src/model/graph/protobuf.ts'
import { readGraph } from '../../../../src/model/graph/read.ts'
import { readGraphFile } from '../../../../src/model/graph/read-file.ts'
import { writeGraph } from '../../../../src/model/graph/write.ts'
import { CodedError, isCodedError } from '../../../../src/util/coded-error.ts'

const node: Node = {
  operation: 'Gemm',
  layer: 'blocks.0.attn',
  inputs: ['x', 'w', ''],
  outputs: ['y'],
  attributes: {
    transB: { int: 1 },
    alpha: { float: 0.5 },
    text: { string: 'é' },
    sizes: { ints: [1, -2, 2 ** 40] },
    slopes: { floats: [0.25, -1] },
    names: { strings: ['a', ''] },
    table: { tensor: { type: 'int64', shape: [2], data: BigInt64Array.of(1n, -1n) } },
  },
}

const graph: Graph = {
  notes: new Map([['step', '7']]),
  opset: 18,
  nodes: [node],
  initializers: new Map([
    ['w', { type: 'float32', shape: [1, 2], data: Float32Array.of(1, 2) }],
    ['flag', { type: 'bool', shape: [], data: Uint8Array.of(1) }],
  ]),
  inputs: [{ name: 'x', type: 'float32', shape: ['batch', 2] }],
  outputs: [{ name: 'y' }],
}

test('reading a written graph returns the same nodes, layers, attributes, tensors and symbolic sizes', () => {
  assert.deepEqual(readGraph(writeGraph(graph)), graph)
})

test('truncated files and files with random bytes can be read or end in a coded error', () => {
  const whole = writeGraph(graph)
  const damage = fc.record({
    length: fc.integer({ min: 0, max: whole.length }),
    at: fc.array(fc.tuple(fc.nat(whole.length - 1), fc.nat(255)), { maxLength: 4 }),
  })
  fc.assert(
    fc.property(damage, ({ length, at }) => {
      const bytes = Uint8Array.from(whole)
      for (const [place, value] of at) bytes[place] = value
      try {
        readGraph(bytes.subarray(0, length))
      } catch (error) {
        assert.ok(error instanceof CodedError, String(error))
      }
    }),
    { numRuns: 2000 },
  )
})

/** The bytes of a model whose graph has these fields. */
const modelOf = (...fields: Uint8Array[]) =>
  Buffer.concat([bytesField(7, ...fields), bytesField(8, varintField(2, 18))])

const tensorOf = (sizes: readonly (number | bigint)[], ...fields: Uint8Array[]) =>
  bytesField(5, ...sizes.map((size) => varintField(1, size)), varintField(2, 1), textField(8, 'w'), ...fields)

const refusals: Readonly<Record<string, readonly [code: string, bytes: Uint8Array]>> = {
  'sizes whose product overflows': ['MODEL_ONNX_DAMAGED', modelOf(tensorOf([2n ** 32n, 2n ** 32n]))],
  'a negative size': ['MODEL_ONNX_DAMAGED', modelOf(tensorOf([-1]))],
  'a terabyte without its bytes': ['MODEL_ONNX_DAMAGED', modelOf(tensorOf([2 ** 38]))],
  'two tensors of one name': [
    'MODEL_ONNX_DAMAGED',
    modelOf(tensorOf([0], bytesField(9)), tensorOf([0], bytesField(9))),
  ],
  'a value that nothing makes': [
    'MODEL_ONNX_DAMAGED',
    modelOf(bytesField(1, textField(1, 'x'), textField(4, 'Neg'))),
  ],
  'more fields than a model needs': ['MODEL_ONNX_TOO_LARGE', Buffer.alloc(1 << 20, varintField(1, 0))],
  'an operation of another domain': [
    'MODEL_FOREIGN_OPERATION',
    modelOf(bytesField(1, textField(4, 'Attention'), textField(7, 'com.microsoft'))),
  ],
  'a graph within the graph': [
    'MODEL_ONNX_UNSUPPORTED',
    modelOf(bytesField(1, textField(4, 'Loop'), bytesField(5, textField(1, 'body'), varintField(20, 5)))),
  ],
  'functions of its own': ['MODEL_ONNX_UNSUPPORTED', Buffer.concat([modelOf(), bytesField(25)])],
}

for (const [name, [code, bytes]] of Object.entries(refusals))
  test(`a model with ${name} is rejected`, () => {
    assert.throws(
      () => readGraph(bytes),
      (error) => isCodedError(error, code),
    )
  })

/** A tensor `w` with `count` numbers that are stored in another file. */
const externalTensor = (file: string, offset: number, count: number) => {
  const entry = (key: string, value: string) => bytesField(13, textField(1, key), textField(2, value))
  return tensorOf([count], entry('location', file), entry('offset', String(offset)))
}

test('external weights are read from the directory of the model, and from nowhere else', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'medoid-'))
  t.after(() => rmSync(directory, { recursive: true }))
  writeFileSync(join(directory, 'weights'), new Uint8Array(Float32Array.of(1, 2, 3).buffer))
  symlinkSync('/etc/hostname', join(directory, 'link'))
  const read = async (...place: Parameters<typeof externalTensor>) => {
    const path = join(directory, 'model.onnx')
    writeFileSync(path, modelOf(externalTensor(...place)))
    return (await readGraphFile(path)).initializers.get('w')
  }
  assert.deepEqual(await read('weights', 4, 2), { type: 'float32', shape: [2], data: Float32Array.of(2, 3) })
  for (const file of ['../weights', '/etc/hostname', 'link', '.', '..', '', 'absent'])
    await assert.rejects(read(file, 0, 1), (error) => isCodedError(error, 'MODEL_WEIGHTS_MISSING'), file)
  await assert.rejects(read('weights', 8, 2), (error) => isCodedError(error, 'MODEL_WEIGHTS_MISSING'))
  await assert.rejects(read('weights', -4, 1), (error) => isCodedError(error, 'MODEL_ONNX_DAMAGED'))
})

test('the layer of a node is found in files of both PyTorch exporters', () => {
  const metadata = bytesField(
    9,
    textField(1, 'pkg.torch.onnx.name_scopes'),
    textField(2, "['', 'blocks.0', 'blocks.0.attn', 'matmul_3']"),
  )
  const nodes = [bytesField(1, textField(3, '/blocks/0/attn/MatMul')), bytesField(1, metadata)]
  assert.deepEqual(
    readGraph(modelOf(...nodes)).nodes.map(({ layer }) => layer),
    ['blocks.0.attn', 'blocks.0.attn'],
  )
})

test('the weights of a model exported by PyTorch are read', () => {
  const file = new URL('../../../fixtures/vectors/gradients/gemm-plain.onnx', import.meta.url)
  const { opset, initializers } = readGraph(readFileSync(file))
  assert.equal(opset, 17)
  assert.deepEqual([...initializers.keys()], ['a', 'b'])
})
