/** The digests of model files. src/results/record/README.md defines them. */
import { open, readFile, stat } from 'node:fs/promises'
import { buffer } from 'node:stream/consumers'
import { reader } from 'protons-runtime'
import { readExactly } from '../../data/formats/byte-source.ts'
import { dataStartOf, decodeHeader, lengthBytes } from '../../model/files/safetensors.ts'
import type { NamedTensor } from '../../model/flatten.ts'
import { Message } from '../../model/graph/protobuf.ts'
import { notePrefix } from '../../model/graph/write.ts'
import { inSlices } from '../../util/block-pass.ts'
import { sha256, sha256OfPieces, toHex } from '../../util/digest.ts'
import { bytesOf } from '../../util/typed-array.ts'

const pieceBytes = 2 ** 20
/** The first byte of the field `metadata_props`. */
const onnxMetadataKey = (14 << 3) | 2
const maxNoteBytes = 2 ** 26
/** medoid writes four fields and some metadata. */
const maxOnnxFields = 1024

type Pieces = Iterable<Uint8Array> | AsyncIterable<Uint8Array>
type Span = { readonly begin: number; readonly end: number }
export const byName = (a: { name: string }, b: { name: string }) =>
  Buffer.compare(Buffer.from(a.name), Buffer.from(b.name))

async function digestOf(data: Pieces, header?: readonly unknown[]): Promise<string> {
  const hash = sha256OfPieces()
  if (header) hash.update(Buffer.from(JSON.stringify(header)))
  for await (const piece of data)
    await inSlices(piece.length, (from, to) => hash.update(piece.subarray(from, to)))
  return toHex(hash.digest())
}

/** Yields the bytes of the spans, which count from `start`, without the first `offset` of them. */
async function* readSpans(path: string, spans: readonly Span[], start = 0, offset = 0) {
  const file = await open(path)
  try {
    for (const { begin, end } of spans) {
      for (let at = begin + offset; at < end; at += pieceBytes)
        yield await readExactly(file, start + at, Math.min(pieceBytes, end - at), path)
      offset = Math.max(0, offset - (end - begin))
    }
  } finally {
    await file.close()
  }
}

const readSpan = (path: string, begin: number, end: number) => buffer(readSpans(path, [{ begin, end }]))

export async function digestOfFile(path: string): Promise<string> {
  const status = await stat(path)
  if (!status.isFile()) throw new Error('it is not a regular file')
  return digestOf(readSpans(path, [{ begin: 0, end: status.size }]))
}

/** Covers the metadata that say what inputs and outputs mean. Members agree on them before they train. */
export const digestOfMeaning = ({ samples, loss, classAxis }: Readonly<Record<string, string>>): string =>
  toHex(sha256(JSON.stringify([samples, loss, classAxis])))

export const namesOfStatistics = ({ ownStatistics = '[]' }: Readonly<Record<string, string>>) =>
  new Set<unknown>(JSON.parse(ownStatistics))

export function digestOfTensors(tensors: readonly NamedTensor[]): Promise<string> {
  const sorted = tensors.toSorted(byName)
  return digestOf(
    sorted.map(({ values }) => bytesOf(values)),
    sorted.map(({ name, shape }) => [name, 'F32', shape]),
  )
}

/** A safetensors file of any size. Its weights are all tensors but the statistics of a member's own data. */
export interface WeightFile {
  /** The size of the weights. */
  readonly bytes: number
  readonly meaning: string
  readonly metadata: Readonly<Record<string, string>>
  /** Yields the bytes of the sorted weights, from `offset` on. */
  data(offset?: number): AsyncIterable<Uint8Array>
  /** @param data the weights of another model with the same tensors */
  digest(data?: Uint8Array): Promise<string>
  statistics(): Promise<Buffer | undefined>
  digestOfStatistics(): Promise<string | undefined>
}

/** @throws MODEL_SAFETENSORS_*, and the errors of the file system */
export async function openWeightFile(path: string): Promise<WeightFile> {
  const { size } = await stat(path)
  const start = dataStartOf(await readSpan(path, 0, Math.min(lengthBytes, size)), size)
  const { places, metadata } = decodeHeader(await readSpan(path, 0, start), size)
  const own = namesOfStatistics(metadata)
  const sorted = places.toSorted(byName)
  const header = sorted.map(({ name, type, shape }) => [name, type, shape, ...(own.has(name) ? ['own'] : [])])
  const { weights = [], statistics } = Object.groupBy(sorted, ({ name }) =>
    own.has(name) ? 'statistics' : 'weights',
  )
  const data = (offset = 0) => readSpans(path, weights, start, offset)
  return {
    bytes: weights.reduce((sum, { begin, end }) => sum + end - begin, 0),
    meaning: digestOfMeaning(metadata),
    metadata,
    data,
    statistics: async () => statistics && buffer(readSpans(path, statistics, start)),
    digest: (other) => digestOf(other ? [other] : data(), header),
    digestOfStatistics: async () => statistics && digestOf(readSpans(path, statistics, start)),
  }
}

/** Returns the SHA-256 of an ONNX file without its metadata, the digests of `digestsApart`, and that of its meaning. */
export async function digestsOfOnnx(path: string) {
  const { size } = await stat(path)
  const spans: Span[] = []
  const notes: Record<string, string> = {}
  for (let [begin, count] = [0, 0]; begin < size; count++) {
    const start = await readSpan(path, begin, Math.min(size, begin + 10))
    const head = reader(start)
    const [key, value] = [head.uint32(), head.uint32()]
    const end = begin + head.pos + ((key & 7) === 2 ? value : 0)
    // ONNX has only numbers (0) and messages (2) at this level.
    if ((key & 5) !== 0 || end > size || count === maxOnnxFields)
      throw new Error('it is not a complete ONNX file')
    if (start[0] !== onnxMetadataKey || value > maxNoteBytes) spans.push({ begin, end })
    else {
      const note = new Message(await readSpan(path, begin, end)).message(14)
      for (const name of ['samples', 'loss', 'classAxis', 'ownStatistics'])
        if (note.text(1) === notePrefix + name) notes[name] = note.text(2)
    }
    begin = end
  }
  const { sharedGraph, statistics } = notes.ownStatistics
    ? await digestsApart(namesOfStatistics(notes), path, spans)
    : {}
  return {
    graph: await digestOf(readSpans(path, spans)),
    sharedGraph,
    statistics,
    meaning: digestOfMeaning(notes),
  }
}

/** Digests the named initializers, and the file with these set to 0. That covers their names, so that no other tensor can hide among them. */
async function digestsApart(names: ReadonlySet<unknown>, path: string, spans: readonly Span[]) {
  const bytes = await readFile(path)
  const named = Array.from(new Message(bytes).message(7).messages(5), (one) => ({
    name: one.text(8),
    data: one.bytes(9) ?? Buffer.of(),
  })).filter(({ name }) => names.has(name))
  const statistics = await digestOf(named.sort(byName).map(({ data }) => data))
  for (const { data } of named) data.fill(0)
  const rest = spans.map(({ begin, end }) => bytes.subarray(begin, end))
  return { statistics, sharedGraph: await digestOf(rest, [...names]) }
}

/** Returns the Euclidean distance between two models of float32, divided by the length of `own`. */
export async function relativeDistance(own: WeightFile, other: Uint8Array): Promise<number> {
  const theirs = new Float32Array(other.buffer, other.byteOffset, other.length / 4)
  let [at, distance, length] = [0, 0, 0]
  for await (const piece of own.data())
    for (const value of new Float32Array(piece.buffer)) {
      distance += (value - (theirs[at++] ?? 0)) ** 2
      length += value ** 2
    }
  return Math.sqrt(distance / (length || 1))
}
