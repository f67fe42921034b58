/** Makes a table from the rows of a text file or a worksheet, which may also have titles, notes and blank lines. */
import { dataError, notIsolated } from '../errors.ts'
import { Examples } from '../findings.ts'
import { type Cell, expectedColumns, type TableFile, type TableOptions } from '../values/table-reader.ts'
import {
  filledCells,
  findHeader,
  type GridCell,
  type GridRow,
  hasNumbers,
  isNumberCell,
  type TableStart,
} from './find-header.ts'
import { secondHeaderError, secondHeaderFinder } from './second-header.ts'
import { findStatedHeader } from './stated-header.ts'

export interface Grid {
  readonly file: string
  /** Yields all rows in blocks. */
  rows(): AsyncGenerator<readonly GridRow[], void, undefined>
  readonly warnings: readonly string[]
  close(): Promise<void>
}

/** The number of rows from which the layout is found. */
const headRows = 200

/** Whether the row is empty, or only a rule such as `---,---`. */
function isBlank({ cells }: GridRow): boolean {
  if (!cells.every((cell) => cell === undefined || /^(?:[-=_─]|[:+][-=])[-=_─:+ ]*$/.test(`${cell}`)))
    return false
  return cells.every((cell) => cell === undefined) || cells.some((cell) => `${cell ?? ''}`.length > 2)
}

/**
 * Opens the table in `grid`. A column without a name is named by its position: 1, 2, 3 and so on.
 *
 * @throws DATA_TABLE_BAD_HEADER, DATA_TABLE_BAD_ROW, DATA_NOT_ISOLATED
 */
export async function openGrid(grid: Grid, options: TableOptions): Promise<TableFile> {
  const { file } = grid
  const head = await headOf(grid)
  if (head.length === 0) throw dataError({ code: 'DATA_TABLE_BAD_HEADER', file, reason: 'the file is empty' })
  const { isolated = false } = options
  const expected = expectedColumns(options)
  const { levels, target = '', classes = [] } = options
  const known = { ...levels, [target]: classes }
  const start = isolated
    ? findStatedHeader(head, expected, known, file, options.target)
    : findHeader(head, expected, known)
  const { names, header } = start
  const sample = head.slice(start.dataAt)
  // Spreadsheets write empty columns before and after a table.
  const isUsed = (place: number) =>
    header === undefined ||
    names[place] !== undefined ||
    sample.some(({ cells }) => cells[place] !== undefined)
  const places = [...names.keys()].filter(isUsed)
  const columns = places.map((place) => names[place] ?? `${place + 1}`)
  const placeOf = new Map(columns.map((column, i) => [column, places[i] ?? 0]))
  const [firstPlace = 0] = places
  const doubt = `Line ${header?.line} of ${file} is taken for the header, but looks like a sample. If the table has no header, set data.target to the number of its column, counted from 1.`
  let skipped = new Examples()
  return {
    file,
    columns,
    indexColumns: header !== undefined && names[firstPlace] === undefined ? columns.slice(0, 1) : [],
    layout: JSON.stringify([start, grid.warnings]),
    async *blocks(wanted) {
      const wantedPlaces = wanted.map((column) => placeOf.get(column) ?? -1)
      skipped = new Examples()
      for await (const rows of dataRows(grid, { start, head, places, isolated }, skipped))
        yield rows.map(({ cells }): Cell[] => wantedPlaces.map((place) => cells[place]))
    },
    warnings: () => [
      ...grid.warnings,
      ...(start.isDoubtful ? [doubt] : []),
      ...(skipped.count === 0
        ? []
        : [
            `Titles, units, notes and totals in ${file} are left out: ${skipped.text} (${skipped.count} in all). Correct these lines if they are samples.`,
          ]),
    ],
    close: () => grid.close(),
  }
}

/** Returns the first rows that are not blank. An invalid row ends them, and is reported when the rows are read. */
async function headOf(grid: Grid): Promise<GridRow[]> {
  const head: GridRow[] = []
  try {
    for await (const block of grid.rows()) {
      head.push(...block.filter((row) => !isBlank(row)).slice(0, headRows - head.length))
      if (head.length === headRows) break
    }
  } catch (error) {
    if (head.length === 0) throw error
  }
  return head
}

interface GridLayout {
  readonly start: TableStart
  /** The first rows that are not blank. */
  readonly head: readonly GridRow[]
  /** The positions of the cells that belong to a column. */
  readonly places: readonly number[]
  /** Whether notes and totals are refused, because only the other rows tell them from samples. */
  readonly isolated: boolean
}

async function* dataRows(
  { file, rows }: Grid,
  { start, head, places, isolated }: GridLayout,
  skipped: Examples,
): AsyncGenerator<GridRow[], void, undefined> {
  const skip = (row: GridRow) => skipped.add(`line ${row.line}: ${filledCells(row).join(' ')}`)
  for (const row of start.skipped) skip(row)
  const skipBelowHeader = (row: GridRow) => {
    if (isolated)
      throw notIsolated(
        file,
        `line ${row.line} may be a note, a total or a sample. Remove it, or fill in its cells`,
      )
    skip(row)
  }
  const lastTitleLine = head[start.dataAt - 1]?.line ?? 0
  const sample = head.slice(start.dataAt)
  const [first = 0] = places
  const length = (places.at(-1) ?? 0) + 1
  const isUsed = new Set(places)
  const beginsWithNumbers = hasNumbers(sample, first)
  const findSecondHeader = secondHeaderFinder(start, sample)
  const isNote = (row: GridRow) => {
    const text = row.cells[first]
    if (places.length < 2 || typeof text !== 'string' || isNumberCell(text)) return false
    if (row.cells.length < length && text.startsWith('#')) return true
    if (row.cells.some((cell, place) => cell !== undefined && place !== first)) return false
    return row.cells.length === 1 || (places.length > 2 && (beginsWithNumbers || /^#|\s\S+\s/.test(text)))
  }
  /** The words for a total that have begun an earlier row. Such a word is a category, as in "total" and "partial". */
  const seenWords = new Set<GridCell>()
  const isTotal = ({ line, cells }: GridRow) => {
    const word = cells[first]
    if (!/^(?:(?:grand )?totals?|sum|summe|gesamt|mean|average):?$/i.test(`${word}`)) return false
    const isNew = !seenWords.has(word)
    seenWords.add(word)
    if (beginsWithNumbers || cells.includes(undefined))
      return !sample.some((row) => row.line < line && row.cells[first] === word)
    // In a private swarm, the other rows must not decide whether a complete row is a sample.
    return isNew && !isolated && cells.some(isNumberCell)
  }
  let totals: GridRow[] = []
  for await (const block of rows()) {
    const data: GridRow[] = []
    for (const row of block) {
      if (row.line <= lastTitleLine || isBlank(row)) continue
      const secondHeader = findSecondHeader(row)
      if (secondHeader === 'same') continue
      if (isNote(row)) {
        skipBelowHeader(row)
        continue
      }
      const { line, cells } = row
      if (secondHeader === 'other') throw secondHeaderError(file, line, isolated)
      const fitsExactly = cells.length === length && places.length === length
      const isAstray = (cell: GridCell, place: number) => cell !== undefined && !isUsed.has(place)
      if (!fitsExactly && (cells.length < length || cells.some(isAstray))) {
        const reason = `line ${line} has ${cells.length} cells, which do not fit the ${places.length} columns. A value that contains the separator needs quotes, and each column needs a name`
        throw dataError({ code: 'DATA_TABLE_BAD_ROW', file, reason })
      }
      // Such a row is a total only if no other row follows it.
      if (totals.length < maxTotals && isTotal(row)) totals.push(row)
      else {
        data.push(...totals, row)
        totals = []
      }
    }
    if (data.length > 0) yield data
  }
  for (const row of totals) skipBelowHeader(row)
}

/** The most rows of totals and means that a table may end with. */
const maxTotals = 3
