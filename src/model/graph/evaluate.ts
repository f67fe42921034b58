/**
 * Computes operations whose inputs are known when the graph is built.
 *
 * PyTorch writes `x.view(batch, -1)` as a chain of operations on the shape of `x`. Because the graph is built
 * for known shapes, such a chain becomes a constant.
 */
import { type ElementType, intOf, intsOf, sizeOf } from './graph.ts'
import { normaliseAxis, type OperationCall, slicesOf, type TensorType, type Value } from './shapes.ts'

const unary: Readonly<Record<string, (x: number) => number>> = {
  Neg: (x) => -x,
  Abs: Math.abs,
  Floor: Math.floor,
  Ceil: Math.ceil,
  Sqrt: Math.sqrt,
  Reciprocal: (x) => 1 / x,
  Not: (x) => Number(x === 0),
  IsNaN: (x) => Number(Number.isNaN(x)),
  Cast: (x) => x,
}

const binary: Readonly<Record<string, (a: number, b: number) => number>> = {
  Add: (a, b) => a + b,
  Sub: (a, b) => a - b,
  Mul: (a, b) => a * b,
  Div: (a, b) => a / b,
  Mod: (a, b) => a - b * Math.floor(a / b),
  Pow: (a, b) => a ** b,
  Max: Math.max,
  Min: Math.min,
  Equal: (a, b) => Number(a === b),
  Greater: (a, b) => Number(a > b),
  Less: (a, b) => Number(a < b),
  GreaterOrEqual: (a, b) => Number(a >= b),
  LessOrEqual: (a, b) => Number(a <= b),
  And: (a, b) => a & b,
  Or: (a, b) => a | b,
}

/** Reductions that exporters apply to shapes. Other reductions are left to the engine. */
const reductions: Readonly<Record<string, (a: number, b: number) => number>> = {
  ReduceSum: (a, b) => a + b,
  ReduceProd: (a, b) => a * b,
  ReduceMax: (a, b) => Math.max(a, b),
  ReduceMin: (a, b) => Math.min(a, b),
}

/**
 * Computes the elements of each output of an operation. Returns undefined if the elements of an input are unknown, or
 * if the operation is not supported here.
 */
export function evaluateOperation(
  call: OperationCall,
  outputs: readonly TensorType[],
): readonly (readonly number[])[] | undefined {
  const known = call.inputs.filter((input) => input !== undefined)
  const [[x], [output]] = [known, outputs]
  if (x === undefined || output === undefined || known.some(({ numbers }) => numbers === undefined))
    return undefined
  if (call.operation === 'Split') return split(x, outputs, intOf(call, 'axis', 0))
  const numbers = evaluateSingle(call, output, x)
  return numbers && [numbers]
}

function split(x: Value, parts: readonly TensorType[], along: number): number[][] {
  const axis = normaliseAxis(along, x.shape.length)
  let end = 0
  return parts.map(({ shape }) => {
    const count = shape[axis] ?? 0
    end += count
    return view(x, shape, { slices: [{ axis, start: end - count, step: 1, count }] })
  })
}

/** Evaluates an operation with one output. `a` is its first input. */
function evaluateSingle(
  call: OperationCall,
  { type, shape }: TensorType,
  a: Value,
): readonly number[] | undefined {
  const { operation } = call
  const known = call.inputs.filter((input) => input !== undefined)
  const [, b, c] = known
  // With `fmod`, the remainder has the sign of the dividend. The engine computes this variant.
  if (intOf(call, 'fmod', 0) === 1) return undefined
  const [one, two, reduce] = [unary[operation], binary[operation], reductions[operation]]
  if (one !== undefined) return (a.numbers ?? []).map((x) => store(type, one(x)))
  if (two !== undefined || operation === 'Where') {
    const [p = [], q = [], r = []] = known.map((input) => view(input, shape))
    if (two !== undefined) return p.map((x, index) => store(type, two(x, q[index] ?? 0)))
    return p.map((condition, index) => (condition === 0 ? r : q)[index] ?? 0)
  }
  if (reduce !== undefined && type === 'int64' && sizeOf(shape) === 1 && a.numbers?.length)
    return [a.numbers.reduce(reduce)]
  if (operation === 'Expand') return view(a, shape)
  if (operation === 'Reshape') return a.numbers
  if (operation === 'Range') {
    const [start = 0, step = 1] = [a.numbers?.[0], c?.numbers?.[0]]
    return Array.from({ length: sizeOf(shape) }, (_, index) => store(type, start + index * step))
  }
  if (operation === 'Transpose') return view(a, shape, { order: intsOf(call, 'perm') ?? [] })
  if (operation === 'Slice') return view(a, shape, { slices: slicesOf(call) })
  // Other operations are computed only for vectors. This is enough for operations on shapes.
  if (a.shape.length !== 1 || normaliseAxis(intOf(call, 'axis', 0), 1) !== 0) return undefined
  if (operation === 'Concat') return known.flatMap(({ numbers }) => numbers ?? [])
  return operation === 'Gather' ? b?.numbers?.map((index) => a.numbers?.at(index) ?? Number.NaN) : undefined
}

/**
 * Converts a number to a value that a tensor of the given type can hold: rounded for float32, truncated for integers.
 */
function store(type: ElementType, x: number): number {
  if (type === 'float32') return Math.fround(x)
  if (type === 'bool') return Number(x !== 0)
  return type === 'float64' ? x : Math.trunc(x)
}

interface View {
  /** `order[i]` is the axis of the original tensor that becomes axis `i` of the result. */
  readonly order?: readonly number[]
  readonly slices?: ReturnType<typeof slicesOf>
}

/** Returns the numbers of a tensor after broadcasting, transposing or slicing it to the shape `wanted`. */
function view(
  { numbers = [], shape }: Value,
  wanted: readonly number[],
  { order, slices = [] }: View = {},
): number[] {
  // The other axes of an empty tensor can have any size.
  if (sizeOf(wanted) === 0) return []
  // The distance in `numbers` between neighbours along each axis. It is 0 for an axis of size 1, so that the
  // axis can be repeated.
  const strides = shape.map((size, axis) => (size === 1 ? 0 : sizeOf(shape.slice(axis + 1))))
  let first = 0
  for (const { axis, start, step } of slices) {
    first += start * (strides[axis] ?? 0)
    strides[axis] = (strides[axis] ?? 0) * step
  }
  const steps = order?.map((axis) => strides[axis] ?? 0) ?? [
    ...Array(wanted.length - shape.length).fill(0),
    ...strides,
  ]
  const places = wanted.reduce(
    (all, size, axis) => all.flatMap((at) => Array.from({ length: size }, (_, i) => at + i * steps[axis])),
    [first],
  )
  return places.map((at) => numbers[at] ?? Number.NaN)
}
