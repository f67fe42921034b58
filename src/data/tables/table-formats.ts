/**
 * The file formats of tables. File name patterns, messages and the choice of a reader all come from this list. The help
 * texts use it too, so this file must not import anything that is slow to load.
 */
import type { ByteSource } from '../formats/byte-source.ts'
import { isFirstReading, type Reading } from '../reading.ts'
import type { TableFile, TableOptions } from '../values/table-reader.ts'

export interface TableFormat {
  readonly name: string
  /** The file extensions, in lower case and without the dot. Error messages mention only the first one. */
  readonly extensions: readonly [string, ...string[]]
  /** The text with which every file of this format begins, if there is one. */
  readonly magic?: string
  /** Imports the parser only when it is called, because parsers take megabytes of memory. */
  open(source: ByteSource, options: TableOptions): Promise<TableFile>
}

const csv: TableFormat = {
  name: 'CSV',
  extensions: ['csv'],
  open: async (source, options) =>
    isFirstReading(options)
      ? (await import('./first-csv.ts')).openFirstCsv(source)
      : (await import('./csv.ts')).openCsv(source, options),
}

// To add a data format:
// 1. For a table, write a `TableReader` in this folder that yields the cells as trimmed strings, and add a row here.
// 2. For any other format, write a reader that returns a `Dataset`, without reading the whole file. Open it in
//    open-data.ts, and name it in the help of `medoid data`. Add its extension to a pattern in parts/find-files.ts,
//    because other files are never opened.
// 3. Name it in docs/guides/data.md.
// 4. Test it with a small file that another program wrote. Put the file into test/fixtures/data, and the command that
//    made it into make.py there.
// 5. The reader must refuse every damaged file with a coded error. test/scenarios/fuzz/targets/data.ts calls all
//    readers of tables; append any other reader to its list. Add a valid file to test/fixtures/fuzz-corpus/data.txt
//    as one line of base64. Its first byte is the reader's position in that list, which is 1 for tables. Then run
//    `npm run fuzz -- data`.
// Check: npm run test:unit -- test/unit/data/ fuzz/ docs.test
export const tableFormats: readonly TableFormat[] = [
  csv,
  { name: 'TSV', extensions: ['tsv', 'tab'], open: csv.open },
  {
    name: 'Parquet',
    extensions: ['parquet', 'pq'],
    magic: 'PAR1',
    open: async (source, options) => (await import('./parquet.ts')).openParquet(source, options),
  },
  {
    name: 'Excel',
    extensions: ['xlsx', 'xlsm'],
    open: async (source, options) => (await import('./workbook.ts')).openWorkbook(source, options),
  },
  {
    name: 'JSON Lines',
    extensions: ['jsonl', 'ndjson'],
    open: async (source, options) => (await import('./json-lines.ts')).openJsonLines(source, options),
  },
]

/** Matches the file names of tables, compressed or not. */
export const tablePattern = patternOf(tableFormats.flatMap(({ extensions }) => extensions))

/** Matches files that may be tables or something else. They are read only where no file matches `tablePattern`. */
export const plainTablePattern = patternOf(['data', 'dat', 'txt', 'test'])

const firstTablePattern = patternOf(['csv', 'tsv', 'tab', 'parquet', 'pq'])

export const tablePatternOf = (reading: Reading): RegExp =>
  isFirstReading(reading) ? firstTablePattern : tablePattern

const usualExtensions = tableFormats.map(({ extensions }) => `.${extensions[0]}`)

/** The advice for a directory without tables. */
export const missingTableRemedy = `put a ${usualExtensions.slice(0, -1).join(', ')} or ${usualExtensions.at(-1)} file there`

/** The number of bytes that `chooseTableFormat` needs from the start of a file. */
export const tableHeadBytes = Math.max(...tableFormats.map(({ magic = '' }) => magic.length))

/**
 * Returns the format of a file. Formats with a fixed opening text, such as Parquet, are recognised from the file's
 * first bytes (`head`). Other formats are recognised by the extension. A file that matches no format counts as CSV.
 */
export function chooseTableFormat(file: string, head: Uint8Array): TableFormat {
  const start = String.fromCharCode(...head.subarray(0, tableHeadBytes))
  return (
    tableFormats.find(({ magic }) => magic !== undefined && start.startsWith(magic)) ??
    tableFormats.find(({ magic, extensions }) => magic === undefined && patternOf(extensions).test(file)) ??
    csv
  )
}

function patternOf(extensions: readonly string[]): RegExp {
  return new RegExp(`\\.(?:${extensions.join('|')})(?:\\.gz)?$`, 'i')
}
