/** A Markdown table. */
export function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]) =>
    `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`
  return [line(head), `|${head.map(() => '---|').join('')}`, ...rows.map(line)].join('\n')
}

export const code = (text: string) => `\`${text}\``

/** SETTINGS.md says once that a bare range allows only whole numbers. */
export const bareRanges = (allowed: string) => allowed.replace(/a whole number from (?=-?\d+ to )/g, '')

/** A Markdown list of terms with their meanings, which may be too long for a table's cells. */
export function definitions(entries: readonly (readonly [term: string, meaning: string])[]): string {
  return entries.map(([term, meaning]) => `- ${term}: ${meaning}`).join('\n')
}
