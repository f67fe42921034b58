/**
 * TensorFlow.js as an engine. It runs the operations of a graph one after the other.
 *
 * This engine trains models on machines with `@tensorflow/tfjs-node-gpu`. It also checks the results of ONNX
 * Runtime.
 */
import * as tf from '@tensorflow/tfjs-core'
import { elementTypes, type Graph, type Node, type Tensor } from '../graph/graph.ts'
import type { OperationCall, Value } from '../graph/shapes.ts'
import { type CompiledGraph, carriedInput, type Engine, type NamedTensors } from './engine.ts'
import { attempt, engineError } from './errors.ts'
import { type DeviceProgram, ResidentTensors } from './resident.ts'
import { registerTfjsGradients } from './tfjs-gradients.ts'
import { dataTypeOf, operations } from './tfjs-operations.ts'

// Otherwise TensorFlow.js recommends another package, and warns of the copy of itself that tfjs-node-gpu loads.
tf.enableProdMode()

/** Activates a backend of TensorFlow.js in this thread. The backend's package must already be imported. */
export async function openTfjs(backend: string): Promise<void> {
  if (!(await tf.setBackend(backend))) throw new Error(`tfjs cannot start its backend ${backend}`)
}

export function tfjsEngine(): Engine {
  const name = `tfjs on ${tf.getBackend()}`
  const resident = new ResidentTensors<tf.Tensor>({
    upload: (tensor) => attempt(name, async () => load(tensor)),
    download: async (held, into) => (into.data as Float32Array).set(await held.data()),
    free: (held) => held.dispose(),
  })
  return {
    name,
    keepsTensors: true,
    isOnCpu: Reflect.get(tf.backend(), 'isUsingGpuDevice') !== true,
    compile: async (graph, options) => resident.attach(programOf(name, graph), options?.frozen),
  }
}

function programOf(name: string, graph: Graph): DeviceProgram<tf.Tensor> {
  const unknown = graph.nodes.find(({ operation }) => !Object.hasOwn(operations, operation))
  if (unknown !== undefined)
    throw engineError({
      code: 'MODEL_ENGINE_FAILED',
      engine: name,
      reason: `${unknown.operation} is missing`,
    })
  const constants = new Map(Array.from(graph.initializers, ([key, tensor]) => [key, load(tensor)]))
  const lastUses = lastUsesOf(graph)
  const run: DeviceProgram<tf.Tensor>['run'] = async (feeds, held, into) => {
    const results = tf.tidy(() => interpret(graph, lastUses, new Map([...constants, ...held]), feeds))
    const outputs = new Map<string, Tensor>()
    const next = new Map<string, tf.Tensor>()
    for (const [index, { name: output, type = 'float32' }] of graph.outputs.entries()) {
      const result = results[index]
      if (result === undefined) continue
      const carried = carriedInput(output)
      if (carried !== undefined) {
        next.set(carried, result)
        continue
      }
      const place = into?.get(output)
      const tensor = { type, shape: result.shape, data: convert(await result.data(), type) } as Tensor
      if (place !== undefined) (place.data as Float32Array).set(tensor.data as Float32Array)
      outputs.set(output, place ?? tensor)
      result.dispose()
    }
    return { outputs, next }
  }
  return {
    run: (...call) => attempt(name, () => run(...call)),
    close: async () => tf.dispose([...constants.values()]),
  }
}

/**
 * Returns an engine that computes gradients with the automatic differentiation of TensorFlow.js. The engine ignores
 * medoid's own backward pass, so it can serve as an independent check of the formulas in `graph/gradients`.
 */
export function tfjsDifferentiator(): Engine {
  const name = 'the gradient of tfjs'
  const compile = async (graph: Graph): Promise<CompiledGraph> => {
    await registerTfjsGradients()
    const forward = forwardOf(graph)
    const program = programOf(name, forward)
    const parameters = graph.outputs.flatMap((output) =>
      output.name.startsWith('gradient/') ? output.name.slice('gradient/'.length) : [],
    )
    const run = async (feeds: NamedTensors) =>
      new Map([
        ...(await program.run(feeds, new Map())).outputs,
        ...(await gradientsOf(forward, feeds, parameters)),
      ])
    return { run: (feeds) => attempt(name, () => run(feeds)), close: program.close }
  }
  return { name, compile }
}

/** Returns the graph without its gradients, and without operations that only the gradients need. */
function forwardOf(graph: Graph): Graph {
  const outputs = graph.outputs.filter(({ name }) => !name.startsWith('gradient/'))
  const needed = new Set(outputs.map(({ name }) => name))
  const nodes: Node[] = []
  for (const node of graph.nodes.toReversed()) {
    if (!node.outputs.some((name) => needed.has(name))) continue
    for (const name of node.inputs) needed.add(name)
    nodes.push(node)
  }
  return { ...graph, outputs, nodes: nodes.reverse() }
}

/**
 * Returns the gradient of the output `loss` with respect to each parameter. The key of a gradient is
 * `gradient/NAME`.
 */
async function gradientsOf(
  graph: Graph,
  feeds: NamedTensors,
  parameters: readonly string[],
): Promise<NamedTensors> {
  const constants = new Map(Array.from(graph.initializers, ([key, tensor]) => [key, load(tensor)]))
  const place = graph.outputs.findIndex(({ name }) => name === 'loss')
  const loss = (...trained: tf.Tensor[]) => {
    const values = new Map(constants)
    for (const [index, name] of parameters.entries())
      values.set(`parameter/${name}`, trained[index] ?? tf.scalar(Number.NaN))
    return interpret(graph, new Map(), values, feeds)[place] ?? tf.scalar(Number.NaN)
  }
  const start = parameters.flatMap((name) => feeds.get(`parameter/${name}`) ?? []).map(load)
  try {
    const outputGradients = tf.tidy(() => tf.grads(loss)(start))
    const read = outputGradients.map(async (slope, index): Promise<[string, Tensor]> => {
      const data = (await slope.data()) as Float32Array
      return [`gradient/${parameters[index]}`, { type: 'float32', shape: slope.shape, data }]
    })
    return new Map(await Promise.all(read))
  } finally {
    tf.dispose([...constants.values(), ...start])
  }
}

/** Runs the graph and returns its outputs. Each intermediate value is freed after its last use. */
function interpret(
  graph: Graph,
  lastUses: ReadonlyMap<Node, readonly string[]>,
  constants: ReadonlyMap<string, tf.Tensor>,
  feeds: NamedTensors,
): tf.Tensor[] {
  const values = new Map(constants)
  for (const { name } of graph.inputs) {
    if (values.has(name)) continue
    const fed = feeds.get(name)
    if (fed === undefined) throw new Error(`no data for the input ${name}`)
    values.set(name, load(fed))
  }
  for (const node of graph.nodes) {
    const inputs = node.inputs.map((name) => values.get(name))
    const made = [
      operations[node.operation]?.(callOf(graph, node, inputs), ...(inputs as tf.Tensor[])) ?? [],
    ].flat()
    for (const [index, name] of node.outputs.entries()) {
      const output = made[index]
      if (output !== undefined) values.set(name, output)
    }
    for (const name of lastUses.get(node) ?? []) values.get(name)?.dispose()
  }
  return graph.outputs.map(({ name }) => tf.clone(values.get(name) ?? tf.scalar(Number.NaN)))
}

/**
 * Returns a copy of `node` in which each input is described by its type and shape, not only by its name.
 * - For a constant of up to 4096 elements, the description also contains the values.
 * - For an input that is not a constant, the type is always given as float32.
 */
function callOf(
  { initializers }: Graph,
  node: Node,
  tensors: readonly (tf.Tensor | undefined)[],
): OperationCall {
  const inputs = node.inputs.map((name, index): Value | undefined => {
    const constant = initializers.get(name)
    const shape = constant?.shape ?? tensors[index]?.shape
    if (shape === undefined) return undefined
    const type = constant?.type ?? 'float32'
    const numbers =
      constant && constant.data.length <= 4096
        ? Array.from<number | bigint, number>(constant.data, Number)
        : undefined
    return { name, type, shape, trained: false, ...(numbers === undefined ? {} : { numbers }) }
  })
  return { ...node, inputs, outputCount: node.outputs.length }
}

/**
 * Returns, for each node, the values that can be freed after it has run. Inputs, outputs and constants of the
 * graph are never freed.
 */
function lastUsesOf({ nodes, outputs }: Graph): ReadonlyMap<Node, readonly string[]> {
  const made = new Set(nodes.flatMap((node) => node.outputs))
  const needed = new Set(outputs.map(({ name }) => name))
  const uses = new Map<Node, string[]>()
  for (const node of nodes.toReversed()) {
    const last = new Set(
      [...node.inputs, ...node.outputs].filter((name) => made.has(name) && !needed.has(name)),
    )
    for (const name of last) needed.add(name)
    uses.set(node, [...last])
  }
  return uses
}

const largest = 2n ** 31n - 1n

/**
 * Converts a tensor for TensorFlow.js. int64 values are clamped to the int32 range. Clamping preserves the meaning of
 * sentinels such as the largest int64, which Slice uses for "to the end".
 */
function load({ type, shape, data }: Tensor): tf.Tensor {
  if (type === 'float16' || type === 'bfloat16') throw new Error(`${type} is not supported`)
  const small =
    data instanceof BigInt64Array
      ? Int32Array.from(data, (value) =>
          Number(value > largest ? largest : value < -largest ? -largest : value),
        )
      : data instanceof Float64Array
        ? Float32Array.from(data)
        : data
  return tf.tensor(small, [...shape], dataTypeOf(elementTypes[type].code))
}

function convert(data: Float32Array | Int32Array | Uint8Array, type: Tensor['type']): Tensor['data'] {
  if (type === 'int64') return BigInt64Array.from(data, BigInt)
  return type === 'float64' ? Float64Array.from(data) : data
}
