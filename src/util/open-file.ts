/** Reads and writes an open file by its descriptor, which all threads of the process share. */
import { read, readSync, write, writeSync } from 'node:fs'
import { promisify } from 'node:util'

const maxBytesAtOnce = 2 ** 30
const [readInPool, writeInPool] = [promisify(read), promisify(write)]

export function readAt(descriptor: number, offset: number, into: Uint8Array): void {
  for (let done = 0; done < into.length; ) {
    const length = Math.min(into.length - done, maxBytesAtOnce)
    const count = readSync(descriptor, into, done, length, offset + done)
    if (count === 0) throw new Error(`a file ends at byte ${offset + done}`)
    done += count
  }
}

export function writeAt(descriptor: number, offset: number, piece: Uint8Array): void {
  for (let done = 0; done < piece.length; )
    done += writeSync(descriptor, piece, done, Math.min(piece.length - done, maxBytesAtOnce), offset + done)
}

/** Like `readAt`, in the thread pool. */
export async function readAtLater(descriptor: number, offset: number, into: Uint8Array): Promise<void> {
  for (let done = 0; done < into.length; ) {
    const length = Math.min(into.length - done, maxBytesAtOnce)
    const { bytesRead } = await readInPool(descriptor, into, done, length, offset + done)
    if (bytesRead === 0) throw new Error(`a file ends at byte ${offset + done}`)
    done += bytesRead
  }
}

/** Like `writeAt`, in the thread pool. */
export async function writeAtLater(descriptor: number, offset: number, piece: Uint8Array): Promise<void> {
  for (let done = 0; done < piece.length; ) {
    const length = Math.min(piece.length - done, maxBytesAtOnce)
    done += (await writeInPool(descriptor, piece, done, length, offset + done)).bytesWritten
  }
}

/** Where some bytes lie in an open file. This is plain data, so it can be sent to another thread. */
export interface FilePlace {
  readonly descriptor: number
  /** The bytes `start` to `end - 1` lie at the offset `at` of the file. */
  readonly parts: readonly { readonly start: number; readonly end: number; readonly at: number }[]
}

/** Fills `into` with the bytes of `place` from `offset` on. */
export function readPlace({ descriptor, parts }: FilePlace, offset: number, into: Uint8Array): void {
  const length = parts.at(-1)?.end ?? 0
  if (offset + into.length > length) throw new Error(`a file ends at byte ${length}`)
  for (const { start, end, at } of parts) {
    const [from, to] = [Math.max(start, offset), Math.min(end, offset + into.length)]
    if (from < to) readAt(descriptor, at + from - start, into.subarray(from - offset, to - offset))
  }
}
