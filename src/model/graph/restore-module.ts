/**
 * Brings an exported graph as close to its PyTorch module as the file allows.
 *
 * PyTorch's current exporter optimises a file for inference, unless it gets `optimize=False`. It merges equal tensors,
 * drops biases of 0, and computes in advance whatever does not depend on the input. Its metadata name the tensors that
 * each operation had, so most of this can be undone. `export-warnings.ts` reports the rest.
 */
import { callOf } from './export-record.ts'
import type { ExportRecord, Graph, Node, Role, Tensor } from './graph.ts'
import { isGeneratedName, isUniform, transposedSuffix } from './parameters.ts'
import { restoreTensors } from './restore-tensors.ts'

/**
 * Returns the model with a role for each tensor whose role the file reveals, and with the module's own parameters. A
 * file that medoid wrote is returned as it is, because stored runs depend on its parameters.
 */
export function restoreModule(model: Graph): Graph {
  const { record } = model
  if (record === undefined) return model
  const isRecorded = record.tensors.size > 0
  const restored = isRecorded ? restoreTensors(model, record) : model
  const reused = isRecorded ? [] : reusedParameters(model)
  const roles = new Map(reused.map((name): [string, Role] => [name, 'parameter']))
  for (const [name, tensor] of restored.initializers) {
    const role = isRecorded ? recordedRole(name, restored, record) : evidentRole(name, tensor)
    if (role !== undefined) roles.set(name, role)
  }
  return { ...restored, roles, nodes: restored.nodes.map((node) => withTrainingMode(node, record)) }
}

/**
 * Returns the parameters that `separateMerged` would copy although the module has them once, such as a new bias that
 * is cut into parts. Only PyTorch's older exporter lets one tell: it marks every merged parameter with an Identity.
 */
function reusedParameters({ nodes, initializers }: Graph): string[] {
  if (!nodes.some(({ outputs }) => /^\/.*_output_0$/.test(outputs[0] ?? ''))) return []
  const reads = nodes.flatMap(({ operation, inputs }) => inputs.map((name) => ({ name, operation })))
  return Array.from(Map.groupBy(reads, ({ name }) => name))
    .filter(([name, { length }]) => length > 1 && !isGeneratedName(name) && isUniform(initializers.get(name)))
    .filter(([, own]) => own.every(({ operation }) => operation !== 'Identity'))
    .map(([name]) => name)
}

/**
 * Returns the parameters and buffers of the module that the model lacks, or that it also holds inside a constant. The
 * exporter merged them into other tensors, or found no use for them.
 */
export function lostTensors({ record, initializers, roles }: Graph): string[] {
  const constants = [...initializers].filter(([name]) => roles?.get(name) === 'constant')
  const folded = new Set(constants.flatMap(([name]) => record?.foldedFrom.get(name) ?? []))
  return Array.from(record?.tensors ?? [])
    .filter(([name, role]) => role !== 'constant' && !name.endsWith('num_batches_tracked'))
    .filter(([name, role]) => !isStored(name, initializers) || (role === 'parameter' && folded.has(name)))
    .map(([name]) => name)
}

const isStored = (name: string, initializers: Graph['initializers']) =>
  initializers.has(name) || initializers.has(name + transposedSuffix)

/** The exporter writes every batch normalisation in evaluation mode. Only the name of the operator keeps the mode. */
function withTrainingMode(node: Node, record: ExportRecord): Node {
  const isTraining = callOf(node, record)?.operator === '_native_batch_norm_legit_functional'
  if (node.operation !== 'BatchNormalization' || !isTraining) return node
  return { ...node, attributes: { ...node.attributes, training_mode: { int: 1 } } }
}

/** No weight is this large. Masks of attention hold -infinity, the lowest float32, or -1e9. */
const minMaskValue = 1e9

/** Recognises buffers without the exporter's help: running statistics by their name, and masks by their values. */
function evidentRole(name: string, { type, data }: Tensor): Role | undefined {
  if (type !== 'float32') return undefined
  const isBuffer = /\.running_(?:mean|var)$/.test(name) || data.some((x) => Math.abs(x) >= minMaskValue)
  return isBuffer ? 'buffer' : undefined
}

/** Names of values that hold the numbers of another tensor in another order. `val_12` is a step inside an operator. */
const rearranged = /^(?:val|t|numpy_t|permute|transpose|view|reshape|squeeze|unsqueeze|clone)(?:_\d+)*$/

/** Returns undefined for a tensor that stands for a parameter under another name. `parameters.ts` then decides. */
function recordedRole(name: string, { initializers }: Graph, record: ExportRecord): Role | undefined {
  const { tensors, foldedFrom } = record
  const own = tensors.get(name.endsWith(transposedSuffix) ? name.slice(0, -transposedSuffix.length) : name)
  if (own !== undefined) return own
  // The exporter gives this name to the bias of a merged batch normalisation.
  if (name.endsWith('weight_bias')) return undefined
  if (!rearranged.test(name)) return 'constant'
  const sources = foldedFrom.get(name)
  // Older versions of the exporter do not record the sources of folded tensors.
  if (sources === undefined) return foldedFrom.size === 0 ? undefined : 'constant'
  const [source, ...others] = sources.filter((one) => !rearranged.test(one))
  const isMissing = (one = '') => tensors.get(one) === 'parameter' && !isStored(one, initializers)
  return isMissing(source) && others.every(isMissing) ? undefined : 'constant'
}
