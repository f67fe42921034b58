/** Gives each run of a stress test its own copy of the working directory, so that none resumes another's checkpoint. */
import { constants, existsSync, realpathSync } from 'node:fs'
import { cp, lstat, mkdir, readdir, statfs, symlink } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { keyPath } from '../../state/state-directory.ts'
import { formatBytes } from '../../util/format.ts'
import { freeBytes } from '../../util/machine/disk-space.ts'
import { stateRoot } from '../shared/choices.ts'
import { commandError } from '../shared/errors.ts'
import { reportName } from './report.ts'

export interface ProjectEntry {
  readonly path: string
  /** A `shared` entry is linked as a whole. A symbolic link is a `file`. */
  readonly kind: 'folder' | 'file' | 'shared'
  readonly bytes: number
}

const sharedNames = ['.git', 'node_modules', '__pycache__', stateRoot]

/** Tools, Python environments, state directories and the results of stress tests are not copied. */
function isSharedFolder(folder: string): boolean {
  const marks = [
    keyPath(folder),
    ...['pyvenv.cfg', 'conda-meta', reportName].map((name) => join(folder, name)),
  ]
  return sharedNames.includes(basename(folder)) || marks.some((mark) => existsSync(mark))
}

/** Lists everything below `project`, each folder before its contents. The paths in `shared` are not entered. */
export async function listProject(project: string, shared: readonly string[]): Promise<ProjectEntry[]> {
  const sharedPaths = shared.filter((path) => existsSync(path)).map((path) => realpathSync(path))
  const entries: ProjectEntry[] = []
  const visit = async (folder: string): Promise<void> => {
    for (const name of (await readdir(folder)).sort()) {
      const path = join(folder, name)
      const stats = await lstat(path)
      const isFile = stats.isFile() || stats.isSymbolicLink()
      if (isFile && !sharedPaths.includes(path)) entries.push({ path, kind: 'file', bytes: stats.size })
      else if (stats.isDirectory() && !sharedPaths.includes(path) && !isSharedFolder(path)) {
        entries.push({ path, kind: 'folder', bytes: 0 })
        await visit(path)
      } else entries.push({ path, kind: 'shared', bytes: 0 })
    }
  }
  await visit(project)
  return entries
}

/**
 * Copies the entries of `project` below the empty folder `root`, and returns the copy of `project`.
 *
 * @throws COMMAND_NOT_WRITTEN if the disk has no room
 */
export async function copyProject(
  project: string,
  entries: readonly ProjectEntry[],
  root: string,
  signal: AbortSignal,
): Promise<string> {
  const bytes = entries.reduce((sum, entry) => sum + entry.bytes, 0)
  if (bytes > freeBytes(await statfs(root))) {
    const reason = `a copy of the working directory needs ${formatBytes(bytes)}. Name large data with --dataset, or set TMPDIR`
    throw commandError({ code: 'COMMAND_NOT_WRITTEN', file: root, reason })
  }
  await mkdir(join(root, project), { recursive: true })
  await linkSurroundings(project, root)
  for (const { path, kind } of entries) {
    signal.throwIfAborted()
    const copy = join(root, path)
    if (kind === 'folder') await mkdir(copy)
    else if (kind === 'shared') await symlink(path, copy)
    else
      await cp(path, copy, {
        mode: constants.COPYFILE_FICLONE,
        preserveTimestamps: true,
        verbatimSymlinks: true,
      })
  }
  return join(root, project)
}

/** Lets a path such as `../data` lead from the copy to the same place as from the original. */
async function linkSurroundings(project: string, root: string): Promise<void> {
  for (let inner = project; inner !== dirname(inner); inner = dirname(inner)) {
    const outer = dirname(inner)
    // A folder such as /home may forbid listing.
    for (const name of await readdir(outer).catch(() => []))
      if (name !== basename(inner)) await symlink(join(outer, name), join(root, outer, name))
  }
}
