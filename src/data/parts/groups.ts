/** The values of `data.group`, which say whose samples belong together. */
import { type Finding, inQuotes, listSome, loggable, refusalFinding, warningFinding } from '../findings.ts'
import { isPlaceholder } from '../values/missing.ts'
import { cleanText } from '../values/spelling.ts'
import { type Cell, type TableReader, textOf } from '../values/table-reader.ts'

/** Whether the cell names a patient. A word such as `unknown` would join the rows of different patients. */
export function namesGroup(cell: Cell): boolean {
  const text = cell === undefined ? '' : cleanText(textOf(cell))
  return text !== '' && !isPlaceholder(text)
}

/** Returns the rows of `table` that have a value in the column `group`, and the number of the others. */
export async function rowsWithGroup(
  table: TableReader,
  group: string,
): Promise<{ readonly table: TableReader; readonly leftOut: number }> {
  let leftOut = 0
  for await (const block of table.blocks([group], [group]))
    leftOut += block.filter(([cell]) => !namesGroup(cell)).length
  async function* blocks(columns: readonly string[], asText: readonly string[] = []) {
    for await (const block of table.blocks([...columns, group], [...asText, group])) {
      const rows = block.filter((row) => namesGroup(row.pop()))
      if (rows.length > 0) yield rows
    }
  }
  return { table: { ...table, blocks }, leftOut }
}

export function ungroupedFindings(group: string | undefined, rows: number): Finding[] {
  if (group === undefined || rows === 0) return []
  const text = `${rows} rows are left out, because they have no value in ${inQuotes(group)}, and so cannot be protected with the other rows of their patient. Fill it in, also below merged cells.`
  return [loggable(warningFinding(text))]
}

/** Refuses groups, such as patients, that have both training and test samples. */
export function sharedGroupFindings(
  group: string,
  train: readonly (string | undefined)[],
  test: readonly (string | undefined)[],
): Finding[] {
  const trained = new Set(train)
  const shared = [...new Set(test)].filter((key) => key !== undefined).filter((key) => trained.has(key))
  if (shared.length === 0) return []
  const textWith = (examples: string) =>
    `${shared.length} values of ${inQuotes(group)}${examples} have both training and test samples, so results would look better than they are. Move their samples to one side.`
  return [loggable(refusalFinding(textWith(` (${listSome(shared)})`)), textWith(''))]
}
