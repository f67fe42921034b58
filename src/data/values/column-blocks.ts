/** Blocks of a table, held column by column. A column of plain numbers is then one array, and is parsed once. */
import { isMissingText } from './missing.ts'
import type { Cell } from './table-reader.ts'

/** The cells of one column in one block. In an array of numbers, NaN is a missing value. */
export type ColumnCells = Float64Array | readonly Cell[]

/** Returns the `count` columns that `rows` have. */
export function columnsOfRows(rows: readonly (readonly Cell[])[], count: number): Cell[][] {
  const columns = Array.from({ length: count }, () => new Array<Cell>(rows.length))
  for (let row = 0; row < rows.length; row++) {
    const cells = rows[row] as readonly Cell[]
    for (let place = 0; place < count; place++) (columns[place] as Cell[])[row] = cells[place]
  }
  return columns
}

/** Returns the `count` rows that `columns` have. */
export function rowsOfColumns(columns: readonly ColumnCells[], count: number): Cell[][] {
  const rows: Cell[][] = []
  for (let row = 0; row < count; row++) {
    const cells = new Array<Cell>(columns.length)
    for (let place = 0; place < columns.length; place++) {
      const cell = (columns[place] as ColumnCells)[row]
      cells[place] = Number.isNaN(cell) ? undefined : cell
    }
    rows.push(cells)
  }
  return rows
}

/**
 * Returns undefined unless each cell is a plain number or a missing value.
 *
 * @param hasPoint whether the point in 3.900 is known to be a decimal mark
 */
export function plainNumbersOf(cells: readonly Cell[], hasPoint: boolean): Float64Array | undefined {
  const numbers = new Float64Array(cells.length)
  for (let row = 0; row < cells.length; row++) {
    const cell = cells[row]
    const number = typeof cell === 'string' ? plainNumberOf(cell, hasPoint) : cell
    if (typeof number === 'number') numbers[row] = number
    else if (cell === undefined || isMissingText(cell)) numbers[row] = Number.NaN
    else return undefined
  }
  return numbers
}

const [minus, point, zero] = [45, 46, 48]

/** A whole number of this many digits is exact in float64, as is the power of ten that divides it. */
const exactDigits = 15
const powersOfTen = Array.from({ length: exactDigits + 1 }, (_, power) => Number(`1e${power}`))

/** As programs write very small and very large numbers. */
const withExponent = /^-?\d(?:\.\d+)?e[+-]\d\d$/i

/**
 * Returns the number that `Number` would, if the text is written as programs write numbers. A leading zero or very many
 * digits make a whole number a code, whose spelling matters.
 */
export function plainNumberOf(text: string, hasPoint: boolean): number | undefined {
  const first = text.charCodeAt(0) === minus ? 1 : 0
  let whole = 0
  let pointAt = -1
  for (let at = first; at < text.length; at++) {
    const code = text.charCodeAt(at)
    if (code >= zero && code <= zero + 9) whole = 10 * whole + (code - zero)
    else if (code === point && pointAt < 0) pointAt = at
    else return withExponent.test(text) ? Number(text) : undefined
  }
  const leading = (pointAt < 0 ? text.length : pointAt) - first
  const decimals = pointAt < 0 ? 0 : text.length - pointAt - 1
  const beginsWithZero = text.charCodeAt(first) === zero
  if (leading === 0 || leading > exactDigits || (beginsWithZero && leading > 1)) return undefined
  if (pointAt >= 0 && decimals === 0) return undefined
  if (!hasPoint && decimals === 3 && leading <= 3 && !beginsWithZero) return undefined
  if (leading + decimals > exactDigits) return Number(text)
  const size = whole / (powersOfTen[decimals] as number)
  return first === 0 ? size : -size
}
