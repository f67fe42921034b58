/** Reads tables from text files whose values are separated by commas, semicolons, tabs, `|` or spaces. */
import { parse as parseAll } from 'csv-parse/sync'
import { isCodedError } from '../../util/coded-error.ts'
import { dataError, notIsolated, printableReason } from '../errors.ts'
import { type ByteSource, openUnpacked } from '../formats/byte-source.ts'
import { nameMatcher } from '../values/spelling.ts'
import { expectedColumns, type TableFile, type TableOptions } from '../values/table-reader.ts'
import { csvRecordsOf, dialect } from './csv-records.ts'
import { asLatin1, type DecodedText, decodeText } from './decode-text.ts'
import { type GridRow, isNumberCell, isPositionName, maxTitleRows, usualLength } from './find-header.ts'
import { openGrid } from './grid.ts'
import { headerScorer, isHeaderless, noHeaderError } from './stated-header.ts'

/** The first wins a tie. Commas come last, because they also occur in numbers. */
const separators = ['\t', ';', '|', ','] as const

/** The number of rows from which the separator is guessed. */
const sampleRows = 100

/** @throws DATA_UNREADABLE, DATA_WRONG_ENCODING, DATA_TABLE_BAD_HEADER, DATA_TABLE_BAD_ROW, DATA_NOT_ISOLATED */
export async function openCsv(source: ByteSource, options: TableOptions): Promise<TableFile> {
  const { file } = source
  const { isolated = false } = options
  const text = decodeText(source, options)
  let head = ''
  for await (head of text.pieces()) if (head !== '') break
  // Excel reads a first line such as `sep=;`.
  const [, declared] = /^"?sep=([^"\r\n])"?[,;\t]*[\r\n]/i.exec(head) ?? []
  const expected = expectedColumns(options)
  const separator = !isolated
    ? (declared ?? guessSeparator(head, file, expected))
    : isHeaderless(expected)
      ? await firstSeparatorIn(text, file)
      : (declared ?? separatorOfHeader(head, file, expected))
  const rows = () => rowsOf(text, { file, separator, isolated, firstLine: declared === undefined ? 1 : 2 })
  return {
    ...(await openGrid({ file, rows, warnings: [], close: () => source.close() }, options)),
    separator,
  }
}

const mayHaveSpaces = (file: string) => !/\.(?:csv|tsv|tab)(?:\.gz)?$/i.test(file)

/** Returns the separator of the first line that names the expected columns. @throws DATA_NOT_ISOLATED */
function separatorOfHeader(head: string, file: string, expected: readonly string[]): string {
  const scoreOf = headerScorer(expected)
  const candidates = [...separators, ...(mayHaveSpaces(file) ? [' '] : [])]
  for (const line of head.split(/[\r\n]+/, maxTitleRows)) {
    const scores = candidates.map((separator) => scoreOf(sampleOf(line, separator)[0] ?? []))
    const separator = candidates.find((_, i) => scores[i] === Math.max(1, ...scores))
    if (separator !== undefined) return separator
  }
  throw noHeaderError(file, expected)
}

/**
 * Returns the first of the `separators` that occurs anywhere in a table without a header. If one record brings an
 * earlier separator, all other rows have a single cell, and the table is refused.
 */
async function firstSeparatorIn(text: DecodedText, file: string): Promise<string> {
  const found = new Set<string>()
  for await (const piece of text.pieces())
    for (const separator of separators) if (piece.includes(separator)) found.add(separator)
  return separators.find((separator) => found.has(separator)) ?? (mayHaveSpaces(file) ? ' ' : ',')
}

/** Returns the separator that reveals an expected column, or else gives the most rows the same number of cells. */
function guessSeparator(head: string, file: string, expected: readonly string[]): string {
  const findColumn = nameMatcher(expected.filter((name) => !isPositionName(name)))
  const scoreOf = (separator: string) => {
    if (!head.includes(separator)) return 0
    const rows = sampleOf(head, separator)
    const length = usualLength(rows)
    const usual = length > 1 ? rows.filter((row) => row.length === length) : []
    const hasColumn = rows.some((row) => row.length > 1 && row.some((cell) => findColumn(cell) !== undefined))
    return usual.length + (hasColumn ? sampleRows : 0)
  }
  const scores = separators.map(scoreOf)
  const best = Math.max(...scores)
  if (mayHaveSpaces(file) && scoreOf(' ') > best) return ' '
  return (best > 0 && separators[scores.indexOf(best)]) || ','
}

/** Whether a file that may be prose, such as a `.txt` file, has rows with the same number of cells. */
export async function looksLikeTable(file: string): Promise<boolean> {
  if (!/\.txt(?:\.gz)?$/i.test(file)) return true
  const source = await openUnpacked(file)
  const bytes = await source.read(0, Math.min(source.size, 2 ** 16)).finally(() => source.close())
  const head = asLatin1(bytes)
  return [...separators, ' '].some((separator) => {
    const rows = sampleOf(head, separator)
    const length = usualLength(rows)
    const usual = rows.filter((row) => row.length === length)
    // Sentences have commas and spaces too, but seldom a number between them.
    const hasNumbers = 2 * usual.filter((row) => row.some(isNumberCell)).length > usual.length
    const isProse = separator === ' ' && 2 * usual.flat().filter(isNumberCell).length < usual.length * length
    return (
      length > 1 &&
      usual.length > 2 &&
      usual.length >= 0.8 * rows.length &&
      (separator === '\t' || hasNumbers) &&
      !isProse
    )
  })
}

function sampleOf(head: string, separator: string): string[][] {
  try {
    const lenient = { skip_empty_lines: true, skip_records_with_error: true }
    return parseAll(head, { ...dialect(separator), ...lenient, to: sampleRows })
  } catch {
    return []
  }
}

interface Layout {
  readonly file: string
  readonly separator: string
  /** The first line to read, counted from 1. */
  readonly firstLine: number
  /** Whether each row must be one line. Otherwise a stray quote can swallow the rows up to the next one. */
  readonly isolated: boolean
}

async function* rowsOf(
  text: DecodedText,
  { file, separator, firstLine, isolated }: Layout,
): AsyncGenerator<GridRow[], void, undefined> {
  let line = firstLine
  const rowOf = (texts: readonly string[], isPlain: boolean): GridRow => {
    const row = { line, cells: texts.map((cell) => cell.trim() || undefined) }
    const breaks = isPlain ? 0 : linesWithin(texts, line)
    if (isolated && breaks > 0)
      throw notIsolated(
        file,
        `a quote in line ${line} ends in a later line. Close it, remove line breaks from the cells, or save the table as Parquet in place of this file`,
      )
    line += 1 + breaks
    return row
  }
  try {
    for await (const { records, arePlain } of csvRecordsOf(text.pieces(), separator, firstLine))
      yield records.map((texts) => rowOf(texts, arePlain))
  } catch (cause) {
    if (isCodedError(cause)) throw cause
    throw dataError({ code: 'DATA_TABLE_BAD_ROW', file, reason: printableReason(cause) }, { cause })
  }
}

/** Counts the line breaks in quoted cells. Throws if a quote that was never closed has swallowed rows. */
function linesWithin(cells: readonly string[], line: number): number {
  let breaks = 0
  for (const cell of cells) {
    if (!cell.includes('\n') && !cell.includes('\r')) continue
    // The parser keeps the opening quote of a cell whose next quote does not end it.
    if (cell.startsWith('"') && !/^"[^"\r\n]*"/.test(cell))
      throw new Error(`a quote in line ${line} is not closed`)
    breaks += cell.split(/\r\n?|\n/).length - 1
  }
  return breaks
}
