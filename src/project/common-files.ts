/** Finds the files that members have in common because they work in one folder. Real sites would each have their own. */
import { join, parse, resolve, sep } from 'node:path'
import { findChanges, placesOfData } from './find-changes.ts'
import { isToolFolder } from './list-folder.ts'
import { shownPath } from './paths.ts'

export interface FolderMember {
  readonly number: number
  readonly dataset: string | undefined
}

export interface CommonFileOptions {
  readonly members: readonly FolderMember[]
  /** A result of `startOfWatch`, from before the scripts' start. */
  readonly sinceMs: number
  /** The end of the training. What the scripts save afterwards cannot change a result. @default now */
  readonly untilMs?: number | undefined
  /** The root of the copy in which the members work. Absent if they work in the project itself. */
  readonly root?: string | undefined
  /** Whether medoid itself writes to a real path. */
  readonly isOwn?: ((path: string) => boolean) | undefined
}

/** No member trains on a log, or finds a name with the time of day. Such names would also differ in each repetition. */
const logName =
  /\.log$|tfevents|(?:^|\/)(?:mlruns|lightning_logs|wandb)\/|(?<!\d)\d\d[-:]\d\d[-:]\d\d(?!\d)|\d{8}[_T-]\d{6}/

/** Returns the original paths of the written files, unless each member has one with its own name. */
export async function findCommonFiles(project: string, options: CommonFileOptions): Promise<string[]> {
  const { members, sinceMs, untilMs = Number.POSITIVE_INFINITY, root, isOwn } = options
  if (members.length < 2) return []

  const folder = join(root ?? sep, project)
  const datasets = members.flatMap(({ dataset }) => (dataset === undefined ? [] : resolve(dataset)))
  const places = root === undefined ? [folder, ...placesOfData(datasets)] : [folder, root]
  const { changed } = await findChanges(places, {
    sinceMs,
    // A copy contains the targets of its links, apart from the originals that its snapshot watches.
    followsLinks: root === undefined,
    isIgnored: (path, stats) =>
      isOwn?.(path) === true || (path !== folder && stats.isDirectory() && isToolFolder(path)),
  })

  // An empty file is a lock or a mark.
  const written = [...changed]
    .filter(([, stats]) => stats.isFile() && stats.size > 0)
    .map(([path, { birthtimeMs, ctimeMs }]) => ({
      path: path.slice(root?.length),
      firstWriteMs: birthtimeMs > sinceMs ? birthtimeMs : ctimeMs,
    }))
  const names = new Set(written.map(({ path }) => shownPath(project, path)))
  const marks = marksOf(members)
  const isCommon = (name: string) =>
    !logName.test(name) && !marks.some((ofMembers) => existsForEach(name, ofMembers, names))

  return written
    .filter(({ path, firstWriteMs }) => firstWriteMs <= untilMs && isCommon(shownPath(project, path)))
    .map(({ path }) => path)
}

/** Returns the lists of words by which a file's name can tell the members apart. */
function marksOf(members: readonly FolderMember[]): string[][] {
  return [
    members.map(({ number }) => `${number}`),
    members.map(({ dataset = '' }) => parse(dataset).name),
  ].filter((marks) => new Set(marks).size === members.length && !marks.includes(''))
}

/** Whether `name` contains a member's mark, and `names` has the same name with every other mark. */
function existsForEach(name: string, marks: readonly string[], names: ReadonlySet<string>): boolean {
  return marks.some((mark) => {
    for (let at = name.indexOf(mark); at >= 0; at = name.indexOf(mark, at + 1)) {
      const [before, after] = [name.slice(0, at), name.slice(at + mark.length)]
      if (marks.every((other) => names.has(`${before}${other}${after}`))) return true
    }
    return false
  })
}
