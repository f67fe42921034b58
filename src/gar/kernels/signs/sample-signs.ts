/** Reads scattered coordinates of rotated signs, without the views and copies that a range needs. */
import type { Piece, SignsForm } from '../../../util/stored-data.ts'
import { blockMemory } from '../block-memory.ts'
import { scaleGroupLength as groupLength } from '../quantisation.ts'
import { readExceptions } from './exceptions.ts'
import { fromBfloat16, powerOfTwo } from './float-bits.ts'
import { indexOfPiece } from './read-signs.ts'
import { partsOf } from './sign-payload.ts'
import { spareRow, spareRowBytes } from './span.ts'

/** The result is valid until the next pause. It gives the same bits as `readSigns`. */
export function signsSampler(payload: Uint8Array, form: SignsForm): (index: number) => number {
  const { dimension, parameters, pieces, seed } = form
  const { signs } = blockMemory()
  const view = new DataView(payload.buffer, payload.byteOffset, payload.byteLength)
  const [values, factor] = [spareRow('values', groupLength), spareRowBytes('factors', 2)]
  const codes = spareRowBytes('codes', groupLength)
  const value = new Float32Array(1)
  const copy = (offset: number, length: number, into: Uint8Array) => {
    for (let i = 0; i < length; i++) into[i] = payload[offset + i] as number
  }

  const fromGroup = (piece: Piece, parts: ReturnType<typeof partsOf>, k: number) => {
    const group = Math.floor(k / groupLength)
    const { bits, codeBytes } = parts
    const unpack = bits === 1 ? signs.unpackRotated : signs.unpackLogarithmic
    copy(parts.factors + 2 * group, 2, factor)
    copy(parts.codes + codeBytes * group, codeBytes, codes)
    const counter = seed + piece.start + group * groupLength
    unpack(values.byteOffset, 1, counter, factor.byteOffset, codes.byteOffset, bits)
    if (piece.coding === 'signs and zeros') {
      copy(parts.zeros + codeBytes * group, codeBytes, codes)
      signs.restoreZeros(values.byteOffset, 1, codes.byteOffset)
    }

    const ofRow = view.getInt8(parts.rowScales + Math.floor(k / piece.columns))
    const ofColumn = piece.hasColumnScales ? view.getInt8(parts.columnScales + (k % piece.columns)) : 0
    return (values[k % groupLength] as number) * powerOfTwo(ofRow + ofColumn)
  }

  return (index) => {
    if (index >= parameters) return view.getFloat32(payload.length - 4 * (dimension - index), true)

    const piece = pieces[indexOfPiece(pieces, index)] as Piece
    const [parts, k] = [partsOf(piece), index - piece.start]
    value[0] =
      piece.coding === 'bfloat16'
        ? fromBfloat16(view.getUint16(piece.offset + 2 * k, true))
        : fromGroup(piece, parts, k)
    if (piece.exceptions > 0) readExceptions(payload, parts, k, value)
    return value[0]
  }
}
