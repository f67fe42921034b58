/**
 * Bytes and vectors that are kept out of memory and read block by block. docs/guides/large-models.md explains when they are
 * used.
 */
import type { BlockPass } from './block-pass.ts'
import type { FilePlace } from './open-file.ts'
import { bytesOf, copyInto } from './typed-array.ts'

/** Bytes in a file. They stay readable until this object is garbage-collected. */
export interface StoredBytes {
  readonly byteLength: number
  /** Whether the bytes, read as float32, contain no NaN and no infinity. This is checked while they are written. */
  readonly isFinite: boolean
  /** Fills `into` with the bytes from `offset` on. */
  read(offset: number, into: Uint8Array): void
  /** Like `read`, but a busy disk does not stall the event loop. */
  readLater?(offset: number, into: Uint8Array): Promise<void>
  /** For a file outside the scratch space: with this, a pass can read it on another thread. Its owner says for how long. */
  readonly place?: FilePlace
}

/** A file that is written once, from its start to its end. */
export interface ScratchFile extends StoredBytes {
  /** Appends `piece` to the file. The length of every piece but the last must be a multiple of 4. */
  append(piece: Uint8Array): void
  /**
   * Like `append`, but a busy disk does not stall the event loop. The pieces, which may have any lengths, count as one.
   * They are copied at once, and can be read from the file when the promise resolves.
   */
  appendLater(pieces: Iterable<Uint8Array>, byteLength: number): Promise<void>
}

/** A file of fixed length for finite float32 values. It may be overwritten. */
export interface ReservedFile extends StoredBytes {
  write(offset: number, piece: Uint8Array): void
}

/** Disk space for large payloads and vectors, and a thread that works on them. */
export interface ScratchSpace {
  /** Creates an empty file. Its space is freed once nobody refers to it. */
  create(): ScratchFile
  /** Like `create`. The caller must fill the file before anybody reads it. */
  reserve(byteLength: number): ReservedFile
  /** Returns new memory that the thread of the passes can use too. */
  allocate(byteLength: number): ArrayBufferLike
  /**
   * Runs a pass without stalling the event loop. The pass runs on another thread if all its vectors and bytes are in
   * files or in memory from `allocate`. Otherwise it runs on this thread, with pauses.
   */
  run<Input, Output>(pass: BlockPass<Input, Output>, input: Input): Promise<Output>
}

export type BytesOrFile = Uint8Array | StoredBytes

/** A vector that is not kept in memory. Its coordinates are read from a file, or computed from a file's content. */
export interface StoredVector {
  readonly length: number
  /** Fills `into` with coordinates, starting at index `from`. */
  read(from: number, into: Float32Array): void
  /** What `read` computes, as data. With it, a rule can read the vector on another thread. */
  readonly origin?: VectorOrigin | undefined
}

export interface VectorOrigin {
  /** The vector's float32 coordinates. More bytes may follow. */
  readonly bytes: BytesOrFile
  /** If present, the vector is `minuend` minus these coordinates. A shorter `minuend` continues with zeros. */
  readonly minuend?: Float32Array
  /** If present, `bytes` hold the coordinates in this form instead. */
  readonly quantised?: QuantisedForm | SignsForm
}

/** The parts of a quantised vector (gar/kernels/quantised-vector.ts). */
export interface QuantisedForm {
  readonly bits: 4 | 8
  readonly dimension: number
  /** How many of the first coordinates are quantised. */
  readonly parameters: number
  /** The groups among these that also come as float32, in ascending order. */
  readonly exactGroups: readonly number[]
}

/** The parts of a vector of rotated signs (gar/kernels/signs/sign-payload.ts). */
export interface SignsForm {
  readonly bits: 1
  readonly dimension: number
  /** How many of the first coordinates lie in `pieces`. */
  readonly parameters: number
  readonly seed: number
  readonly pieces: readonly Piece[]
}

/** The coordinates `start` to `end - 1`, as a matrix whose last row may be incomplete. */
export interface Piece {
  readonly start: number
  readonly end: number
  readonly columns: number
  readonly hasColumnScales: boolean
  readonly coding: 'bfloat16' | 'signs' | 'signs and zeros' | '4-bit levels' | '8-bit levels'
  /** How many single values travel beside that coding. */
  readonly exceptions: number
  /** Where its bytes begin in the payload. */
  readonly offset: number
}

export type Vector = Float32Array | StoredVector

/**
 * The number of coordinates that are read at a time (256 KiB). It is a multiple of the block sizes that the aggregation
 * kernels and quantisation use.
 */
export const readLength = 2 ** 16

export function isInMemory(vector: Vector): vector is Float32Array {
  return vector instanceof Float32Array
}

/** The vector whose float32 coordinates are `bytes`. */
export function storedVector(bytes: BytesOrFile): StoredVector {
  return {
    length: bytes.byteLength / 4,
    read: (from, into) => readInto(bytes, 4 * from, bytesOf(into)),
    origin: { bytes },
  }
}

/** The bytes of a model that is in memory or in a file. */
export function contentOf(model: Float32Array | StoredBytes): BytesOrFile {
  return model instanceof Float32Array ? bytesOf(model) : model
}

/** Fills `into` with the bytes of `content` from `offset` on. */
export function readInto(content: BytesOrFile, offset: number, into: Uint8Array): void {
  if (content instanceof Uint8Array) copyInto(content.subarray(offset, offset + into.length), into)
  else content.read(offset, into)
}

/** Returns the bytes from..to-1, or fewer if `content` ends before `to`. The caller must not write to them. */
export function readBytes(content: BytesOrFile, from: number, to: number): Uint8Array {
  if (content instanceof Uint8Array) return content.subarray(from, to)
  const bytes = new Uint8Array(Math.min(to, content.byteLength) - from)
  content.read(from, bytes)
  return bytes
}

/**
 * Like `readBytes`, but a busy disk does not stall the event loop.
 *
 * @param room returns memory of at least the given length, for the bytes of a file
 */
export async function readBytesLater(
  content: BytesOrFile,
  from: number,
  to: number,
  room: (byteLength: number) => Uint8Array = Buffer.allocUnsafeSlow,
): Promise<Uint8Array> {
  if (content instanceof Uint8Array || content.readLater === undefined) return readBytes(content, from, to)
  const length = Math.min(to, content.byteLength) - from
  const bytes = room(length).subarray(0, length)
  await content.readLater(from, bytes)
  return bytesOf(bytes)
}

/** The most bytes of a whole model that are copied without a pause. */
export const storedPieceBytes = 2 ** 20

/** Yields the bytes of `contents`, one after another, in pieces. The caller must not write to them. */
export function* piecesOf(contents: readonly BytesOrFile[]): Generator<Uint8Array, void> {
  for (const content of contents)
    for (let from = 0; from < content.byteLength; from += storedPieceBytes)
      yield readBytes(content, from, from + storedPieceBytes)
}

/** All of `content` in memory. */
export function loadBytes(content: BytesOrFile): Uint8Array {
  return content instanceof Uint8Array ? content : readBytes(content, 0, content.byteLength)
}

/** All of `vector` in memory. */
export function loadVector(vector: Vector): Float32Array {
  return isInMemory(vector) ? vector : blockReader(vector, vector.length)(0)
}

/**
 * Returns a function that reads a block of `length` coordinates, starting at index `from`. The last block of the vector
 * may be shorter. A block is read-only, and valid until the next call.
 */
export function blockReader(vector: Vector, length = readLength): (from: number) => Float32Array {
  if (isInMemory(vector)) return (from) => vector.subarray(from, from + length)
  let buffer: Float32Array | undefined
  return (from) => {
    buffer ??= new Float32Array(length)
    const block = buffer.subarray(0, vector.length - from)
    vector.read(from, block)
    return block
  }
}

/** Copies `bytes` to a new file. */
export function storeBytes(scratch: ScratchSpace, bytes: Uint8Array): StoredBytes {
  const file = scratch.create()
  file.append(bytes)
  return file
}

/** Like `storeBytes`, for a whole model. `bytes` must not change meanwhile. */
export async function storeWithPauses(scratch: ScratchSpace, bytes: Uint8Array): Promise<StoredBytes> {
  if (bytes.length <= storedPieceBytes) return storeBytes(scratch, bytes)
  const file = scratch.create()
  for (let from = 0; from < bytes.length; from += storedPieceBytes) {
    const piece = bytes.subarray(from, from + storedPieceBytes)
    await file.appendLater([piece], piece.length)
  }
  return file
}
