/** Surveys a table in one pass, to find out what each column contains. */
import type { DataSettings } from '../data-settings.ts'
import { namesGroup } from '../parts/groups.ts'
import { ColumnCounter, type ColumnRole, type ColumnSurvey } from '../tables/column-survey.ts'
import { spellingKey } from '../values/spelling.ts'
import { type Cell, type TableReader, textColumns, textOf } from '../values/table-reader.ts'

export interface TableSurvey {
  readonly rows: number
  readonly columns: readonly ColumnSurvey[]
}

export interface SurveyOptions {
  readonly settings: DataSettings
  /** For test data: the survey of the training data, which decides the kind of each column. */
  readonly like?: TableSurvey | undefined
  /** Called with every row, to look for duplicates. */
  readonly onRow?: (row: readonly Cell[]) => void
}

/** The rows without an id count as one patient, since they may be. */
const groupOf = (cell: Cell): string => (namesGroup(cell) ? spellingKey(textOf(cell)) : '')

/**
 * Reads a table once, and returns statistics for each of `columns`, such as its mean or its categories.
 *
 * @throws DATA_UNREADABLE, DATA_TABLE_BAD_ROW, DATA_AMBIGUOUS_NUMBER
 */
export async function surveyTable(
  table: TableReader,
  columns: readonly string[],
  { settings, like, onRow }: SurveyOptions,
): Promise<TableSurvey> {
  const kinds = new Map(like?.columns.map(({ name, kind }) => [name, kind]))
  const texts = new Set(textColumns(settings))
  const roleOf = (name: string): ColumnRole => {
    if (name === settings.target && settings.predict === 'class') return 'classes'
    if (texts.has(name) || kinds.get(name) === 'category') return 'categories'
    return kinds.get(name) === 'number' ? 'numbers' : 'open'
  }
  const inputs = new Set(settings.inputs)
  const counters = columns.map((name) => new ColumnCounter(name, roleOf(name), settings, inputs.has(name)))
  const ids = like === undefined ? table.columns.filter((column) => column === settings.group) : []
  let rows = 0
  for await (const block of table.blocks([...columns, ...ids], [...textColumns(settings), ...ids])) {
    rows += block.length
    const groups = block.map((row) => (ids.length === 0 ? undefined : groupOf(row.pop())))
    if (onRow) for (const row of block) onRow(row)
    for (const [place, counter] of counters.entries())
      for (let row = 0; row < block.length; row++) counter.add((block[row] as Cell[])[place], groups[row])
  }
  return { rows, columns: counters.map((counter) => counter.result) }
}
