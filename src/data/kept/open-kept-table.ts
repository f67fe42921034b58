/** Opens a table so that its file is parsed once, however often its rows are read. */
import { stat } from 'node:fs/promises'
import { isCodedError } from '../../util/coded-error.ts'
import { canonicalJson, type Json } from '../../util/digest.ts'
import type { ReaderSettings } from '../data-settings.ts'
import { newestReading } from '../reading.ts'
import { type OpenTableOptions, openTable } from '../tables/open-table.ts'
import { isValueTable } from '../values/cell-values.ts'
import { rowsOfColumns } from '../values/column-blocks.ts'
import type { TableReader } from '../values/table-reader.ts'
import { hasNeededColumns, keepRows, unpackCells } from './keep-rows.ts'
import { type KeptRows, type KeptTable, keptTables, maxKeptBytes } from './kept-tables.ts'

type Options = OpenTableOptions & ReaderSettings

/**
 * Returns a reader that yields what that of `openTable` does. Call it only while `keepTables` is in force.
 *
 * @throws what `openTable` throws
 */
export async function openKeptTable(file: string, options: Options): Promise<TableReader> {
  const open = () => openTable(file, options)
  const [version, key] = [await versionOf(file), keyOf(options)]
  const earlier = keptTables.get(file)?.version === version ? keptTables.get(file) : undefined
  if (earlier?.options.has(key)) return earlier.rows ? keptReader(file, earlier.rows, open) : open()

  const table = await open()
  // A file without the target is not read.
  if (!isValueTable(table) || !table.columns.includes(options.target)) return table
  const { decisions } = table
  const isSame = earlier?.decisions === decisions && earlier.rows && hasNeededColumns(earlier.rows, options)
  const keepAgain = async (): Promise<KeptTable> => {
    keptTables.delete(file)
    const room = keptTables.values().reduce((left, { rows }) => left - (rows?.bytes ?? 0), maxKeptBytes)
    // The step that needs the invalid row or column reports the error.
    const rows = await keepRows(table, options, room).catch(async (error: unknown) => {
      if (isCodedError(error)) return undefined
      await table.close()
      throw error
    })
    return { version, decisions, options: new Set(), rows }
  }
  const kept = isSame ? earlier : await keepAgain()
  kept.options.add(key)
  keptTables.set(file, kept)
  if (kept.rows === undefined) return table
  await table.close()
  return keptReader(file, kept.rows, open)
}

/** `openTable` reports a file that cannot be read. */
async function versionOf(file: string): Promise<string> {
  const status = await stat(file, { bigint: true }).catch(() => undefined)
  return [status?.dev, status?.ino, status?.size, status?.mtimeNs, status?.ctimeNs].join()
}

/** These options differ between the steps of one member, and do not affect a reader. */
const unusedOptions = new Set([
  ...['holdout', 'needsGroup', 'isThorough', 'hasFacts', 'refusesCodes'],
  ...['scratch', 'memoryBytes', 'reservedBytes'],
])

function keyOf(options: Options): string {
  const used = Object.entries(options).filter(([name]) => !unusedOptions.has(name))
  return canonicalJson({ ...Object.fromEntries(used), reading: options.reading ?? newestReading } as Json)
}

/** @param open opens the file, for columns that were not kept */
function keptReader(file: string, kept: KeptRows, open: () => Promise<TableReader>): TableReader {
  async function* fromFile(skipped: number, columns: readonly string[], asText: readonly string[]) {
    const table = await open()
    try {
      let count = 0
      for await (const block of table.blocks(columns, asText)) if (++count > skipped) yield block
    } finally {
      await table.close()
    }
  }
  return {
    file,
    columns: kept.columns,
    indexColumns: kept.indexColumns,
    async *blocks(columns, asText = []) {
      const named = new Set(asText)
      for (const [index, { rows, converted, texts }] of kept.blocks.entries()) {
        const found = columns.flatMap((column) => (named.has(column) ? texts : converted).get(column) ?? [])
        if (found.length < columns.length) return yield* fromFile(index, columns, asText)
        yield rowsOfColumns(found.map(unpackCells), rows)
      }
    },
    warnings: () => kept.warnings,
    overruledColumns: () => kept.overruledColumns,
    close: async () => {},
  }
}
