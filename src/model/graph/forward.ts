/** Adds the forward pass of a model to a graph. */
import { isCodedError } from '../../util/coded-error.ts'
import { Builder, listOf } from './builder.ts'
import { graphError } from './errors.ts'
import { usesBatchStatistics, withoutRandomMasks } from './fixed-layers.ts'
import type { Graph } from './graph.ts'
import type { Layer } from './layers/layer.ts'
import { sequenceAt, splitToSequence } from './layers/sequences.ts'
import { isGeneratedName } from './parameters.ts'
import { maxNodes } from './read.ts'
import type { Value } from './shapes.ts'
import { translate } from './translate.ts'

export interface ForwardTask {
  /** The shape of each input for a whole batch, by name. Each batch size needs its own graph. */
  readonly inputs: ReadonlyMap<string, readonly number[]>
  /** Names of the weight tensors (ONNX initializers) to train. */
  readonly trained: ReadonlySet<string>
  /** Names of frozen weight tensors that become inputs of the graph. All other frozen tensors become constants. */
  readonly fed?: ReadonlySet<string>
  /** Whether Dropout and stochastic depth are active. @default true */
  readonly dropout?: boolean
  /**
   * Whether batch normalisation uses the statistics of the batch instead of stored statistics.
   * @default the choice in the model file
   */
  readonly batchStatistics?: boolean
  /** The seed of Dropout's random numbers. */
  readonly seed?: number
  /** Limit on the size of all intermediate values together, in bytes. */
  readonly maxBytes?: number
}

export interface ForwardPass {
  readonly b: Builder
  /** The first output of the model. */
  readonly output: Value
  /** The trained tensors, by name. */
  readonly parameters: ReadonlyMap<string, Value>
  /** The new running statistics of batch normalisation, by name. */
  readonly statistics: ReadonlyMap<string, Value>
}

/**
 * Returns a new graph with the forward pass of `file`.
 *
 * An export without a dynamic batch axis can have the batch size of its example in any constant. If another size does
 * not fit, the graph runs the model several times, on parts of the batch that have the example's size.
 *
 * @throws MODEL_*
 */
export function forwardPass(file: Graph, task: ForwardTask): ForwardPass {
  refuseTracedArguments(file)
  const model = task.dropout === false ? withoutRandomMasks(file) : file
  const sizes = batchSizes(model, task)
  if (sizes === undefined) return forwardOf(model, task)
  try {
    const whole = forwardOf(model, task)
    if (whole.output.shape[0] === sizes.wanted) return whole
  } catch (error) {
    if (!isCodedError(error, 'MODEL_SHAPE_MISMATCH')) throw error
  }
  if (Math.ceil(sizes.wanted / sizes.exported) * model.nodes.length > maxNodes) {
    const reason = `a batch size fixed at ${sizes.exported}, which is too small to compute batches of ${sizes.wanted} in parts`
    throw graphError({ code: 'MODEL_ONNX_UNSUPPORTED', reason })
  }
  return forwardOf(model, task, sizes)
}

/**
 * PyTorch's older exporter turns a number among the default arguments of `forward` into a scalar input, and drops its
 * value. The graph can then differ from the module: that of Llama predicts one position only.
 */
function refuseTracedArguments({ inputs, nodes }: Graph): void {
  const traced = inputs.find(({ name, shape }) => isGeneratedName(name) && shape?.length === 0)
  const reader = traced && nodes.find((node) => node.inputs.includes(traced.name))
  if (traced === undefined || reader === undefined) return
  const layer = reader.layer === '' ? "the model's own forward" : `layer ${reader.layer}`
  const reason = `the input ${traced.name} of ${reader.operation} in ${layer}, which the exporter made from a default argument`
  throw graphError({ code: 'MODEL_ONNX_UNSUPPORTED', reason })
}

interface BatchSizes {
  readonly exported: number
  readonly wanted: number
}

/** Returns both batch sizes if they differ, and if the model gives the same result for a batch and for its parts. */
function batchSizes(
  { inputs, outputs, nodes, initializers }: Graph,
  task: ForwardTask,
): BatchSizes | undefined {
  const exported = outputs[0]?.shape?.[0]
  const wanted = task.inputs.get(inputs[0]?.name ?? '')?.[0]
  if (typeof exported !== 'number' || exported < 1 || !wanted || wanted === exported) return undefined
  const isFixed = inputs.every(
    ({ name, shape }) => shape?.[0] === exported && task.inputs.get(name)?.[0] === wanted,
  )
  // A layer without running statistics computes them from the batch, also in evaluation.
  const mixesSamples = nodes.some(
    (node) =>
      node.operation === 'BatchNormalization' &&
      (!initializers.has(node.inputs[3] ?? '') || (task.batchStatistics ?? usesBatchStatistics(node))),
  )
  return isFixed && !mixesSamples ? { exported, wanted } : undefined
}

function forwardOf(model: Graph, task: ForwardTask, sizes?: BatchSizes): ForwardPass {
  const b = new Builder(task.maxBytes === undefined ? {} : { maxBytes: task.maxBytes })
  const inputs = model.inputs.map(({ name, type = 'float32' }) => {
    const shape = task.inputs.get(name)
    if (shape !== undefined) return [name, b.input(`input/${name}`, type, shape)] as const
    throw graphError({ code: 'MODEL_INPUT_MISSING', input: name, known: [...task.inputs.keys()].join(', ') })
  })
  const weights = Array.from(model.initializers, ([name, tensor]) => {
    const isTrained = task.trained.has(name)
    const isFed = isTrained || task.fed?.has(name)
    const value = isFed
      ? b.input(`parameter/${name}`, tensor.type, tensor.shape, isTrained)
      : b.constant(tensor)
    return [name, value] as const
  })
  const parameters = new Map(weights.filter(([name]) => task.trained.has(name)))
  const statistics = new Map<string, Value>()
  const run = (data: typeof inputs) => runNodes(b, model, task, new Map([...data, ...weights]), statistics)
  if (sizes === undefined) return { b, output: run(inputs), parameters, statistics }

  const { exported, wanted } = sizes
  const parts = listOf(Math.ceil(wanted / exported), (part) => part * exported).map((first) => {
    // The last part is filled up with copies of the last sample.
    const rows = b.numbers(
      'int64',
      listOf(exported, (row) => Math.min(first + row, wanted - 1)),
    )
    return run(inputs.map(([name, value]) => [name, b.gather(value, rows, 0)]))
  })
  return { b, output: b.slice(b.concat(parts, 0), 0, 0, wanted), parameters, statistics }
}

/**
 * Adds all nodes of the model, and returns its first output.
 *
 * @param values the inputs and weights by name. Receives the outputs of the nodes
 * @param statistics receives the new running statistics
 */
function runNodes(
  b: Builder,
  model: Graph,
  task: ForwardTask,
  values: Map<string, Value>,
  statistics: Map<string, Value>,
): Value {
  const sequences = new Map<string, readonly Value[]>()
  for (const node of model.nodes) {
    b.layer = node.layer
    const layer: Layer = {
      ...node,
      b,
      inputs: node.inputs.map((name) => values.get(name)),
      outputCount: node.outputs.length,
      opset: model.opset,
      training: task.dropout ?? true,
      batchStatistics: task.batchStatistics,
      seed: task.seed ?? 0,
      keepStatistics: (input, after) => statistics.set(node.inputs[input] ?? '', after),
    }
    if (node.operation === 'SplitToSequence') {
      sequences.set(node.outputs[0] ?? '', splitToSequence(layer))
      continue
    }
    const outputs =
      node.operation === 'SequenceAt'
        ? [sequenceAt(layer, sequences.get(node.inputs[0] ?? ''))]
        : translate(layer)
    for (const [index, name] of node.outputs.entries()) {
      const output = outputs[index]
      if (output !== undefined && name !== '') values.set(name, output)
    }
  }
  b.layer = ''
  const output = values.get(model.outputs[0]?.name ?? '')
  if (output === undefined)
    throw graphError({ code: 'MODEL_ONNX_DAMAGED', reason: 'the model has no output' })
  return output
}
