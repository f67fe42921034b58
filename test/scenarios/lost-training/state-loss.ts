/** Loses and restores the files of a state directory. */
import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { filesUnder, readBytes } from '../operator/files.ts'

/** The contents of files, by their relative paths. */
export type Backup = ReadonlyMap<string, Buffer>

/** Copies one file after another, as a backup program does while the daemon runs. */
export function backUp(directory: string): Backup {
  const backup = new Map<string, Buffer>()
  for (const path of filesUnder(directory)) {
    const bytes = readBytes(join(directory, path))
    if (bytes !== undefined) backup.set(path, bytes)
  }
  return backup
}

/** Leaves only the key and the files of `backup` in the directory of a stopped daemon. */
export function replaceState(directory: string, backup: Backup): void {
  for (const name of readdirSync(directory))
    if (!['identity.key', 'medoid-key.txt'].includes(name)) rmSync(join(directory, name), { recursive: true })
  for (const [path, bytes] of backup) {
    mkdirSync(dirname(join(directory, path)), { recursive: true })
    writeFileSync(join(directory, path), bytes)
  }
}
