/** Keeps secrets out of git, `npm pack` and `yarn pack`, by lines in the ignore files of their own folder. */

import { appendFileSync, existsSync, globSync, lstatSync, readFileSync } from 'node:fs'
import { basename, dirname, join, resolve, sep } from 'node:path'
import * as z from 'zod'
import { statePath } from './state-files.ts'
import { parseJson } from './stored-file.ts'

const heading = '# medoid keeps secrets in these files.'

const isBelowStateRoot = (folder: string) => basename(dirname(resolve(folder))) === '.medoid'

const packageSchema = z.object({ files: z.array(z.string()) })

/** Returns the list `files` of the package.json in `folder`, if it has one. */
const filesOfPackage = (folder: string): string[] | undefined =>
  packageSchema.safeParse(parseJson(readOrEmpty(join(folder, 'package.json')))).data?.files

/** A folder outside `.medoid` may hold the user's files, now or later. And a package may publish a model from within. */
function mayIgnoreAll(folder: string): boolean {
  if (!isBelowStateRoot(folder)) return false

  const published = filesOfPackage(resolve(folder, '../..')) ?? []
  return !published.some((entry) => /^(?:\.?\/)?\.medoid(?:\/|$)/.test(entry))
}

/**
 * Returns the patterns that match only the file `name`. Since Yarn 2, a leading slash stands for the package's root.
 * Only Yarn understands `./`, and a bare name would also hide the user's files in subfolders.
 */
function patternsOf(name: string): { readonly git: string; readonly yarn: string } {
  // npm trims each line, so a space cannot be escaped.
  const escaped = name.replace(/[\\*?[\]{}()!]/g, '\\$&').replace(/[ \t\r\n]/g, '?')
  return { git: `/${escaped}`, yarn: `./${escaped}` }
}

/** Ignores the secrets of a state directory. Call it before a key is written there. */
export function ignoreStateSecrets(data: string): void {
  // Earlier releases have left their keys and tokens unprotected, also in directories that no peer opens again.
  for (const folder of [data, ...findNeighbours(data)]) {
    ignoreSecret(statePath(folder, 'identity.key'))
    // The log may quote data.
    for (const log of ['medoid.log', 'medoid.log.1']) addPatterns(folder, Object.values(patternsOf(log)))
    // Until a dashboard has started, a file with this name is the user's.
    const page = statePath(folder, 'page.json')
    if (/^\{"port":\d+,"token":/.test(readOrEmpty(page))) ignoreSecret(page)
  }
}

/** Ignores one file, and the temporary file from which it is renamed. */
export function ignoreSecret(path: string): void {
  const { git, yarn } = patternsOf(basename(path))
  addPatterns(dirname(path), [git, yarn, `${git}.*.tmp`, `${yarn}.*.tmp`])
}

/** Returns the other state directories of the same `.medoid`, and those of a study's runs. */
function findNeighbours(data: string): string[] {
  const runs = globSync('runs/*/state/identity.key', { cwd: data }).map((key) => join(data, dirname(key)))
  if (!isBelowStateRoot(data)) return runs

  const root = dirname(resolve(data))
  const secrets = globSync(['*/{identity.key,page.json}', 'rehearsal/*/*/identity.key'], { cwd: root })
  const names = new Set(secrets.flatMap((path) => path.split(sep, 1)))
  return [...runs, ...Array.from(names, (name) => join(root, name))]
}

/** Returns the file that npm reads in `folder`. It skips `.gitignore` where there is an `.npmignore`. */
const npmIgnorePath = (folder: string): string =>
  join(folder, existsSync(join(folder, '.npmignore')) ? '.npmignore' : '.gitignore')

function readOrEmpty(path: string): string {
  try {
    return readFileSync(path, 'utf8')
  } catch {
    return ''
  }
}

const linesOf = (text: string): string[] => text.split('\n').map((line) => line.trim())

/** Never throws, because a peer also works without these lines. `findExposure` tells whether a secret needs them. */
function addPatterns(folder: string, patterns: readonly string[]): void {
  for (const path of new Set([join(folder, '.gitignore'), npmIgnorePath(folder)])) {
    try {
      appendMissing(path, patterns)
    } catch {
      // The folder or the file is read-only, or the disk is full.
    }
  }
}

function appendMissing(path: string, patterns: readonly string[]): void {
  const stats = lstatSync(path, { throwIfNoEntry: false })
  // A link leads to a file that other folders share, and git does not follow it.
  if (stats !== undefined && !stats.isFile()) return

  const text = stats === undefined ? '' : readFileSync(path, 'utf8')
  // Appending UTF-8 would damage a file in UTF-16.
  if (text.includes('\0')) return

  const lines = linesOf(text)
  const missing = patterns.filter((pattern) => !lines.includes(pattern))
  if (missing.length === 0) return

  const ignoresAll = text === '' && mayIgnoreAll(dirname(path))
  const added = [
    ...(text === '' || text.endsWith('\n') ? [] : ['']),
    ...(ignoresAll ? ['# Delete the next line to commit or pack the models of this directory.', '*'] : []),
    ...(lines.includes(heading) ? [] : [heading]),
    ...missing,
  ]
  const lineEnd = text.includes('\r\n') ? '\r\n' : '\n'
  appendFileSync(path, added.map((line) => line + lineEnd).join(''))
}
