/** Reads and writes trained models as safetensors files. A crash never leaves a partly written file. */
import { type FileHandle, open } from 'node:fs/promises'
import { writeFileAtomic } from '../../util/write-file.ts'
import { parseBuiltInModel } from '../built-in/built-in-models.ts'
import { modelError } from '../errors.ts'
import { flatten, type Layout, layoutOf, unflatten } from '../flatten.ts'
import { parametersOf } from '../graph/parameters.ts'
import { maxHeaderBytes, type TensorFile } from './safetensors.ts'
import { decodeVerified, partsWithChecksum } from './tensor-checksum.ts'

/** The size of the largest file that Node.js can read at once, in bytes. */
const maxReadBytes = 2 ** 31 - 1

/** Accelerate and transformers refuse a file whose metadata lack this entry. */
export const formatNote = { format: 'pt' } as const

/** A script's file lacks its frozen weights. This entry has their digest, by which the clients check a model's own. */
export function frozenNote(script: { readonly frozen: string } | undefined): Record<string, string> {
  return script === undefined || script.frozen === 'none' ? {} : { frozen: script.frozen }
}

/** The tensors of a model, with their positions in the flat vector of all parameters. */
export interface ModelShape {
  readonly name: string
  readonly layout: Layout
  /** Number of parameters. */
  readonly dimension: number
}

/**
 * Returns the tensor layout of a model.
 *
 * @param model the name of a built-in model, such as `mlp`, or a parameter count. A count of 1000 gives a layout with
 *   one flat tensor of 1000 elements
 * @param outputs the number of classes. Each model has its own default: 10 for `mlp` and `cnn`
 * @throws MODEL_UNKNOWN, MODEL_BAD_PARAMETER, MODEL_BAD_VALUE
 */
export function modelShape(model: string | number, outputs?: number): ModelShape {
  if (typeof model === 'string') {
    const { example, toGraph } = parseBuiltInModel(model)
    const layout = layoutOf(parametersOf(toGraph({ ...example, ...(outputs && { outputs }) }, undefined)))
    return { name: model, layout, dimension: layout.at(-1)?.end ?? 0 }
  }
  const layout = layoutOf([{ name: 'parameters', shape: [model] }])
  return { name: `model of ${model} parameters`, layout, dimension: model }
}

/**
 * Writes `parameters` as a safetensors file with the tensors of `model`. After a crash, `path` contains either
 * the new file or the previous one.
 *
 * @throws MODEL_FILE_FAILED, MODEL_WRONG_LENGTH
 */
export async function writeModel(
  path: string,
  model: ModelShape,
  parameters: Float32Array,
  metadata: Readonly<Record<string, string>>,
): Promise<void> {
  await writeModelFile(
    path,
    await partsWithChecksum({ tensors: unflatten(parameters, model.layout), metadata }),
  )
}

/**
 * Writes one buffer, or a sequence of buffers, to a file. After a crash, `path` contains either the new file or the
 * previous one.
 *
 * @throws MODEL_FILE_FAILED
 */
export async function writeModelFile(
  path: string,
  content: Uint8Array | Iterable<Uint8Array>,
): Promise<void> {
  await writeFileAtomic(path, content).catch((cause) => {
    throw fileFailed(path, cause)
  })
}

/**
 * Reads a file that `writeModel` wrote for the same model.
 *
 * @throws MODEL_FILE_FAILED, MODEL_FILE_DAMAGED, and MODEL_SAFETENSORS_* if the file is invalid or contains another model's tensors
 */
export async function readModel(
  path: string,
  model: ModelShape,
): Promise<{ parameters: Float32Array; metadata: Readonly<Record<string, string>> }> {
  const { tensors, metadata } = await decodeVerified(path, await readBounded(path, maxFileBytes(model)))
  const values = model.layout.map(({ name, shape }) => {
    const tensor = tensors.find((candidate) => candidate.name === name)
    if (!tensor || tensor.shape.join() !== shape.join()) {
      const reason = `a ${model.name} needs it with the shape ${shape.join(' x ')}`
      throw modelError({ code: 'MODEL_SAFETENSORS_BAD_TENSOR', tensor: name, reason })
    }
    return tensor.values
  })
  return { parameters: flatten(values, model.layout), metadata }
}

/**
 * Reads any safetensors file.
 *
 * @throws MODEL_FILE_FAILED, MODEL_FILE_DAMAGED, MODEL_SAFETENSORS_*
 */
export async function readTensorFile(path: string): Promise<TensorFile> {
  return decodeVerified(path, await readBounded(path, maxReadBytes))
}

/**
 * Returns the largest possible size of a model's file. It consists of an 8-byte length field, a header of
 * maximum length, and all parameters.
 */
function maxFileBytes(model: ModelShape): number {
  return 8 + maxHeaderBytes + model.dimension * Float32Array.BYTES_PER_ELEMENT
}

async function readBounded(path: string, maxBytes: number): Promise<Uint8Array> {
  let file: FileHandle
  try {
    file = await open(path)
  } catch (cause) {
    throw fileFailed(path, cause)
  }
  try {
    const { size } = await file.stat()
    if (size > maxBytes) throw fileFailed(path, new Error(`${size} bytes are more than this model can have`))
    return await file.readFile()
  } finally {
    await file.close()
  }
}

export function fileFailed(file: string, cause: unknown) {
  const reason = cause instanceof Error ? cause.message : String(cause)
  return modelError({ code: 'MODEL_FILE_FAILED', file, reason }, { cause })
}
