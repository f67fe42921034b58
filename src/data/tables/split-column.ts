/** Divides the rows of a table by a column that says which of them are for testing. */
import { type Cell, expectedColumns, type TableOptions, type TableReader } from '../table-reader.ts'
import { type DataPart, isSplitName, partNamed } from '../values/part-names.ts'
import { spellingKey } from '../values/spelling.ts'

export interface SplitColumn {
  readonly column: string
  isTest(cell: Cell): boolean
}

/**
 * Finds a column whose values are names such as train and test, or a column of truth values such as `is_test`. The
 * first rows decide. A column that the settings mention is never taken.
 */
export async function findSplitColumn(
  table: TableReader,
  options: TableOptions,
): Promise<SplitColumn | undefined> {
  const expected = new Set(expectedColumns(options))
  const columns = table.columns.filter((column) => !expected.has(column))
  for await (const block of table.blocks(columns, columns))
    return columns
      .map((column, place) =>
        splitBy(
          column,
          block.flatMap((row) => (row[place] === undefined ? [] : [`${row[place]}`])),
        ),
      )
      .find((split) => split !== undefined)
  return undefined
}

function splitBy(column: string, values: readonly string[]): SplitColumn | undefined {
  const flagged = /^is[-_ ]?(.+)/i.exec(column)?.[1] ?? ''
  // A column is_valid may as well say whether a measurement is valid.
  const flag = /^valid$/i.test(flagged) ? undefined : partNamed(flagged)
  if (flag !== undefined) {
    const isSet = (cell: Cell) => ['1', 'yes', 'y'].includes(spellingKey(`${cell}`))
    return { column, isTest: (cell) => isSet(cell) === (flag === 'test') }
  }
  const partOf = (cell: Cell): DataPart | undefined =>
    /^dev$/i.test(`${cell}`) ? 'test' : partNamed(`${cell}`)
  const parts = new Set([...new Set(values)].map(partOf))
  const isSplit = isSplitName(column)
    ? parts.has('train') || parts.has('test')
    : parts.has('train') && !parts.has(undefined)
  return isSplit ? { column, isTest: (cell) => partOf(cell) === 'test' } : undefined
}

/** Returns the rows of `table` that belong to `part`, without the column that says so. */
export function rowsOfPart(table: TableReader, { column, isTest }: SplitColumn, part: DataPart): TableReader {
  return {
    ...table,
    columns: table.columns.filter((name) => name !== column),
    async *blocks(columns, asText = []) {
      for await (const block of table.blocks([...columns, column], [...asText, column])) {
        const rows = block.filter((row) => isTest(row.pop()) === (part === 'test'))
        if (rows.length > 0) yield rows
      }
    },
  }
}

export async function hasRows(table: TableReader): Promise<boolean> {
  for await (const block of table.blocks([])) if (block.length > 0) return true
  return false
}
