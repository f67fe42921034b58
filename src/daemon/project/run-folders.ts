/** The folders in which the members of one run work on this machine. */
import { mkdir } from 'node:fs/promises'
import { delimiter, join, sep } from 'node:path'
import { quoteWord } from '../../util/shell-command.ts'
import { makeTemporaryDirectory } from '../../util/temporary-directory.ts'
import { variablesInCopy } from './package-tools.ts'
import { type CopySource, copySnapshot, snapshotRoot } from './snapshot.ts'

export interface RunFolders extends AsyncDisposable {
  /** A folder for other files that end with the run. */
  readonly scratch: string
  /** Returns the folder that stands for the root of the file system, for the member with this number. */
  readonly rootOf: (member: number) => string
  /** Returns the working directory of the member with this number. */
  readonly folderOf: (member: number) => string
  /** Returns a shell command that runs `command` there. The script must spare the project, and the folders `originals`. */
  readonly commandOf: (member: number, command: string, originals?: readonly string[]) => string
  /** Rewrites a text, such as a traceback, so that it names the user's own files. */
  readonly withOriginalPaths: (text: string) => string
}

/**
 * Gives each member a copy of the project, as at real sites. In a common folder, one could load another's cache.
 *
 * @param members their numbers
 * @throws NoRoomForCopy
 */
export async function workInCopies(
  source: CopySource,
  members: readonly number[],
  signal?: AbortSignal,
): Promise<RunFolders> {
  const { project, tools } = source
  const temporary = await makeTemporaryDirectory('run-', source.scratch)
  const scratch = temporary.path
  const rootOf = (member: number) =>
    source.isUsedOnce ? snapshotRoot(source) : join(scratch, `copy-${member}`)
  const folderOf = (member: number) => join(rootOf(member), project)
  const roots = members.map(rootOf)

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
    rootOf,
    folderOf,
    commandOf(member, command, originals = []) {
      const copy = folderOf(member)
      const inCopy = withPathsInCopy(command, project, rootOf(member))
      const variables = {
        ...variablesInCopy(tools, copy),
        // Both clients guard their writes by these two (src/model/trainer/README.md).
        MEDOID_COPY_ROOT: rootOf(member),
        MEDOID_ORIGINALS: [project, ...originals].join(delimiter),
      }
      return [`cd ${quoteWord(copy)} || exit`, ...exportsOf(variables), inCopy].join('; ')
    },
    withOriginalPaths: (text) => prefixes.reduce((rest, prefix) => rest.replaceAll(prefix, ''), text),
    [Symbol.asyncDispose]: temporary.remove,
  }
}

/**
 * Lets a command such as `python /project/train.py` start the copy's script, which may save beside its source. The same holds
 * for `cd` and PYTHONPATH. The script's other arguments stay as they are.
 */
function withPathsInCopy(command: string, project: string, root: string): string {
  // Any other root would need the quoting of each place in the command.
  if (project === sep || !/^[\w./+@-]+$/.test(root)) return command

  const path = project.replaceAll(/[$()*+.?[\\\]^{|}]/g, String.raw`\$&`)
  const program = String.raw`(?<=^|[\s'"])${path}(?=/[^\s'"]+\.(?:py|[cm]?[jt]s|sh|R|jl)(?:$|[\s'";]))`
  const folder = String.raw`(?<=\bcd ['"]?|\bPYTHONPATH=(?:\S*['":])?)${path}(?=$|[\s'"/:;])`
  return command.replaceAll(new RegExp(`${program}|${folder}`, 'g'), () => root + project)
}

/** The script's own PYTHONPATH already has the package `medoid`, and must stay. */
export function exportsOf(variables: Readonly<Record<string, string>>): string[] {
  return Object.entries(variables).map(([name, value]) => {
    const rest = name === 'PYTHONPATH' ? `"\${PYTHONPATH:+${delimiter}$PYTHONPATH}"` : ''
    return `export ${name}=${quoteWord(value)}${rest}`
  })
}
