/**
 * The bytes of a vector at about one bit for each parameter. src/agreement/README.md explains the format.
 *
 *     payload = seed, number of pieces, the head of each piece, the body of each piece, the other coordinates as float32
 *     head    = length, columns, 2 * the number of its coding + whether it has column scales, number of exceptions
 *     body    = its values as bfloat16; or row scales, column scales, factors, packed codes, packed zeros, exceptions
 *
 * Numbers before the bodies are little-endian uint32. sign-kernels.ts and exceptions.ts describe the parts of a body. A
 * payload describes its own pieces, so a receiver needs to know nothing about the tensors.
 */
import {
  type BytesOrFile,
  type Piece,
  readBytes,
  readInto,
  type SignsForm,
} from '../../../util/stored-data.ts'
import { bytesOf } from '../../../util/typed-array.ts'
import { blockMemory, rowLength } from '../block-memory.ts'
import { scaleGroupLength as groupLength, type PayloadFault } from '../quantisation.ts'
import { countSections, sectionEndTest } from './exceptions.ts'
import { toNearestBfloat16 } from './float-bits.ts'

export type VectorSize = Pick<SignsForm, 'dimension' | 'parameters'>
export type UnplacedPiece = Omit<Piece, 'offset'>

const codings: readonly Piece['coding'][] = [
  'bfloat16',
  'signs',
  'signs and zeros',
  '4-bit levels',
  '8-bit levels',
]
const levelBits: Partial<Record<Piece['coding'], number>> = { '4-bit levels': 4, '8-bit levels': 8 }
const prefixBytes = 8
const headBytes = 16

/** A scale then costs at most one bit for each value, and a block has few enough rows. */
export const minSliceLength = 8

/** The exponents of scales. With `maxFactor`, no decoded sign or level exceeds 2^118, so none has to be decoded for a check. */
export const exponents = { least: -60, mostOfRow: 60, mostOfColumn: 20 }
const maxFactor = toNearestBfloat16(2 ** 30)

/** Each piece costs a reader a few microseconds. */
export const maxPieces = (parameters: number): number => Math.min(2 ** 14, Math.ceil(parameters / 128))

export const countRows = ({ start, end, columns }: Pick<Piece, 'start' | 'end' | 'columns'>): number =>
  Math.ceil((end - start) / columns)

/** Returns where the parts of a body begin, and where it ends. */
export function partsOf(piece: Piece) {
  const { start, end, columns, hasColumnScales, coding, offset } = piece
  const groups = Math.ceil((end - start) / groupLength)
  const bits = levelBits[coding] ?? 1
  const codeBytes = (bits * groupLength) / 8
  const columnScales = offset + countRows(piece)
  const factors = columnScales + (hasColumnScales ? columns : 0)
  const codes = factors + 2 * groups
  const zeros = codes + codeBytes * groups
  const zeroBytes = coding === 'signs and zeros' ? (groupLength / 8) * groups : 0
  const sectionEnds = coding === 'bfloat16' ? offset + 2 * (end - start) : zeros + zeroBytes
  const exceptions = sectionEnds + (piece.exceptions > 0 ? 4 * countSections(end - start) : 0)
  const after = exceptions + 4 * piece.exceptions
  return {
    rowScales: offset,
    columnScales,
    factors,
    codes,
    bits,
    codeBytes,
    zeros,
    sectionEnds,
    exceptions,
    after,
  }
}

/** Gives each piece its offset, and returns the length of the payload too. */
export function placePieces<P extends UnplacedPiece>(unplaced: readonly P[], size: VectorSize) {
  let offset = prefixBytes + headBytes * unplaced.length
  const pieces = unplaced.map((one) => {
    const piece = { ...one, offset }
    offset = partsOf(piece).after
    return piece
  })
  return { pieces, byteLength: offset + 4 * (size.dimension - size.parameters) }
}

export function writeHeads(payload: Uint8Array, seed: number, pieces: readonly Piece[]): void {
  const heads = pieces.flatMap(({ start, end, columns, coding, hasColumnScales, exceptions }) => [
    end - start,
    columns,
    2 * codings.indexOf(coding) + Number(hasColumnScales),
    exceptions,
  ])
  payload.set(new Uint8Array(Uint32Array.from([seed, pieces.length, ...heads]).buffer))
}

/** Checks a whole payload. All its values are finite unless this returns a fault. */
export function openSigns(
  payload: BytesOrFile,
  { dimension, parameters }: VectorSize,
): { readonly form: SignsForm } | { readonly fault: PayloadFault } {
  if (payload.byteLength < prefixBytes) return { fault: 'CODEC_WRONG_LENGTH' }
  const [seed = 0, count = 0] = readWords(payload, 0, prefixBytes)
  if (count > maxPieces(parameters)) return { fault: 'CODEC_OUT_OF_RANGE' }
  if (payload.byteLength < prefixBytes + headBytes * count) return { fault: 'CODEC_WRONG_LENGTH' }

  const unplaced = parseHeads(readWords(payload, prefixBytes, headBytes * count))
  if (unplaced?.at(-1)?.end !== parameters) return { fault: 'CODEC_OUT_OF_RANGE' }
  const { pieces, byteLength } = placePieces(unplaced, { dimension, parameters })
  if (payload.byteLength !== byteLength) return { fault: 'CODEC_WRONG_LENGTH' }

  for (const piece of pieces) {
    const fault = faultOf(payload, piece)
    if (fault !== undefined) return { fault }
  }
  const others = byteLength - 4 * (dimension - parameters)
  if (!holdsForAll(payload, others, byteLength, Float32Array, Number.isFinite))
    return { fault: 'CODEC_NOT_FINITE' }
  return { form: { bits: 1, dimension, parameters, seed, pieces } }
}

function readWords(payload: BytesOrFile, offset: number, byteLength: number): Uint32Array {
  return new Uint32Array(new Uint8Array(readBytes(payload, offset, offset + byteLength)).buffer)
}

function parseHeads(words: Uint32Array): UnplacedPiece[] | undefined {
  const pieces: UnplacedPiece[] = []
  for (let at = 0, start = 0; at < words.length; at += headBytes / 4) {
    const [length = 0, columns = 0, kind = 0, exceptions = 0] = words.subarray(at)
    const coding = codings[kind >>> 1]
    if (coding === undefined || length === 0 || columns < minSliceLength) return undefined
    pieces.push({ start, end: start + length, columns, coding, hasColumnScales: kind % 2 === 1, exceptions })
    start += length
  }
  return pieces
}

const isFiniteBfloat16 = (half: number): boolean => (half & 0x7f80) !== 0x7f80
const isFactor = (half: number): boolean => half <= maxFactor
const isRowScale = (exponent: number): boolean =>
  exponent >= exponents.least && exponent <= exponents.mostOfRow
const isColumnScale = (exponent: number): boolean =>
  exponent >= exponents.least && exponent <= exponents.mostOfColumn

function faultOf(payload: BytesOrFile, piece: Piece): PayloadFault | undefined {
  const { rowScales, columnScales, factors, codes, sectionEnds, exceptions, after } = partsOf(piece)
  if (!holdsForAll(payload, sectionEnds, exceptions, Uint32Array, sectionEndTest(piece.exceptions)))
    return 'CODEC_OUT_OF_RANGE'
  if (!holdsForAll(payload, exceptions, after, Float32Array, Number.isFinite)) return 'CODEC_NOT_FINITE'

  if (piece.coding === 'bfloat16')
    return holdsForAll(payload, piece.offset, sectionEnds, Uint16Array, isFiniteBfloat16)
      ? undefined
      : 'CODEC_NOT_FINITE'

  const isInRange =
    holdsForAll(payload, rowScales, columnScales, Int8Array, isRowScale) &&
    holdsForAll(payload, columnScales, factors, Int8Array, isColumnScale) &&
    holdsForAll(payload, factors, codes, Uint16Array, isFactor)
  return isInRange ? undefined : 'CODEC_OUT_OF_RANGE'
}

interface NumberArray {
  new (buffer: ArrayBufferLike, byteOffset: number, length: number): ArrayLike<number>
  readonly BYTES_PER_ELEMENT: number
}

/** Whether all numbers in the bytes `from` to `to - 1` pass `test`. */
function holdsForAll(
  payload: BytesOrFile,
  from: number,
  to: number,
  View: NumberArray,
  test: (value: number) => boolean,
): boolean {
  for (let offset = from; offset < to; offset += 4 * rowLength) {
    const bytes = bytesOf(blockMemory().spareRow(0, rowLength)).subarray(0, to - offset)
    readInto(payload, offset, bytes)
    const numbers = new View(bytes.buffer, bytes.byteOffset, bytes.length / View.BYTES_PER_ELEMENT)
    for (let i = 0; i < numbers.length; i++) if (!test(numbers[i] as number)) return false
  }
  return true
}
