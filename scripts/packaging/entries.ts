/** Reads files as the entries of an archive. */
import { readdirSync, readFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import type { Entry } from '../wheel/zip.ts'
import { root } from './version.ts'

export const file = (path: string, source: string): Entry => ({ path, content: readFileSync(source) })

export const text = (path: string, lines: readonly string[]): Entry => ({
  path,
  content: Buffer.from(`${lines.join('\n')}\n`),
})

export const within = (folder: string, entries: readonly Entry[]): Entry[] =>
  entries.map((entry) => ({ ...entry, path: `${folder}/${entry.path}` }))

/** Leaves out hidden files, which may be a state directory with its key. `keeps` gets a folder with a final slash. */
export function tree(top: string, keeps = (_path: string) => true, folder = top): Entry[] {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const source = join(folder, entry.name)
    const path = relative(top, source)
    if (entry.name.startsWith('.')) return []
    if (entry.isDirectory()) return keeps(`${path}/`) ? tree(top, keeps, source) : []
    return keeps(path) ? file(path, source) : []
  })
}

export const pythonFiles = (): Entry[] =>
  tree(join(root, 'python'), (path) => /^(?:medoid\.py|medoid\/(?:\w+\/)*(?:\w+\.py|py\.typed)?)$/.test(path))

export const builtFiles = (): Entry[] =>
  tree(join(root, 'dist'), (path) => !/^(?:wheels|compile-cache)\//.test(path))
