/** The folders of tools that cannot simply be linked, because a copy would then work on the original project. */
import { basename, dirname, join, relative, sep } from 'node:path'
import type { CopyEntry } from './copy-entries.ts'
import { entryNames } from './list-folder.ts'
import { isWithin, realPathOf } from './paths.ts'

/** Returns the entries that stand for the shared `path` in a copy of `project`. Both are real paths. */
export function entriesOfShared(path: string, project: string): CopyEntry[] {
  const name = basename(path)
  if (name === '__pycache__') return []
  if (name === 'node_modules') return entriesOfModules(path, project)
  return [{ kind: 'shared', path }]
}

/** A workspace's packages are links from node_modules to the project's own folders. They must lead into the copy. */
function entriesOfModules(folder: string, project: string): CopyEntry[] {
  const inner = entryNames(folder).flatMap((name): CopyEntry[] => {
    const path = join(folder, name)
    if (name.startsWith('@') || name === '.bin') return entriesOfModules(path, project)

    const target = realPathOf(path)
    const isOwn = isWithin(project, target) && !relative(project, target).split(sep).includes('node_modules')
    return [isOwn ? innerLink(path, target) : { kind: 'shared', path }]
  })

  const hasWorkspace = inner.some(({ kind }) => kind === 'link')
  return hasWorkspace ? [{ kind: 'folder', path: folder }, ...inner] : [{ kind: 'shared', path: folder }]
}

/** Returns a link that leads to the copy of `target`, in whichever copy it stands. */
export const innerLink = (path: string, target: string): CopyEntry => ({
  kind: 'link',
  path,
  target: relative(dirname(path), target) || '.',
})
