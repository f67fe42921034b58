/** Feeds large contents to a checksum, without blocking the event loop and without holding a whole file. */
import type { FileHandle } from 'node:fs/promises'
import { crc32 } from 'node:zlib'
import { withPauses } from '../block-pass.ts'

const pieceBytes = 2 ** 20

export function forEachPiece(parts: Iterable<Uint8Array>, use: (piece: Uint8Array) => void): Promise<void> {
  function* pieces() {
    for (const part of parts)
      for (let from = 0; from < part.length; from += pieceBytes) {
        use(part.subarray(from, from + pieceBytes))
        yield
      }
  }
  return withPauses(pieces())
}

/** Yields the file from `start` on. A piece is valid until the next one is requested. */
export async function* readPieces(file: FileHandle, start: number): AsyncGenerator<Uint8Array> {
  const { size } = await file.stat()
  const buffer = new Uint8Array(Math.min(size, pieceBytes))
  for (let at = start; at < size; ) {
    const { bytesRead } = await file.read(buffer, 0, buffer.length, at)
    if (bytesRead === 0) return
    yield buffer.subarray(0, bytesRead)
    at += bytesRead
  }
}

/** @param before the CRC-32 of the bytes that precede `parts` */
export async function crcOfParts(parts: Iterable<Uint8Array>, before = 0): Promise<number> {
  let crc = before
  await forEachPiece(parts, (piece) => {
    crc = crc32(piece, crc)
  })
  return crc
}

export async function crcOfFile(file: FileHandle, start = 0, before = 0): Promise<number> {
  let crc = before
  for await (const piece of readPieces(file, start)) crc = crc32(piece, crc)
  return crc
}
