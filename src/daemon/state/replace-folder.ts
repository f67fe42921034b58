/** Replaces medoid's files in a folder all at once, and keeps the files that the user has put there. */
import { readdir, rename, rm, rmdir } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { calibrationName } from '../../model/calibration.ts'
import { isPresent } from './damage/unreadable-file.ts'
import { makeWorkFolder } from './state-directory.ts'

const replacedPath = (path: string) => join(dirname(path), `.replaced-${basename(path)}`)

/** @param write fills an empty folder */
export async function replaceFolder(path: string, write: (folder: string) => Promise<void>): Promise<void> {
  await using fresh = await makeWorkFolder(dirname(path))
  await write(fresh.path)
  try {
    if (isPresent(path)) await rename(path, replacedPath(path))
    await rename(fresh.path, path)
  } finally {
    await settleFolder(path)
  }
}

/** Completes or undoes a replacement, which a crash may have interrupted. */
export async function settleFolder(path: string): Promise<void> {
  const old = replacedPath(path)
  if (!isPresent(old)) return
  if (!isPresent(path)) return rename(old, path)
  for (const name of await readdir(old)) {
    // A calibration must not outlive its model.
    const isOutdated = isPresent(join(path, name)) || name === calibrationName
    await (isOutdated ? rm(join(old, name)) : rename(join(old, name), join(path, name)))
  }
  await rmdir(old)
}
