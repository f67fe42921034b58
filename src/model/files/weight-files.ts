/**
 * Reads chosen tensors from a safetensors file of any size, or from the shards that an index such as
 * `model.safetensors.index.json` names. Only these tensors take memory.
 */
import { stat } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { type ByteSource, openFile } from '../../data/formats/byte-source.ts'
import { modelError } from '../errors.ts'
import type { NamedTensor } from '../flatten.ts'
import { sizeOf } from '../graph/graph.ts'
import { fileFailed } from './model-file.ts'
import {
  dataStartOf,
  decodeHeader,
  lengthBytes,
  maxHeaderBytes,
  type TensorFile,
  toFloats,
} from './safetensors.ts'
import { namingFile, verifyTensorFile } from './tensor-checksum.ts'

export interface Weights extends TensorFile {
  /** The names of all tensors, also of those that were not read. */
  readonly names: readonly string[]
}

/** No ONNX file can hold a larger tensor. */
const maxElements = 2 ** 29

/** @throws MODEL_FILE_FAILED, MODEL_FILE_DAMAGED, MODEL_BAD_SHARDS, MODEL_SAFETENSORS_* */
export async function readWeights(path: string, wanted: ReadonlySet<string>): Promise<Weights> {
  if (!/\.json$/i.test(path)) {
    const weights = await withFile(path, (source) => readShard(source, wanted))
    if (wanted.size > 0) await verifyTensorFile(path)
    return weights
  }
  const refuse = (reason: string) => modelError({ code: 'MODEL_BAD_SHARDS', file: path, reason })
  const shardOf = await withFile(path, readIndex)
  if (shardOf === undefined) throw refuse('it is not a JSON object with a weight_map from tensors to files')
  const tensors: NamedTensor[] = []
  const needed = Object.keys(shardOf).filter((name) => wanted.has(name))
  for (const [shard = '', names] of Map.groupBy(needed, (name) => shardOf[name])) {
    if (shard !== basename(shard)) throw refuse(`its shard ${shard} must lie beside it`)
    const found = await withFile(join(dirname(path), shard), (source) => readShard(source, new Set(names)))
    const present = new Set(found.names)
    const absent = names.find((name) => !present.has(name))
    if (absent !== undefined) throw refuse(`its shard ${shard} lacks the tensor ${absent}`)
    for (const tensor of found.tensors) tensors.push(tensor)
  }
  return { tensors, metadata: {}, names: Object.keys(shardOf) }
}

async function readIndex(source: ByteSource): Promise<Record<string, string> | undefined> {
  if (source.size > maxHeaderBytes) return undefined
  const text = new TextDecoder().decode(await source.read(0, source.size))
  try {
    const entries = Object.entries(JSON.parse(text).weight_map)
    const isShard = (entry: [string, unknown]): entry is [string, string] => typeof entry[1] === 'string'
    return entries.every(isShard) ? Object.fromEntries(entries) : undefined
  } catch {
    return undefined
  }
}

async function readShard(source: ByteSource, wanted: ReadonlySet<string>): Promise<Weights> {
  const dataStart = dataStartOf(await source.read(0, Math.min(lengthBytes, source.size)), source.size)
  const { places, metadata } = decodeHeader(await source.read(0, dataStart), source.size)
  const tensors: NamedTensor[] = []
  for (const { name, shape, type, begin, end } of places.filter(({ name }) => wanted.has(name))) {
    if (sizeOf(shape) > maxElements) {
      const reason = `it has more than ${maxElements} values`
      throw modelError({ code: 'MODEL_SAFETENSORS_BAD_TENSOR', tensor: name, reason })
    }
    tensors.push({ name, shape, values: toFloats(await source.read(dataStart + begin, end - begin), type) })
  }
  return { tensors, metadata, names: places.map(({ name }) => name) }
}

async function withFile<Result>(
  file: string,
  read: (source: ByteSource) => Promise<Result>,
): Promise<Result> {
  // The error of `stat` names the cause without a code of the data's readers.
  const source = await stat(file)
    .then(() => openFile(file))
    .catch((cause: unknown) => {
      throw fileFailed(file, cause)
    })
  return namingFile(file, read(source)).finally(() => source.close())
}
