/** Copy on write: a copy of the project links to what lies around it, and a change must not follow such a link. */
import fs from 'node:fs'
import { join, relative, sep } from 'node:path'
import { type Change, destinationOf, watchChanges } from './watch-writes.ts'

/** These are taken before they are watched. */
const { mkdirSync, unlinkSync } = fs

export const isBelow = (folder: string, path: string): boolean => path.startsWith(join(folder, sep))

/** Changes there are those of tools. */
export const isOfTool = (path: string): boolean => path.split(sep).includes('node_modules')

/** From now on, a change by a path within the copy stays in the copy. */
export function unshareOnWrite(copy: string): void {
  const root = destinationOf(copy)
  watchChanges((path, change) => {
    if (isBelow(root, path) && !isOfTool(path)) unshare(root, relative(root, path).split(sep), change)
  })
}

function unshare(root: string, names: readonly string[], change: Change): void {
  let folder = root
  for (const [depth, name] of names.entries()) {
    const place = join(folder, name)
    folder = destinationOf(place)
    if (isBelow(root, folder)) continue

    const isLast = depth === names.length - 1
    const original = fs.statSync(folder, { throwIfNoEntry: false })
    // Tools keep their caches in hidden folders.
    if (original?.isDirectory() && name.startsWith('.')) return
    if (original?.isDirectory() && !isLast) replaceByFolder(place, folder)
    else if (original?.isFile() && isLast && change === 'write') unlinkSync(place)
    folder = place
  }
}

function replaceByFolder(link: string, original: string): void {
  const names = fs.readdirSync(original)
  unlinkSync(link)
  mkdirSync(link)
  for (const name of names) fs.symlinkSync(join(original, name), join(link, name))
}
