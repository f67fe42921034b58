/** Recognises the header of another table among the rows of a table, as in files that were joined. */
import { dataError, keepLedger } from '../errors.ts'
import {
  type GridCell,
  type GridRow,
  hasNumbers,
  isNumberCell,
  isWord,
  type TableStart,
} from './find-header.ts'

/** With a single column of numbers, only the other columns' usual values tell a header from a sample with a remark. */
const leastRowsForOneNumber = 10

const folded = (cell: GridCell) => `${cell ?? ''}`.toLowerCase()

/**
 * Returns a function that tells whether a row repeats the header, or is another header. Below another header, the rows
 * have other columns, or the same columns in another order.
 *
 * @param sample the first rows below the header
 */
export function secondHeaderFinder(
  { header, isDoubtful }: TableStart,
  sample: readonly GridRow[],
): (row: GridRow) => 'same' | 'other' | undefined {
  if (header === undefined) return () => undefined
  const names = header.cells.map(folded)
  const known = new Set(names)
  const isName = (cell: GridCell) => cell !== undefined && known.has(folded(cell))
  const numberPlaces = [...names.keys()].filter((place) => hasNumbers(sample, place))
  const hasNumberColumn = numberPlaces.length > 0

  /** A name in a column of numbers tells a header from a sample whose values are names of columns. */
  const namesOtherColumns = (cells: readonly GridCell[]) => {
    if (!hasNumberColumn || cells.some(isNumberCell)) return false
    if (new Set(cells.filter(isName).map(folded)).size < 2) return false
    const hasMoved = cells.some((cell, place) => isName(cell) && folded(cell) !== names[place])
    return (
      (hasMoved || cells.length !== names.length) &&
      cells.some((cell, place) => isName(cell) && hasNumbers(sample, place))
    )
  }

  /** A sample with a remark in each column of numbers repeats that remark, or else the values of other samples. */
  const renamesColumns = (cells: readonly GridCell[]) => {
    if (!hasNumberColumn || !numberPlaces.every((place) => isWord(cells[place]))) return false
    if (numberPlaces.length === 1 && sample.length < leastRowsForOneNumber) return false
    const named = cells.filter((_, place) => names[place])
    if (named.length < 2 || !named.every(isWord) || new Set(named).size < named.length) return false
    const isUsual = (cell: GridCell, place: number) =>
      sample.some((other) => other.cells[place] === cell && other.cells.some(isNumberCell))
    return !cells.some((cell, place) => cell !== undefined && isUsual(cell, place))
  }

  return (row) => {
    const hasFinalSeparator =
      row.cells.length > names.length && row.cells.slice(names.length).every((cell) => cell === undefined)
    const cells = hasFinalSeparator ? row.cells.slice(0, names.length) : row.cells
    const hasOnlyNames = cells.every((cell) => known.has(folded(cell))) && !cells.every(isNumberCell)
    if (hasOnlyNames && names.every((name, place) => name === folded(cells[place]))) return 'same'
    const isReordered = hasOnlyNames && !isDoubtful && new Set(cells.map(folded)).size === known.size
    return isReordered || namesOtherColumns(cells) || renamesColumns(cells) ? 'other' : undefined
  }
}

export function secondHeaderError(file: string, line: number, isPrivate: boolean): Error {
  const reason = `line ${line} is a second header, with other columns or in another order`
  const split =
    'Move that line and the rows below it to a file of their own, put both files in one folder, and name that folder as the data'
  const remedy = isPrivate ? `${split}. ${keepLedger}` : split
  return dataError({ code: 'DATA_TABLE_BAD_ROW', file, reason, remedy })
}
