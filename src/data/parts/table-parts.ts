/** Opens the tables of a data set, and decides which rows are for training and which for testing. */
import { relative } from 'node:path'
import type { ReaderSettings } from '../data-settings.ts'
import { dataError, notIsolated } from '../errors.ts'
import { type Finding, inQuotes, listSome, warningFinding } from '../findings.ts'
import type { StoreOptions } from '../formats/byte-source.ts'
import { keepTables } from '../kept/kept-tables.ts'
import { openKeptTable } from '../kept/open-kept-table.ts'
import { type Portion, portionOf } from '../local-data.ts'
import { isFirstReading } from '../reading.ts'
import { joinTables, openEachTable } from '../tables/open-table.ts'
import { findSplitColumn, hasRows, rowsOfPart, splitFindings } from '../tables/split-column.ts'
import { spellingKey } from '../values/spelling.ts'
import { type TableReader, textOf } from '../values/table-reader.ts'
import {
  type FoundFiles,
  findingsOfOnlyTestData,
  findingsOfTestWords,
  onlyTestData,
  partOfPath,
} from './find-files.ts'
import { rowsWithGroup, sharedGroupFindings, ungroupedFindings } from './groups.ts'
import { chooseTestRows, isTestKey } from './held-out.ts'
import { findingsOfPatients } from './patients.ts'

export interface TableParts {
  readonly train: TableReader
  /** The rows of test files, and those that a split column marks. */
  readonly test: TableReader | undefined
  readonly findings: readonly Finding[]
  /** With `isolated`: how many rows of `train` have a path or a cell that says `train`. */
  readonly marked: Portion
  /** Returns 1 for each row of `train` that is held out if there is no `test`. Call it after `train` has been read. */
  heldOutRows(): Promise<Uint8Array>
  /** Returns the value of the column `group` in each row of `train`. */
  readKeys(group: string): Promise<(string | undefined)[]>
  close(): Promise<void>
}

/** @throws DATA_COLUMN_MISSING if no training file has the target, and what `openTable` throws */
export async function openTableParts(
  settings: ReaderSettings,
  root: string,
  found: FoundFiles,
  options: StoreOptions,
): Promise<TableParts> {
  using _ = keepTables()
  const paths = [...found.train, ...found.test]
  const files = await openEachTable(paths, { ...options, ...settings, root }, openKeptTable)
  const close = () => joinTables(files).close()
  try {
    const chosen = chooseFiles(files, found, settings)
    const divided = await divideRows(chosen, root, settings)
    const { test, findings, marked } = divided
    const { train, ungrouped } = await withoutUngrouped(divided.train, settings)
    const rowCounts = train.map(() => 0)
    const counted = train.map((part, i) => withRowCount(part, (rows) => rowCounts.splice(i, 1, rows)))
    const table = joinTables(counted, settings)
    const { group, holdout } = settings
    const heldOutRows = async () => {
      const byPosition = train.map(({ file }, i) =>
        chooseTestRows(rowCounts[i] ?? 0, holdout, relative(root, file)),
      )
      const isTest = new Uint8Array(Buffer.concat(byPosition))
      if (group === undefined || holdout === 0 || holdout === 1) return isTest
      requireColumns(table, [group])
      let row = 0
      for await (const key of keysOf(table, group)) {
        if (key !== undefined) isTest[row] = Number(isTestKey(key, holdout))
        row += 1
      }
      return isTest
    }
    const tested = test.length === 0 ? undefined : joinTables(test, settings)
    const shared = tested && group !== undefined ? await findingsOfSharedGroups(table, tested, group) : []
    return {
      train: table,
      test: tested,
      marked,
      findings: [
        ...chosen.findings,
        ...findingsOfTestWords(
          root,
          chosen.train.map(({ file }) => file),
        ),
        ...findings,
        ...ungroupedFindings(group, ungrouped),
        ...shared,
        ...(await findingsOfPatients(train, test, settings)),
      ],
      heldOutRows,
      async readKeys(column) {
        requireColumns(table, [column])
        const keys = []
        for await (const key of keysOf(table, column)) keys.push(key)
        return keys
      },
      close,
    }
  } catch (error) {
    await close()
    throw error
  }
}

/** @throws DATA_COLUMN_MISSING */
export function requireColumns({ file, columns }: TableReader, wanted: readonly string[]): void {
  const known = new Set(columns)
  const column = wanted.find((name) => !known.has(name))
  if (column !== undefined) throw dataError({ code: 'DATA_COLUMN_MISSING', file, column, known: columns })
}

interface ChosenFiles {
  readonly train: readonly TableReader[]
  readonly test: readonly TableReader[]
  readonly findings: readonly Finding[]
}

/** Leaves out the files without the target, such as a code book, and a workbook that lies beside its export. */
function chooseFiles(
  files: readonly TableReader[],
  found: FoundFiles,
  settings: ReaderSettings,
): ChosenFiles {
  const { target } = settings
  const [train, test] = [files.slice(0, found.train.length), files.slice(found.train.length)]
  const hasTarget = ({ columns }: TableReader) => columns.includes(target)
  if (isFirstReading(settings) || settings.isolated || !train.some(hasTarget))
    for (const file of files) requireColumns(file, [target])
  const paths = new Set(files.filter(hasTarget).map(({ file }) => file))
  const isExported = ({ file }: TableReader) =>
    /\.xls[xm]$/i.test(file) && paths.has(file.replace(/\w+$/, 'csv'))
  const exported = files.find(isExported)
  if (settings.isolated && exported !== undefined)
    throw notIsolated(
      exported.file,
      'a CSV file has the same name, and may have the same rows. Remove one of them. Rename one only if their rows differ',
    )
  const findingOf = (leftOut: readonly TableReader[], cause: string) =>
    leftOut.length === 0
      ? []
      : [warningFinding(`These files are left out: ${listSome(leftOut.map(({ file }) => file))}. ${cause}`)]
  const isUsed = (file: TableReader) => hasTarget(file) && !isExported(file)
  return {
    train: train.filter(isUsed),
    test: test.filter(isUsed),
    findings: [
      ...findingOf(
        files.filter((file) => !hasTarget(file)),
        `They have no column ${inQuotes(target)}. Rename theirs if they contain samples.`,
      ),
      ...findingOf(
        files.filter(isExported),
        'A CSV file has the same name. Rename them if they contain other samples.',
      ),
    ],
  }
}

/** @throws DATA_COLUMN_MISSING if `needsGroup` is set, and a table has no column `group` */
async function withoutUngrouped(
  tables: readonly TableReader[],
  { group, needsGroup }: ReaderSettings,
): Promise<{ readonly train: readonly TableReader[]; readonly ungrouped: number }> {
  if (group === undefined || !needsGroup) return { train: tables, ungrouped: 0 }
  const train: TableReader[] = []
  let ungrouped = 0
  for (const all of tables) {
    requireColumns(all, [group])
    const { table, leftOut } = await rowsWithGroup(all, group)
    train.push(table)
    ungrouped += leftOut
  }
  return { train, ungrouped }
}

async function divideRows(
  files: ChosenFiles,
  root: string,
  settings: ReaderSettings,
): Promise<ChosenFiles & Pick<TableParts, 'marked'>> {
  const [train, test]: [TableReader[], TableReader[]] = [[], [...files.test]]
  const findings: Finding[] = []
  const areMarked: boolean[] = []
  for (const file of files.train) {
    const split = isFirstReading(settings) ? undefined : await findSplitColumn(file, settings)
    const isNew = ({ text }: Finding) => findings.every((earlier) => earlier.text !== text)
    findings.push(...splitFindings(file, split, settings).filter(isNew))
    const hasMarkedPath = partOfPath(root, file.file) === 'train'
    areMarked.push(hasMarkedPath || split !== undefined)
    if (!hasMarkedPath && split?.isComplete === false) areMarked.push(false)
    if (split === undefined) {
      train.push(file)
      continue
    }
    for (const [part, tables] of [
      ['train', train],
      ['test', test],
    ] as const) {
      const rows = rowsOfPart(file, split, part)
      if (await hasRows(rows)) tables.push(rows)
    }
  }
  const marked = portionOf(areMarked)
  if (settings.isolated && train.length === 0 && test.length > 0) throw onlyTestData(root)
  // If all rows look like test data, they are the training data.
  return train.length === 0 && test.length > 0
    ? { train: test, test: [], findings: [...findings, ...findingsOfOnlyTestData(settings)], marked }
    : { train: train.length === 0 ? files.train : train, test, findings, marked }
}

function withRowCount(table: TableReader, onEnd: (rows: number) => void): TableReader {
  return {
    ...table,
    async *blocks(columns, asText) {
      let rows = 0
      for await (const block of table.blocks(columns, asText)) {
        rows += block.length
        yield block
      }
      onEnd(rows)
    },
  }
}

async function* keysOf(
  table: TableReader,
  column: string,
): AsyncGenerator<string | undefined, void, undefined> {
  for await (const block of table.blocks([column], [column]))
    for (const [cell] of block) yield cell === undefined ? undefined : spellingKey(textOf(cell))
}

async function findingsOfSharedGroups(
  train: TableReader,
  test: TableReader,
  group: string,
): Promise<Finding[]> {
  const keysIn = async (table: TableReader) => {
    const keys = new Set<string | undefined>()
    if (table.columns.includes(group)) for await (const key of keysOf(table, group)) keys.add(key)
    return [...keys]
  }
  return sharedGroupFindings(group, await keysIn(train), await keysIn(test))
}
