/**
 * Runs a graph that was built for one record on many records at once, like `vmap` in JAX and PyTorch.
 *
 * Each value that depends on a record gets a new first axis, with one row for each record. No rule here reads across
 * that axis. So no model can make one record's results depend on another record, whatever its own axes mean.
 */
import { axesOf, type Builder } from '../builder.ts'
import { type Attributes, floatOf, intOf, intsOf, sizeOf, stringOf } from '../graph.ts'
import { normaliseAxis, type OperationCall, reducedAxes, slicesOf, type Value } from '../shapes.ts'

/** A value of the graph for one record. */
export interface Lifted {
  readonly value: Value
  /** Whether `value` has the axis of records. If not, all records share it. */
  readonly isStacked: boolean
}

/** An operation of the graph for one record. Its `inputs` have the shapes for one record. */
interface Call extends OperationCall {
  readonly b: Builder
  readonly records: number
  readonly lifted: readonly (Lifted | undefined)[]
}

/** Returns the stacked outputs of an operation; undefined if it has no rule for these inputs. */
type Rule = (call: Call, ...inputs: Lifted[]) => Value | readonly Value[] | undefined

/** Returns the shape of a value for one record. */
export const ownShape = ({ value, isStacked }: Lifted): readonly number[] =>
  value.shape.slice(Number(isStacked))

/** Returns the value with the axis of records. A shared value is repeated. */
export const stacked = (b: Builder, records: number, { value, isStacked }: Lifted): Value =>
  isStacked ? value : b.expand(value, [records, ...value.shape])

/** Adds an operation for all records, and returns its outputs; undefined if the operation cannot be vectorised. */
export function vectorise(
  b: Builder,
  records: number,
  node: Omit<OperationCall, 'inputs'>,
  lifted: readonly (Lifted | undefined)[],
): readonly Lifted[] | undefined {
  const { operation, attributes, outputCount } = node
  const inputs = lifted.map((input) => input && { ...input.value, shape: ownShape(input) })
  if (!lifted.some((input) => input?.isStacked))
    return b.record(operation, inputs, attributes, outputCount).map((value) => ({ value, isStacked: false }))
  const rule = Object.hasOwn(rules, operation) ? rules[operation] : undefined
  const outputs = rule?.({ ...node, b, records, inputs, lifted }, ...(lifted as Lifted[]))
  return outputs && [outputs].flat().map((value) => ({ value, isStacked: true }))
}

const stack = ({ b, records }: Call, x: Lifted) => stacked(b, records, x)

/**
 * Repeats the operation with `first` in place of its first inputs. Returns undefined if one of the remaining inputs
 * depends on the record.
 */
function repeat(
  call: Call,
  first: readonly Value[],
  attributes: Attributes = {},
): readonly Value[] | undefined {
  const others = call.lifted.slice(first.length)
  if (others.some((input) => input?.isStacked)) return undefined
  const inputs = [...first, ...others.map((input) => input?.value)]
  return call.b.record(call.operation, inputs, { ...call.attributes, ...attributes }, call.outputCount)
}

/** Gives a stacked value `rank` axes for each record, so that broadcasting leaves the axis of records alone. */
function align({ b, records }: Call, x: Lifted, rank: number): Value {
  const shape = ownShape(x)
  const ones = Array<number>(rank - shape.length).fill(1)
  return x.isStacked ? b.reshape(x.value, [records, ...ones, ...shape]) : x.value
}

const highestRank = (inputs: readonly Lifted[]) => Math.max(...inputs.map((x) => ownShape(x).length))

const elementwise: Rule = (call, x) => repeat(call, [stack(call, x)])

const broadcasting: Rule = (call, ...inputs) =>
  repeat(
    call,
    inputs.map((x) => align(call, x, highestRank(inputs))),
  )

/** The rule for an operation with the attribute `axis`, whose first `count` inputs are data. */
const alongAxis =
  (otherwise: number, count = 1): Rule =>
  (call, x, ...others) => {
    const axis = normaliseAxis(intOf(call, 'axis', otherwise), ownShape(x).length) + 1
    const data = [x, ...others].slice(0, count).map((input) => stack(call, input))
    return repeat(call, data, { axis: { int: axis } })
  }

const reduction: Rule = (call, x) => {
  const axes = reducedAxes(call).map((axis) => axis + 1)
  // A reduction without axes would reduce all axes, also that of the records.
  if (axes.length === 0) return undefined
  const { shape } = x.value
  // The backward pass sums over the batch of one, which a runtime does slowly.
  if (call.operation === 'ReduceSum' && axes.every((axis) => shape[axis] === 1)) {
    const isKept = intOf(call, 'keepdims', 1) === 1
    return call.b.reshape(
      x.value,
      shape.filter((_, axis) => isKept || !axes.includes(axis)),
    )
  }
  return repeat(call, [x.value, call.b.numbers('int64', axes)])
}

/** Returns a stacked value in which the records lie one after the other along its own first axis. */
export function joined(b: Builder, x: Value): Value {
  return b.reshape(x, [sizeOf(x.shape.slice(0, 2)), ...x.shape.slice(2)])
}

const parted = ({ b, records }: Call, x: Value) =>
  b.reshape(x, [records, Number(x.shape[0]) / records, ...x.shape.slice(1)])

/** The rule for an operation on images, which treats each position of its first axis separately. */
const onImages: Rule = (call, x) => {
  if (ownShape(x).length < 2) return undefined
  return repeat(call, [joined(call.b, stack(call, x))])?.map((y) => parted(call, y))
}

const swapFirstAxes = (b: Builder, x: Value) => b.transpose(x, [1, 0, ...axesOf(x.shape.length).slice(2)])

/** A filter that depends on the record, as in the gradient of a filter, makes each record a group of channels. */
const convolution: Rule = (call, x, filter, bias) => {
  if (!filter.isStacked) return onImages(call, x)
  if (bias !== undefined) return undefined
  const { b, records } = call
  const [images = 1, channels = 1, ...sizes] = ownShape(x)
  const groups = b.reshape(swapFirstAxes(b, stack(call, x)), [images, records * channels, ...sizes])
  const group = { int: records * intOf(call, 'group', 1) }
  return repeat(call, [groups, joined(b, filter.value)], { group })?.map((y) =>
    swapFirstAxes(b, b.reshape(y, [images, records, Number(y.shape[1]) / records, ...y.shape.slice(2)])),
  )
}

const matrixProduct: Rule = (call, left, right) => {
  const [leftRank, rightRank] = [ownShape(left).length, ownShape(right).length]
  if (leftRank >= 2 && rightRank >= 2) return broadcasting(call, left, right)
  return rightRank <= 2 ? repeat(call, [left.value]) : undefined
}

const gemm: Rule = (call, left, right, addend) => {
  const { b } = call
  const [transA, transB] = [intOf(call, 'transA', 0) === 1, intOf(call, 'transB', 0) === 1]
  // One product of all records' rows is faster than one product for each record.
  if (!transA && !right.isStacked && !addend?.isStacked && (addend ? ownShape(addend).length : 0) < 2)
    return onImages(call, left)
  const turned = ({ value }: Lifted, isTransposed: boolean) =>
    isTransposed ? b.transposeMatrix(value) : value
  const product = b.mul(b.matMul(turned(left, transA), turned(right, transB)), floatOf(call, 'alpha', 1))
  return addend ? b.add(product, b.mul(align(call, addend, 2), floatOf(call, 'beta', 1))) : product
}

const einsum: Rule = (call, ...inputs) => {
  const equation = stringOf(call, 'equation', '')
  const letter = [...'zyxwvutsrqponmlkjihgfedcba'].find((free) => !equation.includes(free))
  if (letter === undefined) return undefined
  const [terms = '', result = ''] = equation.split('->')
  const marked = terms.split(',').map((term, index) => (inputs[index]?.isStacked ? letter + term : term))
  const values = inputs.map(({ value }) => value)
  return repeat(call, values, { equation: { string: `${marked.join()}->${letter}${result}` } })
}

const gather: Rule = (call, x, indices) => {
  const { b } = call
  const shape = ownShape(x)
  const axis = normaliseAxis(intOf(call, 'axis', 0), shape.length)
  if (!indices.isStacked) return b.gather(x.value, indices.value, axis + 1)
  if (x.isStacked) return undefined
  const rows = b.gather(x.value, indices.value, axis)
  return b.transpose(rows, [axis, ...axesOf(rows.shape.length).toSpliced(axis, 1)])
}

/** Each tuple of indices gets the number of its record as its first index. */
const scatterTuples: Rule = (call, x, indices, updates) => {
  const { b, records } = call
  const tuples = stack(call, indices)
  const numbers = b.reshape(b.range(records), [records, ...ownShape(indices).map(() => 1)])
  const places = b.concat([b.expand(numbers, tuples.shape.with(-1, 1)), tuples], -1)
  return repeat(call, [stack(call, x), places, stack(call, updates)])
}

const slice: Rule = (call, x) =>
  slicesOf(call).reduce((rest, { axis, start, step, count }) => {
    // An end of -1 would count from the end of the axis.
    const end = start + count * step < 0 ? Number.MIN_SAFE_INTEGER : start + count * step
    return call.b.slice(rest, axis + 1, start, end, step)
  }, x.value)

const resize: Rule = (call, x) => {
  const { b, records } = call
  const [, , scales, sizes] = call.inputs
  const [images = 1] = ownShape(x)
  const all = joined(b, x.value)
  const isKept = sizes ? sizes.numbers?.[0] === images : scales?.numbers?.[0] === 1
  const mode = stringOf(call, 'coordinate_transformation_mode', 'half_pixel')
  // With fewer than four axes, or in a mode of TensorFlow, a runtime reads neighbours along the first axis too.
  if (!isKept || all.shape.length < 4 || mode.startsWith('tf_')) return undefined
  const wanted = sizes?.numbers && b.numbers('int64', sizes.numbers.with(0, records * images))
  const inputs = wanted ? [all, undefined, undefined, wanted] : [all, undefined, scales]
  return parted(call, b.one('Resize', inputs, call.attributes))
}

const each = (names: string, rule: Rule) => Object.fromEntries(names.split(' ').map((name) => [name, rule]))

const rules: Readonly<Record<string, Rule>> = {
  ...each('Identity Neg Abs Sign Exp Log Sqrt Reciprocal Floor Ceil Round Sin Cos Erf Not', elementwise),
  ...each(
    'Relu LeakyRelu Elu Selu Celu HardSigmoid Sigmoid Tanh Softplus Clip Cast IsNaN IsInf',
    elementwise,
  ),
  ...each('Add Sub Mul Div Pow Mod Max Min Where', broadcasting),
  ...each('Equal Greater Less GreaterOrEqual LessOrEqual And Or Xor', broadcasting),
  ...each('ReduceSum ReduceMean ReduceMax ReduceMin ReduceProd ReduceL1 ReduceL2', reduction),
  ...each('ReduceSumSquare ReduceLogSumExp', reduction),
  ...each('Softmax LogSoftmax TopK LayerNormalization', alongAxis(-1)),
  ...each('ArgMax ArgMin Split', alongAxis(0)),
  ...each('MaxPool AveragePool BatchNormalization ConvTranspose', onImages),
  GatherElements: alongAxis(0, 2),
  ScatterElements: alongAxis(0, 3),
  Concat: alongAxis(0, Number.POSITIVE_INFINITY),
  PRelu: (call, x, slope) => (ownShape(slope).length > ownShape(x).length ? undefined : elementwise(call, x)),
  Trilu: (call, x) => (ownShape(x).length < 2 ? undefined : elementwise(call, x)),
  CumSum: (call, x, axis) => {
    const [own] = axis.value.numbers ?? []
    if (own === undefined) return undefined
    return repeat(call, [x.value, call.b.numbers('int64', [normaliseAxis(own, ownShape(x).length) + 1], [])])
  },
  Reshape: ({ b, records }, x, { value: wanted }) => {
    const shape = ownShape(x)
    const sizes = (wanted.numbers ?? []).map((size, axis) => (size === 0 ? (shape[axis] ?? 0) : size))
    return b.one('Reshape', [x.value, b.numbers('int64', [records, ...sizes])])
  },
  Transpose: (call, x) =>
    call.b.transpose(x.value, [0, ...(intsOf(call, 'perm') ?? []).map((axis) => axis + 1)]),
  Expand: (call, x, { value: wanted }) =>
    repeat(call, [align(call, x, Math.max(ownShape(x).length, wanted.numbers?.length ?? 0))]),
  Pad: (call, x, { value: pads }) => {
    const [rank, sizes] = [ownShape(x).length, pads.numbers ?? []]
    return repeat(call, [stack(call, x), call.b.numbers('int64', [0, ...sizes.toSpliced(rank, 0, 0)])])
  },
  Slice: slice,
  Gather: gather,
  ScatterND: scatterTuples,
  Resize: resize,
  Conv: convolution,
  MatMul: matrixProduct,
  Gemm: gemm,
  Einsum: einsum,
}
