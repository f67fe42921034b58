/** Finds the header of a table among the first rows of a text file or a worksheet. */
import { plainNumberOf } from '../values/column-blocks.ts'
import { isDash, isPlaceholder, missingTexts } from '../values/missing.ts'
import { parseWrittenNumber } from '../values/numbers.ts'
import { cleanText, nameMatcher } from '../values/spelling.ts'

/** A trimmed text or a number; undefined if the cell is empty. */
export type GridCell = string | number | undefined

export interface GridRow {
  /** The number of the row's first line in its file, counted from 1. */
  readonly line: number
  readonly cells: readonly GridCell[]
}

export interface TableStart {
  /** The name of each column; undefined if it has none. */
  readonly names: readonly (string | undefined)[]
  /** The row with the names. Absent if the table has no header. */
  readonly header?: GridRow
  /** Whether most names recur as values of their columns, so that the header may be a sample. */
  readonly isDoubtful?: boolean
  /** The rows before the data that are not the header, such as titles and units. */
  readonly skipped: readonly GridRow[]
  /** The number of rows before the data. */
  readonly dataAt: number
}

export type KnownValues = Readonly<Record<string, readonly string[]>>

/** The header must be among this many rows at the start. */
export const maxTitleRows = 50

/** In a table without a header, a number is the name of a column. */
export const isPositionName = (name: string): boolean => /^\d+$/.test(name)

export const isNumberCell = (cell: GridCell): boolean =>
  typeof cell === 'number' ||
  (cell !== undefined && (plainNumberOf(cell, true) ?? parseWrittenNumber(cell)) !== undefined)

export const isWord = (cell: GridCell) =>
  typeof cell === 'string' && !missingTexts.has(cell) && !isPlaceholder(cell) && !isNumberCell(cell)

export const filledCells = ({ cells }: GridRow): GridCell[] => cells.filter((cell) => cell !== undefined)

/** Returns the most frequent length of `rows`. The greater length wins a tie. */
export function usualLength(rows: readonly (readonly unknown[])[]): number {
  const groups = [...Map.groupBy(rows, ({ length }) => length)]
  return groups.sort(([a, x], [b, y]) => y.length - x.length || b - a)[0]?.[0] ?? 0
}

/** Whether most values at `place` are numbers. */
export function hasNumbers(rows: readonly GridRow[], place: number): boolean {
  const cells = rows.map((row) => row.cells[place])
  return cells.filter(isNumberCell).length > cells.filter(isWord).length
}

/**
 * The header is the row with the most `expected` names. If no row has one, the first full row is the header, unless it
 * looks like the rows below it, or has a known value of a column that is named by its position.
 *
 * @param rows the first rows that are not blank; at least one
 * @param known the categories or classes of some columns
 */
export function findHeader(
  rows: readonly GridRow[],
  expected: readonly string[],
  known: KnownValues = {},
): TableStart {
  const length = usualLength(rows.map(({ cells }) => cells))
  const most = Math.max(...rows.map((row) => filledCells(row).length))
  const isFull = (row: GridRow) => 2 * filledCells(row).length > Math.min(most, length)
  const fullAt = Math.max(
    0,
    rows.findIndex((row) => isFull(row) && row.cells.length >= length - 1),
  )
  const isPosition = (name: string) => isPositionName(name) && Number(name) <= length
  const findColumn = nameMatcher(expected.filter((name) => !isPosition(name)))
  const hits = rows.slice(0, maxTitleRows).map((row, at) => {
    const names = row.cells.flatMap((cell) => (cell === undefined ? [] : (findColumn(`${cell}`) ?? [])))
    const isCandidate = names.length > 0 && (at === fullAt || (isFull(row) && !looksLikeData(rows, at)))
    // A line such as `Target,outcome` above the table loses against the header, which has more cells.
    return isCandidate
      ? new Set(names).size + (row.cells.length >= length - 1 ? 0.5 : 0) + (at >= fullAt ? 0.25 : 0)
      : 0
  })
  const best = Math.max(...hits)
  if (best > 0) return startAt(rows, hits.indexOf(best))
  const cells = rows[fullAt]?.cells ?? []
  const isPandasDefault =
    cells.length > 2 &&
    cells.filter(isNumberCell).length > 2 &&
    cells.slice(cells[0] === undefined ? 1 : 0).every((cell, i) => `${cell}` === `${i}`)
  const isKnown = (cell: GridCell, place: number) =>
    isWord(cell) && nameMatcher(known[place + 1] ?? [])(`${cell}`) !== undefined
  const hasSampleFirst =
    expected.some(isPosition) && (recurringWords(rows, fullAt) > 0 || cells.some(isKnown))
  if (isPandasDefault || !(hasSampleFirst || looksLikeData(rows, fullAt))) return startAt(rows, fullAt)
  const dataAt = Math.max(
    0,
    rows.findIndex((row) => row.cells.length === cells.length),
  )
  return { names: cells.map(() => undefined), skipped: rows.slice(0, dataAt), dataAt }
}

/** A row with numbers is data, unless it has a word above a column of numbers, and none of its words recurs below. */
function looksLikeData(rows: readonly GridRow[], at: number): boolean {
  const cells = rows[at]?.cells ?? []
  if (!cells.some(isNumberCell)) return false
  const below = rows.slice(at + 1)
  const aboveNumbers = cells.filter((_, place) => hasNumbers(below, place))
  const isNew = (cell: GridCell, place: number) => !below.some((row) => row.cells[place] === cell)
  const hasOnlyNewWords = cells.every((cell, place) => !isWord(cell) || isNew(cell, place))
  return !(aboveNumbers.some(isWord) && hasOnlyNewWords)
}

/** Counts the words of the row `at` that recur in their columns. A repetition of the whole row may be a second header. */
function recurringWords(rows: readonly GridRow[], at: number): number {
  const cells = rows[at]?.cells ?? []
  const below = rows.slice(at + 1).filter((row) => row.cells.some((cell, place) => cell !== cells[place]))
  return cells.filter((cell, place) => isWord(cell) && below.some((row) => row.cells[place] === cell)).length
}

/** In a header of two rows, a cell that spans both has its name in only one of them. */
export function namesOf(
  header: GridRow,
  above: GridRow | undefined,
  units?: GridRow,
): (string | undefined)[] {
  const other =
    units ??
    (above && filledCells(above).length > 1 && above.cells.length === header.cells.length ? above : undefined)
  return header.cells.map((cell, place) => cleanText(`${cell ?? other?.cells[place] ?? ''}`) || undefined)
}

function startAt(rows: readonly GridRow[], at: number): TableStart {
  const [above, header = { line: 0, cells: [] }, next] = [rows[at - 1], rows[at], rows[at + 1]]
  const units = next && isUnitsRow(next, rows.slice(at + 2)) ? next : undefined
  const names = namesOf(header, above, units)
  const data = rows.slice(at + (units ? 2 : 1))
  return {
    names: hasRowNames(names.length, data) ? [undefined, ...names] : names,
    header,
    isDoubtful: 2 * recurringWords(rows, at) > filledCells(header).length,
    skipped: [...rows.slice(0, at), ...(units ? [units] : [])],
    dataAt: rows.length - data.length,
  }
}

/** Whether the row has words or dashes above columns of numbers, and no value that could be data. */
function isUnitsRow({ cells }: GridRow, below: readonly GridRow[]): boolean {
  const recurs = (cell: GridCell, place: number) =>
    isWord(cell) && below.some((row) => row.cells[place] === cell)
  if (cells.some(isNumberCell) || cells.some(recurs)) return false
  return cells.some((cell, place) => (isWord(cell) || isDash(`${cell}`)) && hasNumbers(below, place))
}

/** Whether each row begins with a name for which the header has no cell, as R's `write.table` writes it. */
function hasRowNames(headerLength: number, data: readonly GridRow[]): boolean {
  const names = data.map(({ cells }) => cells[0])
  const isCounted =
    names.every((name, i) => Number(name) > Number(names[i - 1] ?? 0)) && Number(names[0]) === 1
  return (
    data.length > 1 &&
    data.every(({ cells }) => cells.length === headerLength + 1) &&
    data.some(({ cells }) => cells.at(-1) !== undefined) &&
    (isCounted || (names.every(isWord) && new Set(names).size === names.length && names.length > 10))
  )
}
