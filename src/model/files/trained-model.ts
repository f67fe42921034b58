/**
 * Writes a trained model for other programs: `model.onnx` for ONNX Runtime, and `model.safetensors` as a `state_dict`
 * for PyTorch. Both files include the model's metadata, such as the format of its samples.
 */
import { join } from 'node:path'
import { onnxWithChecksum } from '../../util/checksums/onnx-checksum.ts'
import { withoutRandomMasks } from '../graph/fixed-layers.ts'
import type { Graph, Node } from '../graph/graph.ts'
import type { Loss } from '../graph/losses.ts'
import { graphParts } from '../graph/write.ts'
import { formatNote, writeModelFile } from './model-file.ts'
import { stateDictOf } from './state-dict.ts'
import { partsWithChecksum } from './tensor-checksum.ts'

/** The name of the ONNX file in a peer's state directory. */
export const onnxName = 'model.onnx'

/**
 * Writes `model.onnx` and `model.safetensors` to `directory`. Each file is replaced atomically.
 *
 * @throws MODEL_FILE_FAILED
 */
export async function writeTrainedModel(directory: string, model: Graph): Promise<void> {
  const { tensors, exporterNames } = stateDictOf(model)
  const metadata = {
    ...formatNote,
    ...Object.fromEntries(model.notes ?? []),
    ...(exporterNames.length > 0 && { exporterNames: JSON.stringify(exporterNames) }),
  }
  await writeModelFile(join(directory, onnxName), await onnxWithChecksum(graphParts(forInference(model))))
  await writeModelFile(join(directory, 'model.safetensors'), await partsWithChecksum({ tensors, metadata }))
}

/** Returns the metadata that tell how a model's outputs are meant. */
export function lossNotes(loss: Loss): Readonly<Record<string, string>> {
  const classAxis = loss.kind === 'cross-entropy' ? loss.classAxis : undefined
  return { loss: loss.kind, ...(classAxis !== undefined && { classAxis: `${classAxis}` }) }
}

/** Returns the loss with which medoid trained a model; undefined for a file that another program wrote. */
export function notedLoss({ notes }: Graph): Loss | undefined {
  const kind = notes?.get('loss')
  if (kind === 'mse' || kind === 'bce-logits' || kind === 'output') return { kind }
  if (kind !== 'cross-entropy') return undefined
  const classAxis = Number(notes?.get('classAxis'))
  return { kind, classAxis: Number.isInteger(classAxis) ? classAxis : -1 }
}

/** Returns the model for inference: without Dropout and stochastic depth, and with stored statistics in batch normalisation. */
export function forInference(model: Graph): Graph {
  const nodes = withoutRandomMasks(model).nodes.map((node): Node => {
    // The third input of Dropout switches it on, so remove this input.
    if (node.operation === 'Dropout') return { ...node, inputs: node.inputs.slice(0, 2) }
    if (node.operation !== 'BatchNormalization') return node
    const { training_mode: _, ...attributes } = node.attributes
    return { ...node, attributes, outputs: node.outputs.slice(0, 1) }
  })
  const used = new Set([...nodes.flatMap(({ inputs }) => inputs), ...model.outputs.map(({ name }) => name)])
  const initializers = new Map([...model.initializers].filter(([name]) => used.has(name)))
  return { ...model, nodes, initializers }
}
