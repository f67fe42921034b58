/** Reads JSON Lines: one object in each line, whose keys are the columns. */

import { dataError, printableReason } from '../errors.ts'
import type { ByteSource } from '../formats/byte-source.ts'
import { blockRows, type Cell, type TableFile, type TableOptions } from '../values/table-reader.ts'
import { type DecodedText, decodeText } from './decode-text.ts'

/** Maximum length of a line in characters. A file without line breaks would otherwise be held in memory. */
const maxLineLength = 2 ** 22
/** Maximum number of different keys. Objects whose keys are ids would otherwise make each row as long as the file. */
const maxKeys = 100_000

/** @throws DATA_UNREADABLE, DATA_WRONG_ENCODING, DATA_TABLE_BAD_HEADER, DATA_TABLE_BAD_ROW */
export async function openJsonLines(source: ByteSource, options: TableOptions): Promise<TableFile> {
  const { file } = source
  const text = decodeText(source, options)
  const keys = new Set<string>()
  for await (const record of recordsOf(text, file)) {
    for (const key of record.keys()) keys.add(key)
    if (keys.size > maxKeys)
      throw dataError({ code: 'DATA_TABLE_BAD_HEADER', file, reason: `there are over ${maxKeys} keys` })
  }
  if (keys.size === 0) throw dataError({ code: 'DATA_TABLE_BAD_HEADER', file, reason: 'the file is empty' })
  return {
    file,
    columns: [...keys],
    async *blocks(columns) {
      let block: Cell[][] = []
      for await (const record of recordsOf(text, file)) {
        block.push(columns.map((column) => record.get(column)))
        if (block.length < blockRows) continue
        yield block
        block = []
      }
      if (block.length > 0) yield block
    },
    close: () => source.close(),
  }
}

async function* recordsOf(
  text: DecodedText,
  file: string,
): AsyncGenerator<Map<string, Cell>, void, undefined> {
  let number = 0
  for await (const line of linesOf(text)) {
    number += 1
    if (line.trim() === '') continue
    let record: Map<string, Cell>
    try {
      if (line.length > maxLineLength) throw new Error(`it has over ${maxLineLength} characters`)
      // Python writes NaN and Infinity, which JSON does not have.
      const json = /NaN|Infinity/.test(line)
        ? line.replaceAll(/("(?:[^"\\]|\\.)*"?)|NaN|-?Infinity/g, (_, text = 'null') => text)
        : line
      const value: unknown = JSON.parse(json.trim())
      if (typeof value !== 'object' || value === null || Array.isArray(value))
        throw new Error('it is not an object')
      record = new Map(Object.entries(value).map(([key, part]) => [key, jsonCell(part)]))
    } catch (cause) {
      const reason = `line ${number} must be one JSON object (${printableReason(cause)})`
      throw dataError({ code: 'DATA_TABLE_BAD_ROW', file, reason }, { cause })
    }
    yield record
  }
}

async function* linesOf(text: DecodedText): AsyncGenerator<string, void, undefined> {
  let rest = ''
  for await (const piece of text.pieces()) {
    const lines = (rest + piece).split(/\r\n|\n|\r(?!$)/)
    rest = lines.pop() ?? ''
    yield* lines
    if (rest.length > maxLineLength) break
  }
  yield rest
}

function jsonCell(value: unknown): Cell {
  if (typeof value === 'number') return Number.isFinite(value) ? value : undefined
  if (typeof value === 'string') return value.trim() || undefined
  return value === null ? undefined : JSON.stringify(value)
}
