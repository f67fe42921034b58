/** Reads and writes a scratch file by its descriptor, which all threads of the process share. */
import { readSync, writeSync } from 'node:fs'

const maxBytesAtOnce = 2 ** 30

export function readScratch(descriptor: number, offset: number, into: Uint8Array): void {
  for (let done = 0; done < into.length; ) {
    const count = readSync(
      descriptor,
      into,
      done,
      Math.min(into.length - done, maxBytesAtOnce),
      offset + done,
    )
    if (count === 0) throw new Error(`a file ends at byte ${offset + done}`)
    done += count
  }
}

export function writeScratch(descriptor: number, offset: number, piece: Uint8Array): void {
  for (let done = 0; done < piece.length; )
    done += writeSync(descriptor, piece, done, Math.min(piece.length - done, maxBytesAtOnce), offset + done)
}

/** Copies plain data, and replaces each object for which `replace` returns something. Typed arrays are not copied. */
export function replaceObjects(value: unknown, replace: (value: object) => unknown): unknown {
  if (typeof value !== 'object' || value === null) return value
  const replaced = replace(value)
  if (replaced !== undefined || ArrayBuffer.isView(value)) return replaced ?? value
  if (Array.isArray(value)) return value.map((part) => replaceObjects(part, replace))
  return Object.fromEntries(Object.entries(value).map(([key, part]) => [key, replaceObjects(part, replace)]))
}

/** A file, as it is sent to the thread of the passes. */
export interface FileReference {
  readonly descriptor: number
  readonly byteLength: number
}

/** `collect` makes the thread drop its references to shared memory that it has used. */
export type PassRequest = { readonly name: string; readonly input: unknown } | 'collect'

export type PassReply = { readonly output: unknown } | { readonly failure: string }
