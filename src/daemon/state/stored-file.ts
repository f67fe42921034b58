/** Reads and writes the small files of a state directory. */
import { readFile } from 'node:fs/promises'
import type * as z from 'zod'
import { writeFileAtomic } from '../../util/write-file.ts'
import { type StateFileName, statePath } from './state-files.ts'

/** Returns undefined if the file does not exist. Every other failure is an error. */
export async function readIfExists(path: string): Promise<string | undefined> {
  return readFile(path, 'utf8').catch((error) => {
    if (error.code === 'ENOENT' || error.code === 'ENOTDIR') return undefined
    throw error
  })
}

/** Returns undefined if `text` is not JSON. */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}

export interface JsonFile<T> {
  /** Returns undefined if the file is missing or damaged. */
  read(): Promise<T | undefined>
  /** Writes the value as it is now, atomically, and after all earlier writes through this object. */
  write(value: T): Promise<void>
}

/** A file of the state directory `data` that only its owner may read. */
export function jsonFile<T>(
  data: string,
  name: StateFileName,
  schema: z.ZodType<T>,
  { indent = 0 } = {},
): JsonFile<T> {
  const path = statePath(data, name)
  let written = Promise.resolve()
  return {
    read: async () => schema.safeParse(parseJson((await readIfExists(path)) ?? '')).data,
    write(value) {
      const text = JSON.stringify(value, undefined, indent)
      const write = () => writeFileAtomic(path, text, { mode: 0o600 })
      written = written.then(write, write)
      return written
    },
  }
}
