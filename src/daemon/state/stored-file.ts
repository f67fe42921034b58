/** Reads and writes the small files of a state directory. */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import type * as z from 'zod'
import { parseCheckedJson, withChecksum } from '../../util/checksums/json-checksum.ts'
import { unlessAbsent, writeFileAtomic } from '../../util/write-file.ts'
import { hasChecksumField } from './damage/json-openings.ts'
import { isPresent } from './damage/unreadable-file.ts'
import { isForeignJson, keepForeignJson } from './foreign-files.ts'
import { type StateFileName, stateFiles, statePath } from './state-files.ts'

/** Returns undefined if the file does not exist. Every other failure is an error. */
export async function readIfExists(path: string): Promise<string | undefined> {
  return readFile(path, 'utf8').catch(unlessAbsent)
}

/** Returns undefined if `text` is not JSON, or has a wrong checksum. */
export function parseJson(text: string): unknown {
  try {
    return parseCheckedJson(text)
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

/**
 * A file of the state directory `data` that only its owner may read. If a user's file has the name, medoid uses the spare
 * name from the table. Without a spare name, it renames the user's file.
 */
export function jsonFile<T>(
  data: string,
  name: StateFileName,
  schema: z.ZodType<T>,
  { indent = 0 } = {},
): JsonFile<T> {
  const [usual, spare] = [statePath(data, name), join(data, `medoid-${name}`)]
  const hasSpare = Object.hasOwn(stateFiles, `medoid-${name}`)
  const choosePath = () => (hasSpare && (isPresent(spare) || isForeignJson(usual, schema)) ? spare : usual)
  let written = Promise.resolve()
  return {
    read: async () => schema.safeParse(parseJson((await readIfExists(choosePath())) ?? '')).data,
    write(value) {
      const json = JSON.stringify(value, undefined, indent)
      const text = hasChecksumField(name) ? withChecksum(json) : json
      const write = () => {
        const path = choosePath()
        keepForeignJson(path, schema)
        return writeFileAtomic(path, text, { mode: 0o600 })
      }
      written = written.then(write, write)
      return written
    },
  }
}
