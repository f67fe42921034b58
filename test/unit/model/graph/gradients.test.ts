/** The gradients of all operations and of random graphs match finite differences of the loss. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import fc from 'fast-check'
import { axesOf, type Builder } from '../../../../src/model/graph/builder.ts'
import { gradients } from '../../../../src/model/graph/differentiate.ts'
import type { Attributes } from '../../../../src/model/graph/graph.ts'
import { maxPool } from '../../../../src/model/graph/layers/pooling.ts'
import type { Value } from '../../../../src/model/graph/shapes.ts'
import { windowOf } from '../../../../src/model/graph/window.ts'
import { isCodedError } from '../../../../src/util/coded-error.ts'
import { checkGradient, type Model, noise } from './finite-differences.ts'

type Shape = readonly number[]
type Case = readonly [model: Model, ...shapes: Shape[]]

/** An operation whose only inputs are parameters. */
const plain =
  (operation: string, attributes: Attributes = {}, outputs = 1): Model =>
  (b, ...x) =>
    b.record(operation, x, attributes, outputs)[0] ?? assert.fail()

const ints = (b: Builder, ...numbers: number[]) => b.numbers('int64', numbers)
const reduced = (operation: string): Case[] => [
  [(b, x) => b.one(operation, [x, ints(b, 1)], { keepdims: { int: 0 } }), [2, 3, 4]],
  [(b, x) => b.one(operation, [x]), [2, 3]],
]
/** Numbers from 0.5 to 2.5, for operations that are undefined or not smooth elsewhere. */
const positive = (b: Builder, x: Value) => b.add(x, 1.5)
const window = (kernel: number[], strides: number[], dilations: number[], pads: number[]): Attributes => ({
  kernel_shape: { ints: kernel },
  strides: { ints: strides },
  dilations: { ints: dilations },
  pads: { ints: pads },
})
const average = (kernel: number[], strides: number[], pads: number[]): Attributes => ({
  kernel_shape: { ints: kernel },
  strides: { ints: strides },
  pads: { ints: pads },
})
const group = { group: { int: 2 } }

/** At least one case for each row of the table of gradients. */
const cases: Readonly<Record<string, readonly Case[]>> = {
  Add: [[plain('Add'), [2, 3], [3]]],
  Sub: [[plain('Sub'), [2, 1], [2, 3]]],
  Mul: [[plain('Mul'), [2, 3], [1, 3]]],
  Div: [[(b, u, v) => b.div(u, positive(b, v)), [2, 3], [3]]],
  Pow: [
    [(b, u, v) => b.pow(positive(b, u), v), [2, 3], [3]],
    [(b, u) => b.pow(u, 2), [4]],
    [(b, u) => b.pow(u, 3), [4]],
  ],
  Max: [[plain('Max'), [2, 3], [3]]],
  Min: [[plain('Min'), [2, 3], [3]]],
  Where: [
    [
      (b, u, v) =>
        b.where(b.greater(b.constant({ type: 'float32', shape: [3], data: noise(3, 7) }), 0), u, v),
      [2, 3],
      [3],
    ],
  ],
  Identity: [[plain('Identity'), [2]]],
  Cast: [[(b, x) => b.cast(b.cast(x, 'float64'), 'float32'), [3]]],
  Neg: [[plain('Neg'), [3]]],
  Abs: [[plain('Abs'), [5]]],
  Exp: [[plain('Exp'), [3]]],
  Log: [[(b, x) => b.log(positive(b, x)), [3]]],
  Sqrt: [[(b, x) => b.sqrt(positive(b, x)), [3]]],
  Reciprocal: [[(b, x) => b.one('Reciprocal', [positive(b, x)]), [3]]],
  Sin: [[plain('Sin'), [3]]],
  Cos: [[plain('Cos'), [3]]],
  Erf: [[plain('Erf'), [3]]],
  Tanh: [[plain('Tanh'), [3]]],
  Sigmoid: [[plain('Sigmoid'), [3]]],
  Softplus: [[plain('Softplus'), [3]]],
  Relu: [[plain('Relu'), [6]]],
  LeakyRelu: [[plain('LeakyRelu', { alpha: { float: 0.2 } }), [6]]],
  PRelu: [[plain('PRelu'), [4, 3], [3]]],
  Elu: [[plain('Elu', { alpha: { float: 0.7 } }), [6]]],
  Celu: [[plain('Celu', { alpha: { float: 0.7 } }), [6]]],
  Selu: [[plain('Selu'), [6]]],
  HardSigmoid: [[plain('HardSigmoid', { alpha: { float: 0.9 }, beta: { float: 0.5 } }), [9]]],
  Clip: [[(b, x) => b.one('Clip', [x, b.operand(-0.4, 'float32'), b.operand(0.5, 'float32')]), [9]]],
  Dropout: [
    [
      (b, x) => b.record('Dropout', [x, b.operand(0, 'float32'), b.numbers('bool', [1], [])], {}, 2)[0] ?? x,
      [9],
    ],
  ],
  Floor: [[(b, x) => b.add(x, b.one('Floor', [b.mul(x, 1e-3)])), [3]]],
  Ceil: [[(b, x) => b.add(x, b.one('Ceil', [b.mul(x, 1e-3)])), [3]]],
  Round: [[(b, x) => b.add(x, b.one('Round', [b.mul(x, 1e-3)])), [3]]],
  Sign: [[(b, x) => b.add(x, b.sign(x)), [3]]],
  RandomNormalLike: [[(b, x) => b.add(x, b.mul(b.one('RandomNormalLike', [x]), 0)), [3]]],
  RandomUniformLike: [[(b, x) => b.add(x, b.mul(b.one('RandomUniformLike', [x]), 0)), [3]]],

  MatMul: [
    [plain('MatMul'), [2, 3], [3, 4]],
    [plain('MatMul'), [3], [3, 4]],
    [plain('MatMul'), [2, 3], [3]],
    [plain('MatMul'), [3], [3]],
    [plain('MatMul'), [2, 1, 2, 3], [5, 3, 4]],
    [plain('MatMul'), [2, 2, 3], [3]],
    [plain('MatMul'), [3], [2, 3, 4]],
  ],
  Gemm: [
    [plain('Gemm', { beta: { float: 0.5 } }), [2, 3], [3, 4], [4]],
    [plain('Gemm', { transA: { int: 1 }, alpha: { float: 0.5 } }), [3, 2], [3, 4]],
    [plain('Gemm', { transB: { int: 1 } }), [2, 3], [4, 3], [2, 1]],
    [plain('Gemm', { transA: { int: 1 }, transB: { int: 1 } }), [3, 2], [4, 3]],
  ],
  Einsum: [
    [plain('Einsum', { equation: { string: 'bij,bjk->bik' } }), [2, 3, 4], [2, 4, 2]],
    [plain('Einsum', { equation: { string: 'ij,k->k' } }), [2, 3], [4]],
  ],

  Conv: [
    [plain('Conv', window([3, 2], [2, 1], [1, 2], [1, 0, 0, 1])), [2, 2, 6, 7], [3, 2, 3, 2], [3]],
    [plain('Conv', { ...window([3], [2], [1], [1, 1]), ...group }), [2, 4, 8], [6, 2, 3]],
    [
      plain('Conv', window([2, 2, 2], [1, 1, 1], [1, 1, 1], [0, 0, 0, 0, 0, 0])),
      [1, 2, 3, 3, 3],
      [2, 2, 2, 2, 2],
    ],
    [plain('Conv', window([1, 1], [3, 3], [1, 1], [0, 0, 0, 0])), [1, 2, 8, 8], [2, 2, 1, 1]],
  ],
  ConvTranspose: [
    [plain('ConvTranspose', window([3, 2], [2, 1], [1, 2], [1, 0, 0, 1])), [2, 2, 4, 4], [2, 3, 3, 2], [3]],
    [plain('ConvTranspose', { ...window([3], [2], [1], [1, 1]), ...group }), [2, 4, 5], [4, 3, 3]],
  ],
  AveragePool: [
    [plain('AveragePool', average([3, 2], [2, 1], [1, 0, 0, 1])), [2, 2, 6, 5]],
    [plain('AveragePool', { ...average([3], [2], [1, 1]), count_include_pad: { int: 1 } }), [1, 2, 8]],
    [plain('AveragePool', { ...average([3], [2], [0, 0]), ceil_mode: { int: 1 } }), [1, 2, 8]],
    [
      plain('AveragePool', {
        ...average([3], [2], [1, 1]),
        ceil_mode: { int: 1 },
        count_include_pad: { int: 1 },
      }),
      [1, 2, 9],
    ],
  ],

  ReduceSum: reduced('ReduceSum'),
  ReduceMean: reduced('ReduceMean'),
  ReduceMax: reduced('ReduceMax'),
  ReduceMin: reduced('ReduceMin'),
  ReduceProd: reduced('ReduceProd'),
  ReduceL1: reduced('ReduceL1'),
  ReduceL2: reduced('ReduceL2'),
  ReduceSumSquare: reduced('ReduceSumSquare'),
  ReduceLogSumExp: reduced('ReduceLogSumExp'),

  Reshape: [[(b, x) => b.one('Reshape', [x, ints(b, -1, 0)]), [2, 3, 4]]],
  Transpose: [[(b, x) => b.transpose(x, [2, 0, 1]), [2, 3, 4]]],
  Concat: [[(b, u, v) => b.concat([u, v, u], 1), [2, 3], [2, 1]]],
  Split: [[(b, x) => b.split(x, [1, 3], 1)[1] ?? x, [2, 4]]],
  Slice: [
    [(b, x) => b.slice(x, 1, 1, -1), [2, 5]],
    [(b, x) => b.slice(x, 1, 1, 7, 3), [2, 7]],
    [(b, x) => b.slice(x, 0, -2, Number.MIN_SAFE_INTEGER, -2), [6, 2]],
  ],
  Pad: [[(b, x) => b.pad(x, [1, 0], [0, -1], 3), [2, 3]]],
  Expand: [[(b, x) => b.expand(x, [4, 2, 3]), [2, 1]]],
  Gather: [
    [(b, x) => b.gather(x, ints(b, 1, -1, 1), 1), [2, 3, 2]],
    [(b, x) => b.gather(x, b.numbers('int64', [0, 2, 2, 1], [2, 2]), 0), [3, 2]],
  ],
  ScatterElements: ['none', 'add'].map(
    (reduction): Case => [
      (b, x, updates) =>
        b.one('ScatterElements', [x, b.numbers('int64', [2, 0], [2, 1]), updates], {
          axis: { int: 1 },
          reduction: { string: reduction },
        }),
      [2, 3],
      [2, 1],
    ],
  ),
  ScatterND: ['none', 'add'].map(
    (reduction): Case => [
      (b, x, updates) =>
        b.one('ScatterND', [x, b.numbers('int64', [1, -1, 0, 0], [2, 2]), updates], {
          reduction: { string: reduction },
        }),
      [2, 3, 2],
      [2, 2],
    ],
  ),
  GatherElements: [
    [
      (b, x) => b.one('GatherElements', [x, b.numbers('int64', [0, 1, 1, 1], [2, 2])], { axis: { int: 1 } }),
      [2, 3],
    ],
  ],
  TopK: [[(b, x) => b.record('TopK', [x, ints(b, 2)], {}, 2)[0] ?? x, [3, 5]]],
  Trilu: [[(b, x) => b.one('Trilu', [x, b.numbers('int64', [1], [])], { upper: { int: 0 } }), [3, 4]]],
  CumSum: [[(b, x) => b.one('CumSum', [x, b.numbers('int64', [1], [])], { exclusive: { int: 1 } }), [2, 4]]],
  Resize: ['half_pixel', 'pytorch_half_pixel', 'asymmetric', 'align_corners'].flatMap((mode) =>
    ['nearest', 'linear', 'cubic'].map((kind): Case => {
      const attributes = { coordinate_transformation_mode: { string: mode }, mode: { string: kind } }
      return [
        (b, x) => b.one('Resize', [x, undefined, undefined, ints(b, 1, 2, 7, 3)], attributes),
        [1, 2, 4, 5],
      ]
    }),
  ),

  Softmax: [[(b, x) => b.softmax(x, 1), [2, 3, 2]]],
  LogSoftmax: [[(b, x) => b.logSoftmax(x, -1), [2, 3]]],
  LayerNormalization: [[plain('LayerNormalization', { axis: { int: 1 } }, 3), [2, 3, 4], [3, 4], [3, 4]]],
  BatchNormalization: [
    [
      (b, x, scale, bias) =>
        b.one('BatchNormalization', [
          x,
          scale,
          bias,
          b.numbers('float32', [0.1, 0.2, 0.3]),
          b.numbers('float32', [1, 2, 3]),
        ]),
      [2, 3, 4],
      [3],
      [3],
    ],
    [
      (b, x, scale, bias, mean, variance) =>
        b.one('BatchNormalization', [x, scale, bias, mean, positive(b, variance)]),
      [2, 3, 4],
      [3],
      [3],
      [3],
      [3],
    ],
  ],
}

test('every gradient in the table has a case here', () => {
  assert.deepEqual(Object.keys(cases).sort(), Object.keys(gradients).sort())
})

for (const [operation, list] of Object.entries(cases))
  test(`the gradient of ${operation} matches finite differences`, async () => {
    for (const [model, ...shapes] of list) await checkGradient(model, shapes)
  })

test('the gradient of max pooling matches finite differences', async () => {
  const pool =
    (attributes: Attributes): Model =>
    (b, x) =>
      maxPool(b, x, windowOf({ attributes }))
  await checkGradient(pool(window([3, 2], [2, 1], [1, 1], [1, 0, 0, 0])), [[2, 2, 6, 5]])
  await checkGradient(pool({ ...window([2], [2], [2], [0, 0]), ceil_mode: { int: 1 } }), [[1, 2, 8]])
})

/** Smooth operations on two values. */
const smooth: readonly ((b: Builder, u: Value, v: Value) => Value)[] = [
  (b, u, v) => b.add(u, v),
  (b, u, v) => b.mul(u, v),
  (b, u, v) => b.sub(b.tanh(u), v),
  (b, u, v) => b.div(u, b.add(b.sigmoid(v), 1)),
  (b, u, v) => b.matMul(u, v),
  (b, u, v) => (v.shape.length < 2 ? b.mul(u, 0.5) : b.matMul(u, b.transposeMatrix(v))),
  (b, u) => b.softmax(u, -1),
  (b, u) => b.mean(u, [0]),
  (b, u) => b.exp(b.neg(b.mul(u, u))),
  (b, u, v) => b.concat([u, v], 0),
  (b, u) => b.transpose(u, axesOf(u.shape.length).reverse()),
]

test('the gradient of a random graph matches finite differences', async () => {
  const step = fc.record({ operation: fc.nat(smooth.length - 1), u: fc.nat(), v: fc.nat() })
  const shapes = [[2, 3], [3, 2], [3]]
  await fc.assert(
    fc.asyncProperty(fc.array(step, { minLength: 1, maxLength: 8 }), async (steps) => {
      const model: Model = (b, ...parameters) => {
        const values = [...parameters]
        const pick = (place: number) => values[place % values.length] ?? assert.fail()
        for (const { operation, u, v } of steps) {
          try {
            const made = smooth[operation]?.(b, pick(u), pick(v))
            // A scalar has no axis, which some of these operations need.
            if (made !== undefined && made.shape.length > 0) values.push(made)
          } catch (error) {
            if (!isCodedError(error, 'MODEL_SHAPE_MISMATCH')) throw error
          }
        }
        return values
          .map((value) => b.mean(value, axesOf(value.shape.length), false))
          .reduce((a, c) => b.add(a, c))
      }
      await checkGradient(model, shapes)
    }),
    { numRuns: 60 },
  )
})
