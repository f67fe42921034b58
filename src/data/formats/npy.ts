/**
 * NumPy's array files (https://numpy.org/doc/stable/reference/generated/numpy.lib.format.html), versions 1 to 3.
 *
 * ```
 * 0x93 "NUMPY" major minor | length of the header (u16 in version 1, u32 above) | header | elements
 * ```
 *
 * The header is a Python dictionary as text: `{'descr': '<f4', 'fortran_order': False, 'shape': (3, 4), }`, its keys
 * in any order. A regular expression parses this text, which is never run as code. Arrays of objects are rejected,
 * because they contain pickles.
 */

import { dataError } from '../errors.ts'
import { type ElementFormat, float32Of } from './elements.ts'

const magic = Uint8Array.of(0x93, ...new TextEncoder().encode('NUMPY'))
/**
 * Maximum number of bytes that `decodeNpyHeader` needs from the start of a file. NumPy itself warns of headers beyond
 * 10,000 characters.
 */
export const maxNpyHeadBytes = 12 + 10_000

/** Matches an entry of the header. Python 2 wrote a shape as (3L, 4L), so digits may be followed by L. */
const entry =
  /['"](descr|fortran_order|shape)['"]\s*:\s*('[^']*'|"[^"]*"|\[[^\]]*\]|True|False|\([\dL,\s]*\))/
const dictionary = new RegExp(`^\\{\\s*(?:${entry.source}\\s*(?:,\\s*)?){3}\\}\\s*$`)

export interface NpyHeader {
  readonly format: ElementFormat
  /** Sizes of the axes, outermost first; [] for a single number. */
  readonly shape: readonly number[]
  /** Whether the first axis changes fastest in the file. Otherwise the last axis changes fastest. */
  readonly isFortran: boolean
  /** The position of the first element in the file, in bytes. */
  readonly offset: number
}

/** Whether `head` begins like a `.npy` file. */
export function isNpy(head: Uint8Array): boolean {
  return magic.every((byte, i) => head[i] === byte)
}

/**
 * Decodes the header of a file with `fileBytes` bytes. `head` is the whole file, or at least its first
 * `maxNpyHeadBytes`.
 *
 * @throws DATA_NPY_WRONG_MAGIC, DATA_NPY_WRONG_VERSION, DATA_NPY_BAD_HEADER, DATA_NPY_WRONG_TYPE, DATA_NPY_WRONG_LENGTH
 */
export function decodeNpyHeader(head: Uint8Array, fileBytes: number, file: string): NpyHeader {
  if (!isNpy(head)) throw dataError({ code: 'DATA_NPY_WRONG_MAGIC', file })
  const major = head[6] ?? 0
  if (major < 1 || major > 3) throw dataError({ code: 'DATA_NPY_WRONG_VERSION', file, version: major })
  const start = major === 1 ? 10 : 12
  if (head.length < start) throw dataError({ code: 'DATA_NPY_BAD_HEADER', file, header: '' })
  const view = new DataView(head.buffer, head.byteOffset, head.byteLength)
  const offset = start + (major === 1 ? view.getUint16(8, true) : view.getUint32(8, true))
  const text = new TextDecoder().decode(head.subarray(start, Math.min(offset, maxNpyHeadBytes)))
  const entries = new Map([...text.matchAll(new RegExp(entry, 'g'))].map(([, key, value]) => [key, value]))
  const [descr, order, sizes] = ['descr', 'fortran_order', 'shape'].map((key) => entries.get(key))
  if (offset > head.length || !dictionary.test(text) || !descr || !order || !sizes)
    throw dataError({ code: 'DATA_NPY_BAD_HEADER', file, header: text })
  const format = formatOf(descr.slice(1, -1))
  if (format === undefined) throw dataError({ code: 'DATA_NPY_WRONG_TYPE', file, descr: descr.slice(1, -1) })
  const shape = (sizes.match(/\d+/g) ?? []).map(Number)
  const wantedBytes = offset + shape.reduce((product, size) => product * size, format.bytes)
  if (wantedBytes !== fileBytes)
    throw dataError({ code: 'DATA_NPY_WRONG_LENGTH', file, bytes: fileBytes, wantedBytes })
  return { format, shape, isFortran: order === 'True', offset }
}

const kinds = { f: 'float', i: 'int', u: 'uint', b: 'uint', U: 'utf32', S: 'bytes' } as const
const sizesOf: Readonly<Record<string, readonly number[]>> = {
  f: [2, 4, 8],
  i: [1, 2, 4, 8],
  u: [1, 2, 4, 8],
  b: [1],
}

/** Parses a type such as `<f4`, `>i8`, `|b1` or `<U3`. Returns undefined for other types. */
function formatOf(descr: string): ElementFormat | undefined {
  const [, order, letter = '', digits] = /^([<>|=])([fiubUS])(\d{1,9})$/.exec(descr) ?? []
  const kind = kinds[letter as keyof typeof kinds]
  const size = Number(digits)
  if (kind === undefined || (sizesOf[letter] && !sizesOf[letter].includes(size))) return undefined
  return { kind, bytes: letter === 'U' ? 4 * size : size, isBigEndian: order === '>' }
}

/**
 * Returns the numbers of rows and columns of an array that has a vector in each row. An array with one axis counts as
 * one row.
 *
 * @throws DATA_NPY_WRONG_SHAPE, DATA_NPY_WRONG_TYPE
 */
export function vectorShapeOf({ shape, format }: NpyHeader, file: string): readonly [number, number] {
  if (format.kind === 'utf32' || format.kind === 'bytes')
    throw dataError({ code: 'DATA_NPY_WRONG_TYPE', file, descr: 'text' })
  const [rows, columns] = shape.length === 1 ? [1, shape[0]] : shape
  // Empty rows take no bytes, so a short file could declare any number of them. An array may have only one empty row.
  if (shape.length > 2 || rows === undefined || columns === undefined || (columns === 0 && rows > 1))
    throw dataError({ code: 'DATA_NPY_WRONG_SHAPE', file, shape })
  return [rows, columns]
}

/**
 * Decodes the rows of a `.npy` file as float32. The returned rows are views of `bytes` if no conversion is needed.
 *
 * @throws what `decodeNpyHeader` and `vectorShapeOf` throw
 */
export function decodeNpy(bytes: Uint8Array, file: string): Float32Array[] {
  const header = decodeNpyHeader(bytes, bytes.length, file)
  const [rows, columns] = vectorShapeOf(header, file)
  const elements = float32Of(bytes.subarray(header.offset), header.format)
  return header.isFortran ? rowsFromColumnMajor(elements, rows) : cut(elements, rows, columns)
}

function cut(elements: Float32Array, rows: number, columns: number): Float32Array[] {
  return Array.from({ length: rows }, (_, row) => elements.subarray(row * columns, (row + 1) * columns))
}

/** Returns the rows of a matrix whose elements are stored column by column. */
export function rowsFromColumnMajor(elements: Float32Array, rows: number): Float32Array[] {
  const columns = elements.length / rows
  return Array.from({ length: rows }, (_, row) => {
    const vector = new Float32Array(columns)
    for (let column = 0; column < columns; column++) vector[column] = elements[column * rows + row] ?? 0
    return vector
  })
}

/** Returns the start of a `.npy` file of version 1. The elements must follow it, row by row. */
export function encodeNpyHeader(descr: '<f4' | '<i4', shape: readonly number[]): Uint8Array {
  const sizes = shape.length === 1 ? `${shape[0]},` : shape.join(', ')
  const header = `{'descr': '${descr}', 'fortran_order': False, 'shape': (${sizes}), }`
  // The elements begin at a multiple of 64, as NumPy writes them, and the header ends in a line feed.
  const offset = Math.ceil((10 + header.length + 1) / 64) * 64
  const bytes = new Uint8Array(offset)
  bytes.set(magic)
  bytes.set([1, 0], 6)
  new DataView(bytes.buffer).setUint16(8, offset - 10, true)
  bytes.set(new TextEncoder().encode(`${header.padEnd(offset - 11)}\n`), 10)
  return bytes
}

/** Encodes a vector as a `.npy` file of version 1, with float32. */
export function encodeNpy(vector: Float32Array): Uint8Array {
  const header = encodeNpyHeader('<f4', [vector.length])
  const bytes = new Uint8Array(header.length + vector.byteLength)
  bytes.set(header)
  bytes.set(new Uint8Array(vector.buffer, vector.byteOffset, vector.byteLength), header.length)
  return bytes
}
