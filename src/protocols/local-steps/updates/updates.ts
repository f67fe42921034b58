/**
 * Encodes and decodes updates. Instead of its whole model, a member sends an update: the change since the model that it
 * last published (its position).
 *
 *     update = digest of the old position, digest of the new position, quantised change of the parameters, buffers,
 *              trained norm, size
 *
 * The size is the number of records that the sender claims, as a little-endian uint32; 0 if it names none. It is there only
 * if members claim sizes. So a claim is signed with its update, and two claims in one step prove an attack.
 *
 * The trained norm is the length of the sender's training in this round, as a little-endian float32. It is there only if
 * the server optimiser has momentum and f > 0.
 *
 * Buffers are the last coordinates of a model (agreement/combine-buffers.ts). They travel as their float32 values,
 * because rounding could make a small variance negative. So do the parameters of a small model.
 *
 * encode-pass.ts and update-passes.ts do the arithmetic. The positions of this file are in memory;
 * block-store.ts has those in files.
 */

import { maxExactParameters, quantisedBytes } from '../../../gar/kernels/quantisation.ts'
import type { Decoded, Decoder } from '../../../messaging/codec.ts'
import { finishPass } from '../../../util/block-pass.ts'
import { fromHex, sha256, sha256Bytes, toHex } from '../../../util/digest.ts'
import {
  type BytesOrFile,
  contentOf,
  readBytes,
  type StoredBytes,
  type Vector,
} from '../../../util/stored-data.ts'
import { bytesOf, declareFrozen } from '../../../util/typed-array.ts'
import { guardsMomentum } from '../../parse-optimiser.ts'
import { claimsSizes, type ProtocolPlan } from '../../protocol.ts'
import { encodeUpdatePass, type Feedback } from './encode-pass.ts'
import {
  applyUpdatePass,
  type Move,
  normBytes,
  normOffset,
  quantisedLength,
  sizeBytes,
  type UpdateFormat,
  updateFaultPass,
  updateHeaderBytes,
  viewOf,
} from './update-passes.ts'

/** An update of the right length. If it is small and in memory, its values are valid. */
export interface Update {
  /** Digests of the sender's position before and after the change. */
  readonly before: string
  readonly after: string
  readonly size: number
  /** 0 if the format has none. */
  readonly trainedNorm?: number
  /** The decoder does not copy it. `WaitingUpdates` does. */
  readonly payload: BytesOrFile
}

export interface Position {
  readonly vector: Vector
  /** The bytes of `vector`, in memory or in a file. */
  readonly bytes: BytesOrFile
  readonly digest: string
}

export interface EncodedUpdate {
  readonly payload: Uint8Array
  /** The sender's position after the update. */
  readonly moved: Position
}

const maxSize = 2 ** 32 - 1

export function updateBytes(dimension: number, format: UpdateFormat): number {
  const quantised = quantisedLength(dimension, format)
  const valueBytes = quantisedBytes(quantised, format.bits) + 4 * (dimension - quantised)
  return (
    updateHeaderBytes +
    valueBytes +
    (format.hasTrainedNorm ? normBytes : 0) +
    (format.hasSize ? sizeBytes : 0)
  )
}

export const sendsExactParameters = (plan: ProtocolPlan): boolean =>
  plan.dimension - (plan.buffers ?? 0) <= maxExactParameters

/** Returns the format of the updates of a swarm. */
export function updateFormatOf(bits: UpdateFormat['bits'], plan: ProtocolPlan): UpdateFormat {
  return {
    bits,
    buffers: plan.buffers ?? 0,
    hasSize: claimsSizes(plan),
    isExact: sendsExactParameters(plan),
    ...(guardsMomentum(plan) && { hasTrainedNorm: true }),
  }
}

/** Writes `size` into an encoded update, if its format has one. Returns `payload`. */
export function withSize(payload: Uint8Array, size: number, { hasSize }: UpdateFormat): Uint8Array {
  const claimed = Math.min(maxSize, Math.max(0, Math.round(size)))
  if (hasSize) viewOf(payload).setUint32(payload.length - sizeBytes, claimed, true)
  return payload
}

/** Returns the size that an update of the right length claims. */
export function sizeIn(payload: BytesOrFile, { hasSize }: UpdateFormat): number {
  const end = payload.byteLength
  return hasSize ? viewOf(readBytes(payload, end - sizeBytes, end)).getUint32(0, true) : 0
}

/** Like `withSize`, for the norm of the sender's training. */
export function withTrainedNorm(payload: Uint8Array, norm: number, format: UpdateFormat): Uint8Array {
  if (format.hasTrainedNorm) viewOf(payload).setFloat32(normOffset(payload, format), norm, true)
  return payload
}

/** Like `sizeIn`. A claim that is negative or NaN counts as 0. */
export function trainedNormIn(payload: BytesOrFile, format: UpdateFormat): number {
  if (!format.hasTrainedNorm) return 0
  const offset = normOffset(payload, format)
  const norm = viewOf(readBytes(payload, offset, offset + normBytes)).getFloat32(0, true)
  return norm > 0 ? norm : 0
}

/** From here on, validating an update twice takes notable time. */
const minLargeDimension = 2 ** 18

/**
 * Returns a decoder that leaves an update quantised. It validates every value of a small update in memory. Other updates
 * are validated by the pass that applies them, which must also refuse a wrong digest. The result is cached for each payload.
 */
export function updateDecoder(dimension: number, format: UpdateFormat): Decoder<Update> {
  const known = new WeakMap<BytesOrFile, Decoded<Update>>()
  const check = (payload: BytesOrFile): Decoded<Update> => {
    if (payload.byteLength !== updateBytes(dimension, format)) return { fault: 'CODEC_WRONG_LENGTH' }
    const isCheap = payload instanceof Uint8Array && dimension < minLargeDimension
    const fault = isCheap ? finishPass(updateFaultPass, { payload, dimension, format }) : undefined
    if (fault !== undefined) return { fault }
    const digestAt = (offset: number) => toHex(readBytes(payload, offset, offset + sha256Bytes))
    const claims = { size: sizeIn(payload, format), trainedNorm: trainedNormIn(payload, format) }
    return { value: { before: digestAt(0), after: digestAt(sha256Bytes), ...claims, payload } }
  }
  const decode = (payload: BytesOrFile) => {
    const decoded = known.get(payload) ?? check(payload)
    known.set(payload, decoded)
    return decoded
  }
  return { decode, decodeStored: decode }
}

/**
 * Encodes the update that moves this member's `position` to `model`. Returns undefined if the new position would not be
 * finite. If the update is quantised, the new position only approximates `model`.
 */
export function encodeUpdate(
  position: Position,
  model: Float32Array | StoredBytes,
  format: UpdateFormat,
  feedback?: Feedback,
): EncodedUpdate | undefined {
  const payload = new Uint8Array(updateBytes(model.byteLength / 4, format))
  const moved = fillPosition(position, format, (move) =>
    finishPass(encodeUpdatePass, { ...move, model: contentOf(model), payload, feedback }),
  )
  return moved && withDigests(payload, position, moved)
}

/** Completes `payload` with the digests of the positions before and after it. */
export function withDigests(payload: Uint8Array, position: Position, moved: Position): EncodedUpdate {
  payload.set(fromHex(position.digest))
  payload.set(fromHex(moved.digest), sha256Bytes)
  return { payload, moved }
}

/**
 * Returns the position after `update`; undefined if it is not finite.
 *
 * @param digest saves hashing the new position
 */
export function movePosition(
  position: Position,
  { payload }: Update,
  format: UpdateFormat,
  digest?: string,
): Position | undefined {
  return fillPosition(position, format, (move) => finishPass(applyUpdatePass, { ...move, payload, digest }))
}

/** Returns `vector` as a `Position`, with its digest. The caller must not change `vector` afterwards. */
export function positionAt(vector: Float32Array, digest = toHex(sha256(bytesOf(vector)))): Position {
  const bytes = bytesOf(vector)
  // Otherwise the mesh would keep a copy for each tag under which a member asks for the position.
  declareFrozen(bytes)
  return { vector, bytes, digest }
}

function fillPosition(
  { bytes }: Position,
  format: UpdateFormat,
  run: (move: Move) => string | undefined,
): Position | undefined {
  const vector = new Float32Array(bytes.byteLength / 4)
  const digest = run({ position: bytes, format, target: bytesOf(vector) })
  return digest === undefined ? undefined : positionAt(vector, digest)
}
