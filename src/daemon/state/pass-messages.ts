/** What the main thread and the thread of the passes send each other. */
import type { FilePlace } from '../../util/open-file.ts'

/** Copies plain data, and replaces each object for which `replace` returns something. Typed arrays are not copied. */
export function replaceObjects(value: unknown, replace: (value: object) => unknown): unknown {
  if (typeof value !== 'object' || value === null) return value
  const replaced = replace(value)
  if (replaced !== undefined || ArrayBuffer.isView(value)) return replaced ?? value
  if (Array.isArray(value)) return value.map((part) => replaceObjects(part, replace))
  return Object.fromEntries(Object.entries(value).map(([key, part]) => [key, replaceObjects(part, replace)]))
}

/** A file, as it is sent to the thread of the passes. */
export interface FileReference extends FilePlace {
  readonly byteLength: number
}

/** `collect` makes the thread drop its references to shared memory that it has used. */
export type PassRequest = { readonly name: string; readonly input: unknown } | 'collect'

export type PassReply = { readonly output: unknown } | { readonly failure: string }
