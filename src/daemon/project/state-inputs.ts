/** Fills the temporary state directory of an extra start, so that the script finds its inputs, and none of its checkpoints. */
import { basename, dirname, relative, resolve } from 'node:path'
import { rowOf } from '../state/state-files.ts'
import { bytesOfCopy, type CopyEntry, copyEntries } from './copy-entries.ts'
import { isToolFolder, listEntries } from './list-folder.ts'
import { parentsOf, realPathOf } from './paths.ts'

interface InputOptions {
  /** It is linked, if it lies in the state directory. */
  readonly dataset: string | undefined
  /** Only what has last changed before this time is an input. */
  readonly beforeMs: number
  readonly signal: AbortSignal | undefined
}

/** @param data a real path @throws NoRoomForCopy */
export async function copyStateInputs(
  data: string,
  temporary: string,
  { dataset, beforeMs, signal }: InputOptions,
): Promise<void> {
  const realDataset = dataset && realPathOf(resolve(dataset))
  const isMedoids = (path: string) => dirname(path) === data && rowOf(data, basename(path)) !== undefined
  const listing = listEntries(
    data,
    (path, stats) => path === realDataset || isMedoids(path) || (stats.isDirectory() && isToolFolder(path)),
  )

  const inputs: CopyEntry[] = []
  for await (const { path, kind, stats } of listing) {
    // A program can set the time of modification, as `shutil.copy2` does, but not `ctime`.
    const isOld = stats.ctimeMs < beforeMs
    if (kind === 'file' && isOld) inputs.push({ kind, path, bytes: bytesOfCopy(stats) })
    else if (path !== data && (path === realDataset || (kind === 'link' && isOld)))
      inputs.push({ kind: 'shared', path })
  }

  // A script may take an empty folder for a complete cache, so only those with inputs are made.
  const folders = new Set(
    inputs.flatMap(({ path }) => parentsOf(path).filter((one) => one.length > data.length)),
  )
  const entries = [...Array.from(folders, (path): CopyEntry => ({ kind: 'folder', path })), ...inputs]
  const inState = entries.map((entry) => ({ ...entry, path: relative(data, entry.path) }))
  await copyEntries(inState, data, temporary, signal)
}
