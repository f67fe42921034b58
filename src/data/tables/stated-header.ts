/**
 * Finds the header of a table in a private swarm. The settings say whether there is one, and which names it has. The
 * rows below it are records, and decide nothing.
 */
import { notIsolated } from '../errors.ts'
import { inQuotes, listSome } from '../findings.ts'
import { nameMatcher } from '../values/spelling.ts'
import {
  findHeader,
  type GridRow,
  isPositionName,
  type KnownValues,
  maxTitleRows,
  namesOf,
  type TableStart,
} from './find-header.ts'

/** Whether the settings name all columns by their position, so that tables have no header. pandas names a column 0. */
export const isHeaderless = (expected: readonly string[]): boolean =>
  expected.every((name) => isPositionName(name) && name !== '0')

/**
 * Returns a function that counts the `expected` names in a row. It returns 0 for a row with too few of them to be the
 * header: a title may mention one.
 */
export function headerScorer(expected: readonly string[]): (cells: readonly unknown[]) => number {
  const findColumn = nameMatcher(expected)
  return (cells) => {
    const { size } = new Set(cells.flatMap((cell) => findColumn(`${cell ?? ''}`) ?? []))
    return cells.length > 1 && size >= Math.min(2, expected.length) ? size : 0
  }
}

export const noHeaderError = (file: string, expected: readonly string[]): Error =>
  notIsolated(
    file,
    `none of its first ${maxTitleRows} rows names the columns ${listSome(expected.map(inQuotes))}. Correct its header, or remove the file if it has no samples`,
  )

/**
 * The header is the first row with the expected names.
 *
 * @param rows the first rows that are not blank; at least one
 * @param target a later row that does not name it is a record, even if its values are names of other columns
 * @throws DATA_NOT_ISOLATED
 */
export function findStatedHeader(
  rows: readonly GridRow[],
  expected: readonly string[],
  known: KnownValues,
  file: string,
  target: string | undefined,
): TableStart {
  if (isHeaderless(expected)) {
    const { header, names } = findHeader(rows, expected, known)
    if (header === undefined)
      return { names: Array.from(rows[0]?.cells ?? names, () => undefined), skipped: [], dataAt: 0 }
    const reason = `the swarm names its columns by position, but line ${header.line} looks like a header. Remove that line, or found the swarm with names that are not numbers`
    throw notIsolated(file, reason)
  }
  const scoreOf = headerScorer(expected)
  const at = rows.slice(0, maxTitleRows).findIndex(({ cells }) => scoreOf(cells) > 0)
  const header = rows[at]
  if (header === undefined) throw noHeaderError(file, expected)
  const scoreOfWords = headerScorer(expected.filter((name) => !isPositionName(name)))
  const movedCells = ({ cells }: GridRow) =>
    cells.map((cell, place) =>
      `${cell}`.toLowerCase() === `${header.cells[place]}`.toLowerCase() ? '' : cell,
    )
  const namesTarget = ({ cells }: GridRow) => target === undefined || headerScorer([target])(cells) > 0
  const rival = rows.slice(at + 1).find((row) => scoreOfWords(movedCells(row)) > 0 && namesTarget(row))
  if (rival !== undefined)
    throw notIsolated(
      file,
      `lines ${header.line} and ${rival.line} both look like its header. If the second begins another table, save it and the rows below it as a file of their own, put both files in one folder, and name that folder as the data. If the first is a title, remove it. If the second is a record, change its values that are names of columns`,
    )
  return { names: namesOf(header, rows[at - 1]), header, skipped: rows.slice(0, at), dataAt: at + 1 }
}
