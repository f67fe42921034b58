/**
 * Protects the results of a script's run in the swarm while the script runs again.
 *
 * medoid cannot forbid a write without root. So it backs up every file that has changed since the script's first start,
 * whatever their number and size, and afterwards puts back those that were overwritten or removed. This does not depend
 * on the script's language, on `with`, or on how a path is spelled. docs/reference/FILES.md states the limits.
 */
import { globSync, statSync } from 'node:fs'
import { homedir } from 'node:os'
import { dirname, resolve } from 'node:path'
import { modelError } from '../model/errors.ts'
import { isWithin, realPathOf, shownPath } from '../project/paths.ts'
import { showsIdentity } from '../state/key-place.ts'
import { modelPath } from '../state/state-directory.ts'
import { isCodedError, reasonOf } from '../util/coded-error.ts'
import { makeBackup, settleAbandonedBackups, type Warn } from './file-backup.ts'
import { type FolderUse, isFolderUsed } from './folder-users.ts'
import { firstStartMs, hasScriptStarted } from './script-notes.ts'
import { findWrittenFiles, type ScriptPlaces } from './written-files.ts'

export interface KeptFiles extends AsyncDisposable {
  /** Returns the files that have been overwritten or removed. */
  findLost(): Promise<string[]>
}

export interface KeepOptions {
  readonly settings: { readonly privacy?: unknown }
  /**
   * - `second`: a baseline or an own model, which train without noise.
   * - `trial`: a short start, as by `doctor`.
   */
  readonly run: 'second' | 'trial'
  /** The caller's own mark on the folder. */
  readonly turn?: FolderUse | undefined
  readonly warn: Warn
}

/**
 * Dispose of the result after the script has ended. If `given.data` has no key, the member with the oldest model in the
 * working directory takes its place. Without one, no swarm's run has written anything.
 *
 * @throws MODEL_TRAINER_UNPROTECTED. The script must then not start
 */
export async function keepScriptFiles(
  given: ScriptPlaces,
  { settings, run, turn, warn }: KeepOptions,
): Promise<KeptFiles | undefined> {
  const folder = realPathOf(given.folder)
  const data = showsIdentity(given.data) ? given.data : oldestMemberIn(folder)
  if (data === undefined) return undefined
  const places = { ...given, data }
  const isPrivate = run === 'second' && settings.privacy !== undefined
  const refuse = (reason: string, remedy: string) => {
    throw modelError({ code: 'MODEL_TRAINER_UNPROTECTED', reason, remedy })
  }
  const makeRoom = `Make room in ${data}, or move large files out of ${folder}`
  const isShared = () =>
    isWithin(folder, realPathOf(homedir())) ||
    isFolderUsed(folder, 'swarm') ||
    isFolderUsed(folder, 'second', turn)

  await settleAbandonedBackups(data, warn)
  const sinceMs = await firstStartMs(data)
  const written = await findWrittenFiles(places, sinceMs)
  // Data often arrive after the key was made. Before the first start, they cannot be results.
  if (run === 'trial' && !hasScriptStarted(data))
    for (const dataset of given.datasets?.flatMap((path) => (path ? realPathOf(path) : [])) ?? [])
      for (const path of written.keys()) if (isWithin(dataset, path)) written.delete(path)
  if (isPrivate && written.size > 0 && isShared())
    refuse(
      `${folder} is a home directory or is in use by another training, so no private file could be put back`,
      'Let that training end, or give the script a folder of its own',
    )
  const restores = !isShared()
  const backup = await makeBackup(
    data,
    written,
    { folder, restores, isPrivate },
    ([path, ...more], reason) => {
      const names = more.length === 0 ? path : `${path} and ${more.length} more`
      refuse(`${names} cannot be backed up (${reason})`, makeRoom)
    },
  ).catch((error) => {
    if (isCodedError(error)) throw error
    if (written.size > 0) refuse(`no backup can be made (${reasonOf(error)})`, makeRoom)
  })
  const findLost = async () => (await backup?.findLost()) ?? []

  /** New files and grown ones stay, since they may be another program's. */
  const warnOfOtherChanges = async () => {
    const lost = new Set(await findLost())
    const files = [...(await findWrittenFiles(places, sinceMs))]
      .filter(([path, { size }]) => !lost.has(path) && size > (written.get(path)?.size ?? 0))
      .map(([path]) => shownPath(folder, path))
    if (files.length > 0) warn(modelError({ code: 'MODEL_TRAINER_FILES_NOT_PRIVATE', files }))
  }
  return {
    findLost,
    async [Symbol.asyncDispose]() {
      if (isPrivate) await warnOfOtherChanges()
      await backup?.settle(warn, isPrivate || !isFolderUsed(folder, 'swarm'))
    },
  }
}

function oldestMemberIn(folder: string): string | undefined {
  const modifiedAt = (path: string) => statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0
  return globSync(modelPath('{*,.medoid/*}'), { cwd: folder })
    .map((name) => resolve(folder, name))
    .sort((a, b) => modifiedAt(a) - modifiedAt(b))
    .map(dirname)
    .find(showsIdentity)
}
