/** Writes CSV (RFC 4180), with line feeds as line ends. */

/** Null is an empty cell. */
export type CsvCell = string | number | null

function quoted(cell: CsvCell): string {
  if (typeof cell !== 'string') return `${cell ?? ''}`
  return /[",\r\n]/.test(cell) ? `"${cell.replaceAll('"', '""')}"` : cell
}

export const joinCells = (cells: readonly CsvCell[]): string => cells.map(quoted).join(',')

export const joinCsv = (rows: readonly (readonly CsvCell[])[]): string =>
  rows.map((row) => `${joinCells(row)}\n`).join('')
