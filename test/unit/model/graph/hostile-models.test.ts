/** Hostile model files are rejected with a coded error before they use much memory or time. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import fc from 'fast-check'
import type { Attributes, Graph, Node, Tensor } from '../../../../src/model/graph/graph.ts'
import { parametersOf, separateMerged } from '../../../../src/model/graph/parameters.ts'
import { readGraph } from '../../../../src/model/graph/read.ts'
import { type TrainingTask, trainingGraph } from '../../../../src/model/graph/training.ts'
import { CodedError, isCodedError } from '../../../../src/util/coded-error.ts'

const sizes = (...numbers: number[]): Tensor => ({
  type: 'int64',
  shape: [numbers.length],
  data: BigInt64Array.from(numbers, BigInt),
})

const node = (operation: string, inputs: string[], attributes: Attributes = {}): Node => ({
  operation,
  layer: 'bomb',
  inputs,
  outputs: ['y'],
  attributes,
})

/** A model with one operation on a parameter `w` of shape [1, 1, 2, 2] and on these sizes. */
const modelOf = (operation: Node, ...constants: readonly Tensor[]): Graph => ({
  opset: 18,
  nodes: [operation],
  initializers: new Map([
    ['w', { type: 'float32', shape: [1, 1, 2, 2], data: new Float32Array(4) }],
    ...constants.map((tensor, index) => [`c${index}`, tensor] as const),
  ]),
  inputs: [],
  outputs: [{ name: 'y' }],
})

const task: TrainingTask = { inputs: new Map(), loss: { kind: 'mse' }, trained: new Set(['w']) }
const million = 2 ** 20

const refusals: Readonly<Record<string, readonly [code: string, model: Graph]>> = {
  'a terabyte of Expand': [
    'MODEL_ONNX_TOO_LARGE',
    modelOf(node('Expand', ['w', 'c0']), sizes(million, million, 2, 2)),
  ],
  'a terabyte of Tile': [
    'MODEL_ONNX_TOO_LARGE',
    modelOf(node('Tile', ['w', 'c0']), sizes(1, million, 1, million)),
  ],
  'a terabyte of Pad': [
    'MODEL_ONNX_TOO_LARGE',
    modelOf(node('Pad', ['w', 'c0']), sizes(0, 0, million, 0, 0, 0, 0, million)),
  ],
  'a terabyte of Resize': [
    'MODEL_ONNX_TOO_LARGE',
    modelOf(node('Resize', ['w', '', '', 'c0']), sizes(1, 1, million, million)),
  ],
  'a terabyte of ConstantOfShape': [
    'MODEL_ONNX_TOO_LARGE',
    modelOf(node('ConstantOfShape', ['c0']), sizes(million, million)),
  ],
  'a terabyte of Range': [
    'MODEL_ONNX_TOO_LARGE',
    modelOf(
      node('Range', ['c0', 'c1', 'c2']),
      ...[0, 2 ** 42, 1].map((number) => ({ ...sizes(number), shape: [] }) as Tensor),
    ),
  ],
  'an unknown operation': ['MODEL_OPERATION_UNKNOWN', modelOf(node('Loop', ['w']))],
  'an operation named like a member of every object': [
    'MODEL_OPERATION_UNKNOWN',
    modelOf(node('constructor', ['w'])),
  ],
  'a missing input': ['MODEL_SHAPE_MISMATCH', modelOf(node('Add', ['w']))],
  'an axis that is not there': [
    'MODEL_ONNX_DAMAGED',
    modelOf(node('Softmax', ['w'], { axis: { int: 2 ** 40 } })),
  ],
  'a normalisation without a scale': ['MODEL_ONNX_UNSUPPORTED', modelOf(node('LayerNormalization', ['w']))],
  'a normalisation without channels': [
    'MODEL_ONNX_DAMAGED',
    modelOf(node('InstanceNormalization', ['c0', 'c0', 'c0']), {
      type: 'float32',
      shape: [1],
      data: Float32Array.of(1),
    }),
  ],
  'a window without size': [
    'MODEL_ONNX_DAMAGED',
    modelOf(node('MaxPool', ['w'], { kernel_shape: { ints: [0, 0] } })),
  ],
}

for (const [name, [code, model]] of Object.entries(refusals))
  test(`a model with ${name} is rejected`, () => {
    assert.throws(
      () => trainingGraph(model, task),
      (error) => isCodedError(error, code),
    )
  })

test('a chain of operations that each double a value is rejected before it fills the memory', () => {
  const chain = Array.from({ length: 50 }, (_, i) => ({
    ...node('Concat', [i === 0 ? 'w' : `y${i - 1}`, i === 0 ? 'w' : `y${i - 1}`], { axis: { int: 0 } }),
    outputs: [`y${i}`],
  }))
  const model = { ...modelOf(node('Neg', ['w'])), nodes: chain, outputs: [{ name: 'y49' }] }
  assert.throws(
    () => trainingGraph(model, task),
    (error) => isCodedError(error, 'MODEL_ONNX_TOO_LARGE'),
  )
})

const files = ['slice', 'model-lenet', 'lstm', 'resize-to-size', 'avgpool-adaptive', 'file-opset11'].map(
  (name) => {
    const url = new URL(`../../../fixtures/vectors/gradients/${name}`, import.meta.url)
    const { inputs } = JSON.parse(readFileSync(`${url.pathname}.json`, 'utf8')) as {
      inputs: Record<string, { shape: number[] }>
    }
    return {
      bytes: readFileSync(`${url.pathname}.onnx`),
      inputs: new Map(Object.entries(inputs).map(([k, { shape }]) => [k, shape])),
    }
  },
)

test('damaged models can be trained or end in a coded error', () => {
  const damage = fc.record({
    file: fc.nat(files.length - 1),
    bytes: fc.array(fc.tuple(fc.nat(), fc.nat(255)), { maxLength: 3 }),
    // A part of the file that is removed or repeated.
    part: fc.tuple(fc.nat(), fc.nat(64)),
    copies: fc.nat(2),
  })
  fc.assert(
    fc.property(damage, ({ file, bytes, part: [place, length], copies }) => {
      const { bytes: original, inputs } = files[file] ?? assert.fail()
      const changed = Uint8Array.from(original)
      for (const [at, value] of bytes) changed[at % changed.length] = value
      const start = place % changed.length
      const part = changed.subarray(start, start + length)
      const damaged = Buffer.concat([
        changed.subarray(0, start),
        ...Array<Uint8Array>(copies).fill(part),
        changed.subarray(start + part.length),
      ])
      try {
        const model = separateMerged(readGraph(damaged))
        const trained = new Set(parametersOf(model).map(({ name }) => name))
        trainingGraph(model, { inputs, loss: { kind: 'mse' }, trained })
      } catch (error) {
        assert.ok(error instanceof CodedError, String(error instanceof Error ? error.stack : error))
      }
    }),
    { numRuns: 500, seed: 1 },
  )
})
