/** Divides the rows of a table by a column that says which of them are for testing. */
import { notIsolated } from '../errors.ts'
import { type Finding, inQuotes, listSome, loggable, refusalFinding, warningFinding } from '../findings.ts'
import { isFirstReading } from '../reading.ts'
import { type DataPart, isSplitName, partInName, partNamed } from '../values/part-names.ts'
import { spellingKey } from '../values/spelling.ts'
import { type Cell, expectedColumns, type TableOptions, type TableReader } from '../values/table-reader.ts'

export interface SplitColumn {
  readonly column: string
  isTest(cell: Cell): boolean
  /** The values that name no part, with '' for an empty cell. Their rows count as training data, which a new run refuses. */
  readonly others: readonly string[]
  /** With `isolated`: whether the cell names a part. */
  isMarked?(cell: Cell): boolean
  /** With `isolated`: whether every cell does. */
  readonly isComplete?: boolean
}

/** A column with more different values than this does not divide the rows. */
const maxValues = 100

const [yes, no] = [new Set(['1', 'yes', 'y', 't']), new Set(['0', 'no', 'n', 'f'])]

/**
 * Finds a column whose values are names such as train and test, or a column of truth values such as `is_test`. A column
 * that the settings mention is never taken. With `isolated`, the column must have a name such as `split`.
 *
 * @throws DATA_NOT_ISOLATED
 */
export async function findSplitColumn(
  table: TableReader,
  options: TableOptions,
): Promise<SplitColumn | undefined> {
  const expected = new Set(expectedColumns(options))
  const columns = table.columns.filter((name) => !expected.has(name))
  if (!options.isolated) return splitByValues(table, columns)
  const { named = [], others = [] } = Object.groupBy(columns, (column) =>
    isSplitName(column) || flagOf(column) !== undefined ? 'named' : 'others',
  )
  const splits: SplitColumn[] = []
  for (const column of named) splits.push(...(await splitByCells(table, column)))
  if (splits.length > 1)
    throw notIsolated(table.file, 'several of its columns say which rows are for testing. Keep one of them')
  if (splits.length === 0 && (await splitByValues(table, others)) !== undefined)
    throw notIsolated(
      table.file,
      'a column has values such as train and test, but its name does not say that it divides the rows. Rename it to split, or remove it',
    )
  return splits[0]
}

/** Reads each cell of a column with a telling name by itself. Returns nothing if no cell names a part. */
async function splitByCells(table: TableReader, column: string): Promise<SplitColumn[]> {
  const flag = flagOf(column)
  const partOf = (cell: Cell) =>
    flag === undefined ? partOfValue(column, `${cell ?? ''}`) : isFlaggedTest(flag, cell) ? 'test' : 'train'
  const isKnown = (value: string) => (flag === undefined ? partOf(value) !== undefined : isAnswer(value))
  const others = new Set<string>()
  let hasPart = false
  for await (const block of table.blocks([column], [column]))
    for (const [cell] of block) {
      if (isKnown(`${cell ?? ''}`)) hasPart = true
      else if (others.size < maxValues) others.add(`${cell ?? ''}`)
    }
  const isTest = (cell: Cell) => partOf(cell) === 'test'
  const isMarked = (cell: Cell) => partOf(cell) !== undefined
  const isComplete = flag !== undefined || others.size === 0
  return hasPart || flag !== undefined ? [{ column, isTest, isMarked, others: [...others], isComplete }] : []
}

async function splitByValues(
  table: TableReader,
  columns: readonly string[],
): Promise<SplitColumn | undefined> {
  for (const column of await candidates(table, columns)) {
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
export function splitFindings(
  table: TableReader,
  split: SplitColumn | undefined,
  options: TableOptions & { readonly holdout: number },
): Finding[] {
  if (isFirstReading(options)) return []
  const { kind, inputs = [] } = options
  const isTable = kind === 'table'
  if (split === undefined) {
    const effect = isTable && inputs.length === 0 ? 'is an input' : 'is not used'
    const expected = new Set(expectedColumns(options))
    return table.columns
      .filter((column) => !expected.has(column) && mayMarkRows(column))
      .map((column) =>
        warningFinding(
          `${inQuotes(column)} ${effect}. If it says which rows are for testing, give it the values train and test.`,
        ),
      )
  }
  const column = inQuotes(split.column)
  const others = split.others.map((value) => (value === '' ? 'an empty cell' : inQuotes(value)))
  const remedy = isTable ? ', and is not an input. List it under data.inputs to learn from it' : ''
  const unclear = (values: string) =>
    `In ${column}, ${values} names neither training nor test data. Write train or test there, or remove the rows.`
  const findingOfOthers = options.holdout === 1 ? warningFinding : refusalFinding
  return [
    ...(others.length > 0 ? [loggable(findingOfOthers(unclear(listSome(others))), unclear('a value'))] : []),
    ...(isSplitName(split.column)
      ? []
      : [warningFinding(`${column} says which rows are for testing${remedy}.`)]),
  ]
}

/** Whether the name of a column is one such as `split`, `is_valid`, `holdout` or `train`. */
const mayMarkRows = (column: string) =>
  isSplitName(column) ||
  /^k?fold$/i.test(column) ||
  (!/^valid$/i.test(column) && partNamed(column.replace(/^i[sn][-_ ]?/i, '')) !== undefined)

/** Whether the name of a column, or one of its first values, speaks of training or testing. */
export const mayDivideRows = (column: string, firstCells: readonly Cell[]): boolean =>
  isSplitName(column) || flagOf(column) !== undefined || firstCells.some((cell) => partNamed(`${cell}`))

async function candidates(table: TableReader, columns: readonly string[]): Promise<string[]> {
  for await (const block of table.blocks(columns, columns))
    return columns.filter((column, place) =>
      mayDivideRows(
        column,
        block.map((row) => row[place]),
      ),
    )
  return []
}

/** Returns the part for which a column such as `is_test` is true. */
function flagOf(column: string): DataPart | undefined {
  const flagged = /^is[-_ ]?(.+)/i.exec(column)?.[1] ?? ''
  // A column is_valid may as well say whether a measurement is valid.
  return /^valid$/i.test(flagged) ? undefined : partNamed(flagged)
}

const isAnswer = (value: string) => yes.has(spellingKey(value)) || no.has(spellingKey(value))

const isFlaggedTest = (flag: DataPart, cell: Cell) => (flag === 'test' ? yes : no).has(spellingKey(`${cell}`))

/** Only a column with a telling name may have values such as PublicTest. */
function partOfValue(column: string, value: string): DataPart | undefined {
  return /^dev$/i.test(value) ? 'test' : (isSplitName(column) ? partInName : partNamed)(value)
}

/** A column `usage` may as well have the values training and leisure. */
const onlyDividesRows = (column: string) => isSplitName(column) && !/usage/i.test(column)

function splitBy(column: string, values: readonly string[]): SplitColumn | undefined {
  const flag = flagOf(column)
  if (flag !== undefined) {
    const others = values.filter((value) => !isAnswer(value))
    return { column, others, isTest: (cell) => isFlaggedTest(flag, cell) }
  }
  const {
    train = [],
    test = [],
    others = [],
  } = Object.groupBy(values, (value) => partOfValue(column, value) ?? 'others')
  const hasExternal = others.some((value) => /^external/i.test(value))
  const isSplit =
    test.length > 0
      ? train.length > 0 || isSplitName(column)
      : train.length > 0
        ? onlyDividesRows(column) || hasExternal || others.every((value) => value === '')
        : onlyDividesRows(column) && hasExternal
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
