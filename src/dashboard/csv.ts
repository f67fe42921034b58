/** Writes CSV that is safe to open in a spreadsheet, although scripts and other members choose some of its texts. */
import { printable } from '../util/coded-error.ts'

/**
 * Removes control characters, and disarms what a spreadsheet takes for a formula. In some languages a semicolon begins a
 * new cell. A harmless text stays as it is.
 */
export function spreadsheetText(text: string): string {
  return printable(text, text.length).replace(/(?<=^|;)(?=[ "]*[=+\-@])/g, "'")
}

/** Returns safe titles for the columns of metrics, which differ from each other and from `reserved`. */
export function metricTitles(names: readonly string[], reserved: readonly string[]): string[] {
  const taken = new Set([...reserved, ...names])
  return names.map((name) => {
    let title = spreadsheetText(name)
    if (title === name && !reserved.includes(name)) return name
    while (taken.has(title)) title = `metric ${title}`
    taken.add(title)
    return title
  })
}

export function joinCsv(rows: readonly (readonly string[])[]): string {
  const quote = (cell: string) => (/[",\r\n]/.test(cell) ? `"${cell.replaceAll('"', '""')}"` : cell)
  return rows.map((row) => `${row.map(quote).join(',')}\n`).join('')
}
