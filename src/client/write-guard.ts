/** Keeps a start in a copy of the project from writing past that copy. src/model/trainer/README.md has the rules. */

import fs from 'node:fs'
import { basename, delimiter, dirname, relative } from 'node:path'
import { dataset, stateDirectory } from './environment.ts'
import { clientError } from './errors.ts'
import { isBelow, isOfTool, unshareOnWrite } from './unshare.ts'
import { destinationOf, watchWrites } from './watch-writes.ts'

const { MEDOID_COPY_ROOT: root, MEDOID_COPY: extraStart, MEDOID_ORIGINALS: originals = '' } = process.env

/** From now on, keeps changes in the copy. A simulated or rehearsed member may write no file that others could load. */
export function guardCopy(): void {
  if (!root) return
  unshareOnWrite(root)
  if (extraStart) return
  const isOriginal = findOriginals(root)
  const besideData = dataset && dirname(destinationOf(dataset))

  watchWrites((path) => {
    const isShared = isOriginal(path) || (dirname(path) === besideData && !basename(path).startsWith('.'))
    if (isShared && !path.endsWith('.lock'))
      throw clientError({ code: 'CLIENT_LEFT_COPY', path, risk: 'shared' })
  })
}

/** Until `isOver`, refuses to write outside the copy and the state directory. The swarm's run could read such a file. */
export function guardTrial(isOver: () => boolean): void {
  if (!extraStart) return
  process.env.TMPDIR = extraStart
  const allowed = [extraStart, stateDirectory, '/dev'].map(destinationOf)

  watchWrites((path) => {
    if (!isOver() && !path.endsWith('.lock') && !allowed.some((folder) => isBelow(folder, path)))
      throw clientError({ code: 'CLIENT_LEFT_COPY', path, risk: 'trial' })
  })
}

/** From now on, refuses to overwrite a file of the user's own project or state directory. */
export function guardOriginals(): void {
  if (!root || !extraStart) return
  const isOriginal = findOriginals(root)

  watchWrites((path) => {
    if (isOriginal(path) && fs.statSync(path, { throwIfNoEntry: false })?.size)
      throw clientError({ code: 'CLIENT_LEFT_COPY', path, risk: 'loss' })
  })
}

/** Returns a test for the real paths of the user's own files. Tools keep their caches in hidden folders. */
function findOriginals(copy: string): (path: string) => boolean {
  const allowed = [copy, stateDirectory, ...(dataset ? [dataset] : [])].map(destinationOf)
  const folders = originals.split(delimiter).filter(Boolean)
  return (path) =>
    !isOfTool(path) &&
    !allowed.some((folder) => isBelow(folder, path)) &&
    folders.some((folder) => isBelow(folder, path) && !relative(folder, path).startsWith('.'))
}
