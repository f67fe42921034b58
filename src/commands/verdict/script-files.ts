/**
 * A script that saves within its loop does so outside the swarm too, and medoid cannot prevent that. So it first copies the
 * recent files of the working directory, and keeps the copies of those that are overwritten or removed.
 *
 * It puts none back: another program or the user may have made the change.
 */
import { createHash } from 'node:crypto'
import { constants, createReadStream, existsSync, globSync, statSync } from 'node:fs'
import { copyFile, mkdir, opendir, rm, stat } from 'node:fs/promises'
import { dirname, join, resolve } from 'node:path'
import { keyPath, modelPath, writingDirectory } from '../../daemon/state/state-directory.ts'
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

/**
 * Copies the files of `folder` that are newer than a member's key. Dispose of it after the script's run.
 *
 * @param given the member's state directory. Without a key there, it is the one with the oldest model in `folder`
 */
export async function keepScriptFiles(
  folder: string,
  given: string,
  warn: (text: string) => void,
): Promise<KeptFiles | undefined> {
  const trained = () => oldestFirst(folder, modelPath('{*,.medoid/*}')).map(dirname)
  const hasKey = (data: string) => existsSync(keyPath(data))
  const data = hasKey(given) ? given : trained().find(hasKey)
  if (data === undefined) return undefined
  const files = await recentFiles(folder, modifiedAt(keyPath(data)))
  if (files.length === 0) return undefined
  const making = writingDirectory(data, () => makeTemporaryDirectory('overwritten-', data))
  // A directory that the user has not named may be another user's.
  const copies = await (data === given ? making : making.catch(() => undefined))
  if (copies === undefined) return undefined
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
      else {
        // After a run that was killed, the swarm's version is in that run's folder.
        const all = oldestFirst(data, 'overwritten-*').join(', ')
        warn(modelError({ code: 'MODEL_TRAINER_OVERWROTE', files: lost, copies: all }).message)
      }
    },
  }
}

const modifiedAt = (path: string) => statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0

const oldestFirst = (folder: string, pattern: string) =>
  globSync(pattern, { cwd: folder })
    .map((name) => resolve(folder, name))
    .sort((a, b) => modifiedAt(a) - modifiedAt(b))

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
