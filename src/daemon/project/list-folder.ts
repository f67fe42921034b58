/** Lists the entries of a project. */
import { accessSync, constants, lstatSync, readdirSync, type Stats } from 'node:fs'
import { basename } from 'node:path'
import { setImmediate } from 'node:timers/promises'
import { isUnlistable, walkFolder } from '../../util/walk-folder.ts'
import { hasPackages, holdsState } from './paths.ts'

export interface ProjectEntry {
  readonly path: string
  /** A `shared` entry is not read, and a copy can only link to it. A `special` one is a socket, pipe or device. */
  readonly kind: 'folder' | 'file' | 'link' | 'shared' | 'special'
  readonly stats: Stats
}

/** Synchronous calls are several times as fast for small files. Signals and timers get a turn after this many. */
const entriesPerTurn = 500

/** Returns a function to await at each entry of a long walk. */
export function makeBreather(): () => Promise<void> {
  let entries = 0
  return async () => {
    if (++entries % entriesPerTurn === 0) await setImmediate()
  }
}

/**
 * Yields `path` and everything below it, sorted by name, and each folder before its contents. It follows no link.
 * Whatever the user cannot read, such as `lost+found`, is shared.
 */
export async function* listEntries(
  path: string,
  isShared: (path: string, stats: Stats) => boolean,
): AsyncGenerator<ProjectEntry> {
  const top = lstatSync(path, { throwIfNoEntry: false })
  if (top === undefined) return
  const kindOfTop = kindOf(path, top)
  yield { path, kind: kindOfTop, stats: top }
  if (kindOfTop !== 'folder') return

  const breathe = makeBreather()
  for await (const entry of walkFolder(path, { skipsUnreadable: true })) {
    await breathe()
    // Another program may remove an entry meanwhile.
    const stats = lstatSync(entry.path, { throwIfNoEntry: false })
    if (stats === undefined) continue

    const kind = isShared(entry.path, stats) ? 'shared' : kindOf(entry.path, stats)
    if (kind !== 'folder') entry.skip()
    yield { path: entry.path, kind, stats }
  }
}

function kindOf(path: string, stats: Stats): ProjectEntry['kind'] {
  if (stats.isSymbolicLink()) return 'link'
  if (stats.isDirectory()) return isAllowed(path, constants.R_OK | constants.X_OK) ? 'folder' : 'shared'
  if (stats.isFile()) return isAllowed(path, constants.R_OK) ? 'file' : 'shared'
  return 'special'
}

function isAllowed(path: string, mode: number): boolean {
  try {
    accessSync(path, mode)
    return true
  } catch {
    return false
  }
}

/** Returns the sorted names in a folder; none if it is gone, or forbids listing as /home may. */
export function entryNames(folder: string): string[] {
  try {
    return readdirSync(folder).sort()
  } catch (error) {
    if (isUnlistable(error)) return []
    throw error
  }
}

/** Whether a folder belongs to git, Python, a package manager or medoid, and not to the project's own files. */
export function isToolFolder(folder: string): boolean {
  return ['.git', '__pycache__'].includes(basename(folder)) || hasPackages(folder) || holdsState(folder)
}
