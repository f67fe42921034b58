/** Keeps a start in a copy of the project from writing past that copy. src/model/trainer/README.md has the rules. */
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { basename, delimiter, dirname, join, relative, resolve, sep } from 'node:path'
import { fileURLToPath } from 'node:url'
import { dataset, stateDirectory } from './environment.ts'
import { clientError } from './errors.ts'

const isBelow = (folder: string, path: string) => path.startsWith(join(folder, sep))

/** Returns the real path that a file has, or will have once it is written. */
function realPlaceOf(path: string): string {
  return fs.existsSync(path)
    ? fs.realpathSync(path)
    : join(realPlaceOf(dirname(resolve(path))), basename(path))
}

/** From now on, refuses to write outside the copy and the state directory. A later start could read such a file. */
export function guardPlaceholders(): void {
  const { MEDOID_COPY: copy } = process.env
  if (!copy) return
  process.env.TMPDIR = copy
  const allowed = [copy, stateDirectory, '/dev'].map(realPlaceOf)

  watchWrites((path) => {
    if (!path.endsWith('.lock') && !allowed.some((folder) => isBelow(folder, path)))
      throw clientError({ code: 'CLIENT_LEFT_COPY', path, hasPlaceholders: true })
  })
}

/** From now on, refuses to overwrite a file of the user's own project or state directory. */
export function guardOriginals(): void {
  const { MEDOID_COPY: copy, MEDOID_ORIGINALS: originals } = process.env
  if (!copy || !originals) return
  const allowed = [copy, stateDirectory, ...(dataset ? [dataset] : [])].map(realPlaceOf)

  watchWrites((path) => {
    if (allowed.some((folder) => isBelow(folder, path))) return
    // Tools keep their caches in hidden folders.
    const isUsers = (folder: string) => isBelow(folder, path) && !relative(folder, path).startsWith('.')
    if (originals.split(delimiter).some(isUsers) && fs.statSync(path, { throwIfNoEntry: false })?.size)
      throw clientError({ code: 'CLIENT_LEFT_COPY', path, hasPlaceholders: false })
  })
}

/** A log that grows loses nothing, and is no cache. */
function replacesFile(flags: unknown): boolean {
  const { O_APPEND, O_CREAT, O_TRUNC } = fs.constants
  if (typeof flags === 'number') return (flags & (O_CREAT | O_TRUNC)) !== 0 && (flags & O_APPEND) === 0
  return typeof flags === 'string' && flags.includes('w')
}

/** Each function returns the argument that names the file which the call creates or replaces. */
const targets: Readonly<Record<string, (given: unknown[]) => unknown>> = {
  open: ([path, flags]) => replacesFile(flags) && path,
  writeFile: ([path, , options]) =>
    replacesFile((options as { flag?: unknown } | undefined)?.flag ?? 'w') && path,
  copyFile: ([, to]) => to,
  link: ([, to]) => to,
  rename: ([, to]) => to,
}

/** Calls `check` with the real path of each file that `node:fs` is about to create or replace. */
function watchWrites(check: (path: string) => void): void {
  const wrap = (owner: object, name: string, targetOf: (given: unknown[]) => unknown) => {
    const original = Reflect.get(owner, name)
    const checked = (...given: unknown[]) => {
      const target = targetOf(given)
      const path = target instanceof URL ? fileURLToPath(target) : target
      if (typeof path === 'string') check(realPlaceOf(path))
      return original(...given)
    }
    Reflect.set(
      owner,
      name,
      owner === fs.promises ? async (...given: unknown[]) => checked(...given) : checked,
    )
  }

  for (const [name, targetOf] of Object.entries(targets)) {
    wrap(fs, name, targetOf)
    wrap(fs, `${name}Sync`, targetOf)
    wrap(fs.promises, name, targetOf)
  }
  syncBuiltinESMExports()
}
