/** Divides the rows of a table by a column that says which of them are for testing. */
import { inQuotes, listSome } from '../findings.ts'
import { isFirstReading } from '../reading.ts'
import { type DataPart, isSplitName, partInName, partNamed } from '../values/part-names.ts'
import { spellingKey } from '../values/spelling.ts'
import { type Cell, expectedColumns, type TableOptions, type TableReader } from '../values/table-reader.ts'

export interface SplitColumn {
  readonly column: string
  isTest(cell: Cell): boolean
  /** The values that name no part, with '' for an empty cell. Their rows are trained on. */
  readonly others: readonly string[]
}

/** A column with more different values than this does not divide the rows. */
const maxValues = 100

const [yes, no] = [new Set(['1', 'yes', 'y', 't']), new Set(['0', 'no', 'n', 'f'])]

/**
 * Finds a column whose values are names such as train and test, or a column of truth values such as `is_test`. A column
 * that the settings mention is never taken.
 */
export async function findSplitColumn(
  table: TableReader,
  options: TableOptions,
): Promise<SplitColumn | undefined> {
  const expected = new Set(expectedColumns(options))
  for (const column of await candidates(
    table,
    table.columns.filter((name) => !expected.has(name)),
  )) {
    // Files are often sorted by this column, so its first rows say little.
    const values = new Set<string>()
    for await (const block of table.blocks([column], [column])) {
      for (const [cell] of block) values.add(`${cell ?? ''}`)
      if (values.size > maxValues) break
    }
    const split = values.size > maxValues ? undefined : splitBy(column, [...values])
    if (split !== undefined) return split
  }
  return undefined
}

/**
 * Returns what the user must know of the column that divides the rows of `table`, or of one that seems to but does not.
 *
 * @param split the result of `findSplitColumn`
 */
export function splitWarnings(
  table: TableReader,
  split: SplitColumn | undefined,
  options: TableOptions,
): string[] {
  if (isFirstReading(options)) return []
  const { kind, inputs = [] } = options
  const isTable = kind === 'table'
  if (split === undefined) {
    const effect = isTable && inputs.length === 0 ? 'is an input' : 'is not used'
    const expected = new Set(expectedColumns(options))
    return table.columns
      .filter((column) => !expected.has(column) && mayMarkRows(column))
      .map(
        (column) =>
          `${inQuotes(column)} ${effect}. If it says which rows are for testing, give it the values train and test.`,
      )
  }
  const column = inQuotes(split.column)
  const others = split.others.map((value) => (value === '' ? 'an empty cell' : inQuotes(value)))
  const remedy = isTable ? ', and is no input. List it under data.inputs to learn from it' : ''
  return [
    others.length > 0 &&
      `In ${column}, ${listSome(others)} names neither training nor test data, so these rows are trained on. Rename the value to test, or remove the rows, if they must not be.`,
    !isSplitName(split.column) && `${column} says which rows are for testing${remedy}.`,
  ].filter((text) => text !== false)
}

/** Whether the name of a column is one such as `split`, `is_valid`, `holdout` or `train`. */
const mayMarkRows = (column: string) =>
  isSplitName(column) ||
  /^k?fold$/i.test(column) ||
  (!/^valid$/i.test(column) && partNamed(column.replace(/^i[sn][-_ ]?/i, '')) !== undefined)

/** Returns the columns whose name, or one of whose first values, speaks of training or testing. */
async function candidates(table: TableReader, columns: readonly string[]): Promise<string[]> {
  for await (const block of table.blocks(columns, columns))
    return columns.filter(
      (column, place) =>
        isSplitName(column) ||
        flagOf(column) !== undefined ||
        block.some((row) => partNamed(`${row[place]}`)),
    )
  return []
}

/** Returns the part for which a column such as `is_test` is true. */
function flagOf(column: string): DataPart | undefined {
  const flagged = /^is[-_ ]?(.+)/i.exec(column)?.[1] ?? ''
  // A column is_valid may as well say whether a measurement is valid.
  return /^valid$/i.test(flagged) ? undefined : partNamed(flagged)
}

function splitBy(column: string, values: readonly string[]): SplitColumn | undefined {
  const flag = flagOf(column)
  if (flag !== undefined) {
    const others = values.filter((value) => !yes.has(spellingKey(value)) && !no.has(spellingKey(value)))
    return { column, others, isTest: (cell) => (flag === 'test' ? yes : no).has(spellingKey(`${cell}`)) }
  }
  // Only a column with a telling name may have values such as PublicTest.
  const named = isSplitName(column) ? partInName : partNamed
  const partOf = (value: string): DataPart | undefined => (/^dev$/i.test(value) ? 'test' : named(value))
  const { train = [], test = [], others = [] } = Object.groupBy(values, (value) => partOf(value) ?? 'others')
  const isSplit =
    test.length > 0
      ? train.length > 0 || isSplitName(column)
      : train.length > 0 && others.every((value) => value === '')
  return isSplit ? { column, others, isTest: (cell) => test.includes(`${cell}`) } : undefined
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
