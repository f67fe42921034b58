/**
 * Checks the copy that python/medoid/_working_copy.py makes for a run outside the swarm. The script cannot do that
 * itself, because medoid kills it.
 */
import { readlinkSync } from 'node:fs'
import { basename, join } from 'node:path'
import { findChanges } from './find-changes.ts'
import { entryNames, listEntries } from './list-folder.ts'
import { realPathOf } from './paths.ts'

export const isPythonCopy = (path: string): boolean => basename(path).startsWith('medoid-copy-')

/**
 * Returns the originals that have changed behind the links which the script has followed. Without access times, as on
 * macOS, it finds none.
 *
 * @param state the run's temporary state directory, which holds the copy
 * @param sinceMs a result of `startOfWatch`
 */
export async function findChangedOriginals(state: string, sinceMs: number): Promise<string[]> {
  const followed: string[] = []
  for (const name of entryNames(state).filter(isPythonCopy)) {
    const root = realPathOf(join(state, name))
    for await (const { path, kind, stats } of listEntries(root, () => false)) {
      const original = path.slice(root.length)
      const wasFollowed = kind === 'link' && stats.atimeMs > stats.mtimeMs
      if (wasFollowed && readlinkSync(path) === original) followed.push(original)
    }
  }

  const isIgnored = (path: string) => ['.git', '__pycache__'].includes(basename(path))
  const { changed } = await findChanges(followed, { sinceMs, followsLinks: true, isIgnored })
  return [...changed.keys()].sort()
}
