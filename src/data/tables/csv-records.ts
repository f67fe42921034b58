/**
 * Splits text into records. `csv-parse` defines the format, but looks at one byte at a time. So plain lines are split
 * here, several times as fast, and the parser takes over at the first line that is not plain.
 */
import { finished } from 'node:stream/promises'
import { type Options, parse } from 'csv-parse'
import { blockRows } from '../values/table-reader.ts'

/**
 * Maximum size of a row in bytes. Without this limit, a missing closing quote would make the rest of the file one row.
 */
const maxRowBytes = 2 ** 22

/** A character has at most three bytes for each of its code units. */
const maxPlainLength = maxRowBytes / 3

export const dialect = (separator: string): Options => ({
  delimiter: separator,
  record_delimiter: ['\r\n', '\n', '\r'],
  max_record_size: maxRowBytes,
  relax_column_count: true,
  relax_quotes: true,
  // With `ltrim`, a quote may follow a space, and a run of spaces is one separator.
  ltrim: separator !== '\t',
})

export interface CsvRecords {
  /** The cells may still have spaces around them. */
  readonly records: readonly string[][]
  /** Whether each record is known to be one line. */
  readonly arePlain: boolean
}

/**
 * Yields the records in blocks.
 *
 * @param firstLine the first line to read, counted from 1
 */
export async function* csvRecordsOf(
  pieces: AsyncGenerator<string, void, undefined>,
  separator: string,
  firstLine: number,
): AsyncGenerator<CsvRecords, void, undefined> {
  let [rest, line] = ['', firstLine]
  let isPlain = firstLine === 1 && separator !== ' '
  while (isPlain) {
    const { done, value } = await pieces.next()
    if (done) break
    const text = rest + value
    let [start, records] = [0, [] as string[][]]
    for (let end = text.indexOf('\n'); end >= 0; end = text.indexOf('\n', start)) {
      const cells = splitPlainLine(text.slice(start, text[end - 1] === '\r' ? end - 1 : end), separator)
      isPlain = cells !== undefined
      if (cells === undefined) break
      start = end + 1
      line += 1
      if (records.push(cells) < blockRows) continue
      yield { records, arePlain: true }
      records = []
    }
    if (records.length > 0) yield { records, arePlain: true }
    rest = text.slice(start)
    // Lines that end with a lone carriage return would pile up.
    isPlain &&= start > 0 && rest.length <= maxPlainLength
  }

  async function* remainder() {
    // The parser names lines in its errors, so it gets an empty one for each that it has not seen.
    yield '\n'.repeat(line - firstLine) + rest
    yield* pieces
  }
  for await (const records of parseRecords(remainder(), { ...dialect(separator), from_line: line }))
    for (let start = 0; start < records.length; start += blockRows)
      yield { records: records.slice(start, start + blockRows), arePlain: false }
}

/** Returns undefined unless the line is a whole record, in which quotes only enclose whole cells. */
function splitPlainLine(line: string, separator: string): string[] | undefined {
  if (line.length > maxPlainLength || line.includes('\r')) return undefined
  if (!line.includes('"')) return line.split(separator)
  const cells: string[] = []
  for (let start = 0; start <= line.length; ) {
    const isQuoted = line[start] === '"'
    const end = isQuoted ? line.indexOf('"', start + 1) + 1 : endOfCell(line, separator, start)
    const cell = isQuoted ? line.slice(start + 1, end - 1) : line.slice(start, end)
    const isWhole = isQuoted
      ? end > 0 && (end === line.length || line[end] === separator)
      : !cell.includes('"')
    if (!isWhole) return undefined
    cells.push(cell)
    start = end + 1
  }
  return cells
}

function endOfCell(line: string, separator: string, start: number): number {
  const end = line.indexOf(separator, start)
  return end < 0 ? line.length : end
}

/** Yields the records of each piece of text. This saves the promise for each record that a pipe would need. */
async function* parseRecords(
  pieces: AsyncIterable<string>,
  options: Options,
): AsyncGenerator<string[][], void, undefined> {
  const parser = parse(options)
  const records: string[][] = []
  parser.on('data', (record: string[]) => records.push(record))
  const ended = finished(parser)
  // The failure is thrown below, where the promise is awaited.
  ended.catch(() => {})
  try {
    for await (const piece of pieces) {
      await Promise.race([ended, new Promise((resolve) => parser.write(piece, resolve))])
      yield records.splice(0)
      if (parser.destroyed) break
    }
    parser.end()
    await ended
    yield records
  } finally {
    parser.destroy()
  }
}
