/** Finds the character encoding of a text file, and decodes the file. */
import { isUtf8 } from 'node:buffer'
import { dataError, notIsolated } from '../errors.ts'
import { inQuotes } from '../findings.ts'
import { type ByteSource, chunksOf } from '../formats/byte-source.ts'
import type { TableOptions } from '../values/table-reader.ts'

export interface DecodedText {
  /** Yields the text in pieces, without a byte order mark. */
  pieces(): AsyncGenerator<string, void, undefined>
  /** Says which encoding was assumed, if the file did not show it. */
  readonly warning?: string
}

/** The encoding of Excel's plain CSV in Western Europe and the Americas. */
const western = 'windows-1252'

/**
 * Recognises UTF-8 and UTF-16. Another file has the encoding `charset`, or else Windows-1252. With `isolated`, each
 * line shows whether it is in UTF-8. UTF-16 is then refused, because a line in another encoding runs into the next.
 *
 * @throws DATA_NOT_ISOLATED
 * @throws DATA_UNKNOWN_CHARSET if the file does not look like Windows-1252, and `charset` is not given
 */
export async function decodeText(
  source: ByteSource,
  { charset, isolated }: TableOptions,
): Promise<DecodedText> {
  const wide = utf16Of(await source.read(0, Math.min(source.size, 1024)))
  if (isolated && (wide !== undefined || (await hasZeroByte(source))))
    throw notIsolated(source.file, 'all or part of it is in UTF-16, or is not text. Save it as UTF-8')
  if (wide !== undefined) return { pieces: () => decode(source, wide) }
  const foreign = await firstForeignLines(source)
  if (foreign === undefined) return { pieces: () => decode(source, 'utf-8') }
  // A file that was put together from several may have lines in UTF-8 too.
  async function* byLine() {
    let isFirst = true
    for await (const lines of wholeLines(source)) {
      const text = decodeLines(lines, charset ?? western, false)
      yield isFirst && isolated ? text.replace(/^\ufeff/, '') : text
      isFirst = false
    }
  }
  if (charset !== undefined) return { pieces: isolated ? byLine : () => decode(source, charset) }
  const text = decodeLines(foreign.subarray(0, 2 ** 20), western, true)
  if (!looksWestern(text)) throw dataError({ code: 'DATA_UNKNOWN_CHARSET', file: source.file })
  const [example = ''] = /\p{L}{0,20}\P{ASCII}\p{L}{0,20}/u.exec(text) ?? []
  return {
    pieces: byLine,
    warning: `${source.file} is not UTF-8, and is read as Windows-1252. If ${inQuotes(example)} is misspelled, save the file as UTF-8, or name its encoding in data.charset.`,
  }
}

/** Western words have a few accents among ASCII letters. Cyrillic, Greek or Japanese words have only such bytes. */
function looksWestern(text: string): boolean {
  const lengthOf = (pattern: RegExp) => text.match(pattern)?.join('').length ?? 0
  const foreign = lengthOf(/\P{ASCII}{3,}|(?<![A-Za-z])\P{ASCII}{2}(?![A-Za-z])/gu)
  // Windows-1252 has no character for five bytes, which become control characters.
  return !/[\x80-\x9f]/.test(text) && 2 * foreign <= lengthOf(/\P{ASCII}/gu)
}

/** Recognises UTF-16 by its byte order mark, or by the zero bytes of its ASCII characters. */
export function utf16Of(head: Uint8Array): 'utf-16le' | 'utf-16be' | undefined {
  const areZeros = (parity: number) =>
    4 * head.filter((byte, i) => byte === 0 && i % 2 === parity).length > head.length
  if ((head[0] === 0xff && head[1] === 0xfe) || areZeros(1)) return 'utf-16le'
  return (head[0] === 0xfe && head[1] === 0xff) || areZeros(0) ? 'utf-16be' : undefined
}

async function* decode(source: ByteSource, encoding: string): AsyncGenerator<string, void, undefined> {
  const decoder = new TextDecoder(encoding)
  for await (const chunk of chunksOf(source)) yield decoder.decode(chunk, { stream: true })
  yield decoder.decode()
}

/** Decodes each line that is not UTF-8 with `charset`. */
function decodeLines(bytes: Buffer, charset: string, skipsUtf8: boolean): string {
  const decoder = new TextDecoder(charset)
  return bytes.toString('latin1').replaceAll(/[^\r\n]+/g, (text) => {
    const line = Buffer.from(text, 'latin1')
    // Without `stream`, some versions of Node.js decode Windows-1252 as Latin-1, which has no €.
    if (!isUtf8(line)) return decoder.decode(line, { stream: true }) + decoder.decode()
    return skipsUtf8 ? '' : line.toString()
  })
}

/** No reader accepts a line of more bytes. */
const maxLineBytes = 2 ** 24

/** Yields the bytes in pieces that end with a line. A line beyond the limit is cut. */
async function* wholeLines(source: ByteSource): AsyncGenerator<Buffer, void, undefined> {
  let rest: Uint8Array = new Uint8Array()
  for await (const chunk of chunksOf(source)) {
    const bytes = Buffer.concat([rest, chunk])
    const cut = bytes.length > maxLineBytes ? bytes.length : 0
    const end = Math.max(bytes.lastIndexOf(10), bytes.lastIndexOf(13)) + 1 || cut
    yield bytes.subarray(0, end)
    rest = bytes.subarray(end)
  }
  yield Buffer.from(rest)
}

async function hasZeroByte(source: ByteSource): Promise<boolean> {
  for await (const chunk of chunksOf(source)) if (chunk.includes(0)) return true
  return false
}

async function firstForeignLines(source: ByteSource): Promise<Buffer | undefined> {
  for await (const lines of wholeLines(source)) if (!isUtf8(lines)) return lines
  return undefined
}
