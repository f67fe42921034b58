/**
 * A user's file may have one of the names that medoid took before its names had a prefix. medoid knows its own files by
 * their content, and renames any other before it writes under that name.
 *
 * Where the table of state files has an alternative name, medoid takes that instead. If a script saves such a file
 * repeatedly, medoid keeps the newest version. Likewise, the first sweep in an `--out` folder renames an existing
 * `summary.csv` or `loss.svg` to `medoid-kept-*`.
 */

import { constants, readdirSync, readFileSync, renameSync, statSync } from 'node:fs'
import { copyFile } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import type * as z from 'zod'
import { fileFailed } from '../../model/files/model-file.ts'
import { readWeights } from '../../model/files/weight-files.ts'
import { parseCheckedJson } from '../../util/checksums/json-checksum.ts'
import { isPresent, throwIfUnreadable } from './damage/unreadable-file.ts'
import { statePath } from './state-files.ts'

/** One prefix for the whole process: of a file that a script saves in every round, the newest version is kept. */
const keptPrefix = `medoid-kept-${Date.now()}-`

const keptPath = (path: string) => join(dirname(path), `${keptPrefix}${basename(path)}`)
const isFile = (path: string) => isPresent(path) && statSync(path).isFile()

/** Returns the files that this process has kept in the directory. */
export function keptForeignFiles(data: string): string[] {
  return readdirSync(data).flatMap((name) => (name.startsWith(keptPrefix) ? join(data, name) : []))
}

/** Whether `path` is a file that does not fit `schema`. A damaged file cannot be told from a user's. */
export function isForeignJson(path: string, schema: z.ZodType): boolean {
  if (!isFile(path)) return false
  const text = readFileSync(path, 'utf8')
  try {
    return !schema.safeParse(parseCheckedJson(text)).success
  } catch {
    return text !== ''
  }
}

export function keepForeignJson(path: string, schema: z.ZodType): void {
  if (isForeignJson(path, schema)) renameSync(path, keptPath(path))
}

/** The keys that every release has written into the metadata of these files. */
const modelMarks = {
  'model.safetensors': ['swarm', 'step'],
  'checkpoint.safetensors': ['run', 'step'],
  'own.safetensors': ['ownFrom'],
} as const

export async function isForeignModel(data: string, name: keyof typeof modelMarks): Promise<boolean> {
  const path = statePath(data, name)
  if (!isFile(path)) return false
  const metadata = (await readWeights(path, new Set()).catch(throwIfUnreadable(path)))?.metadata ?? {}
  return !modelMarks[name].every((key) => key in metadata)
}

/** @throws MODEL_FILE_FAILED */
export async function keepForeignModel(data: string, name: keyof typeof modelMarks): Promise<void> {
  if (!(await isForeignModel(data, name))) return
  const path = statePath(data, name)
  try {
    renameSync(path, keptPath(path))
  } catch (cause) {
    throw fileFailed(path, cause)
  }
}

/**
 * The content of these files does not show who wrote them. Where no peer has run yet, they are the user's. They also stay
 * in place, because the swarm file may name one.
 */
export async function keepFilesBeforeFirstUse(data: string): Promise<void> {
  if (isPresent(statePath(data, 'format.json')) || isPresent(statePath(data, 'swarm.json'))) return
  for (const name of [
    'first-model.onnx',
    'first-model.bin',
    'trial-model.onnx',
    'data-facts.json',
  ] as const) {
    const path = statePath(data, name)
    if (isFile(path)) await copyFile(path, keptPath(path), constants.COPYFILE_FICLONE)
  }
}
