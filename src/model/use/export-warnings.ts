/** Finds likely mistakes in the export of a model: the file can be trained, but probably not as its author expects. */
import { printable } from '../../util/coded-error.ts'
import { usesBatchStatistics } from '../graph/fixed-layers.ts'
import type { Graph, Node, Tensor } from '../graph/graph.ts'
import {
  isGeneratedName,
  type ModelParameter,
  type ParameterSelection,
  parametersOf,
  separateMerged,
} from '../graph/parameters.ts'
import { lostTensors } from '../graph/restore-module.ts'

/**
 * Returns a warning for each likely mistake in the export of the model. Each warning says how to correct the mistake.
 */
export function exportWarnings(model: Graph, parameters: readonly ModelParameter[]): string[] {
  const { nodes, inputs, initializers, roles, record } = model
  const warnings: string[] = []
  const warn = (names: readonly string[], sentence: (list: string) => string) => {
    if (names.length > 0) warnings.push(sentence(listOf([...new Set(names)])))
  }
  const lost = lostNormalisations(model)
  warn(
    lost.length > 0 ? lost : nodes.filter(hasFoldedNormalisation).map(({ layer }) => layer),
    (list) =>
      `The exporter merged batch normalisation into the layer before it (${list}). The model would train without it, and PyTorch could not load the result. ${exportAgain}`,
  )
  const trained = new Set(parameters.filter((one) => one.trained).map(({ name }) => name))
  warn(
    nodes
      .filter((node) => hasStoredStatistics(node, model) && trained.has(node.inputs[1] ?? ''))
      .map(({ layer }) => layer),
    (list) =>
      `Batch normalisation was exported in evaluation mode (${list}), so it keeps its stored statistics. To estimate them from the data, export with the recipe in docs/guides/data.md.`,
  )
  const isOfLostLayer = (name: string) => lost.includes(ownerOf(name))
  warn(
    isOptimised(model) ? lostTensors(model).filter((name) => !isOfLostLayer(name)) : [],
    (list) =>
      `The exporter merged these tensors into others, or found them unused: ${list}. medoid cannot train, load or save them under their names. ${exportAgain}`,
  )
  warn(
    parameters
      .filter((one) => !record?.tensors.has(one.name) && mayBeBuffer(one))
      .map(({ originalName }) => originalName),
    (list) =>
      `These tensors will be trained: ${list}. This file does not tell buffers from parameters, so list any buffers under training.freeze.`,
  )
  const isLoneNumber = ([name, { type, shape }]: [string, Tensor]) =>
    type === 'float32' && shape.length === 0 && !isGeneratedName(name) && !roles?.has(name)
  warn(
    record === undefined ? [] : [...initializers].filter(isLoneNumber).map(([name]) => name),
    (list) =>
      `These single numbers will not be trained: ${list}. If they are parameters, export with the recipe in docs/guides/data.md.`,
  )
  const fixed = inputs.find(({ shape }) => typeof shape?.[0] === 'number')
  if (fixed !== undefined)
    warnings.push(
      `The batch size is fixed at ${fixed.shape?.[0]}, so other sizes may be slow or fail, and ONNX Runtime refuses them for the trained model. ${exportAgain}`,
    )
  return warnings
}

/** Returns the warnings for a model as `openModel` returns it. @throws MODEL_NO_PARAMETERS */
export function warningsOfFile(file: Graph, selection?: ParameterSelection): string[] {
  const model = separateMerged(file)
  return exportWarnings(model, parametersOf(model, selection))
}

const exportAgain = 'Export with the recipe in docs/guides/data.md.'

/** Returns the layer of a tensor: `stem.1` for `stem.1.weight`. */
const ownerOf = (name: string) => name.slice(0, Math.max(0, name.lastIndexOf('.')))

/** Whether PyTorch's current exporter has optimised the file. Without that, it drops only unused tensors. */
function isOptimised({ nodes, record }: Graph): boolean {
  if (record === undefined) return false
  const isRewritten = ({ operation, outputs: [output = ''] }: Node) =>
    /^(?:Conv|Gemm)/.test(operation) && !/conv|linear|mm/.test(record.calls.get(output)?.operator ?? '')
  return record.foldedFrom.size > 0 || nodes.some(isRewritten)
}

/** Returns the layers of batch normalisation that the module has, according to the exporter, and the file lacks. */
function lostNormalisations(model: Graph): string[] {
  if (!isOptimised(model)) return []
  return [...(model.record?.tensors.keys() ?? [])]
    .filter((name) => name.endsWith('.running_var') && !model.initializers.has(name))
    .map(ownerOf)
}

const hasStoredStatistics = (node: Node, { initializers }: Graph) =>
  node.operation === 'BatchNormalization' &&
  !usesBatchStatistics(node) &&
  initializers.has(node.inputs[4] ?? '')

/** Returns the size of the pictures that a model takes; undefined if it takes other data, or pictures of any size. */
export function pictureSizeOf({
  inputs,
}: Graph): { channels: number; height: number; width: number } | undefined {
  const [, channels, height, width, ...further] = inputs[0]?.shape ?? []
  if (inputs.length !== 1 || further.length > 0 || (channels !== 1 && channels !== 3)) return undefined
  return typeof height === 'number' && typeof width === 'number' ? { channels, height, width } : undefined
}

/**
 * Whether the node is a convolution into which PyTorch's exporter merged a normalisation layer. The signs are:
 * - old exporter: the weight's name starts with `onnx::Conv`;
 * - new exporter: the output has the name of a normalisation's output, `getitem`; or the weight (`stem.0.weight`) and
 *   the node (`stem.1`) belong to different layers.
 */
function hasFoldedNormalisation({
  operation,
  layer,
  inputs: [, weight = ''],
  outputs: [output = ''],
}: Node): boolean {
  if (operation !== 'Conv') return false
  if (weight.startsWith('onnx::Conv') || output.startsWith('getitem')) return true
  const owner = weight.split('.').slice(0, -1)
  const path = layer.split('.')
  const isSibling = path.length === owner.length && path.slice(0, -1).every((name, i) => name === owner[i])
  // Files without layers have node names such as `Conv_0` in their place.
  return isSibling && !/^(?:$|Conv|node_)/.test(layer) && !layer.startsWith(owner.join('.'))
}

/**
 * Whether a tensor that will be trained may really be a PyTorch buffer, which should stay constant. This is a guess
 * from the name: `mask` is suspect, while `fc.weight` and names generated by the exporter are not.
 */
function mayBeBuffer({ trained, originalName }: ModelParameter): boolean {
  return trained && !isGeneratedName(originalName) && !/weight|bias|lora/i.test(originalName)
}

const listOf = (names: readonly string[]) =>
  names
    .slice(0, 5)
    .map((name) => printable(name))
    .join(', ') + (names.length > 5 ? ` and ${names.length - 5} more` : '')
