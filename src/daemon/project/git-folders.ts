/** Gives a copy its own branches, tags and index. Git's objects stay shared: they are large, and a commit only adds to them. */
import { readFileSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import type { CopyEntry } from './copy-entries.ts'
import { statsOf } from './find-changes.ts'
import { entryNames } from './list-folder.ts'
import { realPathOf } from './paths.ts'

export interface GitFolders {
  /** The real path of the folder with the checkout's HEAD and index. */
  readonly own: string
  /** The real path of the folder with the branches. That of a worktree contains `own`. */
  readonly common: string
}

/**
 * Returns the folders for which an entry `.git` stands; undefined if it belongs to no repository. In a worktree or a
 * submodule, that entry is a file with a path.
 */
export function findGitFolders(dotGit: string): GitFolders | undefined {
  const named = /^gitdir: (.+)/.exec(lineOf(dotGit))?.[1]
  const own = realPathOf(named === undefined ? dotGit : resolve(dirname(dotGit), named))
  if (!isGitFolder(own)) return undefined
  return { own, common: realPathOf(resolve(own, lineOf(join(own, 'commondir')))) }
}

const isGitFolder = (folder: string): boolean => statsOf(join(folder, 'HEAD')) !== undefined

/** Returns an empty text for a folder, and for a file that is absent or unreadable. */
function lineOf(path: string): string {
  try {
    return readFileSync(path, 'utf8').trim()
  } catch {
    return ''
  }
}

/** A commit, a tag or a stash changes these folders. */
const changingFolders = ['refs', 'reftable', 'logs']
/** These hold the git folders of further checkouts. */
const nestingFolders = ['worktrees', 'modules']

/** Even `git status` rewrites the index for the files of a copy. */
export function entriesOfGit(folder: string): CopyEntry[] {
  return entriesOfFolder(folder, (path, name) => {
    if (changingFolders.includes(name)) return entriesOfTree(path)
    return nestingFolders.includes(name) ? entriesOfNested(path) : [{ kind: 'shared', path }]
  })
}

const entriesOfTree = (folder: string): CopyEntry[] => entriesOfFolder(folder, entriesOfTree)

/** The name of a submodule may have slashes. */
const entriesOfNested = (folder: string): CopyEntry[] =>
  isGitFolder(folder) ? entriesOfGit(folder) : entriesOfFolder(folder, entriesOfNested)

function entriesOfFolder(
  folder: string,
  entriesOfInner: (path: string, name: string) => CopyEntry[],
): CopyEntry[] {
  const inner = entryNames(folder).flatMap((name): CopyEntry[] => {
    const path = join(folder, name)
    const stats = statsOf(path)
    if (stats?.isFile()) return [{ kind: 'file', path, bytes: stats.size }]
    return stats?.isDirectory() ? entriesOfInner(path, name) : [{ kind: 'shared', path }]
  })
  return [{ kind: 'folder', path: folder }, ...inner]
}
