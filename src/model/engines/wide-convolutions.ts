/**
 * Rewrites convolutions of small images, so that they run faster on a CPU.
 *
 * ONNX Runtime convolves each image of a batch separately, which is inefficient for small images. So this file merges
 * the batch into one wide image, by interleaving the columns of the images.
 *
 * For example, image a has the columns a0 a1 a2, and image b has the columns b0 b1 b2. The wide image is then
 * a0 b0 a1 b1 a2 b2. The convolution is changed to skip every second column (a dilation of 2). So each output still
 * depends on only one image, and the result is the same.
 *
 * ```
 * [batch, channels, height, width] -> [1, channels, height, width * batch]
 * ```
 */
import { Builder } from '../graph/builder.ts'
import { type Graph, intOf, intsOf, type Node, sizeOf } from '../graph/graph.ts'
import type { Value } from '../graph/shapes.ts'
import { outputSizes, type Window, windowAttributes, windowOf } from '../graph/window.ts'

/**
 * Convolutions of small images run faster if the images of a batch are joined into one wide image. The gain shrinks as
 * the images grow, and is only a tenth at 16 x 16. So images with more pixels than this are not joined.
 *
 * The limit applies to the output of a Conv, and to the input of a ConvTranspose.
 */
const maxPixels = 256
/**
 * The maximum number of elements in the temporary matrix of a transposed convolution (4 MiB of float32).
 *
 * This file speeds up convolutions by merging a batch into one wide image. A wider image needs a larger temporary
 * matrix, so a batch is not merged if the matrix would exceed this limit.
 */
const maxTemporaryElements = 2 ** 20

/**
 * Speeds up convolutions of small images, by merging the images of a batch into one wide image. The returned graph
 * computes the same outputs. A graph with inputs of variable size is returned unchanged.
 */
export function widenConvolutions(graph: Graph): Graph {
  const isFixed = graph.inputs.every(({ shape }) => shape?.every((size) => typeof size === 'number'))
  if (!isFixed || !graph.nodes.some(isConvolution)) return graph
  const b = new Builder({ maxBytes: Number.POSITIVE_INFINITY })
  const values = new Map<string, Value>()
  for (const { name, type = 'float32', shape = [] } of graph.inputs)
    values.set(name, b.input(name, type, shape.map(Number)))
  for (const [name, tensor] of graph.initializers) values.set(name, b.constant(tensor))
  const transpose = transposer(b)
  for (const node of graph.nodes) {
    b.layer = node.layer
    const inputs = node.inputs.map((name) => values.get(name))
    const outputs = rewrite(b, transpose, node, inputs)
    for (const [index, name] of node.outputs.entries()) {
      const output = outputs[index]
      if (output !== undefined && name !== '') values.set(name, output)
    }
  }
  const results = new Map<string, Value>()
  for (const { name } of graph.outputs) {
    const value = values.get(name)
    if (value !== undefined) results.set(name, value)
  }
  return { ...b.toGraph(results), opset: graph.opset }
}

type Transpose = (x: Value, order: readonly number[]) => Value

/** Returns a function that transposes a value. The function merges consecutive transpositions into one. */
function transposer(b: Builder): Transpose {
  const origins = new Map<string, { readonly x: Value; readonly order: readonly number[] }>()
  return (value, wanted) => {
    const { x, order } = origins.get(value.name) ?? { x: value, order: [...value.shape.keys()] }
    const whole = wanted.map((axis) => order[axis] ?? axis)
    const result = b.transpose(x, whole)
    if (result !== x) origins.set(result.name, { x, order: whole })
    return result
  }
}

const isConvolution = ({ operation }: Node) => operation === 'Conv' || operation === 'ConvTranspose'

function rewrite(
  b: Builder,
  transpose: Transpose,
  node: Node,
  inputs: readonly (Value | undefined)[],
): readonly Value[] {
  const [x, filter, ...bias] = inputs
  if (x && node.operation === 'Transpose') return [transpose(x, intsOf(node, 'perm') ?? [])]
  if (!x || !filter || !isConvolution(node) || !isFaster(node, x, filter))
    return b.record(node.operation, inputs, node.attributes, node.outputs.length)
  const [batch = 1, channels = 1, height = 1, width = 1] = x.shape
  const image = b.reshape(transpose(x, [1, 2, 3, 0]), [1, channels, height, width * batch])
  const window = windowAttributes(widen(windowOf(node), batch))
  const result = b.one(node.operation, [image, filter, ...bias], window)
  const [, outputs = 1, rows = 1, columns = 1] = result.shape
  return [transpose(b.reshape(result, [outputs, rows, columns / batch, batch]), [3, 0, 1, 2])]
}

function isFaster(node: Node, x: Value, filter: Value): boolean {
  const window = windowOf(node)
  const isPossible = x.shape.length === 4 && window.strides[1] === 1 && intOf(node, 'group', 1) === 1
  if (!isPossible || x.shape[0] === 1) return false
  const sizes = x.shape.slice(2)
  if (node.operation === 'Conv') return sizeOf(outputSizes(window, sizes)) <= maxPixels
  const product = sizeOf(filter.shape.slice(1)) * sizeOf(sizes) * (x.shape[0] ?? 1)
  return sizeOf(sizes) <= maxPixels && product <= maxTemporaryElements
}

/**
 * Adapts the window of a convolution to a wide image, in which the columns of `batch` images are interleaved.
 * Neighbouring columns of one image are `batch` columns apart in the wide image. So the horizontal dilation and padding
 * are multiplied by `batch`.
 */
function widen({ dilations, before, after, ...window }: Window, batch: number): Window {
  const along = ([height = 0, width = 0]: readonly number[]) => [height, width * batch]
  return { ...window, dilations: along(dilations), before: along(before), after: along(after) }
}
