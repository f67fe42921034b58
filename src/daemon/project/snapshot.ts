/**
 * A temporary copy of a project, from which runs make their own. So no run resumes another's checkpoint, no attacked
 * model replaces a file of the user, and a later edit reaches no run. What no copy can contain is watched instead.
 */
import { existsSync, lstatSync, type Stats, statfsSync } from 'node:fs'
import { mkdir, readFile, realpath, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { basename, dirname, join, relative, resolve, sep } from 'node:path'
import { formatBytes } from '../../util/format.ts'
import { freeBytes } from '../../util/machine/disk-space.ts'
import { makeConfidentialDirectory } from '../../util/temporary-directory.ts'
import { type CopyEntry, copyEntries, makeUnusedLink, totalBytes } from './copy-entries.ts'
import { findChanges, placesOfData, startOfWatch, statsOf } from './find-changes.ts'
import { findPackageTools, type PackageTools } from './package-tools.ts'
import { isWithin, realPathOf } from './paths.ts'
import { type CopyPlan, type PlanOptions, planCopy } from './plan-copy.ts'
import { changeWarnings, namePaths } from './warnings.ts'

/** What a run needs to make its copy. It can be sent to another process. */
export interface CopySource {
  /** The real path of the original. */
  readonly project: string
  /** The temporary folder of the snapshot. */
  readonly scratch: string
  readonly tools: PackageTools
  /** Whether only one copy is needed, so that the snapshot itself can serve. */
  readonly isUsedOnce: boolean
}

export interface Snapshot extends AsyncDisposable {
  readonly source: CopySource
  /** Returns warnings on the files outside the copies that have changed. */
  checkOriginals(): Promise<string[]>
}

export interface SnapshotOptions extends Pick<PlanOptions, 'stateDirectory'> {
  /** The commands of the scripts. */
  readonly commands: readonly string[]
  readonly datasets: readonly string[]
  /** Whether medoid itself writes to a real path. A copy lacks such a file, and the contents of such a folder. */
  readonly isOwn?: ((path: string) => boolean) | undefined
  /** The number of copies that runs will make. */
  readonly copies: number
  /** The number of these that exist at the same time. @default all */
  readonly copiesAtOnce?: number
  /** The project's files that have last changed before this time are linked if room is short. @default none is */
  readonly inputsBeforeMs?: number
  /** How the user names data, such as `--dataset`. */
  readonly dataOption: string
  /** Gets advice before the copying begins. */
  readonly print?: ((line: string) => void) | undefined
  /** @default the system's temporary folder */
  readonly scratch?: string | undefined
  readonly signal?: AbortSignal | undefined
}

/** What lies behind links takes at most this much in each copy, and in all copies this share of the free space. */
const maxLinkedBytes = 1e9
const linkedShareOfDisk = 0.25
/** A larger copy takes noticeable time. */
const large = { files: 2_000, bytes: 500e6 }

export const snapshotRoot = ({ scratch }: Pick<CopySource, 'scratch'>): string => join(scratch, 'snapshot')
const planPath = (scratch: string) => join(scratch, 'plan.json')

/** A project may contain the temporary folder. Another member's copy there has links to all that lies around it. */
const isOtherCopy = (path: string, project: string) =>
  /^medoid-copies-\w{6}$/.test(basename(path)) && !isWithin(path, project)

/** @throws NoRoomForCopy */
export async function takeSnapshot(directory: string, options: SnapshotOptions): Promise<Snapshot> {
  const { commands, copies, copiesAtOnce = copies, inputsBeforeMs, stateDirectory, print, signal } = options
  const project = await realpath(directory)
  const datasets = [...new Set(options.datasets)].map((path) => realPathOf(resolve(path)))
  const tools = await findPackageTools(project, commands.join('; '))

  const temporary = await makeConfidentialDirectory('medoid-copies-', options.scratch)
  try {
    const scratch = await realpath(temporary.path)
    const isOwn = (path: string) =>
      path === scratch || isOtherCopy(path, project) || options.isOwn?.(path) === true
    const room = (linkedShareOfDisk * freeBytes(statfsSync(scratch))) / (1 + copiesAtOnce)
    const plan = await planCopy(project, {
      datasets,
      isOwn,
      stateDirectory,
      linkedBytes: Math.min(maxLinkedBytes, room),
      inputs: inputsBeforeMs === undefined ? undefined : { beforeMs: inputsBeforeMs, bytes: room },
    })
    for (const line of adviceOn(project, plan, options.dataOption)) print?.(line)

    const root = snapshotRoot({ scratch })
    await mkdir(root)
    const sinceMs = startOfWatch()
    await copyEntries(plan.entries, sep, root, signal)
    if (copies > 1) await writeFile(planPath(scratch), JSON.stringify(plan.entries))

    const source = { project, scratch, tools, isUsedOnce: copies === 1 }
    return {
      source,
      checkOriginals: () => checkOriginals(source, { entries: plan.entries, datasets, isOwn, sinceMs }),
      [Symbol.asyncDispose]: temporary.remove,
    }
  } catch (error) {
    await temporary.remove()
    throw error
  }
}

/**
 * Copies the snapshot into the empty folder `root`. Shared entries lead through the snapshot's links.
 *
 * @throws NoRoomForCopy
 */
export async function copySnapshot(source: CopySource, root: string, signal?: AbortSignal): Promise<void> {
  const entries: CopyEntry[] = JSON.parse(await readFile(planPath(source.scratch), 'utf8'))
  await copyEntries(entries, snapshotRoot(source), root, signal)
}

function adviceOn(project: string, { entries, tooLarge }: CopyPlan, dataOption: string): string[] {
  const lines: string[] = []
  const files = entries.filter(({ kind }) => kind === 'file')
  const bytes = totalBytes(files)

  if (files.length > large.files || bytes > large.bytes) {
    const weightOf = (part: readonly CopyEntry[]) =>
      part.length / large.files + totalBytes(part) / large.bytes
    const topOf = ({ path }: CopyEntry) =>
      isWithin(project, path) ? join(project, relative(project, path).split(sep)[0] ?? '') : dirname(path)
    const [largest = project] = [...Map.groupBy(files, topOf)]
      .sort(([, a], [, b]) => weightOf(b) - weightOf(a))
      .map(([top]) => top)
    lines.push(
      `note: each copy of the project has ${files.length} files and ${formatBytes(bytes)}. The largest part is ${namePaths(project, [largest])}. Data that you name in ${dataOption} are not copied.`,
    )
  }
  if (tooLarge.length > 0)
    lines.push(
      `warning: too large to copy, so a script that writes there changes the original: ${namePaths(project, tooLarge)}`,
    )
  return lines
}

interface Watched {
  readonly entries: readonly CopyEntry[]
  readonly datasets: readonly string[]
  readonly isOwn: (path: string) => boolean
  readonly sinceMs: number
}

/** Other members and a scheduler write their logs meanwhile. */
const logPattern = /\.(?:log|out|err)$/

/** An absolute path can reach the project itself, so that is searched too. */
async function checkOriginals(source: CopySource, watched: Watched): Promise<string[]> {
  const { project } = source
  const { entries, datasets, isOwn, sinceMs } = watched
  const followed = followedLinks(source, entries)

  const temporary = realPathOf(tmpdir())
  const isIgnored = (path: string, stats: Stats) =>
    isOwn(path) ||
    (dirname(path) === temporary && /^medoid-(?:trainer|state|copies)-/.test(basename(path))) ||
    logPattern.test(path) ||
    basename(path) === '.git' ||
    (stats.isDirectory() && basename(path) === 'node_modules' && !followed.includes(path))
  const places = [...placesOfData(datasets), project, ...followed]
  const { changed, unsearched } = await findChanges(places, {
    sinceMs,
    followsLinks: true,
    project,
    isIgnored,
  })

  const removed = entries.flatMap(({ kind, path }) => (kind === 'file' && !existsSync(path) ? path : []))
  return changeWarnings(project, [...changed.keys(), ...removed], unsearched)
}

/**
 * Returns the originals of the shared entries that a script may have used. All of them together cover the whole machine,
 * where other programs write. Without access times, as expected on macOS, only the project's packages count as used.
 */
function followedLinks({ project, scratch }: CopySource, entries: readonly CopyEntry[]): string[] {
  const wasFollowed = (link: string) => (lstatSync(link, { throwIfNoEntry: false })?.atimeMs ?? 0) > 0
  const probe = join(scratch, 'probe')
  if (!statsOf(probe)) makeUnusedLink(scratch, probe)
  const hasAccessTimes = existsSync(probe) && wasFollowed(probe)

  const isPackage = (path: string) => isWithin(project, path) && path.split(sep).includes('node_modules')
  return entries
    .filter(
      ({ kind, path }) =>
        kind === 'shared' && basename(path) !== '.medoid' && !path.includes(`${sep}.git${sep}`),
    )
    .map(({ path }) => path)
    .filter((path) => (hasAccessTimes ? wasFollowed(join(snapshotRoot({ scratch }), path)) : isPackage(path)))
    .filter((path) => !isWithin(realPathOf(path), project))
}
