/**
 * The passes that check and apply an update (updates.ts has the format). Each takes a block through all its steps while
 * the block is in the processor's cache: moving the position, the check for finite values, and the digest.
 */
import {
  type BlockMemory,
  type BlockRange,
  blockMemory,
  blockMemoryFor,
  rowLength,
} from '../../../gar/kernels/block-memory.ts'
import {
  addQuantised,
  type Bits,
  quantisedBytes,
  quantisedFault,
  quantisedRanges,
} from '../../../gar/kernels/quantisation.ts'
import { blocksBetween } from '../../../gar/kernels/quantised-vector.ts'
import type { FaultKind } from '../../../messaging/fault.ts'
import type { BlockPass } from '../../../util/block-pass.ts'
import { sha256Bytes, sha256OfPieces, toHex } from '../../../util/digest.ts'
import { type BytesOrFile, type ReservedFile, readInto } from '../../../util/stored-data.ts'
import { allFinite, bytesOf } from '../../../util/typed-array.ts'

/** How the members of a swarm encode their updates. */
export interface UpdateFormat {
  readonly bits: Bits
  /** How many of the model's last coordinates are buffers. @default 0 */
  readonly buffers?: number | undefined
  /** Whether an update ends with its sender's size. @default false */
  readonly hasSize?: boolean | undefined
  /** Whether an update states the norm of its sender's training (optimiser/gap-guard.ts). @default false */
  readonly hasTrainedNorm?: boolean | undefined
  /** Whether the parameters travel like buffers, as their float32 values. @default false */
  readonly isExact?: boolean | undefined
}

/** Returns how many of a model's first coordinates are quantised. The others travel as their float32 values. */
export function quantisedLength(dimension: number, { buffers = 0, isExact }: UpdateFormat): number {
  return isExact ? 0 : dimension - buffers
}

/** An update begins with two digests. */
export const updateHeaderBytes = 2 * sha256Bytes

/** It ends with the trained norm and the size, if its format has them. */
export const normBytes = 4
export const sizeBytes = 4

export const normOffset = ({ byteLength }: BytesOrFile, { hasSize }: UpdateFormat): number =>
  byteLength - (hasSize ? sizeBytes : 0) - normBytes

export const viewOf = (bytes: Uint8Array): DataView =>
  new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)

export interface Move {
  readonly position: BytesOrFile
  readonly format: UpdateFormat
  /** Receives the new position. */
  readonly target: Uint8Array | ReservedFile
  /** If present, this counts as the digest of the new position, which is then not hashed. */
  readonly digest?: string | undefined
}

/**
 * Applies an update of the right length. Returns the digest of the new position; undefined if a value of the update is
 * invalid, or if that position is not finite.
 */
export const applyUpdatePass: BlockPass<Move & { readonly payload: BytesOrFile }, string | undefined> = {
  name: 'apply update',
  *run({ payload, position, format, target, digest }) {
    const memory = blockMemoryFor([target, position])
    const hash = sha256OfPieces()
    for (const block of blocksOf(position.byteLength / 4, format, memory)) {
      const { length, isExact, content } = block
      if (readBlock(payload, block, format) !== undefined) return undefined
      // The content of an exact block is its new value.
      const moved = isExact ? memory.row(0, length) : memory.roomFor(target, block, 1)
      if (
        !isExact &&
        !addQuantised(memory.read(position, block, 1), content, format.bits, moved, memory.simd)
      )
        return undefined
      if (digest === undefined) hash.update(bytesOf(moved))
      memory.write(moved, block, target)
      yield
    }
    return digest ?? toHex(hash.digest())
  },
}

/** Returns the digest of a position, or of any other bytes. */
export const digestPass: BlockPass<{ readonly bytes: BytesOrFile }, string> = {
  name: 'digest',
  *run({ bytes }) {
    const hash = sha256OfPieces()
    const row = bytesOf(blockMemory().row(0, rowLength))
    for (let from = 0; from < bytes.byteLength; from += row.length) {
      const piece = row.subarray(0, bytes.byteLength - from)
      readInto(bytes, from, piece)
      hash.update(piece)
      yield
    }
    return toHex(hash.digest())
  },
}

/** Compares two models, or any other bytes. It begins at the end, because a model's first layers are often frozen. */
export const sameBytesPass: BlockPass<{ readonly one: BytesOrFile; readonly other: BytesOrFile }, boolean> = {
  name: 'compare bytes',
  *run({ one, other }) {
    if (one.byteLength !== other.byteLength) return false
    for (let end = one.byteLength; end > 0; end -= 4 * rowLength) {
      const from = Math.max(0, end - 4 * rowLength)
      if (Buffer.compare(pieceOf(one, from, end, 0), pieceOf(other, from, end, 1)) !== 0) return false
      yield
    }
    return true
  },
}

/** Returns the bytes from..to-1. Those of a file are read into `row`. */
function pieceOf(bytes: BytesOrFile, from: number, to: number, row: number): Uint8Array {
  if (bytes instanceof Uint8Array) return bytes.subarray(from, to)
  const piece = bytesOf(blockMemory().row(row, rowLength)).subarray(0, to - from)
  readInto(bytes, from, piece)
  return piece
}

/** Checks all scales, levels and buffers of an update of the right length, without decoding it. */
export const updateFaultPass: BlockPass<
  { readonly payload: BytesOrFile; readonly dimension: number; readonly format: UpdateFormat },
  FaultKind | undefined
> = {
  name: 'check update',
  *run({ payload, dimension, format }) {
    for (const block of blocksOf(dimension, format, blockMemory())) {
      const fault = readBlock(payload, block, format)
      if (fault !== undefined) return fault
      yield
    }
    return undefined
  },
}

/** Consecutive coordinates that are all quantised or all exact. */
export interface UpdateBlock extends BlockRange {
  readonly memory: BlockMemory
  readonly isExact: boolean
  /** The memory for the block's part of the update, at the start of row 0. */
  readonly content: Uint8Array
  /** Where the parts of `content` lie in the update, after its header. */
  readonly ranges: ReturnType<typeof quantisedRanges>
}

export function* blocksOf(
  dimension: number,
  format: UpdateFormat,
  memory: BlockMemory,
): Generator<UpdateBlock, void> {
  const { bits } = format
  const parameters = quantisedLength(dimension, format)
  const row = bytesOf(memory.row(0, rowLength))
  for (const { from, length } of blocksBetween(0, parameters)) {
    const content = row.subarray(0, quantisedBytes(length, bits))
    const ranges = quantisedRanges(parameters, from, length, bits)
    yield { from, length, memory, isExact: false, content, ranges }
  }
  for (let from = parameters; from < dimension; from += rowLength) {
    const length = Math.min(rowLength, dimension - from)
    const vectorOffset = quantisedBytes(parameters, bits) + 4 * (from - parameters)
    const ranges = [{ vectorOffset, sliceOffset: 0, size: 4 * length }]
    yield { from, length, memory, isExact: true, content: row.subarray(0, 4 * length), ranges }
  }
}

/** Fills the block's `content`. Returns its fault, if it is invalid. */
function readBlock(
  payload: BytesOrFile,
  { length, memory, isExact, content, ranges }: UpdateBlock,
  { bits }: UpdateFormat,
): FaultKind | undefined {
  for (const { vectorOffset, sliceOffset, size } of ranges)
    readInto(payload, updateHeaderBytes + vectorOffset, content.subarray(sliceOffset, sliceOffset + size))
  if (isExact) return allFinite(memory.row(0, length)) ? undefined : 'CODEC_NOT_FINITE'
  return quantisedFault(content, length, bits, memory.simd)
}
