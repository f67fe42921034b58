/**
 * A script that saves within its loop does so outside the swarm too, and medoid cannot prevent that. So it first copies the
 * recent files of the working directory, and keeps the copies of those that are overwritten or removed.
 *
 * It puts none back: another program or the user may have made the change.
 */
import { createHash } from 'node:crypto'
import { constants, createReadStream, existsSync } from 'node:fs'
import { copyFile, mkdir, opendir, rm, stat } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { keyPath, writingDirectory } from '../../daemon/state/state-directory.ts'
import { rowOf } from '../../daemon/state/state-files.ts'
import { modelError } from '../../model/errors.ts'
import { makeTemporaryDirectory } from '../../util/temporary-directory.ts'

/** The working directory may hold a data set of any size. */
const maxEntries = 20_000
const maxBytes = 2 ** 30

const toolNames = /^(?:\..*|node_modules|__pycache__|site-packages)$/

interface KeptFiles extends AsyncDisposable {
  /** Returns the files that have been overwritten or removed. */
  findLost(): Promise<string[]>
}

/** Copies the files of `folder` that are newer than the member's key in `data`. Dispose of it after the script's run. */
export async function keepScriptFiles(
  folder: string,
  data: string,
  warn: (text: string) => void,
): Promise<KeptFiles | undefined> {
  const key = await stat(keyPath(data)).catch(() => undefined)
  const files = key === undefined ? [] : await recentFiles(folder, key.mtimeMs)
  if (files.length === 0) return undefined
  const copies = await writingDirectory(data, () => makeTemporaryDirectory('overwritten-', data))
  const copied: string[] = []
  for (const name of files) {
    try {
      await mkdir(dirname(join(copies.path, name)), { recursive: true })
      await copyFile(join(folder, name), join(copies.path, name), constants.COPYFILE_FICLONE)
      copied.push(name)
    } catch {
      // The file is unreadable or gone, or the disk is full.
    }
  }
  const findLost = async () => {
    const lost: string[] = []
    for (const name of copied)
      if (!(await beginsWith(join(folder, name), join(copies.path, name)))) lost.push(name)
    return lost
  }
  return {
    findLost,
    async [Symbol.asyncDispose]() {
      const lost = await findLost()
      for (const name of copied) if (!lost.includes(name)) await rm(join(copies.path, name))
      if (lost.length === 0) await copies.remove()
      else warn(modelError({ code: 'MODEL_TRAINER_OVERWROTE', files: lost, copies: copies.path }).message)
    },
  }
}

/** Searches breadth first, without medoid's own files and links. Returns the newest files that fit into `maxBytes`. */
async function recentFiles(root: string, sinceMs: number): Promise<string[]> {
  const found: { name: string; size: number; mtimeMs: number }[] = []
  const folders = ['.']
  const isStateDirectory = existsSync(keyPath(root))
  let entries = 0
  for (const folder of folders) {
    for await (const entry of await opendir(join(root, folder)).catch(() => [])) {
      if (++entries > maxEntries) break
      const name = join(folder, entry.name)
      if (toolNames.test(entry.name) || (isStateDirectory && rowOf(root, name))) continue
      if (entry.isDirectory() && !existsSync(keyPath(join(root, name)))) folders.push(name)
      const file = entry.isFile() ? await stat(join(root, name)).catch(() => undefined) : undefined
      if (file?.size && file.mtimeMs >= sinceMs) found.push({ name, size: file.size, mtimeMs: file.mtimeMs })
    }
  }
  let room = maxBytes
  return found
    .sort((a, b) => b.mtimeMs - a.mtimeMs)
    .flatMap(({ name, size }) => {
      if (size > room) return []
      room -= size
      return name
    })
}

/** A log that has only grown has lost nothing. */
async function beginsWith(path: string, copy: string): Promise<boolean> {
  const { size } = await stat(copy)
  const digestOf = async (file: string) => {
    const hash = createHash('sha256')
    for await (const chunk of createReadStream(file, { end: size - 1 })) hash.update(chunk)
    return hash.digest('hex')
  }
  return size === 0 || (await digestOf(path).catch(() => 'gone')) === (await digestOf(copy))
}
