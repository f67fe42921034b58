/** Writes CSV that is safe to open in a spreadsheet, although scripts and other members choose some of its texts. */
import { printableName } from '../../util/coded-error.ts'
import { joinCells } from '../../util/csv.ts'

export { joinCsv } from '../../util/csv.ts'

/**
 * Matches the place before a sign that starts a formula, also in its full-width form. Spreadsheets in many countries
 * split lines at semicolons, so a cell can also begin there. See https://owasp.org/www-community/attacks/CSV_Injection.
 */
const formulaStart = /(?<=^|[;\t\r\n])(?=[ "]*[=+\-@＝＋－＠])/g

/** Matches texts that begin with a sign but are no formula: a number such as -1, or a sign alone. */
const harmless = /^[+-](?:\d*\.?\d+(?:e[+-]?\d+)?)?$/i

/** Puts an apostrophe before text that a spreadsheet would run as a formula. */
const disarmed = (text: string): string => (harmless.test(text) ? text : text.replace(formulaStart, "'"))

/** Removes control characters, and disarms formulas. A harmless text stays as it is. */
export const spreadsheetText = (text: string): string => disarmed(printableName(text, text.length))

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

/** Returns a line of the user's own texts, which keep their control characters. Formulas are disarmed. */
export function csvLine(cells: readonly (string | number)[]): string {
  return joinCells(cells.map((cell) => (typeof cell === 'number' ? cell : disarmed(cell))))
}
