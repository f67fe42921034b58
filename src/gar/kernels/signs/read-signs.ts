/** Reads any range of a checked vector of rotated signs, so that a rule needs no decoded copy. */
import {
  type BytesOrFile,
  type Piece,
  readBytes,
  readInto,
  type SignsForm,
  type StoredVector,
} from '../../../util/stored-data.ts'
import { bytesOf, copyInto } from '../../../util/typed-array.ts'
import { blockMemory, rowLength } from '../block-memory.ts'
import { scaleGroupLength as groupLength } from '../quantisation.ts'
import { readExceptions } from './exceptions.ts'
import { partsOf } from './sign-payload.ts'
import { applyScales, spanOf, spareRow, spareRowBytes } from './span.ts'

export function signsVector(payload: BytesOrFile, form: SignsForm): StoredVector {
  return {
    length: form.dimension,
    read: (from, into) => readSigns(payload, form, from, into),
    origin: { bytes: payload, quantised: form },
  }
}

/** Fills `into` with the coordinates from index `from` on. */
export function readSigns(payload: BytesOrFile, form: SignsForm, from: number, into: Float32Array): void {
  const { dimension, parameters, pieces, seed } = form
  let at = from
  for (let i = indexOfPiece(pieces, from); at < Math.min(parameters, from + into.length); i++) {
    const piece = pieces[i] as Piece
    const part = into.subarray(at - from, piece.end - from)
    if (piece.coding === 'bfloat16') readBfloat16(payload, piece.offset + 2 * (at - piece.start), part)
    else readGroups(payload, piece, seed, at - piece.start, part)
    if (piece.exceptions > 0) readExceptions(payload, partsOf(piece), at - piece.start, part)
    at += part.length
  }
  if (at < from + into.length)
    readInto(payload, payload.byteLength - 4 * (dimension - at), bytesOf(into.subarray(at - from)))
}

export function indexOfPiece(pieces: readonly Piece[], coordinate: number): number {
  let [low, high] = [0, pieces.length - 1]
  while (low < high) {
    const middle = (low + high) >> 1
    if ((pieces[middle] as Piece).end <= coordinate) low = middle + 1
    else high = middle
  }
  return low
}

function readBfloat16(payload: BytesOrFile, offset: number, into: Float32Array): void {
  const bytes = readBytes(payload, offset, offset + 2 * into.length)
  const words = new Uint32Array(into.buffer, into.byteOffset, into.length)
  for (let k = 0; k < words.length; k++)
    words[k] = ((bytes[2 * k] as number) << 16) | ((bytes[2 * k + 1] as number) << 24)
}

/** @param from counts from the start of the piece */
function readGroups(
  payload: BytesOrFile,
  piece: Piece,
  seed: number,
  from: number,
  into: Float32Array,
): void {
  const { signs } = blockMemory()
  const parts = partsOf(piece)
  const unpack = parts.bits === 1 ? signs.unpackRotated : signs.unpackLogarithmic
  const ofColumns = piece.hasColumnScales ? parts.columnScales : undefined
  const scales = { bytes: payload, ofRows: parts.rowScales, ofColumns }

  for (let at = from; at < from + into.length; ) {
    const [first, skipped] = [Math.floor(at / groupLength), at % groupLength]
    const wanted = into.subarray(at - from, at - from + rowLength - skipped)
    const groups = Math.ceil((skipped + wanted.length) / groupLength)
    const decoded = spareRow('values', skipped + wanted.length)
    const factors = spareRowBytes('factors', 2 * groups)
    const codes = spareRowBytes('codes', parts.codeBytes * groups)

    readInto(payload, parts.factors + 2 * first, factors)
    readInto(payload, parts.codes + parts.codeBytes * first, codes)
    const counter = seed + piece.start + first * groupLength
    unpack(decoded.byteOffset, groups, counter, factors.byteOffset, codes.byteOffset, parts.bits)
    if (piece.coding === 'signs and zeros') {
      readInto(payload, parts.zeros + parts.codeBytes * first, codes)
      signs.restoreZeros(decoded.byteOffset, groups, codes.byteOffset)
    }

    const values = decoded.subarray(skipped)
    const isInPlace = wanted.buffer === decoded.buffer
    applyScales(values, spanOf(piece.columns, at, wanted.length), scales, 1, isInPlace ? wanted : values)
    if (!isInPlace) copyInto(bytesOf(values), bytesOf(wanted))
    at += wanted.length
  }
}
