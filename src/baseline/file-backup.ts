/**
 * A backup of files in the state directory, for the time of one run of a script. It is complete once it has a manifest,
 * and a later process can then settle it. Settling deletes no version of any file.
 */

import { execFile } from 'node:child_process'
import { createHash } from 'node:crypto'
import { createReadStream, globSync, type Stats, statfsSync } from 'node:fs'
import { cp, lstat, mkdir, open, readlink, rename, rm, stat, utimes } from 'node:fs/promises'
import { dirname, join, relative, resolve } from 'node:path'
import { promisify } from 'node:util'
import * as z from 'zod'
import { modelError } from '../model/errors.ts'
import { isWithin, shownPath } from '../project/paths.ts'
import { parseJson, readIfExists } from '../state/stored-file.ts'
import { withChecksum } from '../util/checksums/json-checksum.ts'
import { type CodedError, reasonOf } from '../util/coded-error.ts'
import { lockFile } from '../util/file-lock.ts'
import { freeBytes } from '../util/machine/disk-space.ts'
import { makeTemporaryDirectory } from '../util/temporary-directory.ts'
import { unlessAbsent, writeFileAtomic } from '../util/write-file.ts'
import { copyOptions } from './written-files.ts'

const manifestSchema = z.object({
  /** The real path of the working directory. */
  folder: z.string(),
  /** Whether changed files are put back. Otherwise their copies are kept. */
  restores: z.boolean(),
  /** Whether the files come from private training, and the run adds no noise. */
  isPrivate: z.boolean(),
  files: z.array(z.object({ path: z.string(), stamp: z.string().optional() })),
})
type Manifest = z.infer<typeof manifestSchema>

export type Warn = (problem: CodedError) => void

export interface Backup {
  /** Returns the files that have been overwritten or removed. */
  findLost(): Promise<string[]>
  /** Puts these files back or keeps their copies, warns of them, and removes the backup. */
  settle(warn: Warn, mayRestore: boolean): Promise<void>
}

const prefix = 'medoid-backup-'
/** The manifest is touched this often, so that its time tells when a killed run has ended. */
const heartbeatMs = 2_000
/** The coarsest times of a file system, those of FAT. */
const timeResolutionMs = 2_000
/** Finer times follow the kernel's clock, which moves in steps below this. */
const tickMs = 20
/** The unit of `Stats.blocks`. */
const blockBytes = 512
/** Smaller holes are not worth a process. */
const minHoleBytes = 2 ** 24

const manifestPath = (backup: string) => join(backup, 'manifest.json')
const lockPath = (backup: string) => join(backup, 'lock')
const copyPath = (backup: string, path: string) => join(backup, 'files', path)
const stampOf = ({ ino, size, mtimeMs, ctimeMs }: Stats) => `${ino} ${size} ${mtimeMs} ${ctimeMs}`
const statsOf = (path: string) => lstat(path).catch(() => undefined)

/** A file that has only just changed could change again and keep its time. Then its content must be compared. */
function wouldShowChange({ ctimeMs }: Stats): boolean {
  return Date.now() - ctimeMs > (Number.isInteger(ctimeMs) ? timeResolutionMs : tickMs)
}

/** @param onMissing gets the files that could not be copied. If it throws, no backup remains */
export async function makeBackup(
  data: string,
  written: ReadonlyMap<string, Stats>,
  policy: Omit<Manifest, 'files'>,
  onMissing: (paths: string[], reason: string) => void,
): Promise<Backup> {
  const { path: backup, remove } = await makeTemporaryDirectory(prefix, data)
  const lock = lockFile(lockPath(backup))
  const manifest: Manifest = { ...policy, files: [] }
  try {
    const missing: string[] = []
    let reason = ''
    for (const [path, stats] of written) {
      // An empty file has nothing to lose. It may be a lock of this process, which reading would release.
      if (stats.size === 0) continue
      try {
        await copyToDisk(path, copyPath(backup, path))
        manifest.files.push({ path, stamp: wouldShowChange(stats) ? stampOf(stats) : undefined })
      } catch (error) {
        // The file of another program may be gone, or unreadable.
        if (['ENOENT', 'EACCES'].includes(codeOf(error))) continue
        missing.push(path)
        reason = reasonOf(error)
      }
    }
    if (missing.length > 0) onMissing(missing, reason)
    await writeFileAtomic(manifestPath(backup), withChecksum(JSON.stringify(manifest)))
  } catch (error) {
    lock?.release()
    await remove()
    throw error
  }
  const touch = () => utimes(manifestPath(backup), new Date(), new Date()).catch(() => {})
  const heartbeat = setInterval(touch, heartbeatMs).unref()
  return {
    findLost: () => findLost(backup, manifest),
    async settle(warn, mayRestore) {
      clearInterval(heartbeat)
      const restores = manifest.restores && mayRestore
      const isSettled = await settle(backup, { ...manifest, restores }, Infinity, warn)
      lock?.release()
      if (isSettled) await remove()
    },
  }
}

/** Settles the backups that a killed process has left in the state directory. */
export async function settleAbandonedBackups(data: string, warn: Warn): Promise<void> {
  for (const name of globSync(lockPath(`${prefix}*`), { cwd: data })) {
    const backup = join(data, dirname(name))
    const lock = lockFile(lockPath(backup))
    if (lock === undefined) continue
    try {
      const text = await readIfExists(manifestPath(backup))
      if (text !== undefined) {
        const { data: manifest } = manifestSchema.safeParse(parseJson(text))
        const endMs = (await stat(manifestPath(backup))).mtimeMs + heartbeatMs + timeResolutionMs
        if (manifest === undefined || !(await settle(backup, manifest, endMs, warn))) continue
      }
    } finally {
      lock.release()
    }
    await using bin = await makeTemporaryDirectory(prefix, data)
    await rename(backup, join(bin.path, 'settled'))
  }
}

/**
 * Returns whether the backup is no longer needed.
 *
 * @param endMs a file that has changed after this time was not changed by the run, and stays
 */
async function settle(backup: string, manifest: Manifest, endMs: number, warn: Warn): Promise<boolean> {
  const { folder, restores, isPrivate } = manifest
  const shown = (paths: string[]) => paths.map((path) => shownPath(folder, path))
  const placeIn = (parent: string, path: string) =>
    join(parent, isWithin(folder, path) ? relative(folder, path) : join('medoid-elsewhere', path))
  const newFolder = async (name: string) => (await makeTemporaryDirectory(name, dirname(backup))).path
  const restored: string[] = []
  const kept: string[] = []
  const failed: string[] = []
  let [aside, copies] = ['', '']
  for (const path of await findLost(backup, manifest)) {
    try {
      const present = await lstat(path).catch(unlessAbsent)
      if (restores && (present?.ctimeMs ?? 0) <= endMs) {
        aside ||= await newFolder('medoid-second-run-')
        if (present !== undefined) await move(path, placeIn(aside, path))
        await move(copyPath(backup, path), path)
        restored.push(path)
      } else {
        copies ||= await newFolder('overwritten-')
        await move(copyPath(backup, path), placeIn(copies, path))
        kept.push(path)
      }
    } catch {
      // The disk may be full. The backup stays, and the next start tries again.
      failed.push(path)
    }
  }
  const code = 'MODEL_TRAINER_OVERWROTE'
  if (restored.length > 0)
    warn(modelError({ code: 'MODEL_TRAINER_FILES_RESTORED', files: shown(restored), aside, isPrivate }))
  if (kept.length > 0)
    warn(modelError({ code, files: shown(kept), copies: await keptCopies(dirname(backup)), isPrivate }))
  if (failed.length > 0) warn(modelError({ code, files: shown(failed), copies: backup, isPrivate }))
  return failed.length === 0
}

/** After several runs, the swarm's version is in the oldest folder. */
async function keptCopies(data: string): Promise<string> {
  const paths = globSync('overwritten-*', { cwd: data }).map((name) => join(data, name))
  const dated = await Promise.all(paths.map(async (path) => ({ path, ms: (await stat(path)).mtimeMs })))
  return dated
    .sort((a, b) => a.ms - b.ms)
    .map(({ path }) => path)
    .join(', ')
}

async function findLost(backup: string, { files }: Manifest): Promise<string[]> {
  const lost: string[] = []
  for (const { path, stamp } of files) {
    const present = await statsOf(path)
    if (present !== undefined && stampOf(present) === stamp) continue
    // Without its copy, a file has been settled already.
    const copy = await lstat(copyPath(backup, path)).catch(unlessAbsent)
    if (copy === undefined || copy.size === 0) continue
    if (present === undefined || present.size < copy.size) {
      lost.push(path)
      continue
    }
    // Only the copy's length counts: a log that has grown has lost nothing, and another program may hold it open.
    const read = (file: string) => (copy.isSymbolicLink() ? readlink(file) : digestOfStart(file, copy.size))
    const isIntact = await Promise.all([read(path), read(copyPath(backup, path))]).then(
      ([now, before]) => now === before,
      () => false,
    )
    if (!isIntact) lost.push(path)
  }
  return lost
}

async function digestOfStart(path: string, bytes: number): Promise<string> {
  const hash = createHash('sha256')
  for await (const chunk of createReadStream(path, { end: bytes - 1 })) hash.update(chunk)
  return hash.digest('hex')
}

/** The copy survives a power cut. A file that does not fit is refused before it fills the disk. */
async function copyToDisk(from: string, to: string): Promise<void> {
  await mkdir(dirname(to), { recursive: true })
  const stats = await lstat(from)
  const usedBytes = stats.blocks * blockBytes
  if (usedBytes > freeBytes(statfsSync(dirname(to)))) throw new Error('the disk has no room')
  // Node.js would fill the holes of a sparse file. An LMDB database may have a terabyte of them.
  if (stats.isFile() && stats.size - usedBytes > minHoleBytes)
    await promisify(execFile)('cp', ['-p', resolve(from), resolve(to)])
  else await cp(from, to, copyOptions)
  if (!stats.isFile()) return
  await using file = await open(to)
  await file.sync()
}

/** Within one file system this needs no room. */
async function move(from: string, to: string): Promise<void> {
  await mkdir(dirname(to), { recursive: true })
  try {
    await rename(from, to)
  } catch (error) {
    if (codeOf(error) !== 'EXDEV') throw error
    await copyToDisk(from, to)
    await rm(from)
  }
}

const codeOf = (error: unknown) => `${(error as NodeJS.ErrnoException).code}`
