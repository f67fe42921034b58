/** Reads CSV files as reading 1 does, for the swarms and models that have it (reading.ts). */
import { Readable } from 'node:stream'
import { parse } from 'csv-parse'
import { dataError, printableReason } from '../errors.ts'
import { type ByteSource, chunksOf, sliceSource } from '../formats/byte-source.ts'
import { blockRows, type Cell, firstCellOf, numberOf, type TableReader } from '../values/table-reader.ts'

/**
 * Maximum size of a row in bytes. Without this limit, a missing closing quote would make the rest of the file one row.
 */
const maxRowBytes = 2 ** 22

const separators = [',', ';', '\t', '|'] as const

/**
 * Opens a CSV table. The first row counts as the header unless it contains a number. Without a header, the columns are
 * named 1, 2, 3 and so on. In a file separated by semicolons, `1,5` means 1.5.
 *
 * @throws DATA_UNREADABLE, DATA_TABLE_BAD_HEADER, DATA_TABLE_BAD_ROW
 */
export async function openFirstCsv(source: ByteSource): Promise<TableReader> {
  const separator = await separatorOf(source)
  const first = await firstRow(source, separator)
  if (first === undefined)
    throw dataError({ code: 'DATA_TABLE_BAD_HEADER', file: source.file, reason: 'the file is empty' })
  const isHeader = !first.some((value) => numberOf(value.trim()) !== undefined)
  const columns = first.map((value, i) => (isHeader && value.trim()) || `${i + 1}`)
  const read = separator === ';' ? decimalCommaCell : firstCellOf
  return {
    file: source.file,
    columns,
    async *blocks(wanted) {
      const places = wanted.map((column) => columns.indexOf(column))
      let block: Cell[][] = []
      for await (const row of rowsOf(source, { separator, from: isHeader ? 2 : 1 })) {
        block.push(places.map((place) => read(row[place] ?? '')))
        if (block.length < blockRows) continue
        yield block
        block = []
      }
      if (block.length > 0) yield block
    },
    close: () => source.close(),
  }
}

function decimalCommaCell(text: string): string | undefined {
  const cell = firstCellOf(text)
  return cell !== undefined && /^[+-]?\d*,\d+$/.test(cell) ? cell.replace(',', '.') : cell
}

/** Returns the separator that occurs most often in the first row. */
async function separatorOf(source: ByteSource): Promise<string> {
  const head = new TextDecoder().decode(await source.read(0, Math.min(source.size, 65_536)))
  const [line = ''] = head.replaceAll(/"[^"]*"/g, '').split(/\r?\n/, 1)
  const countOf = (separator: string) => line.split(separator).length
  return separators.reduce((best, separator) => (countOf(separator) > countOf(best) ? separator : best))
}

async function firstRow(source: ByteSource, separator: string): Promise<string[] | undefined> {
  const head = sliceSource(source, 0, Math.min(source.size, maxRowBytes))
  for await (const row of rowsOf(head, { separator, from: 1, to: 1 })) return row
  return undefined
}

interface Range {
  readonly separator: string
  /** The first row to read, counted from 1. */
  readonly from: number
  readonly to?: number
}

async function* rowsOf(source: ByteSource, { separator, from, to }: Range): AsyncGenerator<string[]> {
  const parser = parse({
    bom: true,
    delimiter: separator,
    from,
    ...(to && { to }),
    max_record_size: maxRowBytes,
    skip_empty_lines: true,
  })
  const input = Readable.from(chunksOf(source))
  input.on('error', (error) => parser.destroy(error))
  try {
    for await (const row of input.pipe(parser)) yield row as string[]
  } catch (cause) {
    throw dataError(
      { code: 'DATA_TABLE_BAD_ROW', file: source.file, reason: printableReason(cause) },
      { cause },
    )
  } finally {
    input.destroy()
  }
}
