/** Consecutive values of one piece in the block memory, and their scales. */
import { type BytesOrFile, type Piece, readInto } from '../../../util/stored-data.ts'
import { bytesOf, copyInto } from '../../../util/typed-array.ts'
import { blockMemory, rowLength } from '../block-memory.ts'

/** The spare rows of the block memory. Sums are needed only before there are factors and codes. */
const rows = { values: 0, rowScales: 1, columnScales: 2, factors: 3, codes: 4, rowSums: 3, columnSums: 4 }

export const spareRow = (name: keyof typeof rows, length: number): Float32Array =>
  blockMemory().spareRow(rows[name], length)

export const spareRowBytes = (name: keyof typeof rows, byteLength: number): Uint8Array =>
  bytesOf(spareRow(name, rowLength)).subarray(0, byteLength)

/** sign-kernels.ts explains `head`, and the order of the columns. */
export interface PieceSpan {
  /** Counts from the start of the piece. */
  readonly from: number
  readonly count: number
  readonly columns: number
  readonly firstRow: number
  readonly rows: number
  readonly firstColumn: number
  readonly head: number
  /** The columns that the rows after the first have. */
  readonly laterColumns: number
}

export function spanOf(columns: number, from: number, count: number): PieceSpan {
  const firstColumn = from % columns
  const head = Math.min(count, columns - firstColumn)
  const rows = 1 + Math.ceil((count - head) / columns)
  const laterColumns = Math.min(columns, count - head)
  return { from, count, columns, firstRow: Math.floor(from / columns), rows, firstColumn, head, laterColumns }
}

/** Yields the spans of a piece with their values, which are valid until the next pause. */
export function* loadSpans(vector: Float32Array, piece: Pick<Piece, 'start' | 'end' | 'columns'>) {
  for (let at = piece.start; at < piece.end; at += rowLength) {
    const source = vector.subarray(at, Math.min(piece.end, at + rowLength))
    const values = spareRow('values', source.length)
    copyInto(bytesOf(source), bytesOf(values))
    yield { span: spanOf(piece.columns, at - piece.start, values.length), values }
  }
}

/** Where the exponents of a piece lie: one byte for each row, and then one for each column if it has such scales. */
export interface Scales {
  readonly bytes: BytesOrFile
  readonly ofRows: number
  readonly ofColumns: number | undefined
}

/** Multiplies `values` by their scales, or with `sign` -1 divides them. Both arrays lie in the block memory. */
export function applyScales(
  values: Float32Array,
  span: PieceSpan,
  { bytes, ofRows, ofColumns }: Scales,
  sign: 1 | -1,
  out = values,
): void {
  const { count, head, columns, laterColumns } = span
  const rowScales = spareRowBytes('rowScales', span.rows)
  const columnScales = spareRowBytes('columnScales', head + laterColumns)
  readInto(bytes, ofRows + span.firstRow, rowScales)
  if (ofColumns === undefined) columnScales.fill(0)
  else {
    readInto(bytes, ofColumns + span.firstColumn, columnScales.subarray(0, head))
    if (laterColumns > 0) readInto(bytes, ofColumns, columnScales.subarray(head))
  }
  blockMemory().signs.scaleValues(
    values.byteOffset,
    count,
    head,
    columns,
    rowScales.byteOffset,
    columnScales.byteOffset,
    sign,
    out.byteOffset,
  )
}
