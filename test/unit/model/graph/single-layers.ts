/** Models of one convolution, pool or other operator, as an ONNX file of any exporter may have them. */
import fc from 'fast-check'
import { type Attributes, type Graph, sizeOf, type Tensor } from '../../../../src/model/graph/graph.ts'
import { trainingGraph } from '../../../../src/model/graph/training.ts'
import { noise } from './finite-differences.ts'

export const randomTensor = (shape: readonly number[], seed: number): Tensor => ({
  type: 'float32',
  shape,
  data: noise(sizeOf(shape), seed),
})

/** Returns the model y = operation(x * scale, ...others). The parameter `scale` gets the gradient of the layer's input. */
export function singleLayer(
  operation: string,
  shape: readonly number[],
  attributes: Attributes = {},
  others: readonly (Tensor | undefined)[] = [],
): Graph {
  const names = others.map((tensor, i) => (tensor ? `other${i}` : ''))
  return {
    opset: 19,
    inputs: [{ name: 'x', type: 'float32', shape }],
    outputs: [{ name: 'y', type: 'float32' }],
    initializers: new Map([
      ['scale', randomTensor(shape.slice(1), 1)],
      ...others.flatMap((tensor, i) => (tensor ? [[`other${i}`, tensor] as const] : [])),
    ]),
    nodes: [
      { operation: 'Mul', layer: '', inputs: ['x', 'scale'], outputs: ['scaled'], attributes: {} },
      { operation, layer: 'layer', inputs: ['scaled', ...names], outputs: ['y'], attributes },
    ],
  }
}

/** Returns the graph and the inputs for the gradients of all floats of a model from `singleLayer`. */
export function gradientTaskOf(model: Graph) {
  const trained = [...model.initializers].filter(([, { type }]) => type === 'float32')
  const graph = trainingGraph(model, {
    inputs: new Map([['x', model.inputs[0]?.shape?.map(Number) ?? []]]),
    loss: { kind: 'mse' },
    trained: new Set(trained.map(([name]) => name)),
    dropout: false,
  })
  const feeds = new Map([
    ...graph.inputs.map(({ name, shape = [] }) => [name, randomTensor(shape.map(Number), 2)] as const),
    ...trained.map(([name, tensor]) => [`parameter/${name}`, tensor] as const),
  ])
  return { graph, feeds }
}

const upTo = (max: number, min = 1) => fc.integer({ min, max })
const axis = fc.record({
  kernel: upTo(4),
  stride: upTo(3),
  dilation: upTo(2),
  before: upTo(3, 0),
  after: upTo(3, 0),
  extra: upTo(2, 0),
  size: upTo(9, 7),
})

/** Convolutions, transposed convolutions and pools in one to three dimensions. */
export const windowLayers: fc.Arbitrary<Graph> = fc
  .record({
    operation: fc.constantFrom('Conv', 'ConvTranspose', 'MaxPool', 'AveragePool'),
    axes: fc.array(axis, { minLength: 1, maxLength: 3 }),
    automatic: fc.constantFrom('NOTSET', 'NOTSET', 'SAME_UPPER', 'SAME_LOWER', 'VALID'),
    option: upTo(1, 0),
  })
  .map(({ operation, axes, automatic, option }) => {
    const ints = (of: (one: (typeof axes)[number]) => number) => ({ ints: axes.map(of) })
    const isPool = operation.endsWith('Pool')
    // ONNX Runtime, to which the tests compare, refuses or miscounts the other cases.
    const isDilated = operation === 'ConvTranspose' || (automatic === 'NOTSET' && operation !== 'AveragePool')
    const sides = (['before', 'after'] as const).map((side) => ints((one) => one[side] % one.kernel))
    const kernel = ints((one) =>
      isPool && automatic !== 'NOTSET' ? Math.max(one.kernel, one.stride) : one.kernel,
    )
    const attributes: Attributes = {
      kernel_shape: kernel,
      strides: ints((one) => one.stride),
      ...(isDilated && { dilations: ints((one) => one.dilation) }),
      ...(automatic === 'NOTSET'
        ? { pads: { ints: sides.flatMap((side) => side.ints) } }
        : { auto_pad: { string: automatic } }),
      ...(isPool ? automatic === 'NOTSET' && { ceil_mode: { int: option } } : { group: { int: 1 + option } }),
      ...(operation === 'ConvTranspose' && { output_padding: ints((one) => one.extra % one.stride) }),
    }
    const filter = isPool ? [] : [randomTensor([2, 2 - option, ...kernel.ints], 3)]
    return singleLayer(operation, [2, 2, ...axes.map((one) => one.size)], attributes, filter)
  })
