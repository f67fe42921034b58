/**
 * The only recursive removal in medoid. It takes no path, so it can reach only a directory that this process has
 * created under a new name.
 */
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'

export interface TemporaryDirectory extends AsyncDisposable {
  /** An absolute path. */
  readonly path: string
  /** Removes the directory and its content, unless it was renamed. It follows no symbolic link. */
  readonly remove: () => Promise<void>
}

/** Creates a directory that only its owner may read. Its name is `prefix` and six random characters. */
export async function makeTemporaryDirectory(prefix: string, parent = tmpdir()): Promise<TemporaryDirectory> {
  const path = await mkdtemp(join(resolve(parent), prefix))
  const remove = () => rm(path, { recursive: true, force: true })
  return { path, remove, [Symbol.asyncDispose]: remove }
}
