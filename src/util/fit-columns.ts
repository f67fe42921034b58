/** Formats tables that may be too wide for a terminal. No cell is shortened or left out. */
import { alignColumns } from './format.ts'

type Rows = readonly (readonly string[])[]

const tableWidth = 100

interface ColumnOptions {
  /** How many leading columns identify a row. @default 1 */
  readonly keys?: number
  /** The characters that the caller puts before each line. @default 0 */
  readonly indent?: number
}

/**
 * Like `alignColumns`, but within 100 characters. Long cells continue on the next line. Columns that still do not fit
 * continue in another table, which repeats the key columns.
 */
export function fitColumns(rows: Rows, { keys = 1, indent = 0 }: ColumnOptions = {}): string[] {
  const width = tableWidth - indent
  const fits = (lines: readonly string[]) => lines.every((line) => line.length <= width)

  // Two long cells must fit side by side, after a row's number.
  const cellWidth = Math.floor(0.45 * width)
  const format = (from: number, to: number): string[] => {
    const part = rows.map((row) => [...row.slice(0, keys), ...row.slice(from, to)])
    const lines = alignColumns(part)
    return fits(lines) ? lines : alignColumns(part.flatMap((row) => wrapRow(row, cellWidth)))
  }

  const count = rows[0]?.length ?? 0
  const lines: string[] = []
  let first = keys
  for (let column = keys + 1; column < count; column++) {
    if (fits(format(first, column + 1))) continue
    lines.push(...format(first, column), '')
    first = column
  }
  return [...lines, ...format(first, count)]
}

function wrapRow(row: readonly string[], width: number): Rows {
  const cells = row.map((cell) => wrapCell(cell, width))
  const height = Math.max(...cells.map(({ length }) => length))
  return Array.from({ length: height }, (_, line) => cells.map((cell) => cell[line] ?? ''))
}

/** Breaks after a space, a comma or a slash where it can. */
function wrapCell(cell: string, width: number): string[] {
  const pieces = cell.match(new RegExp(`.{1,${width}}(?:$|(?<=[ ,/]))|.{${width}}`, 'gu')) ?? ['']
  return pieces.map((piece) => piece.trim())
}
