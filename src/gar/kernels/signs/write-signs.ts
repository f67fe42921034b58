/** Encodes a vector at about one bit for each parameter, block by block. */
import type { Piece } from '../../../util/stored-data.ts'
import { bytesOf, copyInto } from '../../../util/typed-array.ts'
import { allFiniteBySimd, blockMemory } from '../block-memory.ts'
import { scaleGroupLength as groupLength } from '../quantisation.ts'
import { choosePieces, flatPiece, type PieceShape, type TensorShape } from './choose-pieces.ts'
import { writeExceptions } from './exceptions.ts'
import { toNearestBfloat16 } from './float-bits.ts'
import { type MeasuredPiece, measurePiece } from './measure-piece.ts'
import { maxPieces, openSigns, partsOf, placePieces, type VectorSize, writeHeads } from './sign-payload.ts'
import { applyScales, loadSpans, spareRow, spareRowBytes } from './span.ts'

export interface SignOptions extends VectorSize {
  readonly layout: readonly TensorShape[]
  /** Whether 8-bit levels replace the signs. @default false */
  readonly isPrecise?: boolean | undefined
  /** The length that receivers accept. It must allow 4.1 bits for each parameter, or 8.1 with `isPrecise`. */
  readonly maxBytes: number
  /** Chooses the rotation and the rounding. */
  readonly seed: number
}

/** Returns the payload; undefined if a value is not finite, or so large that receivers would refuse it. */
export function* writeSigns(
  vector: Float32Array,
  options: SignOptions,
): Generator<void, Uint8Array | undefined, void> {
  const { parameters, seed } = options
  if (!allFiniteBySimd(vector)) return undefined

  const { pieces, byteLength } = yield* planPayload(vector, options)
  const payload = new Uint8Array(byteLength)
  writeHeads(payload, seed, pieces)
  for (const piece of pieces)
    if (piece.coding === 'bfloat16') writeBfloat16(vector, piece, payload)
    else yield* writeGroups(vector, piece, seed, payload)

  const others = bytesOf(vector.subarray(parameters))
  payload.set(others, byteLength - others.length)
  return 'fault' in openSigns(payload, options) ? undefined : payload
}

/** A model of mostly small tensors does not fit piece by piece. It travels in logarithmic levels as a whole. */
function* planPayload(vector: Float32Array, options: SignOptions) {
  const { layout, parameters, maxBytes, isPrecise } = options
  function* planOf(shapes: readonly PieceShape[]) {
    const measured: MeasuredPiece[] = []
    for (const shape of shapes)
      measured.push(yield* measurePiece(vector, isPrecise ? asPrecise(shape) : shape))
    return placePieces(measured, options)
  }

  const plan = yield* planOf(choosePieces(layout, parameters))
  if (plan.pieces.length <= maxPieces(parameters) && plan.byteLength <= maxBytes) return plan
  return yield* planOf([flatPiece(0, parameters)])
}

const asPrecise = (shape: PieceShape): PieceShape =>
  shape.coding === 'bfloat16' ? shape : { ...shape, coding: '8-bit levels' }

function writeBfloat16(vector: Float32Array, { start, end, offset }: Piece, payload: Uint8Array): void {
  const view = new DataView(payload.buffer, offset)
  for (let k = start; k < end; k++)
    view.setUint16(2 * (k - start), toNearestBfloat16(vector[k] as number), true)
}

function* writeGroups(vector: Float32Array, piece: MeasuredPiece & Piece, seed: number, payload: Uint8Array) {
  const { signs } = blockMemory()
  const parts = partsOf(piece)
  const pack = parts.bits === 1 ? signs.packRotated : signs.packLogarithmic
  payload.set(piece.scales.bytes, parts.rowScales)
  if (piece.exceptions > 0)
    writeExceptions(vector.subarray(piece.start, piece.end), piece.places, payload, parts)

  for (const { span, values } of loadSpans(vector, piece)) {
    const [first, groups] = [span.from / groupLength, Math.ceil(span.count / groupLength)]
    const factors = spareRowBytes('factors', 2 * groups)
    const codes = spareRowBytes('codes', parts.codeBytes * groups)
    applyScales(values, span, piece.scales, -1)
    spareRow('values', groups * groupLength).fill(0, span.count)

    if (piece.coding === 'signs and zeros') {
      signs.packZeros(values.byteOffset, groups, codes.byteOffset)
      copyInto(codes, payload.subarray(parts.zeros + parts.codeBytes * first))
    }
    pack(
      values.byteOffset,
      groups,
      seed + piece.start + span.from,
      factors.byteOffset,
      codes.byteOffset,
      parts.bits,
    )
    copyInto(factors, payload.subarray(parts.factors + 2 * first))
    copyInto(codes, payload.subarray(parts.codes + parts.codeBytes * first))
    yield
  }
}
