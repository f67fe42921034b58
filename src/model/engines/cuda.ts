/** ONNX Runtime on CUDA. */
import { Builder } from '../graph/builder.ts'
import type { Graph, Node, Tensor } from '../graph/graph.ts'
import { windowAttributes, windowOf } from '../graph/window.ts'
import type { Engine } from './engine.ts'
import { loopingEngine } from './loop.ts'

/** @param single compiles a graph for single runs on the card */
export function cudaEngine(single: Engine): Engine {
  const looping = loopingEngine(single)
  return { ...looping, compile: (graph, options) => looping.compile(withSymmetricPads(graph), options) }
}

/**
 * CUDA's provider leaves a ConvTranspose to the CPU if its pads differ at the start and the end of an axis, as they do in
 * the gradients of most strided convolutions and pools. These pads crop the result. So each such node gets the smaller
 * pad on both sides, and a Slice crops the rest.
 */
export function withSymmetricPads(graph: Graph): Graph {
  const initializers = new Map(graph.initializers)
  const nodes = graph.nodes.flatMap((node): Node[] => {
    if (node.operation !== 'ConvTranspose') return [node]
    const window = windowOf(node)
    const { before, after } = window
    if (String(before) === String(after)) return [node]
    const pads = before.map((size, i) => Math.min(size, after[i] ?? 0))
    const excess = (sizes: readonly number[]) => sizes.map((size, i) => size - (pads[i] ?? 0))
    const uncropped = `uncropped/${node.outputs[0]}`
    const limits = Object.entries({
      starts: excess(before),
      ends: excess(after).map((size) => (size === 0 ? Number.MAX_SAFE_INTEGER : -size)),
      axes: pads.map((_, i) => i + 2),
    }).map(([name, numbers]) => {
      const data = BigInt64Array.from(numbers, BigInt)
      initializers.set(`${uncropped}/${name}`, { type: 'int64', shape: [data.length], data })
      return `${uncropped}/${name}`
    })
    const attributes = { ...node.attributes, ...windowAttributes({ ...window, before: pads, after: pads }) }
    return [
      { ...node, attributes, outputs: [uncropped] },
      { ...node, operation: 'Slice', attributes: {}, inputs: [uncropped, ...limits] },
    ]
  })
  return { ...graph, nodes, initializers }
}

/**
 * Runs one small convolution. The provider loads cuDNN only when an operator needs it, so a machine without cuDNN would
 * otherwise pass its checks and fail in training or evaluation.
 *
 * @throws MODEL_ENGINE_FAILED
 */
export async function requireCudnn(engine: Engine): Promise<void> {
  const image: Tensor = { type: 'float32', shape: [1, 1, 3, 3], data: new Float32Array(9) }
  const b = new Builder()
  const x = b.input('x', image.type, image.shape)
  const y = b.conv(x, x, windowOf({ attributes: { kernel_shape: { ints: [3, 3] } } }))
  const program = await engine.compile(b.toGraph(new Map([['y', y]])), { once: true })
  try {
    await program.run(new Map([['x', image]]))
  } finally {
    await program.close()
  }
}
