/**
 * Simulated scripts run in a temporary copy of the working directory. So no run resumes another's checkpoint, and no
 * attacked model replaces a file of the user.
 */
import { realpath } from 'node:fs/promises'
import { join } from 'node:path'
import { makeTemporaryDirectory } from '../../../util/temporary-directory.ts'
import { copyProject, listProject } from '../../stress/project-copy.ts'

export interface WorkingCopy extends AsyncDisposable {
  readonly path: string
  /** A folder for other files that end with the copy. */
  readonly scratch: string
  /** Rewrites a text, such as a traceback, so that it names the user's own files. */
  readonly withOriginalPaths: (text: string) => string
}

export interface CopyOptions {
  /** Paths that are linked instead of copied, such as data sets. */
  readonly shared: readonly string[]
  /** The folder that receives the copy. @default the system's temporary folder */
  readonly scratch?: string | undefined
  readonly signal: AbortSignal
}

/** @throws COMMAND_NOT_WRITTEN if the disk has no room */
export async function makeWorkingCopy(
  directory: string,
  { shared, scratch: parent, signal }: CopyOptions,
): Promise<WorkingCopy> {
  const project = await realpath(directory)
  const entries = await listProject(project, parent === undefined ? shared : [...shared, parent])

  const temporary = await makeTemporaryDirectory('medoid-simulation-', parent)
  try {
    const scratch = await realpath(temporary.path)
    const { path: root } = await makeTemporaryDirectory('copy-', scratch)
    return {
      path: await copyProject(project, entries, root, signal),
      scratch,
      withOriginalPaths: (text) => text.replaceAll(root, '').replaceAll(join(scratch, '/'), ''),
      [Symbol.asyncDispose]: temporary.remove,
    }
  } catch (error) {
    await temporary.remove()
    throw error
  }
}
