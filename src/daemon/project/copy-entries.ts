/** Writes the entries of a copy. */
import { execFile } from 'node:child_process'
import {
  constants,
  lutimesSync,
  mkdirSync,
  type Stats,
  statfsSync,
  statSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs'
import { copyFile } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { freeBytes } from '../../util/machine/disk-space.ts'
import { unlessAbsent } from '../../util/write-file.ts'
import { makeBreather } from './list-folder.ts'

export type CopyEntry =
  /** A `shared` entry becomes a link to its original. */
  | { readonly kind: 'folder' | 'shared'; readonly path: string }
  | { readonly kind: 'file'; readonly path: string; readonly bytes: number }
  | { readonly kind: 'link'; readonly path: string; readonly target: string }

/** A copy does not fit on the disk. Each command has its own remedy. */
export class NoRoomForCopy extends Error {
  readonly folder: string
  readonly bytes: number

  constructor(folder: string, bytes: number, options?: ErrorOptions) {
    super(`${folder} has no room for ${bytes} bytes`, options)
    this.folder = folder
    this.bytes = bytes
  }
}

/** The unit of `Stats.blocks`. */
const blockBytes = 512
/** Smaller holes are not worth a process. */
const minHoleBytes = 2 ** 24
/** The threads of Node.js for files. */
const parallelCopies = 4

/** An LMDB database may have a terabyte of holes. */
const isSparse = ({ size, blocks }: Stats) => size - blocks * blockBytes > minHoleBytes

/** Returns the room that the copy of a file takes. */
export const bytesOfCopy = (stats: Stats): number =>
  isSparse(stats) ? stats.blocks * blockBytes : stats.size

export const totalBytes = (entries: readonly CopyEntry[]): number =>
  entries.reduce((sum, entry) => sum + (entry.kind === 'file' ? entry.bytes : 0), 0)

/**
 * Creates each entry below the folder `to`, from the same path below `from`. A folder must precede its contents.
 *
 * @throws NoRoomForCopy
 */
export async function copyEntries(
  entries: readonly CopyEntry[],
  from: string,
  to: string,
  signal?: AbortSignal,
): Promise<void> {
  const bytes = totalBytes(entries)
  if (bytes > freeBytes(statfsSync(to))) throw new NoRoomForCopy(to, bytes)

  try {
    await makeFoldersAndLinks(entries, from, to, signal)
    const files = entries.filter(({ kind }) => kind === 'file').map(({ path }) => path)
    await copyFiles(files, from, to, signal)
  } catch (cause) {
    // Parallel runs count on the same free space.
    const isFull = ['ENOSPC', 'EDQUOT'].includes(`${(cause as NodeJS.ErrnoException).code}`)
    throw isFull ? new NoRoomForCopy(to, bytes, { cause }) : cause
  }
}

async function makeFoldersAndLinks(
  entries: readonly CopyEntry[],
  from: string,
  to: string,
  signal?: AbortSignal,
): Promise<void> {
  const breathe = makeBreather()
  for (const entry of entries) {
    await breathe()
    signal?.throwIfAborted()

    const copy = join(to, entry.path)
    if (entry.kind === 'folder') mkdirSync(copy, { recursive: true })
    else if (entry.kind === 'link') symlinkSync(entry.target, copy)
    else if (entry.kind === 'shared') makeUnusedLink(join(from, entry.path), copy)
  }
}

/** Returns only when nothing writes any more, so that the caller can remove an incomplete copy. */
async function copyFiles(paths: readonly string[], from: string, to: string, signal?: AbortSignal) {
  const waiting = paths.values()
  const work = async () => {
    for (const path of waiting) {
      signal?.throwIfAborted()
      // An editor may have removed its temporary file since the listing.
      await copyWithTimes(join(from, path), join(to, path)).catch(unlessAbsent)
    }
  }

  for (const ending of await Promise.allSettled(Array.from({ length: parallelCopies }, work)))
    if (ending.status === 'rejected') throw ending.reason
}

async function copyWithTimes(from: string, to: string): Promise<void> {
  const stats = statSync(from)
  // An empty file may be a lock of this process, which reading would release.
  if (stats.size === 0) writeFileSync(to, '', { mode: stats.mode })
  // Node.js would fill the holes.
  else if (isSparse(stats)) await promisify(execFile)('cp', [from, to])
  else await copyFile(from, to, constants.COPYFILE_FICLONE)
  utimesSync(to, stats.atimeMs / 1000, stats.mtimeMs / 1000)
}

/** Creates a link with an access time of 0. Linux sets that time when a program follows the link. */
export function makeUnusedLink(target: string, path: string): void {
  symlinkSync(target, path)
  lutimesSync(path, 0, new Date())
}
