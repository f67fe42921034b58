/**
 * The place of one extra start of a script, such as a baseline or the trial of `doctor`: a copy of the project, and a
 * temporary state directory. Both end with that start.
 */

import { basename, dirname, join, resolve } from 'node:path'
import { modelError } from '../../model/errors.ts'
import { Cleanup } from '../../util/cleanup.ts'
import { makeConfidentialDirectory } from '../../util/temporary-directory.ts'
import { rowOf } from '../state/state-files.ts'
import { NoRoomForCopy } from './copy-entries.ts'
import { realPathOf } from './paths.ts'
import { exportsOf, workInCopies } from './run-folders.ts'
import { type CopySource, type Snapshot, takeSnapshot } from './snapshot.ts'
import { copyStateInputs } from './state-inputs.ts'

export interface ScriptCopyOptions {
  readonly command: string
  readonly dataset: string | undefined
  /** @default the working directory */
  readonly project?: string | undefined
  /** A copy of the project as it was earlier. @default a new one */
  readonly snapshot?: CopySource | undefined
  /** The member's state directory, whose inputs the temporary one gets. */
  readonly data?: string | undefined
  /** Whether the script gets another state directory than the temporary one, which then stays empty. @default false */
  readonly hasOtherState?: boolean
  /** Files that have changed since are results, and no inputs. @default none is */
  readonly resultsSinceMs?: number | undefined
  /** Gets advice before the copying begins. */
  readonly print?: ((line: string) => void) | undefined
  readonly signal?: AbortSignal | undefined
}

/** Its disposal deletes the script's files. */
export interface ProjectScriptCopy extends AsyncDisposable {
  /** Starts the script in a copy of the project. */
  readonly command: string
  /** A temporary state directory. */
  readonly state: string
  /** Rewrites a text, such as a traceback, so that it names the user's own files. */
  readonly withOriginalPaths: (text: string) => string
  /** Returns warnings on the files outside the copy that have changed; none if the caller has passed a snapshot. */
  checkOriginals(): Promise<string[]>
}

/** @throws MODEL_TRAINER_NO_ROOM */
export async function openScriptCopy(options: ScriptCopyOptions): Promise<ProjectScriptCopy> {
  try {
    return await makeCopy(options)
  } catch (cause) {
    if (!(cause instanceof NoRoomForCopy)) throw cause
    throw modelError({ code: 'MODEL_TRAINER_NO_ROOM', folder: cause.folder, bytes: cause.bytes }, { cause })
  }
}

async function makeCopy(options: ScriptCopyOptions): Promise<ProjectScriptCopy> {
  const { command, dataset, resultsSinceMs = Number.POSITIVE_INFINITY, print, signal } = options
  const data = options.data && realPathOf(resolve(options.data))
  await using cleanup = new Cleanup()

  let own: Snapshot | undefined
  let source = options.snapshot
  if (source === undefined) {
    own = cleanup.use(
      await takeSnapshot(options.project ?? '.', {
        commands: [command],
        datasets: dataset === undefined ? [] : [dataset],
        copies: 1,
        copiesAtOnce: 0,
        dataOption: '--dataset',
        stateDirectory: data,
        isOwn: (path) => dirname(path) === data && rowOf(data, basename(path)) !== undefined,
        inputsBeforeMs: resultsSinceMs,
        print,
        signal,
      }),
    )
    source = own.source
  }
  const folders = cleanup.use(await workInCopies(source, [1], signal))
  const state = cleanup.use(await makeConfidentialDirectory('medoid-state-'))
  if (data && !options.hasOtherState)
    await copyStateInputs(data, state.path, { dataset, beforeMs: resultsSinceMs, signal })

  const { MEDOID_CODE: frozenCode } = process.env
  const variables = {
    MEDOID_COPY: folders.rootOf(1),
    ...(frozenCode && { MEDOID_CODE: join(folders.rootOf(1), realPathOf(frozenCode)) }),
  }
  const opened = cleanup.move()
  return {
    command: [...exportsOf(variables), folders.commandOf(1, command, data ? [data] : [])].join('; '),
    state: state.path,
    withOriginalPaths: folders.withOriginalPaths,
    checkOriginals: async () => (await own?.checkOriginals()) ?? [],
    [Symbol.asyncDispose]: () => opened.run(),
  }
}
