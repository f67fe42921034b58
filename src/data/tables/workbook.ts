/** Reads a table from an Excel workbook (.xlsx). The whole workbook is held in memory. */
import { buffer } from 'node:stream/consumers'
import { fromBufferPromise as openZip } from 'yauzl'
import { isCodedError } from '../../util/coded-error.ts'
import { dataError, notIsolated, printableReason } from '../errors.ts'
import { inQuotes, listSome } from '../findings.ts'
import type { ByteSource } from '../formats/byte-source.ts'
import { nameMatcher } from '../values/spelling.ts'
import { blockRows, expectedColumns, type TableFile, type TableOptions } from '../values/table-reader.ts'
import type { GridCell } from './find-header.ts'
import { openGrid } from './grid.ts'
import { headerScorer, isHeaderless } from './stated-header.ts'

/** The limit for a workbook's unpacked bytes. The parser holds each sheet as one string. */
const maxBytes = 2 ** 28
/** The limit for the cells of all sheets, with the empty ones before the last. The parser allocates each of them. */
const maxCells = 2 ** 25

/**
 * Opens the longest sheet that has an expected column, or else the first sheet that is not empty. With `isolated`, only
 * one sheet may come into question.
 *
 * @throws DATA_UNREADABLE, DATA_TOO_LARGE, DATA_TABLE_BAD_HEADER, DATA_TABLE_BAD_ROW, DATA_NOT_ISOLATED
 */
export async function openWorkbook(source: ByteSource, options: TableOptions): Promise<TableFile> {
  const { file } = source
  const sheets = (await readSheets(source)).filter(({ data }) => data.length > 0)
  const findColumn = nameMatcher(expectedColumns(options))
  const hitsOf = options.isolated
    ? headerScorer(expectedColumns(options))
    : (row: readonly unknown[]) => row.filter((cell) => findColumn(`${cell}`) !== undefined).length
  // A private member finds its header after any number of blank rows.
  const hasHeader = (rows: readonly (readonly unknown[])[]) =>
    (options.isolated ? rows : rows.slice(0, 50)).some((row) => hitsOf(row) > 0)
  // A sheet that explains the columns names them too, but is shorter than the data.
  const candidates = sheets.filter(({ data }) => hasHeader(data))
  if (options.isolated && (isHeaderless(expectedColumns(options)) ? sheets : candidates).length > 1)
    throw notIsolated(
      file,
      'several of its sheets may have samples. Save each sheet with samples as a file of its own, in place of this workbook',
    )
  const [longest] = candidates.sort((a, b) => b.data.length - a.data.length)
  const chosen = longest ?? sheets[0]
  const { sheet = '', data = [] } = chosen ?? {}
  const others = sheets.filter((one) => one !== chosen).map((one) => inQuotes(one.sheet))
  const warning = `Only the sheet ${inQuotes(sheet)} of ${file} is read, not ${listSome(others)}. Save each sheet with samples as a file of its own.`
  async function* rows() {
    for (let start = 0; start < data.length; start += blockRows)
      yield data
        .slice(start, start + blockRows)
        .map((row, i) => ({ line: start + i + 1, cells: row.map(sheetCell) }))
  }
  return openGrid(
    { file, rows, warnings: others.length === 0 ? [] : [warning], close: () => source.close() },
    options,
  )
}

/** Dates and truth values become the texts that a CSV file would have. */
function sheetCell(value: unknown): GridCell {
  if (typeof value === 'number') return Number.isFinite(value) ? value : undefined
  if (value instanceof Date) return value.toJSON()?.replace('T00:00:00.000Z', '')
  return `${value ?? ''}`.trim() || undefined
}

async function readSheets(source: ByteSource) {
  const { file, size } = source
  try {
    if (size > maxBytes) throw dataError({ code: 'DATA_TOO_LARGE', file, bytes: size, maxBytes })
    const bytes = Buffer.from((await source.read(0, size)).buffer)
    await checkSize(bytes, file)
    const { default: readWorkbook } = await import('read-excel-file/universal')
    return await readWorkbook(bytes.buffer as ArrayBuffer)
  } catch (cause) {
    if (isCodedError(cause) && cause.code === 'DATA_TOO_LARGE') throw cause
    throw dataError({ code: 'DATA_UNREADABLE', file, reason: printableReason(cause) }, { cause })
  }
}

/** Unpacks the workbook once to check its size, because the parser has no limits. */
async function checkSize(archive: Buffer, file: string): Promise<void> {
  const zip = await openZip(archive)
  let [bytes, cells] = [0, 0]
  for await (const entry of zip.eachEntry()) {
    bytes += entry.uncompressedSize
    if (bytes > maxBytes) throw dataError({ code: 'DATA_TOO_LARGE', file, bytes, maxBytes })
    cells += cellsIn((await buffer(await zip.openReadStreamPromise(entry))).toString('latin1'))
    if (cells > maxCells) throw new Error(`its sheets span over ${maxCells} cells; save the table as CSV`)
  }
}

/** Returns the size of the rectangle from A1 to the last row and column that have content. */
function cellsIn(xml: string): number {
  let [rows, columns] = [0, 1]
  const tags = /<(?:\w{1,20}:)?(?:row|c)\s[^<>]{0,500}?\br\s*=\s*["']([^"'<>]*)["'][^<>]*>/g
  for (const [tag, address = ''] of xml.matchAll(tags)) {
    const [, letters = '', row] = /^([A-Z]{0,3})(\d+)$/.exec(address) ?? []
    if (row === undefined) throw new Error(`${inQuotes(address)} is not a cell address`)
    rows = Math.max(rows, Number(row))
    const column = [...letters].reduce((sum, letter) => 26 * sum + letter.charCodeAt(0) - 64, 0)
    if (!tag.endsWith('/>')) columns = Math.max(columns, column)
  }
  return rows * columns
}
