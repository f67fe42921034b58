/**
 * Writes a trained model for other programs: `model.onnx` for ONNX Runtime, and `model.safetensors` as a `state_dict`
 * for PyTorch. Both files include the model's metadata, such as the format of its samples.
 */
import { join } from 'node:path'
import type { Graph, Node } from './graph/graph.ts'
import { graphParts } from './graph/write.ts'
import { writeModelFile } from './model-file.ts'
import { safetensorsParts } from './safetensors.ts'
import { stateDictOf } from './state-dict.ts'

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
    // Libraries of Hugging Face expect this entry.
    format: 'pt',
    ...Object.fromEntries(model.notes ?? []),
    ...(exporterNames.length > 0 && { exporterNames: JSON.stringify(exporterNames) }),
  }
  await writeModelFile(join(directory, onnxName), graphParts(forInference(model)))
  await writeModelFile(join(directory, 'model.safetensors'), safetensorsParts({ tensors, metadata }))
}

/** Returns the model for inference: without Dropout, and with stored statistics in batch normalisation. */
export function forInference(model: Graph): Graph {
  const nodes = model.nodes.map((node): Node => {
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
