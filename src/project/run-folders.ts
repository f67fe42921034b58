/** The folders in which the members of one run work on this machine. */
import { mkdir, realpath } from 'node:fs/promises'
import { delimiter, join, sep } from 'node:path'
import { quoteWord } from '../util/shell-command.ts'
import { makeTemporaryDirectory } from '../util/temporary-directory.ts'
import { type CommonFileOptions, type FolderMember, findCommonFiles } from './common-files.ts'
import { startOfWatch } from './find-changes.ts'
import { variablesInCopy } from './package-tools.ts'
import { type CopySource, copySnapshot, snapshotRoot } from './snapshot.ts'
import { commonFilesWarning } from './warnings.ts'

export interface RunFolders extends AsyncDisposable {
  /** A folder for other files that end with the run. */
  readonly scratch: string
  /** Returns a shell command that runs `command` in the folder of the member with this number. */
  readonly commandOf: (member: number, command: string) => string
  /** Rewrites a text, such as a traceback, so that it names the user's own files. */
  readonly withOriginalPaths: (text: string) => string
  /**
   * Returns a warning if members have written files into a common folder.
   *
   * @param setting how the user gives each member a copy
   * @param untilMs the end of the training
   */
  checkCommonFiles(setting: string, untilMs?: number): Promise<string[]>
}

export interface FolderOptions {
  readonly members: readonly FolderMember[]
  /** Whether medoid itself writes to a real path. */
  readonly isOwn?: ((path: string) => boolean) | undefined
  /** The folder that receives `RunFolders.scratch`. */
  readonly scratch?: string | undefined
  readonly signal?: AbortSignal | undefined
}

/** Lets the members work in the user's own folder. */
export async function workInPlace(directory: string, options: FolderOptions): Promise<RunFolders> {
  const project = await realpath(directory)
  const temporary = await makeTemporaryDirectory('medoid-run-', options.scratch)
  const scratch = await realpath(temporary.path)
  const isOwn = (path: string) => path === scratch || options.isOwn?.(path) === true

  return {
    scratch,
    commandOf: (_member, command) => `cd ${quoteWord(project)} || exit; ${command}`,
    withOriginalPaths: (text) => text.replaceAll(join(scratch, sep), ''),
    checkCommonFiles: watchCommonFolder(project, { members: options.members, isOwn }),
    [Symbol.asyncDispose]: temporary.remove,
  }
}

/** Gives the members one copy of the project, or one each. @throws NoRoomForCopy */
export async function workInCopies(
  source: CopySource,
  isPerMember: boolean,
  { members, signal }: FolderOptions,
): Promise<RunFolders> {
  const { project, tools } = source
  const temporary = await makeTemporaryDirectory('run-', source.scratch)
  const scratch = temporary.path
  const rootOf = (member: number) =>
    source.isUsedOnce ? snapshotRoot(source) : join(scratch, isPerMember ? `copy-${member}` : 'copy')
  const roots = new Set(members.map(({ number }) => rootOf(number)))

  try {
    for (const root of source.isUsedOnce ? [] : roots) {
      await mkdir(root)
      await copySnapshot(source, root, signal)
    }
  } catch (error) {
    await temporary.remove()
    throw error
  }

  // The longest come first, because `copy-1` is the start of `copy-10`.
  const prefixes = [...roots, snapshotRoot(source), join(scratch, sep)].sort((a, b) => b.length - a.length)
  return {
    scratch,
    commandOf(member, command) {
      const copy = join(rootOf(member), project)
      return [`cd ${quoteWord(copy)} || exit`, ...exportsOf(variablesInCopy(tools, copy)), command].join('; ')
    },
    withOriginalPaths: (text) => prefixes.reduce((rest, prefix) => rest.replaceAll(prefix, ''), text),
    checkCommonFiles: isPerMember ? async () => [] : watchCommonFolder(project, { members, root: rootOf(1) }),
    [Symbol.asyncDispose]: temporary.remove,
  }
}

/** The script's own PYTHONPATH already has the package `medoid`, and must stay. */
function exportsOf(variables: Readonly<Record<string, string>>): string[] {
  return Object.entries(variables).map(([name, value]) => {
    const rest = name === 'PYTHONPATH' ? `"\${PYTHONPATH:+${delimiter}$PYTHONPATH}"` : ''
    return `export ${name}=${quoteWord(value)}${rest}`
  })
}

function watchCommonFolder(
  project: string,
  options: Pick<CommonFileOptions, 'members' | 'root' | 'isOwn'>,
): RunFolders['checkCommonFiles'] {
  const sinceMs = startOfWatch()
  return async (setting, untilMs) => {
    const files = await findCommonFiles(project, { ...options, sinceMs, untilMs })
    return files.length === 0 ? [] : [commonFilesWarning(project, files, setting)]
  }
}
