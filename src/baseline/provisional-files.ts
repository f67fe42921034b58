/**
 * Keeps the files of a script's provisional start from its later starts. Such a start has a guessed number, or
 * placeholders for the common statistics, and may cache data that it has prepared by them.
 *
 * Files that were written in the state directory while the script started are set aside once a value changes. Other new
 * files may be another program's, or a user's only copy, so they stay and get a warning. A daemon that is killed before its
 * script has joined leaves no note of them.
 */
import { mkdir, rename, rm, rmdir } from 'node:fs/promises'
import { dirname, join, relative, resolve, sep } from 'node:path'
import * as z from 'zod'
import { modelError } from '../model/errors.ts'
import type { ProvisionalWatch, StartValues } from '../model/trainer/provisional-start.ts'
import { readBookmark } from '../privacy/bookmarks.ts'
import { statsOf } from '../project/find-changes.ts'
import { homeFolder, isWithin, realPathOf, realPlaceOf, shownPath } from '../project/paths.ts'
import { bookmarkPath } from '../state/state-directory.ts'
import { rowOf, statePath } from '../state/state-files.ts'
import { type JsonFile, jsonFile } from '../state/stored-file.ts'
import type { CodedError } from '../util/coded-error.ts'
import type { Log } from '../util/log.ts'
import { makeTemporaryDirectory } from '../util/temporary-directory.ts'
import { addedEntries, type FolderListing, listFolders } from './folder-listing.ts'

/** A file's path relative to the state directory, and its size and time. */
const stampsSchema = z.record(z.string(), z.string())

const noteSchema = z.object({
  member: z.number(),
  partition: z.number(),
  /** The files and the folders that may be set aside. */
  files: stampsSchema,
  folders: z.array(z.string()),
  /** The files that must stay in place. */
  staying: stampsSchema,
})
type Note = z.infer<typeof noteSchema>

/** Logs and downloaded archives hold no prepared data. */
const harmlessPattern = /\.(?:log|out|err|gz|tgz|tar|zip)$|\.tfevents\./

/** The times of files lag behind the clock by up to a tick of the kernel. */
const clockSlackMs = 50

export interface ProvisionalFilesOptions {
  /** The state directory. */
  readonly data: string
  /** Further folders in which the script may save. @default none */
  readonly elsewhere?: readonly string[]
  /** Returns those of the new files there that this member's script may have written. @default all */
  readonly selectOwn?: (paths: string[]) => string[]
  readonly log: Log
}

export class ProvisionalFiles implements ProvisionalWatch {
  readonly #data: string
  readonly #roots: readonly string[]
  readonly #selectOwn: (paths: string[]) => string[]
  readonly #log: Log
  readonly #noteFile: JsonFile<Note>
  /** The files that were created under the values of the latest start. */
  #note: Note | undefined
  /** Undefined unless the values of the running script may still change. */
  #listing: FolderListing | undefined
  #listedAtMs = 0
  /** The files of outdated starts that are still in place, with their stamps. */
  readonly #outdated = new Map<string, string>()
  readonly #causes = new Set<'number' | 'statistics'>()

  constructor({ data, elsewhere = [], selectOwn = (paths) => paths, log }: ProvisionalFilesOptions) {
    this.#data = realPathOf(resolve(data))
    this.#roots = watchedRoots([data, ...elsewhere])
    this.#selectOwn = selectOwn
    this.#log = log
    this.#noteFile = jsonFile(data, 'medoid-provisional.json', noteSchema)
  }

  async beforeStart({ member, partition, hasStatistics }: StartValues): Promise<void> {
    await this.noteFiles('later')
    const note = this.#note ?? (await this.#noteFile.read())
    const hasOtherNumber = note?.member !== member || note.partition !== partition
    const isOutdated = note !== undefined && (hasOtherNumber || hasStatistics)
    if (isOutdated) {
      await this.#setAside(note, hasOtherNumber ? 'number' : 'statistics')
      await this.#forget()
    }
    if (hasStatistics) return

    this.#note = note && !isOutdated ? note : { member, partition, files: {}, folders: [], staying: {} }
    this.#listedAtMs = Date.now()
    this.#listing = await listFolders(this.#roots)
  }

  async noteFiles(moment: 'start' | 'later'): Promise<void> {
    const [earlier, note] = [this.#listing, this.#note]
    if (earlier === undefined || note === undefined) return

    const later = await listFolders(this.#roots)
    const isLedger = await this.#ledgerTest()
    const isUsers = (path: string) => !this.#isMedoids(path) && !isLedger(path)
    const added = addedEntries(earlier, later).filter(({ path }) => isUsers(path))
    // A script that has unpacked an archive and deleted it cannot make its files again.
    const hasRemovedInput = addedEntries(later, earlier).some(({ path }) => isUsers(path))
    const mayMove = moment === 'start' && !hasRemovedInput && !isWithin(this.#data, realPathOf(process.cwd()))

    const nameOf = (path: string) => relative(this.#data, path)
    const isInState = (path: string) => isWithin(this.#data, path)
    const { files = [], folders = [] } = Object.groupBy(added, ({ isFolder }) =>
      isFolder ? 'folders' : 'files',
    )
    const inState = files.map(({ path }) => path).filter(isInState)
    const elsewhere = this.#selectOwn(files.map(({ path }) => path).filter((path) => !isInState(path)))

    // A file that was only renamed keeps its earlier time.
    const isWritten = (path: string) => Number(statsOf(path)?.mtimeMs) >= this.#listedAtMs - clockSlackMs
    if (mayMove) {
      for (const path of inState.filter(isWritten)) note.files[nameOf(path)] = stampOf(path)
      const names = folders
        .map(({ path }) => path)
        .filter(isInState)
        .map(nameOf)
      note.folders = [...new Set([...note.folders, ...names])]
    }
    for (const path of [...inState, ...elsewhere])
      if (note.files[nameOf(path)] !== stampOf(path) && mayHoldData(path))
        note.staying[nameOf(path)] = stampOf(path)

    // The daemon reports a state directory that cannot be written.
    if (added.length > 0) await this.#noteFile.write(note).catch(() => {})
  }

  async settle(): Promise<CodedError | undefined> {
    await this.#forget()
    const files = [...this.#outdated]
      .filter(([path, stamp]) => stampOf(path) === stamp)
      .map(([path]) => shownPath(realPathOf(process.cwd()), path))
    if (files.length === 0) return undefined
    return modelError({ code: 'MODEL_TRAINER_PROVISIONAL_FILES', files, causes: [...this.#causes] })
  }

  async #forget(): Promise<void> {
    this.#note = undefined
    this.#listing = undefined
    await rm(statePath(this.#data, 'medoid-provisional.json'), { force: true }).catch(() => {})
  }

  /** A file that has changed since it was noted is the user's, and stays. */
  async #setAside({ files, folders, staying }: Note, cause: 'number' | 'statistics'): Promise<void> {
    const warnLater = (name: string, stamp: string) => {
      this.#outdated.set(join(this.#data, name), stamp)
      this.#causes.add(cause)
    }
    for (const [name, stamp] of Object.entries(staying)) warnLater(name, stamp)

    const isLedger = await this.#ledgerTest()
    let aside: string | undefined
    for (const [name, stamp] of Object.entries(files)) {
      const path = join(this.#data, name)
      if (stampOf(path) !== stamp || isLedger(path)) continue
      try {
        aside ??= (await makeTemporaryDirectory('medoid-first-start-', this.#data)).path
        await mkdir(dirname(join(aside, name)), { recursive: true })
        await rename(path, join(aside, name))
      } catch {
        warnLater(name, stamp)
      }
    }
    // A script may take an existing folder for a complete cache. One that still has files stays.
    for (const name of folders.toReversed()) await rmdir(join(this.#data, name)).catch(() => {})

    if (aside !== undefined)
      this.#log.info(`the trainer's files from before it knew its ${cause} are set aside`, { folder: aside })
  }

  #isMedoids(path: string): boolean {
    const [name = ''] = relative(this.#data, path).split(sep)
    return isWithin(this.#data, path) && rowOf(this.#data, name) !== undefined
  }

  /** `--ledger` may name a new file in any folder. A ledger and its lock must never be moved. */
  async #ledgerTest(): Promise<(path: string) => boolean> {
    const bookmark = await readBookmark(bookmarkPath(this.#data)).catch(() => undefined)
    const ledger = bookmark && realPlaceOf(bookmark.ledger)
    return (path) => path === ledger || path === `${ledger}.lock`
  }
}

/** Returns the real paths of `folders`, without those that hold the user's home folder. */
export function watchedRoots(folders: readonly string[]): string[] {
  const home = homeFolder()
  return folders.map((path) => realPathOf(resolve(path))).filter((root) => !isWithin(root, home))
}

function stampOf(path: string): string {
  const stats = statsOf(path)
  return stats === undefined ? 'absent' : `${stats.size} ${stats.mtimeMs}`
}

export const mayHoldData = (path: string): boolean =>
  !harmlessPattern.test(path) && (statsOf(path)?.size ?? 0) > 0
