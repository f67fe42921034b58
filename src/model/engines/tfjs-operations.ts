/**
 * The operations of a graph in TensorFlow.js: all operations that `graph/builder.ts` writes.
 *
 * The convolutions of TensorFlow.js have no groups, do not allow strides together with dilations, and need
 * channels as the last axis. So this file builds padding, groups and dilations from simpler operations. The
 * code works for any number of image dimensions.
 */
import * as tf from '@tensorflow/tfjs-core'
import { floatOf, intOf, intsOf, sizeOf, stringOf } from '../graph/graph.ts'
import { resizeMatrices } from '../graph/resize.ts'
import { broadcast, normaliseAxis, type OperationCall, reducedAxes, slicesOf } from '../graph/shapes.ts'
import { extents, outputSizes, type Window, windowOf } from '../graph/window.ts'

type Tensor = tf.Tensor
/** Computes an operation from the tensors of its inputs. Optional inputs at the end can be left out. */
export type Operation = (call: OperationCall, ...inputs: Tensor[]) => Tensor | readonly Tensor[]

const axesOf = (count: number) => [...Array(count).keys()]
const type = (call: OperationCall) => call.inputs[0]?.type ?? 'float32'
const axisOf = (call: OperationCall, otherwise: number) =>
  normaliseAxis(intOf(call, 'axis', otherwise), call.inputs[0]?.shape.length ?? 0)
const numbersOf = (call: OperationCall, input: number) => [...(call.inputs[input]?.numbers ?? [])]

/** Pads each axis of `x` with `value`. A negative count in `before` or `after` crops the axis instead. */
function pad(x: Tensor, before: readonly number[], after: readonly number[], value = 0): Tensor {
  const start = before.map((size) => Math.max(0, -size))
  const kept = x.shape.map((size, axis) => size - (start[axis] ?? 0) - Math.max(0, -(after[axis] ?? 0)))
  const added = before.map((size, axis): [number, number] => [
    Math.max(0, size),
    Math.max(0, after[axis] ?? 0),
  ])
  return tf.pad(tf.slice(x, start, kept), added, value)
}

/** Pads an image. The axes for batch and channels come first and are not padded. */
const padImage = (x: Tensor, { before, after }: Window, value?: number) =>
  pad(x, [0, 0, ...before], [0, 0, ...after], value)

/**
 * Returns the slice of `x` at `count` positions along an axis: `start`, `start + step`, and so on. Uses only operations
 * that TensorFlow.js can differentiate.
 */
function take(x: Tensor, axis: number, start: number, step: number, count: number): Tensor {
  const size = x.shape[axis] ?? 0
  const none = x.shape.map(() => 0)
  if (step === 1) return tf.slice(x, none.with(axis, start), x.shape.with(axis, count))
  // Reshape the axis from [count * step] to [count, step], and take the first number of each row.
  const part = pad(x, none.with(axis, -start), none.with(axis, start + count * step - size))
  const rows = tf.reshape(part, part.shape.toSpliced(axis, 1, count, step))
  const firsts = tf.slice(
    rows,
    rows.shape.map(() => 0),
    rows.shape.with(axis + 1, 1),
  )
  return tf.reshape(firsts, x.shape.with(axis, count))
}

/**
 * Inserts `steps[i] - 1` zeros between neighbouring pixels along image dimension `i`. With a step of 2, [a, b, c]
 * becomes [a, 0, b, 0, c].
 */
function spread(x: Tensor, steps: readonly number[]): Tensor {
  return steps.reduce((spaced, step, i) => {
    if (step === 1) return spaced
    const axis = i + 2
    const size = spaced.shape[axis] ?? 0
    const column = tf.reshape(spaced, spaced.shape.toSpliced(axis + 1, 0, 1))
    const none = column.shape.map(() => 0)
    const filled = pad(column, none, none.with(axis + 1, step - 1))
    const whole = tf.reshape(filled, spaced.shape.with(axis, size * step))
    return tf.slice(
      whole,
      spaced.shape.map(() => 0),
      spaced.shape.with(axis, (size - 1) * step + 1),
    )
  }, x)
}

/**
 * A convolution without padding.
 * - The axes of `x` are: sample, input channel, then the image dimensions.
 * - The axes of `filter` are: output channel, input channel within its group, then the kernel dimensions.
 */
function convolve(x: Tensor, filter: Tensor, strides: readonly number[], groups: number): Tensor {
  if (groups > 1) {
    const [images, filters] = [tf.split(x, groups, 1), tf.split(filter, groups, 0)]
    return tf.concat(
      images.map((image, i) => convolve(image, filters[i] ?? filter, strides, 1)),
      1,
    )
  }
  if (strides.length === 1) {
    const [image, kernel] = [tf.expandDims(x, 2), tf.expandDims(filter, 2)]
    return tf.squeeze(convolve(image, kernel, [1, ...strides], 1), [2])
  }
  const dimensions = axesOf(strides.length).map((i) => i + 2)
  const [image, kernel] = [
    tf.transpose(x, [0, ...dimensions, 1]),
    tf.transpose(filter, [...dimensions, 1, 0]),
  ]
  const moved =
    strides.length === 2
      ? tf.conv2d(image as tf.Tensor4D, kernel as tf.Tensor4D, strides as [number, number], 'valid')
      : tf.conv3d(image as tf.Tensor5D, kernel as tf.Tensor5D, strides as [number, number, number], 'valid')
  return tf.transpose(moved, [0, strides.length + 1, ...dimensions.map((axis) => axis - 1)])
}

/**
 * Slides `window` over the image `x`, and returns one tensor for each cell of the window. A cell's tensor holds all
 * pixels that pass under that cell.
 *
 * For example, a window with 2 cells slides over [a, b, c, d]. The left cell gives [a, b, c], and the right cell gives
 * [b, c, d].
 */
function windowSlices(x: Tensor, window: Window, outputs: readonly number[], padding: number): Tensor[] {
  const { kernel, strides, dilations, before } = window
  const reach = extents(window).map((extent, i) => ((outputs[i] ?? 0) - 1) * (strides[i] ?? 1) + extent)
  const after = reach.map((size, i) => size - (x.shape[i + 2] ?? 0) - (before[i] ?? 0))
  const image = padImage(x, { ...window, after }, padding)
  const places = kernel.reduce(
    (all, size) => all.flatMap((place) => axesOf(size).map((i) => [...place, i])),
    [[]] as number[][],
  )
  return places.map((place) => {
    const start = place.map((step, i) => step * (dilations[i] ?? 1))
    return start.reduce((part, from, i) => take(part, i + 2, from, strides[i] ?? 1, outputs[i] ?? 0), image)
  })
}

const sum = (tensors: readonly Tensor[]) => tensors.reduce((total, tensor) => tf.add(total, tensor))

function averagePool(call: OperationCall, x: Tensor): Tensor {
  const window = windowOf(call)
  const outputs = outputSizes(window, x.shape.slice(2))
  const ones = tf.ones([1, 1, ...x.shape.slice(2)])
  const counted = intOf(call, 'count_include_pad', 0) === 1 ? padImage(ones, window, 1) : ones
  const counts = counted === ones ? window : { ...window, before: window.before.map(() => 0) }
  return tf.div(sum(windowSlices(x, window, outputs, 0)), sum(windowSlices(counted, counts, outputs, 0)))
}

/**
 * Converts indices along one axis of a tensor to positions in the flattened tensor. `shape` is the shape of the
 * tensor.
 */
function flatPlaces(indices: Tensor, shape: readonly number[], axis: number): Tensor {
  const stride = (of: number) => sizeOf(shape.slice(of + 1))
  const coordinates = axesOf(shape.length).map((other) => {
    if (other === axis) return tf.mul(indices, tf.scalar(stride(axis), 'int32'))
    const size = indices.shape[other] ?? 1
    const column = indices.shape.map((_, i) => (i === other ? size : 1))
    return tf.reshape(tf.mul(tf.range(0, size, 1, 'int32'), tf.scalar(stride(other), 'int32')), column)
  })
  return tf.reshape(sum(coordinates), [-1])
}

/** Writes `updates` into `x` like the operation ScatterND, or adds them if the attribute `reduction` is `add`. */
function scatter(call: OperationCall, x: Tensor, indices: Tensor, updates: Tensor): Tensor {
  const reduction = stringOf(call, 'reduction', 'none')
  if (reduction === 'add') return tf.add(x, tf.scatterND(indices, updates, x.shape as [number]))
  if (reduction !== 'none') throw new Error(`${call.operation} with the reduction ${reduction} is missing`)
  const sizes = tf.tensor1d(x.shape.slice(0, indices.shape.at(-1)), 'int32')
  return tf.tensorScatterUpdate(x, tf.mod(indices, sizes), updates)
}

/**
 * Returns a matrix product. Broadcasts the batch axes first, because TensorFlow.js computes wrong results if
 * they differ.
 */
function matMul(a: Tensor, b: Tensor): Tensor {
  const left = a.rank === 1 ? tf.reshape(a, [1, -1]) : a
  const right = b.rank === 1 ? tf.reshape(b, [-1, 1]) : b
  const batch = broadcast(left.shape.slice(0, -2), right.shape.slice(0, -2)) ?? []
  const flat = (x: Tensor) => {
    const matrix = x.shape.slice(-2)
    return tf.reshape(tf.broadcastTo(x, [...batch, ...matrix] as number[]), [sizeOf(batch), ...matrix])
  }
  const shape = [
    ...batch,
    ...(a.rank === 1 ? [] : left.shape.slice(-2, -1)),
    ...(b.rank === 1 ? [] : right.shape.slice(-1)),
  ]
  return tf.reshape(tf.matMul(flat(left), flat(right)), shape)
}

type Reduce = (x: Tensor, axes: number[], keep: boolean) => Tensor
const reduction =
  (reduce: Reduce): Operation =>
  (call, x) =>
    reduce(x, reducedAxes(call), intOf(call, 'keepdims', 1) === 1)

/** Applies `compute` to `inputs`, with a gradient of 0. For comparisons, which TensorFlow.js cannot differentiate. */
function constant(compute: (...inputs: Tensor[]) => Tensor, inputs: readonly Tensor[]): Tensor {
  const gradFunc = () => inputs.map((input) => tf.zerosLike(input))
  return tf.customGrad(() => ({ value: compute(...inputs), gradFunc }))(...inputs)
}

const comparison =
  (compute: (...inputs: Tensor[]) => Tensor): Operation =>
  (_, ...inputs) =>
    constant(compute, inputs)

const isPositive = (x: Tensor) => constant((input) => tf.greater(input, 0), [x])

/**
 * Broadcasts both operands before `compute`. Otherwise TensorFlow.js computes a wrong gradient for maxima and
 * minima.
 */
const stretched =
  (compute: (a: Tensor, b: Tensor) => Tensor): Operation =>
  (_, a, b) => {
    const shape = broadcast(a.shape, b.shape) ?? a.shape
    return compute(tf.broadcastTo(a, shape as [number]), tf.broadcastTo(b, shape as [number]))
  }

/** Returns x where x is positive, and alpha * (e^x - 1) elsewhere. */
const exponential = (x: Tensor, alpha: number) => tf.where(isPositive(x), x, tf.mul(tf.expm1(x), alpha))

export const operations: Readonly<Record<string, Operation>> = {
  Identity: (_, x) => tf.clone(x),
  Neg: (_, x) => tf.neg(x),
  Abs: (_, x) => tf.abs(x),
  Sign: (_, x) => tf.sign(x),
  Exp: (_, x) => tf.exp(x),
  Log: (_, x) => tf.log(x),
  Sqrt: (_, x) => tf.sqrt(x),
  Reciprocal: (_, x) => tf.reciprocal(x),
  Floor: (_, x) => tf.floor(x),
  Ceil: (_, x) => tf.ceil(x),
  Round: (_, x) => tf.round(x),
  Sin: (_, x) => tf.sin(x),
  Cos: (_, x) => tf.cos(x),
  Erf: (_, x) => tf.erf(x),
  Tanh: (_, x) => tf.tanh(x),
  Sigmoid: (_, x) => tf.sigmoid(x),
  Softplus: (_, x) => tf.softplus(x),
  Relu: (_, x) => tf.relu(x),
  LeakyRelu: (call, x) => tf.leakyRelu(x, floatOf(call, 'alpha', 0.01)),
  PRelu: (_, x, slope) => tf.where(isPositive(x), x, tf.mul(x, slope)),
  Elu: (call, x) => exponential(x, floatOf(call, 'alpha', 1)),
  Celu: (call, x) => {
    const alpha = floatOf(call, 'alpha', 1)
    return tf.where(isPositive(x), x, tf.mul(tf.expm1(tf.div(x, alpha)), alpha))
  },
  Selu: (call, x) =>
    tf.mul(exponential(x, floatOf(call, 'alpha', 1.6732632)), floatOf(call, 'gamma', 1.050701)),
  HardSigmoid: (call, x) =>
    tf.clipByValue(tf.add(tf.mul(x, floatOf(call, 'alpha', 0.2)), floatOf(call, 'beta', 0.5)), 0, 1),
  Clip: (call, x) => {
    const [low, high] = [numbersOf(call, 1)[0], numbersOf(call, 2)[0]]
    return tf.clipByValue(x, low ?? -3.4e38, high ?? 3.4e38)
  },
  Dropout: (call, x) => {
    const ratio = numbersOf(call, 1)[0] ?? 0.5
    const mask = tf.greaterEqual(tf.randomUniform(x.shape, 0, 1, 'float32', intOf(call, 'seed', 0)), ratio)
    return [tf.where(mask, tf.div(x, Math.max(1e-30, 1 - ratio)), tf.zerosLike(x)), mask]
  },
  RandomNormalLike: (call, x) => tf.randomNormal(x.shape, 0, 1, 'float32', floatOf(call, 'seed', 0)),
  RandomUniformLike: (call, x) => tf.randomUniform(x.shape, 0, 1, 'float32', floatOf(call, 'seed', 0)),

  Add: (_, a, b) => tf.add(a, b),
  Sub: (_, a, b) => tf.sub(a, b),
  Mul: (_, a, b) => tf.mul(a, b),
  Div: (_, a, b) => tf.div(a, b),
  Pow: (_, a, b) => tf.pow(a, b),
  Mod: (_, a, b) => tf.mod(a, b),
  Max: stretched((a, b) => tf.maximum(a, b)),
  Min: stretched((a, b) => tf.minimum(a, b)),
  Equal: comparison((a, b) => tf.equal(a, b)),
  Greater: comparison((a, b) => tf.greater(a, b)),
  Less: comparison((a, b) => tf.less(a, b)),
  GreaterOrEqual: comparison((a, b) => tf.greaterEqual(a, b)),
  LessOrEqual: comparison((a, b) => tf.lessEqual(a, b)),
  And: comparison((a, b) => tf.logicalAnd(a, b)),
  Or: comparison((a, b) => tf.logicalOr(a, b)),
  Xor: comparison((a, b) => tf.logicalXor(a, b)),
  Not: comparison((x) => tf.logicalNot(x)),
  IsNaN: comparison((x) => tf.isNaN(x)),
  IsInf: (call, x) => {
    const finds = (attribute: string, value: number) =>
      intOf(call, attribute, 1) === 1 ? tf.equal(x, value) : tf.zeros(x.shape, 'bool')
    return constant(
      () => tf.logicalOr(finds('detect_positive', Infinity), finds('detect_negative', -Infinity)),
      [x],
    )
  },
  Where: (_, condition, a, b) => tf.where(condition, a, b),
  Cast: (call, x) => tf.cast(x, dataTypeOf(intOf(call, 'to', 1))),

  MatMul: (_, a, b) => matMul(a, b),
  Gemm: (call, a, b, c) => {
    const transposed = [intOf(call, 'transA', 0) === 1, intOf(call, 'transB', 0) === 1] as const
    const product = tf.mul(tf.matMul(a, b, ...transposed), floatOf(call, 'alpha', 1))
    return c === undefined ? product : tf.add(product, tf.mul(c, floatOf(call, 'beta', 1)))
  },
  Einsum: (call, ...factors) => tf.einsum(stringOf(call, 'equation', ''), ...factors),

  Conv: (call, x, filter, bias) => {
    const window = windowOf(call)
    const image = convolve(
      padImage(x, window),
      spread(filter, window.dilations),
      window.strides,
      intOf(call, 'group', 1),
    )
    return bias === undefined ? image : tf.add(image, tf.reshape(bias, [-1, ...window.kernel.map(() => 1)]))
  },
  // A transposed convolution inserts zeros between and around the numbers of `x`. It then convolves the result
  // with the mirrored filter.
  ConvTranspose: (call, x, filter) => {
    const window = windowOf(call)
    const groups = intOf(call, 'group', 1)
    const around = (cut: readonly number[]) => extents(window).map((extent, i) => extent - 1 - (cut[i] ?? 0))
    const image = padImage(spread(x, window.strides), {
      ...window,
      before: around(window.before),
      after: around(window.after),
    })
    const mirrored = tf.reverse(
      spread(filter, window.dilations),
      axesOf(window.kernel.length).map((i) => i + 2),
    )
    const [inputs = 1, outputs = 1, ...sizes] = mirrored.shape
    const grouped = tf.reshape(mirrored, [groups, inputs / groups, outputs, ...sizes])
    const swapped = tf.transpose(grouped, [0, 2, 1, ...sizes.map((_, i) => i + 3)])
    const filters = tf.reshape(swapped, [groups * outputs, inputs / groups, ...sizes])
    return convolve(
      image,
      filters,
      window.strides.map(() => 1),
      groups,
    )
  },
  MaxPool: (call, x) => {
    const window = windowOf(call)
    const seen = windowSlices(x, window, outputSizes(window, x.shape.slice(2)), -3e38)
    return seen.reduce((largest, other) => tf.maximum(largest, other))
  },
  AveragePool: averagePool,

  ReduceSum: reduction((x, axes, keep) => tf.sum(x, axes, keep)),
  ReduceMean: reduction((x, axes, keep) => tf.mean(x, axes, keep)),
  ReduceMax: reduction((x, axes, keep) => tf.max(x, axes, keep)),
  ReduceMin: reduction((x, axes, keep) => tf.min(x, axes, keep)),
  ReduceProd: reduction((x, axes, keep) => tf.prod(x, axes, keep)),
  ReduceL1: reduction((x, axes, keep) => tf.sum(tf.abs(x), axes, keep)),
  ReduceL2: reduction((x, axes, keep) => tf.sqrt(tf.sum(tf.square(x), axes, keep))),
  ReduceSumSquare: reduction((x, axes, keep) => tf.sum(tf.square(x), axes, keep)),
  ReduceLogSumExp: reduction((x, axes, keep) => tf.logSumExp(x, axes, keep)),
  ArgMax: (call, x) => keepAxis(call, tf.argMax(x, axisOf(call, 0))),
  ArgMin: (call, x) => keepAxis(call, tf.argMin(x, axisOf(call, 0))),
  CumSum: (call, x) => {
    const [exclusive, reverse] = [intOf(call, 'exclusive', 0) === 1, intOf(call, 'reverse', 0) === 1]
    return tf.cumsum(x, normaliseAxis(numbersOf(call, 1)[0] ?? 0, x.rank), exclusive, reverse)
  },

  Softmax: (call, x) => {
    const axis = axisOf(call, -1)
    const power = tf.exp(tf.sub(x, tf.max(x, axis, true)))
    return tf.div(power, tf.sum(power, axis, true))
  },
  LogSoftmax: (call, x) => tf.sub(x, tf.logSumExp(x, axisOf(call, -1), true)),
  LayerNormalization: (call, x, scale, bias) => {
    const axes = axesOf(x.rank).slice(axisOf(call, -1))
    const { mean, variance } = tf.moments(x, axes, true)
    const inverse = tf.rsqrt(tf.add(variance, floatOf(call, 'epsilon', 1e-5)))
    const scaled = tf.mul(tf.mul(tf.sub(x, mean), inverse), scale)
    return [bias === undefined ? scaled : tf.add(scaled, bias), mean, inverse]
  },
  BatchNormalization: (call, x, ...statistics) => {
    const columns = statistics.map((value) => tf.reshape(value, [-1, ...x.shape.slice(2).map(() => 1)]))
    const [scale = x, bias = x, mean = x, variance = x] = columns
    const deviation = tf.sqrt(tf.add(variance, floatOf(call, 'epsilon', 1e-5)))
    return tf.add(tf.mul(tf.div(tf.sub(x, mean), deviation), scale), bias)
  },

  Reshape: (call, x) => {
    const shape = numbersOf(call, 1).map((size, axis) => (size === 0 ? (x.shape[axis] ?? 0) : size))
    return tf.reshape(x, shape)
  },
  Transpose: (call, x) => tf.transpose(x, [...(intsOf(call, 'perm') ?? [])]),
  Concat: (call, ...parts) => tf.concat(parts, axisOf(call, 0)),
  Split: (call, x) => tf.split(x, numbersOf(call, 1), axisOf(call, 0)),
  Slice: (call, x) =>
    slicesOf(call).reduce((part, { axis, start, step, count }) => {
      if (step > 0) return take(part, axis, start, step, count)
      return take(tf.reverse(part, axis), axis, (part.shape[axis] ?? 0) - 1 - start, -step, count)
    }, x),
  Pad: (call, x) => {
    const sizes = numbersOf(call, 1)
    return pad(x, sizes.slice(0, x.rank), sizes.slice(x.rank), numbersOf(call, 2)[0])
  },
  Expand: (call, x) => tf.broadcastTo(x, broadcast(x.shape, numbersOf(call, 1)) ?? x.shape),
  Gather: (call, x, indices) => {
    const axis = axisOf(call, 0)
    const size = tf.scalar(x.shape[axis] ?? 0, 'int32')
    return tf.gather(x, tf.where(tf.less(indices, 0), tf.add(indices, size), indices) as tf.Tensor1D, axis)
  },
  GatherElements: (call, x, indices) => {
    const places = flatPlaces(indices, x.shape, axisOf(call, 0))
    return tf.reshape(tf.gather(tf.reshape(x, [-1]), places as tf.Tensor1D), indices.shape)
  },
  ScatterElements: (call, x, indices, updates) => {
    const places = tf.expandDims(flatPlaces(indices, x.shape, axisOf(call, 0)), 1)
    return tf.reshape(scatter(call, tf.reshape(x, [-1]), places, tf.reshape(updates, [-1])), x.shape)
  },
  ScatterND: scatter,
  Range: (call) =>
    tf.range(
      numbersOf(call, 0)[0] ?? 0,
      numbersOf(call, 1)[0] ?? 0,
      numbersOf(call, 2)[0],
      type(call) === 'float32' ? 'float32' : 'int32',
    ),
  Trilu: (call, x) => {
    const [rows = 0, columns = 0] = x.shape.slice(-2)
    const distance = tf.sub(
      tf.range(0, columns, 1, 'int32'),
      tf.reshape(tf.range(0, rows, 1, 'int32'), [rows, 1]),
    )
    const diagonal = tf.scalar(numbersOf(call, 1)[0] ?? 0, 'int32')
    const kept =
      intOf(call, 'upper', 1) === 1 ? tf.greaterEqual(distance, diagonal) : tf.lessEqual(distance, diagonal)
    return tf.where(kept, x, tf.zerosLike(x))
  },
  TopK: (call, x) => {
    const { values, indices } = tf.topk(x, numbersOf(call, 1)[0])
    return [values, indices]
  },
  // Along each axis, the output is the product of a constant matrix and the input.
  Resize: (call, x) => {
    const [, , scales, sizes] = call.inputs
    const wanted =
      sizes?.numbers ?? x.shape.map((size, axis) => Math.floor(size * (scales?.numbers?.[axis] ?? 1)))
    return resizeMatrices(call, x.shape, wanted).reduce((resized: Tensor, { axis, matrix }) => {
      const transposed = tf.tensor2d(matrix, [x.shape[axis] ?? 0, wanted[axis] ?? 0])
      const order = [...axesOf(x.rank).filter((other) => other !== axis), axis]
      const moved = matMul(tf.transpose(resized, order), transposed)
      return tf.transpose(
        moved,
        axesOf(x.rank).map((other) => order.indexOf(other)),
      )
    }, x)
  },
}

function keepAxis(call: OperationCall, x: Tensor): Tensor {
  return intOf(call, 'keepdims', 1) === 1 ? tf.expandDims(x, axisOf(call, 0)) : x
}

/** Converts an ONNX type number to a type of TensorFlow.js, which has only these three types. */
export function dataTypeOf(code: number): 'float32' | 'int32' | 'bool' {
  if (code === 9) return 'bool'
  return [1, 10, 11, 16].includes(code) ? 'float32' : 'int32'
}
