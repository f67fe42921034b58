/** Writes CSV that is safe to open in a spreadsheet (https://owasp.org/www-community/attacks/CSV_Injection). */

/**
 * Matches the place before a sign that starts a formula, also in its full-width form. Spreadsheets in many countries
 * split lines at semicolons, so a cell can also begin there.
 */
const formulaStart = /(?<=^|[;\t\r\n])(?=[ "]*[=+\-@＝＋－＠])/g

/** Matches texts that begin with a sign but are no formula: a number such as -1, or a sign alone. */
const harmless = /^[+-](?:\d*\.?\d+(?:e[+-]?\d+)?)?$/i

/** Returns a line of CSV. Text that a spreadsheet would run as a formula gets an apostrophe before it. */
export function csvLine(cells: readonly (string | number)[]): string {
  return cells
    .map((cell) => {
      if (typeof cell === 'number' || harmless.test(cell)) return cell
      const text = cell.replace(formulaStart, "'")
      return /[",\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text
    })
    .join(',')
}
