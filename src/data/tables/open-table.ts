/** Opens tables of every format: a single file, or several files as one table. Every command reads tables this way. */
import { relative, sep } from 'node:path'
import { unescape as decodeEscapes } from 'node:querystring'
import { printable } from '../../util/coded-error.ts'
import { dataError, notIsolated } from '../errors.ts'
import { inQuotes, listSome } from '../findings.ts'
import { openUnpacked } from '../formats/byte-source.ts'
import { isFirstReading, type Reading } from '../reading.ts'
import { withCellValues } from '../values/cell-values.ts'
import { cleanText, nameMatcher } from '../values/spelling.ts'
import {
  type Cell,
  expectedColumns,
  type TableFile,
  type TableOptions,
  type TableReader,
} from '../values/table-reader.ts'
import { chooseTableFormat, tableHeadBytes } from './table-formats.ts'

export interface OpenTableOptions extends TableOptions {
  /** The directory of the data set. A folder `site=bonn` within it gives its files the column `site`. */
  readonly root?: string
  /** The names of columns in other files of the data set. */
  readonly knownColumns?: readonly string[]
}

/**
 * Opens a table file. `chooseTableFormat` selects its reader. A column that the options name gets their spelling.
 *
 * @throws DATA_UNREADABLE, DATA_WRONG_ENCODING, DATA_TOO_LARGE, DATA_TABLE_BAD_HEADER, DATA_TABLE_BAD_ROW
 */
export async function openTable(file: string, options: OpenTableOptions = {}): Promise<TableReader> {
  const source = await openUnpacked(file, options)
  try {
    const head = await source.read(0, Math.min(tableHeadBytes, source.size))
    const reader = await chooseTableFormat(file, head).open(source, options)
    const seen = new Set<string>()
    const repeated = reader.columns.find((column) => seen.size === seen.add(column).size)
    if (repeated !== undefined) {
      const reason = `two columns are named "${printable(repeated, 80)}"`
      throw dataError({ code: 'DATA_TABLE_BAD_HEADER', file, reason })
    }
    if (isFirstReading(options)) return reader
    return withCellValues(withKnownNames(withPartitions(reader, options), options), options)
  } catch (error) {
    await source.close()
    throw error
  }
}

/** Adds a column for each folder such as `year=2023`. Spark and pandas leave these columns out of the files. */
function withPartitions(table: TableFile, { root = table.file, isolated }: OpenTableOptions): TableFile {
  const values = new Map<string, Cell>()
  for (const folder of relative(root, table.file).split(sep).slice(0, -1)) {
    const [, column, value] = /^([^=]+)=(.*)$/.exec(decodeEscapes(folder)) ?? []
    if (column === undefined) continue
    if (!table.columns.includes(column))
      values.set(column, value === '__HIVE_DEFAULT_PARTITION__' ? undefined : value)
    else if (isolated)
      throw notIsolated(
        table.file,
        'one of its columns is also in the name of its folder. Remove it from either',
      )
  }
  return withConstants(table, values)
}

/** Adds columns that have the same value in every row. */
function withConstants<Table extends TableReader>(table: Table, values: ReadonlyMap<string, Cell>): Table {
  if (values.size === 0) return table
  return {
    ...table,
    columns: [...table.columns, ...values.keys()],
    async *blocks(columns: readonly string[], asText?: readonly string[]) {
      const stored = columns.filter((column) => !values.has(column))
      const places = columns.map((column) => stored.indexOf(column))
      for await (const block of table.blocks(stored, asText))
        yield block.map((row) => columns.map((column, i) => values.get(column) ?? row[places[i] ?? -1]))
    },
  }
}

function withKnownNames(table: TableFile, options: OpenTableOptions): TableFile {
  const { isolated, knownColumns = [] } = options
  const findName = nameMatcher([...expectedColumns(options), ...(isolated ? [] : knownColumns)])
  const taken = new Set(table.columns)
  const nameOf = new Map(
    table.columns.map((column) => {
      const name = findName(column) ?? cleanText(column)
      const isFree = name !== '' && !taken.has(name)
      // In JSON Lines, one record could take the name away from the key that all others have.
      if (isolated && name !== '' && name !== column && !isFree)
        throw notIsolated(table.file, 'two of its columns differ only in their spelling. Rename one of them')
      taken.add(name)
      return [column, isFree ? name : column]
    }),
  )
  const columnOf = new Map([...nameOf].map(([column, name]) => [name, column]))
  const isIndex = (column: string) =>
    table.indexColumns?.includes(column) || /^(?:Unnamed: 0(?:\.\d+)*|__index_level_\d+__|)$/.test(column)
  return {
    ...table,
    columns: [...columnOf.keys()],
    indexColumns: [...nameOf].filter(([column]) => isIndex(column)).map(([, name]) => name),
    blocks: (names) => table.blocks(names.map((name) => columnOf.get(name) ?? name)),
  }
}

/**
 * Opens each of `files`. A column gets the same spelling in all of them.
 *
 * @throws what `openTable` throws
 */
export async function openEachTable<Options extends OpenTableOptions>(
  files: readonly string[],
  options: Options,
  open: (file: string, options: Options) => Promise<TableReader> = openTable,
): Promise<TableReader[]> {
  const readers: TableReader[] = []
  const known = new Set<string>()
  try {
    for (const file of files) {
      const reader = await open(file, { ...options, knownColumns: [...known] })
      readers.push(reader)
      for (const column of reader.columns) known.add(column)
    }
    return readers
  } catch (error) {
    for (const reader of readers) await reader.close()
    throw error
  }
}

/**
 * Makes one table of several, because a large data set is often cut into parts. A column that a part lacks is missing
 * in that part's rows. In reading 1 the table has only the columns that all parts have.
 */
export function joinTables(parts: readonly TableReader[], reading: Reading = {}): TableReader {
  const all = [...new Set(parts.flatMap(({ columns }) => columns))]
  const owned = parts.map(({ columns }) => new Set(columns))
  const lacking = (column: string) => parts.filter((_, i) => !owned[i]?.has(column)).map(({ file }) => file)
  const columns = isFirstReading(reading) ? all.filter((column) => lacking(column).length === 0) : all
  const indexColumns = parts.flatMap((part) => part.indexColumns ?? [])
  const read = new Set<string>()
  return {
    file: parts.length === 1 ? `${parts[0]?.file}` : `${parts[0]?.file} and ${parts.length - 1} more`,
    columns,
    indexColumns,
    async *blocks(wanted, asText) {
      for (const column of wanted) read.add(column)
      for (const [i, part] of parts.entries()) {
        const absent = wanted.filter((column) => !owned[i]?.has(column))
        yield* withConstants(part, new Map(absent.map((column) => [column, undefined]))).blocks(
          wanted,
          asText,
        )
      }
    },
    warnings: () => [
      ...parts.flatMap((part) => part.warnings?.() ?? []),
      ...[...read]
        .filter((column) => lacking(column).length > 0)
        .map(
          (column) =>
            `The column ${inQuotes(column)} is not in ${listSome(lacking(column))}, and counts as missing there. If it has another name there, rename it.`,
        ),
    ],
    overruledColumns: () => [...new Set(parts.flatMap((part) => part.overruledColumns?.() ?? []))],
    async close() {
      for (const part of parts) await part.close()
    },
  }
}

/**
 * Opens several files as one table.
 *
 * @throws what `openTable` throws
 */
export async function openTables(
  files: readonly string[],
  options: OpenTableOptions = {},
): Promise<TableReader> {
  return joinTables(await openEachTable(files, options), options)
}
