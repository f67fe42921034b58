/** Opens the folders of the scripts that a simulation, rehearsal or stress test starts. */

import { Cleanup } from '../../util/cleanup.ts'
import { commandError } from '../../util/command-errors.ts'
import { formatBytes } from '../../util/format.ts'
import { NoRoomForCopy } from './copy-entries.ts'
import { type RunFolders, workInCopies } from './run-folders.ts'
import { type CopySource, type Snapshot, type SnapshotOptions, takeSnapshot } from './snapshot.ts'

/** How a scenario names data. */
export const scenarioDataOption = 'task.data or task.datasets'

export const copiesNotice =
  'Scripts run in temporary copies of this directory, so the files that they save there are not kept.'

export interface ScriptFolders extends RunFolders {
  /** Returns warnings on the user's files that have changed; none if the caller has passed a snapshot. */
  checkOriginals(): Promise<string[]>
}

export interface ScriptFolderOptions extends Omit<SnapshotOptions, 'commands' | 'copies' | 'copiesAtOnce'> {
  readonly command: string
  /** The members' numbers. */
  readonly members: readonly number[]
  /** A snapshot that serves several runs. @default a new one of the directory */
  readonly snapshot?: CopySource | undefined
}

/** @throws COMMAND_NOT_WRITTEN if the disk has no room */
export async function openScriptFolders(
  directory: string,
  options: ScriptFolderOptions,
): Promise<ScriptFolders> {
  const { command, members, dataOption, signal } = options
  await using cleanup = new Cleanup()
  let own: Snapshot | undefined
  let source = options.snapshot
  if (source === undefined) {
    own = cleanup.use(
      await openSnapshot(directory, { ...options, commands: [command], copies: members.length }),
    )
    source = own.source
  }
  const folders = cleanup.use(await workInCopies(source, members, signal).catch(explainNoRoom(dataOption)))

  const opened = cleanup.move()
  return {
    ...folders,
    checkOriginals: async () => (await own?.checkOriginals()) ?? [],
    [Symbol.asyncDispose]: () => opened.run(),
  }
}

/** @throws COMMAND_NOT_WRITTEN if the disk has no room */
export function openSnapshot(directory: string, options: SnapshotOptions): Promise<Snapshot> {
  return takeSnapshot(directory, options).catch(explainNoRoom(options.dataOption))
}

function explainNoRoom(dataOption: string): (error: unknown) => never {
  return (cause) => {
    if (!(cause instanceof NoRoomForCopy)) throw cause
    const remedy = `Name large data in ${dataOption}, move them out of this directory, or set TMPDIR to a larger disk`
    const reason = `a copy of the working directory needs ${formatBytes(cause.bytes)}. ${remedy}`
    throw commandError({ code: 'COMMAND_NOT_WRITTEN', file: cause.folder, reason }, { cause })
  }
}
