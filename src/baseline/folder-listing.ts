/** The names below some folders at one moment, by which medoid later finds the files that a script has created. */
import type { Dirent } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { holdsState } from '../project/paths.ts'
import { isPythonCopy } from '../project/python-copy.ts'
import { holdsNoResults } from './written-files.ts'

/** The other members may be waiting, and a data set can have millions of files. Deeper folders are left out first. */
const maxEntries = 100_000

/** The entries of each listed folder, by their names. */
export type FolderListing = ReadonlyMap<string, ReadonlyMap<string, Dirent>>

/**
 * Lists `roots` and the folders below them. It follows no links, and leaves out tools, working copies and other state
 * directories.
 */
export async function listFolders(roots: readonly string[]): Promise<FolderListing> {
  const listing = new Map<string, Map<string, Dirent>>()
  const folders = new Set(roots)
  let count = 0

  for (const folder of folders) {
    if (count > maxEntries) break
    if (!roots.includes(folder) && (holdsNoResults(folder) || holdsState(folder) || isPythonCopy(folder)))
      continue
    const entries = await readdir(folder, { withFileTypes: true }).catch(() => undefined)
    if (entries === undefined) continue

    count += entries.length
    listing.set(folder, new Map(entries.map((entry) => [entry.name, entry])))
    for (const entry of entries) if (entry.isDirectory()) folders.add(join(folder, entry.name))
  }
  return listing
}

export interface ListedEntry {
  readonly path: string
  readonly isFolder: boolean
}

/** Returns the files, links and folders that `later` has and `earlier` lacks. A folder precedes its contents. */
export function addedEntries(earlier: FolderListing, later: FolderListing): ListedEntry[] {
  const added: ListedEntry[] = []
  const newFolders = new Set<string>()

  for (const [folder, entries] of later) {
    const known = earlier.get(folder)
    if (known === undefined && !newFolders.has(folder)) continue

    for (const [name, entry] of entries) {
      const isFolder = entry.isDirectory()
      if (known?.has(name) || !(isFolder || entry.isFile() || entry.isSymbolicLink())) continue
      const path = join(folder, name)
      if (isFolder) newFolders.add(path)
      added.push({ path, isFolder })
    }
  }
  return added
}
