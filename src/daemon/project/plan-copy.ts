/**
 * Decides what a temporary copy of a project contains. The copy's root stands for that of the file system, so that `..`
 * and the targets of links have a place. Everything beside the copied folders is a link to its original.
 */
import { existsSync, lstatSync, readlinkSync, type Stats } from 'node:fs'
import { basename, dirname, join, resolve, sep } from 'node:path'
import { bytesOfCopy, type CopyEntry } from './copy-entries.ts'
import { entriesOfGit, findGitFolders } from './git-folders.ts'
import { entryNames, isToolFolder, listEntries, type ProjectEntry } from './list-folder.ts'
import { isMachineFolder, isWithin, parentsOf, realPathOf } from './paths.ts'
import { entriesOfShared, innerLink } from './tool-folders.ts'

export interface PlanOptions {
  /** The real paths of the data sets, which are linked. */
  readonly datasets: readonly string[]
  /** Whether medoid itself writes there. A copy lacks such a file, and has such a folder without its contents. */
  readonly isOwn: (path: string) => boolean
  /** The room for what lies behind the project's links. */
  readonly linkedBytes: number
  /** The project's files that have last changed before `beforeMs` share the room `bytes`. @default all are copied */
  readonly inputs?: { readonly beforeMs: number; readonly bytes: number } | undefined
  /** The real path of a state directory in which the user's files are copied too. */
  readonly stateDirectory?: string | undefined
}

export interface CopyPlan {
  /** Their paths are those of the originals. */
  readonly entries: readonly CopyEntry[]
  /** What is shared because of its size. */
  readonly tooLarge: readonly string[]
}

/** A linked folder with more entries stays one link. */
export const maxLinkedEntries = 20_000
/** A link's target gets links to its neighbours, unless they are more than this. */
const maxNeighbours = 2_000
/** Linux follows no longer chain of links. */
const maxLinkChain = 40

/** @param project a real path */
export function planCopy(project: string, options: PlanOptions): Promise<CopyPlan> {
  return new Planner(project, options).plan()
}

class Planner {
  readonly #project: string
  readonly #options: PlanOptions
  readonly #entries = new Map<string, CopyEntry>()
  /** The real paths to which links lead. */
  readonly #targets = new Set<string>()
  /** The files behind links. */
  readonly #linkedFiles = new Map<string, Stats>()
  /** The project's own files that may be shared. */
  readonly #inputs = new Map<string, Stats>()
  readonly #tooLarge: string[] = []

  constructor(project: string, options: PlanOptions) {
    this.#project = project
    this.#options = options
  }

  async plan(): Promise<CopyPlan> {
    for await (const entry of this.#list(this.#project)) this.#add(entry)
    // The project may be a subfolder of its repository.
    const nearest = [this.#project, ...parentsOf(this.#project)]
      .map((folder) => join(folder, '.git'))
      .find((path) => existsSync(path))
    if (nearest !== undefined) this.#addRepository(nearest)

    // Iteration also visits the targets that are added on the way.
    for (const target of this.#targets) await this.#addTarget(target)
    this.#fitFiles(this.#linkedFiles, this.#options.linkedBytes)
    this.#fitFiles(this.#inputs, this.#options.inputs?.bytes ?? 0)
    this.#addSurroundings()

    const entries = [...this.#entries.values()].sort((a, b) => (a.path < b.path ? -1 : 1))
    return { entries, tooLarge: this.#tooLarge.sort() }
  }

  #list(top: string): AsyncGenerator<ProjectEntry> {
    const { datasets, isOwn } = this.#options
    return listEntries(
      top,
      (path, stats) =>
        datasets.includes(path) || isOwn(path) || (stats.isDirectory() && this.#isForeign(path)),
    )
  }

  /** A service may work in the home folder, or in the root of the file system. */
  #isForeign(folder: string): boolean {
    const { stateDirectory } = this.#options
    if (stateDirectory !== undefined && isWithin(folder, stateDirectory)) return false
    return isToolFolder(folder) || isMachineFolder(folder) || dirname(folder) === sep
  }

  #set(entry: CopyEntry): void {
    this.#entries.set(entry.path, entry)
  }

  #add({ path, kind, stats }: ProjectEntry): void {
    if (basename(path) === '.git' && this.#addRepository(path)) return

    if (this.#options.isOwn(path) && path !== this.#project) {
      if (stats.isDirectory()) this.#set({ kind: 'folder', path })
    } else if (kind === 'link') this.#addLink(path)
    else if (kind === 'folder') this.#set({ kind, path })
    else if (kind === 'file') {
      this.#set({ kind, path, bytes: bytesOfCopy(stats) })
      if (!isWithin(this.#project, path)) this.#linkedFiles.set(path, stats)
      else if (stats.ctimeMs < (this.#options.inputs?.beforeMs ?? 0)) this.#inputs.set(path, stats)
    } else for (const entry of entriesOfShared(path, this.#project)) this.#set(entry)
  }

  /** Returns whether `dotGit` belongs to a repository. Git accepts a link in place of a file that names its folder. */
  #addRepository(dotGit: string): boolean {
    const git = findGitFolders(dotGit)
    if (git === undefined) return false

    if (!this.#entries.has(git.common)) for (const entry of entriesOfGit(git.common)) this.#set(entry)
    this.#targets.add(git.common)
    if (git.own !== dotGit) this.#set(innerLink(dotGit, git.own))
    return true
  }

  #addLink(path: string): void {
    const target = finalTarget(path)
    if (target === undefined || this.#staysOriginal(target)) this.#set({ kind: 'shared', path })
    else {
      this.#set(innerLink(path, target))
      this.#targets.add(target)
    }
  }

  /** Whether `target` is part of a data set, a tool or the machine. */
  #staysOriginal(target: string): boolean {
    if (isWithin(target, this.#project)) return false
    const folders = [target, ...parentsOf(target)].filter((folder) => !isWithin(folder, this.#project))
    // A data disk may be mounted below /run or /var, and results may lie in ~/.cache.
    const isOfMachine =
      isMachineFolder(target) || folders.some((folder) => /^\/(?:dev|proc|sys|usr)$/.test(folder))
    return (
      isOfMachine || folders.some((folder) => this.#options.datasets.includes(folder) || isToolFolder(folder))
    )
  }

  async #addTarget(target: string): Promise<void> {
    // The folders around the project are never copied.
    if (this.#entries.has(target) || isWithin(target, this.#project) || !existsSync(target)) return

    const found: ProjectEntry[] = []
    for await (const entry of this.#list(target)) {
      if (found.push(entry) > maxLinkedEntries) {
        this.#tooLarge.push(target)
        return this.#set({ kind: 'shared', path: target })
      }
      if (this.#options.isOwn(target)) break
    }
    for (const entry of found) this.#add(entry)
  }

  /** Results are newer than the data that they come from, so the newest files get the room. */
  #fitFiles(files: ReadonlyMap<string, Stats>, bytes: number): void {
    let room = bytes
    for (const [path, stats] of [...files].sort(([, a], [, b]) => b.mtimeMs - a.mtimeMs)) {
      if (bytesOfCopy(stats) <= room) room -= bytesOfCopy(stats)
      else {
        this.#tooLarge.push(path)
        this.#set({ kind: 'shared', path })
      }
    }
  }

  /** Lets a path such as `../data` lead from the copy to the same place as from the original. */
  #addSurroundings(): void {
    for (const folder of new Set([this.#project, ...this.#targets].flatMap(parentsOf))) {
      const planned = this.#entries.get(folder)?.kind
      if ((planned !== undefined && planned !== 'shared') || !existsSync(folder)) continue

      const names = entryNames(folder)
      const isCrowded = names.length > maxNeighbours && !isWithin(folder, this.#project)
      if (isCrowded && planned === 'shared') continue

      this.#set({ kind: 'folder', path: folder })
      for (const path of isCrowded ? [] : names.map((name) => join(folder, name)))
        if (!this.#entries.has(path) && !this.#options.isOwn(path)) this.#set({ kind: 'shared', path })
    }
    this.#dropEntriesBehindLinks()
  }

  /** Such an entry would be created in the original. */
  #dropEntriesBehindLinks(): void {
    for (const path of [...this.#entries.keys()].sort())
      if (path !== dirname(path) && this.#entries.get(dirname(path))?.kind !== 'folder')
        this.#entries.delete(path)
  }
}

/** Returns the real path of the file that a write to `link` would change or create; undefined for a loop. */
function finalTarget(link: string): string | undefined {
  if (existsSync(link)) return realPathOf(link)

  let path = link
  for (let links = 0; links < maxLinkChain; links++) {
    path = join(realPathOf(dirname(path)), basename(path))
    try {
      if (!lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink()) return path
      path = resolve(dirname(path), readlinkSync(path))
    } catch {
      // The way leads through a folder that the user may not enter.
      return undefined
    }
  }
  return undefined
}
