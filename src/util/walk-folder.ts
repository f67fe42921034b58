/** Walks through a folder and everything below it. */
import type { Dirent } from 'node:fs'
import { readdir, realpath, stat } from 'node:fs/promises'
import { join, sep } from 'node:path'

export interface FolderEntry {
  readonly path: string
  readonly name: string
  /** `other` is a socket, a pipe, a device, or a link that is not followed or leads nowhere. */
  readonly kind: 'folder' | 'file' | 'other'
  /** Leaves out the contents of this folder. */
  skip(): void
}

export interface WalkOptions {
  /** Whether a link counts as its target. One that leads back to a folder above it has no contents. @default false */
  readonly followsLinks?: boolean
  /** Whether the names that begin with a dot are left out. @default false */
  readonly skipsHidden?: boolean
  /** Whether a folder that is gone, or forbids listing, counts as empty. Otherwise the walk throws. @default false */
  readonly skipsUnreadable?: boolean
}

/** Whether `error` says that a folder is gone, or forbids listing as /home may. */
export const isUnlistable = (error: unknown): boolean =>
  ['ENOENT', 'ENOTDIR', 'EACCES', 'EPERM'].includes(`${(error as NodeJS.ErrnoException).code}`)

/** Yields the entries below `root`, sorted by name, and each folder before its contents. */
export async function* walkFolder(
  root: string,
  { followsLinks = false, skipsHidden = false, skipsUnreadable = false }: WalkOptions = {},
): AsyncGenerator<FolderEntry, void, undefined> {
  /** The folders that lead to the present entry, each with its remaining entries in reverse. */
  const open: { readonly path: string; readonly real: string; readonly left: Dirent[] }[] = []

  const enter = async (path: string) => {
    try {
      const real = join(await realpath(path), sep)
      if (followsLinks && open.some((above) => above.real.startsWith(real))) return
      const entries = await readdir(path, { withFileTypes: true })
      open.push({ path, real, left: entries.sort((a, b) => (a.name < b.name ? 1 : -1)) })
    } catch (error) {
      if (!skipsUnreadable || !isUnlistable(error)) throw error
    }
  }

  await enter(root)
  for (let folder = open.at(-1); folder !== undefined; folder = open.at(-1)) {
    const entry = folder.left.pop()
    if (entry === undefined) open.pop()
    if (entry === undefined || (skipsHidden && entry.name.startsWith('.'))) continue

    const path = join(folder.path, entry.name)
    const target = followsLinks && entry.isSymbolicLink() ? await stat(path).catch(() => entry) : entry
    const kind = target.isDirectory() ? 'folder' : target.isFile() ? 'file' : 'other'
    let isSkipped = false
    const skip = () => {
      isSkipped = true
    }
    yield { path, name: entry.name, kind, skip }
    if (kind === 'folder' && !isSkipped) await enter(path)
  }
}
