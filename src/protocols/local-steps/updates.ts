/**
 * Encodes and decodes updates. Instead of its whole model, a member sends an update: the change since the model that it
 * last published (its position).
 *
 *     update = digest of the old position, digest of the new position, quantised change of the parameters, buffers
 *
 * Buffers are the last coordinates of a model (agreement/combine-buffers.ts). They travel as their float32 values,
 * because rounding could make a small variance negative.
 *
 * Vectors are processed block by block, so they may be in files instead of memory.
 */
import type { Decoded, Decoder } from '../../mesh/codec.ts'
import { fromHex, sha256, sha256Bytes, sha256OfPieces, toHex } from '../../util/digest.ts'
import {
  type BytesOrFile,
  blockReader,
  readBytes,
  readLength,
  type ScratchSpace,
  type StoredBytes,
  storeBytes,
  storedVector,
  type Vector,
} from '../../util/stored-data.ts'
import { allFinite, bytesOf, copyBytes, declareFrozen } from '../../util/typed-array.ts'
import { add, subtract } from '../vectors.ts'
import { type Bits, dequantise, quantise, quantisedBytes, quantisedRanges } from './quantisation.ts'

/**
 * Reads the content of an update one block at a time, and decodes the block to float32 values.
 *
 * A block starts at the coordinate `from`, which must be a multiple of `readLength`. It has up to `readLength`
 * coordinates. It holds the change of each parameter, and the new value of each buffer.
 */
type ChangeReader = (from: number) => Decoded<Float32Array>

/** How the members of a swarm encode their updates. */
export interface UpdateFormat {
  readonly bits: Bits
  /** How many of the model's last coordinates are buffers. @default 0 */
  readonly buffers?: number | undefined
}

export interface Update {
  /** Digests of the sender's position before and after the change. */
  readonly before: string
  readonly after: string
  readonly change: ChangeReader
}

export interface Position {
  readonly vector: Vector
  /** The bytes of `vector`, in memory or in a file. */
  readonly bytes: BytesOrFile
  readonly digest: string
}

const headerBytes = 2 * sha256Bytes

export function updateBytes(dimension: number, { bits, buffers = 0 }: UpdateFormat): number {
  return headerBytes + quantisedBytes(dimension - buffers, bits) + 4 * buffers
}

/**
 * Returns a decoder that validates every value of an update, but leaves the update quantised. The result is cached for
 * each payload.
 */
export function updateDecoder(dimension: number, format: UpdateFormat): Decoder<Update> {
  const known = new WeakMap<BytesOrFile, Decoded<Update>>()
  const check = (payload: BytesOrFile): Decoded<Update> => {
    if (payload.byteLength !== updateBytes(dimension, format)) return { fault: 'CODEC_WRONG_LENGTH' }
    // The mesh reuses the memory of payloads.
    const change = changeIn(payload instanceof Uint8Array ? copyBytes(payload) : payload, dimension, format)
    for (let from = 0; from < dimension; from += readLength) {
      const block = change(from)
      if ('fault' in block) return block
    }
    const digestAt = (offset: number) => toHex(readBytes(payload, offset, offset + sha256Bytes))
    return { value: { before: digestAt(0), after: digestAt(sha256Bytes), change } }
  }
  const decode = (payload: BytesOrFile) => {
    const decoded = known.get(payload) ?? check(payload)
    known.set(payload, decoded)
    return decoded
  }
  return { decode, decodeStored: decode }
}

function changeIn(
  payload: BytesOrFile,
  dimension: number,
  { bits, buffers = 0 }: UpdateFormat,
): ChangeReader {
  const parameters = dimension - buffers
  const readParameters = (from: number, length: number) => {
    const block = new Uint8Array(quantisedBytes(length, bits))
    for (const { vectorOffset, sliceOffset, size } of quantisedRanges(parameters, from, length, bits))
      block.set(
        readBytes(payload, headerBytes + vectorOffset, headerBytes + vectorOffset + size),
        sliceOffset,
      )
    return dequantise(block, length, bits)
  }
  return (from) => {
    const end = Math.min(dimension, from + readLength)
    if (end <= parameters) return readParameters(from, end - from)
    const value = new Float32Array(end - from)
    const firstBuffer = Math.max(from, parameters)
    if (from < firstBuffer) {
      const change = readParameters(from, firstBuffer - from)
      if ('fault' in change) return change
      value.set(change.value)
    }
    // The buffers end where the payload ends.
    const offsetOf = (coordinate: number) => payload.byteLength - 4 * (dimension - coordinate)
    bytesOf(value).set(readBytes(payload, offsetOf(firstBuffer), offsetOf(end)), 4 * (firstBuffer - from))
    return allFinite(value) ? { value } : { fault: 'CODEC_NOT_FINITE' }
  }
}

/**
 * Encodes the update that moves this member's `position` to `model`. Returns the payload and the new position `moved`,
 * or undefined if the new position would not be finite. The update is quantised, so `moved` only approximates `model`.
 * The next update corrects the error.
 */
export function encodeUpdate(
  position: Position,
  model: Float32Array,
  format: UpdateFormat,
  scratch?: ScratchSpace,
): { readonly payload: Uint8Array; readonly moved: Position } | undefined {
  const { bits, buffers = 0 } = format
  const payload = new Uint8Array(updateBytes(model.length, format))
  const parameters = model.subarray(0, model.length - buffers)
  const read = blockReader(position.vector)
  for (let from = 0; from < parameters.length; from += readLength) {
    const difference = subtract(parameters.subarray(from, from + readLength), read(from))
    const block = quantise(difference, bits)
    for (const { vectorOffset, sliceOffset, size } of quantisedRanges(
      parameters.length,
      from,
      difference.length,
      bits,
    ))
      payload.set(block.subarray(sliceOffset, sliceOffset + size), headerBytes + vectorOffset)
  }
  payload.set(bytesOf(model.subarray(parameters.length)), payload.length - 4 * buffers)
  const moved = movePosition(position, changeIn(payload, model.length, format), format, scratch)
  if (moved === undefined) return undefined
  payload.set(fromHex(position.digest))
  payload.set(fromHex(moved.digest), sha256Bytes)
  return { payload, moved }
}

/**
 * Returns the position plus `change`, stored in a file if `scratch` is given. Returns undefined if the change is
 * invalid or the sum is not finite.
 */
export function movePosition(
  { vector }: Position,
  change: ChangeReader,
  { buffers = 0 }: UpdateFormat,
  scratch?: ScratchSpace,
): Position | undefined {
  const target = scratch?.create() ?? new Float32Array(vector.length)
  const read = blockReader(vector)
  const hash = sha256OfPieces()
  for (let from = 0; from < vector.length; from += readLength) {
    const block = change(from)
    if ('fault' in block) return undefined
    const sum = add(read(from), block.value)
    const firstBuffer = Math.max(0, vector.length - buffers - from)
    if (firstBuffer < sum.length) sum.set(block.value.subarray(firstBuffer), firstBuffer)
    if (!allFinite(sum)) return undefined
    hash.update(bytesOf(sum))
    if (target instanceof Float32Array) target.set(sum, from)
    else target.append(bytesOf(sum))
  }
  return positionIn(target, hash.digest())
}

/**
 * Returns `vector` as a `Position`, with its digest. The caller must not change `vector` afterwards. If `scratch` is
 * given, the position holds a copy of the vector in a file.
 */
export function positionAt(vector: Float32Array, scratch?: ScratchSpace): Position {
  return positionIn(scratch ? storeBytes(scratch, bytesOf(vector)) : vector, sha256(bytesOf(vector)))
}

function positionIn(place: Float32Array | StoredBytes, digest: Uint8Array): Position {
  if (!(place instanceof Float32Array))
    return { vector: storedVector(place), bytes: place, digest: toHex(digest) }
  const bytes = bytesOf(place)
  // Otherwise the mesh would keep a copy for each tag under which a member asks for the position.
  declareFrozen(bytes)
  return { vector: place, bytes, digest: toHex(digest) }
}
