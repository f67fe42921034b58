/**
 * Replaces the Loop that PyTorch's exporter writes for `as_strided`. The exporter adds this operation by itself, for
 * example after the pooling of ConvNeXt and Swin. The Loop computes only positions in a flat tensor:
 * `indices[i, j, ...] = i * strides[0] + j * strides[1] + ...`, in a tensor of the shape `sizes`.
 */
import type { Attributes, Node } from './graph.ts'
import type { Message } from './protobuf.ts'

/**
 * Returns plain operations that compute the same indices as `loop`; undefined if `loop` is any other node.
 *
 * @param loop a node of an ONNX file
 */
export function stridedIndices(loop: Message, layer: string): Node[] | undefined {
  if (loop.text(4) !== 'Loop') return undefined
  const gathers = loop
    .messages(5)
    .flatMap((attribute) => attribute.message(6).messages(1))
    .filter((node) => node.text(4) === 'Gather')
  const sourceOf = (output: string) => gathers.find((node) => node.text(2).startsWith(output))?.texts(1)[0]
  const [sizes, strides] = [sourceOf('size_dim_j'), sourceOf('stride_dim_j')]
  // The order of the outputs changes from one export to the next.
  const [[rank], indices] = [loop.texts(1), loop.texts(2).find((name) => name.startsWith('indices'))]
  if (!sizes || !strides || !rank || !indices) return undefined

  const nodes: Node[] = []
  const add = (operation: string, inputs: string[], attributes: Attributes = {}) => {
    const output = `${indices}/${nodes.length}`
    nodes.push({ operation, layer, inputs, outputs: [output], attributes })
    return output
  }
  const zero = add('Constant', [], { value_int: { int: 0 } })
  const one = add('Constant', [], { value_int: { int: 1 } })
  const lastAxis = add('Constant', [], { value_ints: { ints: [-1] } })
  const dropAxis = { keepdims: { int: 0 } }
  const column = (vector: string) => add('Unsqueeze', [vector, lastAxis])

  const axes = add('Range', [zero, rank, one])
  const laterSizes = add('Where', [add('Greater', [axes, column(axes)]), sizes, one])
  // In row-major order, coordinate j grows by one after `periods[j]` elements.
  const periods = add('ReduceProd', [laterSizes, lastAxis], dropAxis)
  const elements = add('Range', [zero, add('ReduceProd', [sizes], dropAxis), one])
  const coordinates = add('Mod', [add('Div', [column(elements), periods]), sizes])
  const flat = add('ReduceSum', [add('Mul', [coordinates, strides]), lastAxis], dropAxis)
  return [
    ...nodes,
    { operation: 'Reshape', layer, inputs: [flat, sizes], outputs: [indices], attributes: {} },
  ]
}
