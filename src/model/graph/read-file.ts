/** Reads a model from disk, including weights that PyTorch stored in a separate file beside the model. */
import { closeSync, fstatSync, lstatSync, openSync, readSync } from 'node:fs'
import { readFile, stat } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { failsOnnxChecksum } from '../../util/checksums/onnx-checksum.ts'
import { isCodedError, reworded } from '../../util/coded-error.ts'
import { modelError } from '../errors.ts'
import { graphError } from './errors.ts'
import type { Graph } from './graph.ts'
import { type ExternalPiece, readGraph } from './read.ts'

/** The size limit of Protocol Buffers. Models with larger weights store them in a separate file. */
const maxModelBytes = 2 ** 31 - 1
/** The largest number of bytes for a single read. Node.js reads at most 2 GiB at once. */
const maxReadBytes = 2 ** 30

/**
 * Reads an ONNX model, including any weights in separate files beside it.
 *
 * @throws MODEL_ONNX_DAMAGED, MODEL_ONNX_TOO_LARGE, MODEL_ONNX_UNSUPPORTED, MODEL_FOREIGN_OPERATION,
 *   MODEL_WEIGHTS_MISSING, MODEL_FILE_DAMAGED, and file system errors for `path` itself
 */
export async function readGraphFile(path: string): Promise<Graph> {
  const { size } = await stat(path)
  if (size > maxModelBytes)
    throw graphError({
      code: 'MODEL_ONNX_TOO_LARGE',
      what: 'a size in bytes',
      value: size,
      limit: maxModelBytes,
    })
  const bytes = await readFile(path)
  if (await failsOnnxChecksum(bytes)) throw modelError({ code: 'MODEL_FILE_DAMAGED', file: path })
  const directory = dirname(path)
  const files = new Map<string, WeightFile>()
  try {
    return readGraph(bytes, (piece) => {
      const file = files.get(piece.file) ?? openWeights(directory, piece.file)
      files.set(piece.file, file)
      return file.read(piece)
    })
  } catch (error) {
    if (!isCodedError(error, 'MODEL_ONNX_DAMAGED')) throw error
    throw reworded(error, (sentence) => `${sentence} Its path is ${path}`)
  } finally {
    for (const file of files.values()) file.close()
  }
}

interface WeightFile {
  readonly read: (piece: ExternalPiece) => Uint8Array
  readonly close: () => void
}

/**
 * Opens a file of weights. The file must be in the model's directory. Otherwise an untrusted model could read
 * any file of this machine.
 */
function openWeights(directory: string, name: string): WeightFile {
  const refuse = (reason: string): never => {
    throw graphError({ code: 'MODEL_WEIGHTS_MISSING', file: name, reason })
  }
  if (name !== basename(name) || ['', '.', '..'].includes(name) || /[\\\0:]/.test(name))
    refuse('only a file beside the model is read')
  const descriptor = openPlainFile(join(directory, name), refuse)
  const { size } = fstatSync(descriptor)
  /**
   * Number of bytes that may still be read from the file. All tensors together must not exceed the file's size.
   * Otherwise a small file could exhaust the memory, by declaring many large tensors that overlap.
   */
  let left = size
  const read = ({ offset, bytes }: ExternalPiece) => {
    if (offset + bytes > size) refuse(`it has ${size} bytes where ${offset + bytes} are needed`)
    left -= bytes
    if (left < 0) refuse('its tensors overlap')
    const data = new Uint8Array(bytes)
    for (let at = 0; at < bytes; ) {
      const count = readSync(descriptor, data, at, Math.min(maxReadBytes, bytes - at), offset + at)
      if (count === 0) refuse('it became shorter while it was read')
      at += count
    }
    return data
  }
  return { read, close: () => closeSync(descriptor) }
}

function openPlainFile(path: string, refuse: (reason: string) => never): number {
  try {
    if (lstatSync(path).isFile()) return openSync(path, 'r')
  } catch (error) {
    return refuse((error as NodeJS.ErrnoException).code ?? String(error))
  }
  return refuse('it is not a plain file')
}
