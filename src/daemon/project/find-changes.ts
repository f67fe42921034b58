/** Finds the files that have changed since a moment, by their times. It reads no contents. */
import { fstatSync, lstatSync, type Stats } from 'node:fs'
import { basename, dirname, join, sep } from 'node:path'
import { entryNames, makeBreather } from './list-folder.ts'
import { holdsState, homeFolder, isMachineFolder, isWithin, realPathOf } from './paths.ts'

export interface FoundChanges {
  /** By real path. A folder stands for an entry that was removed from it. */
  readonly changed: Map<string, Stats>
  /** The places that are too large to search in full. */
  readonly unsearched: string[]
}

export interface ChangeOptions {
  /** A result of `startOfWatch`. */
  readonly sinceMs: number
  readonly followsLinks: boolean
  /** The real path of the project, if it is among the places. It is searched even if it is the home folder. */
  readonly project?: string
  /** Whether to leave out an entry and everything below it. */
  readonly isIgnored?: (path: string, stats: Stats) => boolean
}

/** A search of this many entries takes seconds on a local disk. */
const maxEntries = 250_000

/** The times of files have fractions of a millisecond. */
export const startOfWatch = (): number => Date.now() + 1

/** `shutil.copy2` sets an old `mtime`, so `ctime` counts too. But it also changes when an installer adds a hard link. */
function hasChanged(stats: Stats, sinceMs: number): boolean {
  return stats.ctimeMs > sinceMs && (stats.nlink === 1 || stats.mtimeMs > sinceMs)
}

/**
 * Searches `places`. It leaves out bytecode, medoid's state, and this process's output. It also leaves out the home
 * folder as a whole, because other programs write there, and macOS would ask the user for access to their data.
 */
export async function findChanges(places: readonly string[], options: ChangeOptions): Promise<FoundChanges> {
  const { sinceMs, followsLinks, project, isIgnored } = options
  const found: FoundChanges = { changed: new Map(), unsearched: [] }
  const outputs = [1, 2].map((descriptor) => fstatSync(descriptor))
  const given = new Set(places.map(realPathOf))
  const home = homeFolder()
  const visited = new Set<string>()
  const breathe = makeBreather()

  const isSkipped = (path: string, stats: Stats) =>
    (path === home && path !== project) ||
    outputs.some(({ dev, ino }) => dev === stats.dev && ino === stats.ino) ||
    (stats.isDirectory() && !given.has(path) && holdsNoWork(path)) ||
    isIgnored?.(path, stats)

  // Iteration also visits the targets of links, which are added on the way.
  const tops = new Set(given)
  for (const top of tops) {
    // The search goes level by level, because results seldom lie deep among the data.
    const waiting = [top]
    for (const [index, path] of waiting.entries()) {
      if (index === maxEntries) {
        found.unsearched.push(top)
        break
      }
      await breathe()
      const stats = statsOf(path)
      if (stats === undefined || visited.has(path) || isSkipped(path, stats)) continue
      visited.add(path)

      if (stats.isDirectory()) {
        const inner = entryNames(path).map((name) => join(path, name))
        if (hasLostEntry(stats, inner, sinceMs)) found.changed.set(join(path, sep), stats)
        for (const entry of inner) if (waiting.length <= maxEntries) waiting.push(entry)
      } else if ((stats.isFile() || stats.isSymbolicLink()) && hasChanged(stats, sinceMs))
        found.changed.set(path, stats)

      if (followsLinks && stats.isSymbolicLink() && !isWithin(realPathOf(path), top))
        tops.add(realPathOf(path))
    }
  }
  return found
}

/** Returns the data sets and the files beside them, where scripts keep caches too, except in the home folder. */
export function placesOfData(datasets: readonly string[]): string[] {
  const beside = [...new Set(datasets.map((path) => dirname(path)))]
    .filter((folder) => realPathOf(folder) !== homeFolder())
    .flatMap((folder) => entryNames(folder).map((name) => join(folder, name)))
    .filter((path) => statsOf(path)?.isFile())
  return [...datasets, ...beside]
}

/** Python's, and that of medoid itself, which may lie in the project's `node_modules`. */
const bytecodeFolders = ['__pycache__', 'compile-cache']

function holdsNoWork(folder: string): boolean {
  return bytecodeFolders.includes(basename(folder)) || isMachineFolder(folder) || holdsState(folder)
}

/** Whether a folder has changed although none of its entries has. */
function hasLostEntry(folder: Stats, entries: readonly string[], sinceMs: number): boolean {
  return folder.mtimeMs > sinceMs && !entries.some((path) => (statsOf(path)?.ctimeMs ?? 0) > sinceMs)
}

/** Returns undefined for an entry that is gone, or out of the user's reach. */
export function statsOf(path: string): Stats | undefined {
  try {
    return lstatSync(path)
  } catch {
    return undefined
  }
}
