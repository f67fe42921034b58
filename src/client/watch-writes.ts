/** Sees the files that `node:fs` is about to change. */
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { basename, dirname, join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'

/** `write` creates or replaces a file, and `entry` makes a folder or removes a name. */
export type Change = 'write' | 'entry'
type Watcher = (path: string, change: Change) => void

const watchers: Watcher[] = []

/** Returns the real path that a file has, or will have once it is written. */
export function destinationOf(path: string): string {
  return fs.existsSync(path)
    ? fs.realpathSync(path)
    : join(destinationOf(dirname(resolve(path))), basename(path))
}

/** Calls `watcher` with the absolute path before each change, after the earlier watchers. Links stay unresolved. */
export function watchChanges(watcher: Watcher): void {
  if (watchers.push(watcher) > 1) return
  for (const [name, targetsOf] of Object.entries(targets)) {
    wrap(fs, name, targetsOf)
    wrap(fs, `${name}Sync`, targetsOf)
    wrap(fs.promises, name, targetsOf)
  }
  syncBuiltinESMExports()
}

/** Calls `check` with the real path of each file that is about to be created or replaced. */
export function watchWrites(check: (path: string) => void): void {
  watchChanges((path, change) => {
    if (change === 'write') check(destinationOf(path))
  })
}

/** A log that grows loses nothing, and is no cache. */
function replacesFile(flags: unknown): boolean {
  const { O_APPEND, O_CREAT, O_TRUNC } = fs.constants
  if (typeof flags === 'number') return (flags & (O_CREAT | O_TRUNC)) !== 0 && (flags & O_APPEND) === 0
  return typeof flags === 'string' && flags.includes('w')
}

/** Returns the arguments of a call that name what it changes. */
type TargetsOf = (given: unknown[]) => Partial<Record<Change, unknown>>

const targets: Readonly<Record<string, TargetsOf>> = {
  open: ([path, flags]) => ({ write: replacesFile(flags) && path }),
  writeFile: ([path, , options]) => ({
    write: replacesFile((options as { flag?: unknown } | undefined)?.flag ?? 'w') && path,
  }),
  copyFile: ([, to]) => ({ write: to }),
  link: ([, to]) => ({ write: to }),
  rename: ([from, to]) => ({ entry: from, write: to }),
  mkdir: ([path]) => ({ entry: path }),
  rm: ([path]) => ({ entry: path }),
  unlink: ([path]) => ({ entry: path }),
}

function wrap(owner: object, name: string, targetsOf: TargetsOf): void {
  const original = Reflect.get(owner, name)
  const watched = (...given: unknown[]) => {
    for (const [change, target] of Object.entries(targetsOf(given))) {
      const path = target instanceof URL ? fileURLToPath(target) : target
      if (typeof path === 'string') for (const watcher of watchers) watcher(resolve(path), change as Change)
    }
    return original(...given)
  }
  Reflect.set(owner, name, owner === fs.promises ? async (...given: unknown[]) => watched(...given) : watched)
}
