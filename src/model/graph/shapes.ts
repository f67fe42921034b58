/**
 * Computes the shape and type of every operation's outputs while the graph is built.
 *
 * A graph is built for one batch size, so all sizes are known numbers. Only basic operations are covered, because
 * `translate.ts` first rewrites all others as combinations of basic ones.
 */
import { graphError } from './errors.ts'
import { type Attributes, type ElementType, elementTypes, intOf, intsOf, sizeOf, stringOf } from './graph.ts'
import { outputSizes, windowOf } from './window.ts'

/** The type and shape of a value. */
export interface TensorType {
  readonly type: ElementType
  readonly shape: readonly number[]
}

/** Describes a tensor, such as an operation's output, while the computation graph is being built. */
export interface Value extends TensorType {
  readonly name: string
  /**
   * The elements in row-major order. Absent if there are too many, or if they are known only when the graph
   * runs.
   */
  readonly numbers?: readonly number[]
  /** Whether the value depends on a trained parameter. Only then does it need a gradient. */
  readonly trained: boolean
}

/** An operation that is about to be added to the graph. */
export interface OperationCall {
  readonly operation: string
  readonly layer: string
  readonly attributes: Attributes
  readonly inputs: readonly (Value | undefined)[]
  readonly outputCount: number
}

/**
 * Computes the types and shapes of an operation's outputs. Declare one parameter for each required input, as in `(call,
 * a, b) => ...`. Read optional inputs from `call.inputs`.
 */
type ShapeRule = (call: OperationCall, ...inputs: Value[]) => TensorType | readonly TensorType[]

/**
 * Returns the type and shape of each output of an operation.
 *
 * @throws MODEL_SHAPE_MISMATCH, MODEL_SHAPE_UNKNOWN, and MODEL_OPERATION_UNKNOWN for an unsupported operation
 */
export function outputTypesOf(call: OperationCall): readonly TensorType[] {
  const { operation, layer, inputs } = call
  const rule = Object.hasOwn(rules, operation) ? rules[operation] : undefined
  if (rule === undefined) throw graphError({ code: 'MODEL_OPERATION_UNKNOWN', operation, layer })
  const required = inputs.slice(0, rule.length - 1).filter((input) => input !== undefined)
  if (required.length < rule.length - 1) mismatch(call, `it needs ${rule.length - 1} inputs`)
  const kinds = [rule(call, ...required)].flat() as TensorType[]
  if (kinds.some(({ shape }) => shape.some((size) => !Number.isSafeInteger(size) || size < 0)))
    mismatch(call, `the result would have the shape [${kinds.map(({ shape }) => shape).join('] and [')}]`)
  return kinds
}

function mismatch({ operation, layer, inputs }: OperationCall, reason: string): never {
  const shapes = inputs.map((input) => (input === undefined ? 'none' : `[${input.shape}]`)).join(', ')
  throw graphError({ code: 'MODEL_SHAPE_MISMATCH', operation, layer, shapes, reason })
}

/**
 * Returns the elements of an input that must be known in advance, such as the target shape of a Reshape.
 *
 * @throws MODEL_SHAPE_UNKNOWN if the elements are known only when the graph runs
 */
function known({ operation, layer }: OperationCall, { numbers }: Value): readonly number[] {
  if (numbers === undefined) throw graphError({ code: 'MODEL_SHAPE_UNKNOWN', operation, layer })
  return numbers
}

/**
 * Returns the index of an axis, counted from the first axis. A negative `axis` counts from the end: -1 is the last
 * axis.
 *
 * @throws MODEL_ONNX_DAMAGED if a tensor with `rank` axes does not have this axis
 */
export function normaliseAxis(axis: number, rank: number): number {
  const place = axis < 0 ? axis + rank : axis
  if (place >= 0 && place < rank) return place
  throw graphError({ code: 'MODEL_ONNX_DAMAGED', reason: `axis ${axis} of a value with ${rank} axes` })
}

/** Returns the shape to which tensors of the given shapes are broadcast; undefined if the shapes do not fit. */
export function broadcast(...shapes: readonly (readonly number[])[]): number[] | undefined {
  const rank = Math.max(...shapes.map(({ length }) => length))
  const sizes = Array.from({ length: rank }, (_, axis) => {
    const stretched = shapes
      .map((shape) => shape[axis - rank + shape.length] ?? 1)
      .filter((size) => size !== 1)
    return stretched.every((size) => size === stretched[0]) ? (stretched[0] ?? 1) : undefined
  })
  return sizes.includes(undefined) ? undefined : (sizes as number[])
}

/**
 * Returns the axes over which a reduction, such as ReduceSum, computes its result. By default these are all
 * axes.
 */
export function reducedAxes({
  attributes,
  inputs: [x, axes],
}: Pick<OperationCall, 'attributes' | 'inputs'>): number[] {
  const rank = x?.shape.length ?? 0
  if (axes?.numbers?.length) return axes.numbers.map((axis) => normaliseAxis(axis, rank))
  return intOf({ attributes }, 'noop_with_empty_axes', 0) === 1 ? [] : [...Array(rank).keys()]
}

const like: ShapeRule = (_, { type, shape }) => ({ type, shape })

const elementwise: ShapeRule = (call, a, b) => ({
  type: a.type,
  shape: broadcast(a.shape, b.shape) ?? mismatch(call, 'the shapes do not fit'),
})

const comparison: ShapeRule = (call, a, b) =>
  ({ ...[elementwise(call, a, b)].flat()[0], type: 'bool' }) as TensorType

const reduction: ShapeRule = (call, { type, shape }) => {
  if (call.inputs[1] !== undefined) known(call, call.inputs[1])
  const axes = reducedAxes(call)
  const kept = shape.map((size, axis) => (axes.includes(axis) ? 1 : size))
  return {
    type,
    shape: intOf(call, 'keepdims', 1) === 1 ? kept : kept.filter((_, axis) => !axes.includes(axis)),
  }
}

const argument: ShapeRule = (call, { shape }) => {
  const axis = normaliseAxis(intOf(call, 'axis', 0), shape.length)
  return {
    type: 'int64',
    shape: intOf(call, 'keepdims', 1) === 1 ? shape.with(axis, 1) : shape.toSpliced(axis, 1),
  }
}

/** Maps each operation in the space-separated list `names` to `rule`, which computes its output shapes. */
const each = (names: string, rule: ShapeRule) =>
  Object.fromEntries(names.split(' ').map((name) => [name, rule]))

const rules: Readonly<Record<string, ShapeRule>> = {
  ...each('Identity Neg Abs Sign Exp Log Sqrt Reciprocal Floor Ceil Round Sin Cos Erf Not', like),
  ...each('Relu LeakyRelu Elu Selu Celu HardSigmoid Sigmoid Tanh Softplus Clip', like),
  ...each('Softmax LogSoftmax CumSum Trilu RandomNormalLike RandomUniformLike BatchNormalization', like),
  ...each('Add Sub Mul Div Pow Mod PRelu Max Min', elementwise),
  ...each('Equal Greater Less GreaterOrEqual LessOrEqual And Or Xor', comparison),
  ...each('ReduceSum ReduceMean ReduceMax ReduceMin ReduceProd ReduceL1 ReduceL2', reduction),
  ...each('ReduceSumSquare ReduceLogSumExp', reduction),
  ...each('ArgMax ArgMin', argument),
  ...each('IsNaN IsInf', (_, { shape }) => ({ type: 'bool', shape })),

  Cast: (call, { shape }) => {
    const code = intOf(call, 'to', 0)
    const type = (Object.keys(elementTypes) as ElementType[]).find((name) => elementTypes[name].code === code)
    return { type: type ?? mismatch(call, `type ${code} is not supported`), shape }
  },
  Where: (call, condition, a, b) => ({
    type: a.type,
    shape: broadcast(condition.shape, a.shape, b.shape) ?? mismatch(call, 'the shapes do not fit'),
  }),
  Dropout: (_, { type, shape }) => [
    { type, shape },
    { type: 'bool', shape },
  ],

  MatMul: (call, a, b) => {
    const [left, right] = [
      a.shape.length === 1 ? [1, ...a.shape] : a.shape,
      b.shape.length === 1 ? [...b.shape, 1] : b.shape,
    ]
    const batch = broadcast(left.slice(0, -2), right.slice(0, -2))
    if (batch === undefined || left.length < 2 || right.length < 2 || left.at(-1) !== right.at(-2))
      return mismatch(call, 'the last size of the first must be the last but one of the second')
    const rows = a.shape.length === 1 ? [] : left.slice(-2, -1)
    return { type: a.type, shape: [...batch, ...rows, ...(b.shape.length === 1 ? [] : right.slice(-1))] }
  },
  Gemm: (call, a, b) => {
    const [left, right] = [
      intOf(call, 'transA', 0) === 1 ? a.shape.toReversed() : a.shape,
      intOf(call, 'transB', 0) === 1 ? b.shape.toReversed() : b.shape,
    ]
    if (left.length !== 2 || right.length !== 2 || left[1] !== right[0])
      return mismatch(call, 'the matrices do not fit')
    return { type: a.type, shape: [...left.slice(0, 1), ...right.slice(1)] }
  },
  Einsum: (call, { type }) => {
    const [terms = '', result = ''] = stringOf(call, 'equation', '').split('->')
    const letters = new Map<string, number>()
    for (const [index, term] of terms.split(',').entries())
      for (const [axis, letter] of [...term].entries())
        letters.set(letter, call.inputs[index]?.shape[axis] ?? Number.NaN)
    return { type, shape: Array.from(result, (letter) => letters.get(letter) ?? Number.NaN) }
  },

  Conv: (call, x, filter) => {
    const [batch = 0, channels] = x.shape
    const [outputs = 0, perGroup = 0] = filter.shape
    if (channels !== perGroup * intOf(call, 'group', 1) || x.shape.length !== filter.shape.length)
      return mismatch(call, `the filter needs ${perGroup * intOf(call, 'group', 1)} channels`)
    return { type: x.type, shape: [batch, outputs, ...outputSizes(windowOf(call), x.shape.slice(2))] }
  },
  ConvTranspose: (call, x, filter) => {
    const { kernel, strides, dilations, before, after } = windowOf(call)
    const full = kernel.map((size, i) => {
      const spread = ((x.shape[i + 2] ?? 0) - 1) * (strides[i] ?? 1) + (size - 1) * (dilations[i] ?? 1) + 1
      return spread - (before[i] ?? 0) - (after[i] ?? 0)
    })
    if (x.shape[1] !== filter.shape[0]) return mismatch(call, `the filter needs ${filter.shape[0]} channels`)
    return {
      type: x.type,
      shape: [x.shape[0] ?? 0, (filter.shape[1] ?? 0) * intOf(call, 'group', 1), ...full],
    }
  },
  ...each('MaxPool AveragePool', (call, { type, shape }) => ({
    type,
    shape: [...shape.slice(0, 2), ...outputSizes(windowOf(call), shape.slice(2))],
  })),
  LayerNormalization: (call, { type, shape }) => {
    const axis = normaliseAxis(intOf(call, 'axis', -1), shape.length)
    const statistic = { type, shape: shape.map((size, i) => (i < axis ? size : 1)) }
    return [{ type, shape }, statistic, statistic].slice(0, call.outputCount)
  },

  Reshape: (call, { type, shape }, wanted) => {
    const sizes = known(call, wanted).map((size, axis) => (size === 0 ? (shape[axis] ?? 0) : size))
    const open = sizes.indexOf(-1)
    const filled = open < 0 ? sizes : sizes.with(open, sizeOf(shape) / sizeOf(sizes.toSpliced(open, 1)) || 0)
    if (sizeOf(filled) !== sizeOf(shape)) return mismatch(call, `it cannot take the shape [${sizes}]`)
    return { type, shape: filled }
  },
  Transpose: (call, { type, shape }) => ({
    type,
    shape: (intsOf(call, 'perm') ?? []).map((axis) => shape[axis] ?? Number.NaN),
  }),
  Concat: (call, { type, shape }) => {
    const axis = normaliseAxis(intOf(call, 'axis', 0), shape.length)
    const others = call.inputs.map((input) => String(input?.shape.toSpliced(axis, 1, 0)))
    if (new Set(others).size !== 1) return mismatch(call, 'only the sizes of the joined axis may differ')
    const total = call.inputs.reduce((sum, input) => sum + (input?.shape[axis] ?? Number.NaN), 0)
    return { type, shape: shape.with(axis, total) }
  },
  Split: (call, { type, shape }, sizes) => {
    const axis = normaliseAxis(intOf(call, 'axis', 0), shape.length)
    const parts = known(call, sizes)
    if (parts.reduce((sum, size) => sum + size, 0) !== shape[axis])
      return mismatch(call, `the sizes of the parts must add up to ${shape[axis]}`)
    return parts.map((size) => ({ type, shape: shape.with(axis, size) }))
  },
  Slice: (call, { type, shape }) => {
    const sizes = [...shape]
    for (const { axis, count } of slicesOf(call)) sizes[axis] = count
    return { type, shape: sizes }
  },
  Pad: (call, { type, shape }, pads) => {
    const sizes = known(call, pads)
    return {
      type,
      shape: shape.map((size, axis) => size + (sizes[axis] ?? 0) + (sizes[axis + shape.length] ?? 0)),
    }
  },
  Expand: (call, { type, shape }, wanted) => ({
    type,
    shape:
      broadcast(shape, known(call, wanted)) ?? mismatch(call, `it cannot take the shape [${wanted.numbers}]`),
  }),
  Gather: (call, { type, shape }, indices) => ({
    type,
    shape: shape.toSpliced(normaliseAxis(intOf(call, 'axis', 0), shape.length), 1, ...indices.shape),
  }),
  GatherElements: (_, { type }, { shape }) => ({ type, shape }),
  ScatterElements: (_, { type, shape }, __, ___) => ({ type, shape }),
  ScatterND: (_, { type, shape }, __, ___) => ({ type, shape }),
  Range: (call, from, to, by) => {
    const [[start = 0], [end = 0], [step = 1]] = [known(call, from), known(call, to), known(call, by)]
    return { type: from.type, shape: [Math.max(0, Math.ceil((end - start) / step))] }
  },
  Resize: (call, { type, shape }) => {
    const [, , scales, sizes] = call.inputs
    if (sizes !== undefined) return { type, shape: known(call, sizes) }
    const factors =
      scales === undefined ? mismatch(call, 'it has neither sizes nor scales') : known(call, scales)
    return { type, shape: shape.map((size, axis) => Math.floor(size * (factors[axis] ?? 1))) }
  },
  TopK: (call, { type, shape }, count) => {
    const axis = normaliseAxis(intOf(call, 'axis', -1), shape.length)
    const sizes = shape.with(axis, known(call, count)[0] ?? 0)
    return [
      { type, shape: sizes },
      { type: 'int64', shape: sizes },
    ]
  },
}

/** The `count` positions along one axis that the operation Slice keeps: `start`, `start + step`, and so on. */
export interface AxisSlice {
  readonly axis: number
  readonly start: number
  readonly step: number
  readonly count: number
}

/** Returns the indices that a Slice operation keeps along each sliced axis, clamped to the size of the tensor. */
export function slicesOf(call: OperationCall): AxisSlice[] {
  const [x, starts, ends, axes, steps] = call.inputs
  if (x === undefined || starts === undefined || ends === undefined)
    return mismatch(call, 'it needs its limits')
  const from = known(call, starts)
  const to = known(call, ends)
  const by = steps === undefined ? from.map(() => 1) : known(call, steps)
  return (axes === undefined ? [...from.keys()] : known(call, axes)).map((place, index) => {
    const axis = normaliseAxis(place, x.shape.length)
    const size = x.shape[axis] ?? 0
    const step = by[index] || 1
    const clamp = (at: number, low: number, high: number) =>
      Math.min(high, Math.max(low, at < 0 ? at + size : at))
    const start = step > 0 ? clamp(from[index] ?? 0, 0, size) : clamp(from[index] ?? 0, 0, size - 1)
    const end = step > 0 ? clamp(to[index] ?? 0, 0, size) : clamp(to[index] ?? 0, -1, size - 1)
    return { axis, start, step, count: Math.max(0, Math.ceil((end - start) / step)) }
  })
}
