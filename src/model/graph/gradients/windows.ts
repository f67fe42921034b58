/**
 * Gradients of convolutions and pooling, in any number of dimensions.
 *
 * Both operations slide a window, such as 3 x 3 pixels, over their input. `unfold` computes the input's gradient, and
 * `filterGradient` computes the filter's gradient.
 */
import { axesOf, type Builder, listOf } from '../builder.ts'
import { intOf, sizeOf } from '../graph.ts'
import type { Value } from '../shapes.ts'
import { extents, type Window, windowOf } from '../window.ts'
import type { Gradients } from './gradient.ts'

export const windows: Gradients = {
  Conv: ({ b, g, ...node }, x, filter) => {
    const [window, group] = [windowOf(node), intOf(node, 'group', 1)]
    return [
      x.trained ? unfold(b, g, filter, window, x.shape, group) : undefined,
      filter.trained ? filterGradient(b, x, g, window, group) : undefined,
      channelSums(b, g),
    ]
  },
  // A transposed convolution is the backward pass of a convolution. So its own backward pass is a convolution.
  ConvTranspose: ({ b, g, ...node }, x, filter) => {
    const [window, group] = [windowOf(node), intOf(node, 'group', 1)]
    return [
      x.trained ? crop(b, b.conv(g, filter, window, group), x.shape) : undefined,
      filter.trained ? filterGradient(b, g, x, window, group) : undefined,
      channelSums(b, g),
    ]
  },
  // All numbers under a window get an equal share of the gradient of the output.
  AveragePool: ({ b, g, ...node }, x) => {
    const window = { ...windowOf(node), ceil: false }
    const sizes = x.shape.slice(2)
    const shares = countsOf(b, window, sizes, g.shape.slice(2), intOf(node, 'count_include_pad', 0) === 1)
    // Pooling does not mix channels, so treat each channel as a separate image.
    const images = sizeOf(x.shape.slice(0, 2))
    const slope = b.reshape(b.div(g, shares), [images, 1, ...g.shape.slice(2)])
    const ones = b.full([1, 1, ...window.kernel], 1, x.type)
    return [b.reshape(unfold(b, slope, ones, window, [images, 1, ...sizes], 1), x.shape)]
  },
}

/** Returns the bias gradient: sums the output's gradient `g` separately for each channel. */
const channelSums = (b: Builder, g: Value) => b.sum(g, axesOf(g.shape.length).toSpliced(1, 1), false)

/** Returns the part of `x` that starts at position 0 of each axis and has the given shape. */
const crop = (b: Builder, x: Value, shape: readonly number[]) =>
  shape.reduce((rest, size, axis) => b.slice(rest, axis, 0, size), x)

/**
 * Backpropagates through a convolution, and returns the input image's gradient. This is the transposed convolution of
 * `g` with `filter`.
 *
 * @param g the output's gradient
 * @param shape the input image's shape
 */
export function unfold(
  b: Builder,
  g: Value,
  filter: Value,
  window: Window,
  shape: readonly number[],
  group: number,
): Value {
  const cut = coveredPadding(window, shape.slice(2), g.shape.slice(2))
  const image = b.convTranspose(
    g,
    filter,
    { ...window, ceil: false, after: cut.map((size) => Math.max(0, size)) },
    group,
  )
  return b.pad(
    image,
    shape.map(() => 0),
    [0, 0, ...cut.map((size) => Math.max(0, -size))],
  )
}

/**
 * Returns, for each dimension, how far a sliding window at its last position extends past the end of the image. The
 * result is negative if the window stops short of the end.
 *
 * @param sizes the sizes of the image
 * @param outputs the number of windows along each dimension
 */
function coveredPadding(window: Window, sizes: readonly number[], outputs: readonly number[]): number[] {
  return extents(window).map((extent, i) => {
    const covered = ((outputs[i] ?? 0) - 1) * (window.strides[i] ?? 1) + extent
    return covered - (sizes[i] ?? 0) - (window.before[i] ?? 0)
  })
}

/**
 * Returns the gradient of a convolution's filter, in the same shape as the filter.
 *
 * It is computed by convolving the input `x` with the output's gradient `g`. For this, the batch and channel axes swap
 * places, and so do strides and dilations.
 */
function filterGradient(b: Builder, x: Value, g: Value, window: Window, group: number): Value {
  const { kernel, strides, dilations, before } = window
  const [batch = 1, channels = 1, ...sizes] = x.shape
  const perGroup = channels / group
  const dimensions = axesOf(sizes.length)
  const swapped = [1, 0, ...dimensions.map((i) => i + 2)]
  const groups = b.reshape(x, [batch, group, perGroup, ...sizes])
  const images =
    group === 1
      ? b.transpose(x, swapped)
      : b.reshape(b.transpose(groups, [2, 1, 0, ...dimensions.map((i) => i + 3)]), [
          perGroup,
          group * batch,
          ...sizes,
        ])
  const exchanged = {
    kernel: g.shape.slice(2),
    strides: dilations,
    dilations: strides,
    before,
    after: coveredPadding(window, sizes, g.shape.slice(2)).map((size) => Math.max(0, size)),
    ceil: false,
  }
  const uncropped = b.conv(images, b.transpose(g, swapped), exchanged, group)
  return b.transpose(crop(b, uncropped, [...uncropped.shape.slice(0, 2), ...kernel]), swapped)
}

/**
 * Returns the divisors for average pooling: how many elements the sliding window covers at each position. If
 * `withPadding` is true, padded elements are included.
 */
function countsOf(
  b: Builder,
  { kernel, strides, dilations, before, after }: Window,
  sizes: readonly number[],
  outputs: readonly number[],
  withPadding: boolean,
): Value {
  const ofAxes = kernel.map((width, i) => {
    const [size = 0, count = 0, stride = 1, dilation = 1] = [sizes[i], outputs[i], strides[i], dilations[i]]
    const end = withPadding ? size + (after[i] ?? 0) : size
    const counts = listOf(count, (output) => {
      const start = output * stride - (before[i] ?? 0)
      const first = withPadding ? 0 : Math.max(0, Math.ceil(-start / dilation))
      return Math.min(width - 1, Math.floor((end - 1 - start) / dilation)) - first + 1
    })
    return b.numbers(
      'float32',
      counts,
      outputs.map((_, axis) => (axis === i ? count : 1)),
    )
  })
  return ofAxes.reduce((product, axis) => b.mul(product, axis))
}
