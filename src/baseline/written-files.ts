/** Tells a script's results from its inputs, by the time of their last change. */
import { constants, existsSync, fstatSync, type Stats } from 'node:fs'
import { cp, lstat, mkdir, readdir, realpath, symlink } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { ledgerDirectory } from '../privacy/bookmarks.ts'
import { isMachineFolder, isPythonEnvironment, isWithin, realPathOf } from '../project/paths.ts'
import { showsIdentity } from '../state/key-place.ts'
import { rowOf } from '../state/state-files.ts'
import type { TrainedMember } from './stored-learner.ts'

/** Where a script saves, as far as medoid knows. */
export interface ScriptPlaces {
  /** The working directory. */
  readonly folder: string
  /** The state directory. */
  readonly data: string
  /** The paths of `--dataset`. */
  readonly datasets?: readonly (string | undefined)[]
}

const toolNames = ['.git', 'node_modules', '__pycache__', 'site-packages']
/** TMPDIR may lie within the working directory. */
const temporaryNames = /^\.?medoid-(?:alone|own|check|probe|doctor|rehearsal|trainer|copies|run)-\w{6}$/

export const copyOptions = {
  mode: constants.COPYFILE_FICLONE,
  preserveTimestamps: true,
  verbatimSymlinks: true,
}

/** A program can set the time of modification, as `shutil.copy2` does, but not `ctime`. */
const isWrittenSince = ({ ctimeMs }: Stats, sinceMs: number) => ctimeMs >= sinceMs

/**
 * Returns the files and symbolic links that have changed since `sinceMs`, by their real paths. The search follows links,
 * and leaves out tools, other members' state directories and medoid's own files.
 */
export async function findWrittenFiles(places: ScriptPlaces, sinceMs: number): Promise<Map<string, Stats>> {
  const folder = realPathOf(places.folder)
  const roots = [folder, places.data, ...(places.datasets ?? [])].flatMap((path) =>
    path ? realPathOf(path) : [],
  )
  const outputs = [process.stdout, process.stderr].map(({ fd }) => fstatSync(fd))
  const written = new Map<string, Stats>()
  const seen = new Set<string>()
  const visit = async (path: string): Promise<void> => {
    const stats = await lstat(path).catch(() => undefined)
    if (stats === undefined || outputs.some(({ dev, ino }) => dev === stats.dev && ino === stats.ino)) return
    if (stats.isDirectory()) {
      const isLeftOut = !roots.includes(path) && (isWithin(path, folder) || holdsNoResults(path))
      if (isLeftOut || seen.has(path)) return
      seen.add(path)
      for (const name of await usersEntries(path)) await visit(join(path, name))
      return
    }
    if ((stats.isFile() || stats.isSymbolicLink()) && isWrittenSince(stats, sinceMs)) written.set(path, stats)
    const target = stats.isSymbolicLink() && (await realpath(path).catch(() => undefined))
    if (target && !isMedoids(target)) await visit(target)
  }
  for (const root of roots) await visit(root)
  return written
}

/**
 * Copies the user's files that were in the state directory before `sinceMs` to the temporary one of a second run. So the
 * script finds its inputs, and none of its checkpoints.
 */
export async function copyInputs(
  { data, dataset }: Pick<TrainedMember, 'data' | 'dataset'>,
  temporary: string,
  sinceMs: number,
): Promise<void> {
  const realDataset = dataset && realPathOf(dataset)
  const copyFolder = async (from: string, to: string): Promise<void> => {
    for (const name of await usersEntries(from)) {
      const [path, copy] = [join(from, name), join(to, name)]
      const stats = await lstat(path)
      if (path === realDataset || (stats.isSymbolicLink() && !isWrittenSince(stats, sinceMs))) {
        await mkdir(to, { recursive: true })
        await symlink(path, copy)
      } else if (stats.isDirectory() && !holdsNoResults(path)) await copyFolder(path, copy)
      else if (stats.isFile() && !isWrittenSince(stats, sinceMs)) await cp(path, copy, copyOptions)
    }
  }
  await copyFolder(realPathOf(data), temporary)
}

const isStateDirectory = (folder: string) =>
  showsIdentity(folder) ||
  (basename(dirname(folder)) === '.medoid' && existsSync(join(folder, 'runs.sqlite')))

const isMedoids = (path: string) => isStateDirectory(dirname(path)) && rowOf(dirname(path), basename(path))

async function usersEntries(folder: string): Promise<string[]> {
  const names = await readdir(folder).catch(() => [])
  return isStateDirectory(folder) ? names.filter((name) => !rowOf(folder, name)) : names
}

export function holdsNoResults(folder: string): boolean {
  const name = basename(folder)
  return (
    toolNames.includes(name) ||
    temporaryNames.test(name) ||
    isMachineFolder(folder) ||
    isPythonEnvironment(folder) ||
    isStateDirectory(folder) ||
    // A privacy ledger must never return to an earlier state.
    folder === realPathOf(ledgerDirectory())
  )
}
