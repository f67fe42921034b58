/** Reads the text of a table, piece by piece. */
import { utf8Decoder } from '../../util/utf8.ts'
import { dataError } from '../errors.ts'
import { type ByteSource, chunksOf } from '../formats/byte-source.ts'
import type { TableOptions } from '../values/table-reader.ts'

export interface DecodedText {
  /** Yields the text in pieces, without a byte order mark. @throws DATA_WRONG_ENCODING */
  pieces(): AsyncGenerator<string, void, undefined>
}

export function decodeText(source: ByteSource, { isLatin1 }: TableOptions): DecodedText {
  // A reader looks at the start of the file several times before it reads the rows.
  let head: Promise<Uint8Array> | undefined
  const read: ByteSource['read'] = (position, length) => {
    if (position > 0) return source.read(position, length)
    head ??= source.read(position, length)
    return head
  }
  return {
    async *pieces() {
      const decode = isLatin1 ? asLatin1 : strictDecoder(source.file)
      for await (const chunk of chunksOf({ size: source.size, read })) yield decode(chunk, false)
      yield decode(new Uint8Array(), true)
    },
  }
}

function strictDecoder(file: string): (piece: Uint8Array, isLast: boolean) => string {
  const decode = utf8Decoder()
  return (piece, isLast) => {
    try {
      return decode(piece, isLast)
    } catch (cause) {
      throw dataError({ code: 'DATA_WRONG_ENCODING', file }, { cause })
    }
  }
}

/** Gives the right separators, digits and plain letters in UTF-8, UTF-16 and the code pages, but no other characters. */
export const asLatin1 = (bytes: Uint8Array): string =>
  Buffer.from(bytes).toString('latin1').replaceAll('\0', '')
