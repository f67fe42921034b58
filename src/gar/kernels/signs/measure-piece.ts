/** Finds the scales of a piece, and the coding that suits its values. */
import type { Piece } from '../../../util/stored-data.ts'
import { blockMemory } from '../block-memory.ts'
import type { PieceShape } from './choose-pieces.ts'
import { RunFinder } from './drowned-runs.ts'
import { bitsPerException } from './exceptions.ts'
import { exponentOf, powerOfTwo } from './float-bits.ts'
import { countRows, exponents, type UnplacedPiece } from './sign-payload.ts'
import { applyScales, loadSpans, type PieceSpan, type Scales, spareRow } from './span.ts'

export interface MeasuredPiece extends UnplacedPiece {
  readonly scales: Scales & { readonly bytes: Uint8Array }
  /** The places of the exceptions. */
  readonly places: Uint32Array
}

/**
 * The guard. A rotation gives all values of a group the same noise, which drowns those far below the rest. Of normally
 * distributed values, 4 % are tiny in this sense.
 */
const tinySize = 1 / 20
const maxTinyShare = 1 / 5

/** The signs of a group with few values show only its largest. Logarithmic levels then also compress better. */
const maxZeroShare = 3 / 4

/** Signs, zeros and exceptions together are then no longer than 4-bit levels. */
const maxExceptionShare = 2 / bitsPerException

/** The smallest positive float32. */
const leastSize = 2 ** -149

export function* measurePiece(vector: Float32Array, shape: PieceShape): Generator<void, MeasuredPiece, void> {
  const { start, end, columns, hasColumnScales } = shape
  const rows = countRows(shape)
  const found = new Int8Array(shape.coding === 'bfloat16' ? 0 : rows + (hasColumnScales ? columns : 0))
  const scales = {
    bytes: new Uint8Array(found.buffer),
    ofRows: 0,
    ofColumns: hasColumnScales ? rows : undefined,
  }
  const measured = (coding: Piece['coding'], places: Uint32Array = new Uint32Array(0)) => ({
    ...shape,
    coding,
    scales,
    places,
    exceptions: places.length,
  })
  if (shape.coding === 'bfloat16') return measured(shape.coding)

  const { signs } = blockMemory()
  const rowSquares = new Float64Array(rows)
  let zeros = 0
  for (const { span, values } of loadSpans(vector, shape)) {
    zeros += signs.countBelow(values.byteOffset, values.length, leastSize)
    addTo(rowSquares, span.firstRow, sumSquares(values, span).ofRows)
    yield
  }
  let squares = chooseScales(rowSquares, columns, exponents.mostOfRow, found)

  if (hasColumnScales) {
    const columnSquares = new Float64Array(columns)
    for (const { span, values } of loadSpans(vector, shape)) {
      applyScales(values, span, scales, -1)
      const { ofColumns } = sumSquares(values, span)
      addTo(columnSquares, span.firstColumn, ofColumns.subarray(0, span.head))
      addTo(columnSquares, 0, ofColumns.subarray(span.head))
      yield
    }
    squares = chooseScales(columnSquares, rows, exponents.mostOfColumn, found.subarray(rows))
  }

  if (shape.coding !== undefined) return measured(shape.coding)
  if (zeros > maxZeroShare * (end - start)) return measured('4-bit levels')

  const others = end - start - zeros
  const rootMeanSquare = Math.sqrt(squares / others)
  const runs = new RunFinder(vector, shape, found, rootMeanSquare)
  let tiny = -zeros
  for (const { span, values } of loadSpans(vector, shape)) {
    applyScales(values, span, scales, -1)
    tiny += signs.countBelow(values.byteOffset, values.length, tinySize * rootMeanSquare)
    runs.add(span.from, span.count)
    yield
  }
  if (tiny > maxTinyShare * others) return measured('4-bit levels')

  const places = yield* runs.find(maxExceptionShare * (end - start))
  if (places === undefined) return measured('4-bit levels')
  return measured(zeros > 0 ? 'signs and zeros' : 'signs', places)
}

function sumSquares(values: Float32Array, { count, head, columns, rows, laterColumns }: PieceSpan) {
  const ofRows = spareRow('rowSums', rows)
  const ofColumns = spareRow('columnSums', head + laterColumns).fill(0)
  const { signs } = blockMemory()
  signs.sumSquares(values.byteOffset, count, head, columns, ofRows.byteOffset, ofColumns.byteOffset)
  return { ofRows, ofColumns }
}

function addTo(totals: Float64Array, from: number, terms: Float32Array): void {
  for (let k = 0; k < terms.length; k++)
    totals[from + k] = (totals[from + k] as number) + (terms[k] as number)
}

/** Stores the exponent of the power of two nearest to each slice's root mean square. Returns the scaled sum of squares. */
function chooseScales(squares: Float64Array, sliceLength: number, most: number, into: Int8Array): number {
  let total = 0
  for (let i = 0; i < squares.length; i++) {
    const sum = squares[i] as number
    const exponent = Math.max(exponents.least, Math.min(most, (exponentOf(sum / sliceLength) + 1) >> 1))
    into[i] = exponent
    total += sum * powerOfTwo(-2 * exponent)
  }
  return total
}
