/**
 * Runs a series as an ONNX `Loop`. ONNX Runtime for Node.js returns every result of CUDA to the CPU's memory, so tensors
 * stay on the GPU only within one run. This file therefore puts many batches into one run.
 *
 * Under local steps, the optimiser thus runs on the GPU, and the trainable weights are copied once for each such run.
 * Other protocols and private swarms copy every gradient back to the CPU.
 */
import { elementTypes, type Graph, type Node, type Signature, sizeOf, type Tensor } from '../graph/graph.ts'
import { type CompiledGraph, carriedInput, type Engine, type NamedTensors, type RunSeries } from './engine.ts'

/** The maximum number of batches in one run. A run cannot be interrupted. */
const maxBatches = 64
/** The maximum size of the inputs and outputs of all batches in one run, in bytes. One batch is always allowed. */
const maxBatchBytes = 2 ** 29
/** The maximum size of the frozen tensors in a program, in bytes. An ONNX file must not exceed 2 GiB. */
const maxEmbeddedBytes = 1.5 * 2 ** 30

/** Adds series to an engine that has only single runs. Its programs are compiled when they first run. */
export const loopingEngine = ({ name, compile }: Engine): Engine => ({
  name,
  keepsTensors: true,
  compile: async (graph, options) =>
    loopingProgram(graph, options?.frozen ?? new Map(), (one) => compile(one, options)),
})

/**
 * A graph for training gets the frozen tensors as constants, so they go to the device once. Other graphs get them once
 * in each run, because each program would keep its own copy there.
 */
function loopingProgram(
  graph: Graph,
  frozen: NamedTensors,
  compile: (graph: Graph) => Promise<CompiledGraph>,
): CompiledGraph {
  const isTraining = graph.outputs.some(({ name }) => name.startsWith('gradient/') || carriedInput(name))
  const body = isTraining ? withConstants(graph, frozen) : graph
  let single: CompiledGraph | undefined
  let loop: CompiledGraph | undefined
  return {
    async run(feeds, into) {
      single ??= await compile(body)
      return single.run(feeds, into)
    },
    async runSeries(series) {
      const varying = body.inputs.filter(({ name }) => !series.shared.has(name))
      loop ??= await compile(loopGraph(body, varying))
      await runInLoops(loop, body, varying, series)
    },
    async close() {
      await single?.close()
      await loop?.close()
    },
  }
}

function withConstants(graph: Graph, frozen: NamedTensors): Graph {
  const initializers = new Map(graph.initializers)
  let bytes = 0
  for (const [name, tensor] of frozen) {
    bytes += tensor.data.byteLength
    if (bytes <= maxEmbeddedBytes) initializers.set(name, tensor)
  }
  return { ...graph, initializers, inputs: graph.inputs.filter(({ name }) => !initializers.has(name)) }
}

async function runInLoops(
  loop: CompiledGraph,
  { outputs }: Graph,
  varying: readonly Signature[],
  { shared, batches, onOutputs }: RunSeries,
): Promise<void> {
  const results = outputs.filter(({ name }) => carriedInput(name) === undefined)
  const bytes = [...varying, ...results].reduce((sum, signature) => sum + bytesOf(signature), 0)
  const limit = Math.max(1, Math.min(maxBatches, Math.floor(maxBatchBytes / bytes)))
  const run = async (group: readonly NamedTensors[]) => {
    const feeds = new Map<string, Tensor>(Array.from(shared, ([name, tensor]) => [`first/${name}`, tensor]))
    for (const [name, tensor] of shared) feeds.set(name, tensor)
    for (const signature of varying) feeds.set(`all/${signature.name}`, stack(signature, group))
    feeds.set('loop/count', { type: 'int64', shape: [], data: BigInt64Array.of(BigInt(group.length)) })
    const made = await loop.run(feeds)
    for (const [name, { data }] of shared) {
      const last = made.get(`last/${name}`)
      if (last !== undefined) data.set(last.data as never)
    }
    for (const index of group.keys())
      onOutputs(new Map(results.map(({ name }) => [name, rowOf(made.get(`all/${name}`), index)])))
  }
  const waiting: NamedTensors[] = []
  for await (const batch of batches) if (waiting.push(batch) === limit) await run(waiting.splice(0))
  if (waiting.length > 0) await run(waiting)
}

const bytesOf = ({ type = 'float32', shape = [] }: Signature) =>
  sizeOf(shape.map(Number)) * elementTypes[type].array.BYTES_PER_ELEMENT

/** Joins one input of all batches along a new first axis. */
function stack({ name, type = 'float32', shape = [] }: Signature, group: readonly NamedTensors[]): Tensor {
  const length = sizeOf(shape.map(Number))
  const data = new elementTypes[type].array(group.length * length)
  for (const [index, batch] of group.entries()) {
    const tensor = batch.get(name)
    if (tensor === undefined) throw new Error(`no data for the input ${name}`)
    data.set(tensor.data as never, index * length)
  }
  return { type, shape: [group.length, ...shape.map(Number)], data } as Tensor
}

function rowOf(tensor: Tensor | undefined, index: number): Tensor {
  if (tensor === undefined) throw new Error('an output is missing')
  const shape = tensor.shape.slice(1)
  const length = sizeOf(shape)
  return { ...tensor, shape, data: tensor.data.subarray(index * length, (index + 1) * length) } as Tensor
}

/**
 * Returns a graph that runs `body` `loop/count` times.
 *
 * | name | value |
 * |---|---|
 * | `first/NAME`, `last/NAME` | a carried input before the first batch, and after the last |
 * | `all/NAME` | an input or output of all batches, along a new first axis |
 *
 * The other inputs keep their names.
 */
function loopGraph(body: Graph, varying: readonly Signature[]): Graph {
  const carried = body.outputs.flatMap((output) => {
    const name = carriedInput(output.name)
    return name === undefined ? [] : [{ ...output, name }]
  })
  const results = body.outputs.filter(({ name }) => carriedInput(name) === undefined)
  const renamed = (prefix: string) => (one: Signature) => ({ ...one, name: `${prefix}/${one.name}` })
  const stacked = (one: Signature) => ({ ...renamed('all')(one), shape: ['count', ...(one.shape ?? [])] })
  const scalar = (name: string, type: 'int64' | 'bool'): Signature => ({ name, type, shape: [] })
  const node = (operation: string, inputs: string[], outputs: string[]): Node => ({
    operation,
    layer: '',
    inputs,
    outputs,
    attributes: {},
  })
  const step: Graph = {
    ...body,
    inputs: [scalar('loop/index', 'int64'), scalar('loop/before', 'bool'), ...carried],
    nodes: [
      node('Identity', ['loop/before'], ['loop/after']),
      ...varying.map(({ name }) => node('Gather', [`all/${name}`, 'loop/index'], [name])),
      ...body.nodes,
    ],
    outputs: [scalar('loop/after', 'bool'), ...carried.map(renamed('next')), ...results],
  }
  const first = carried.map(renamed('first'))
  const outputs = [...carried.map(renamed('last')), ...results.map(stacked)]
  const namesOf = (signatures: readonly Signature[]) => signatures.map(({ name }) => name)
  const inner = new Set(namesOf([...carried, ...varying]))
  const loop = node('Loop', ['loop/count', '', ...namesOf(first)], namesOf(outputs))
  return {
    opset: body.opset,
    initializers: new Map(),
    inputs: [
      scalar('loop/count', 'int64'),
      ...first,
      ...varying.map(stacked),
      ...body.inputs.filter(({ name }) => !inner.has(name)),
    ],
    nodes: [{ ...loop, attributes: { body: { graph: step } } }],
    outputs,
  }
}
