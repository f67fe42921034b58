/** The inputs that all runs of one stress test must have in common, also when it is resumed. */

import { existsSync, realpathSync, type Stats } from 'node:fs'
import { readdir, stat } from 'node:fs/promises'
import { join, relative, resolve } from 'node:path'
import { isToolFolder, listEntries } from '../../daemon/project/list-folder.ts'
import { commandError } from '../../util/command-errors.ts'
import { canonicalJson, type Json, sha256, toHex } from '../../util/digest.ts'
import { reportName } from './report.ts'

/** A digest of each input, by a name that the user knows. Digests keep credentials in a command out of the report. */
export type Inputs = Readonly<Record<string, string>>

/** Other files of the working directory, such as logs and notebooks, change while a test runs. */
export const codeOrConfiguration = /\.(?:py|sh|[cm]?[jt]s|toml|ya?ml|cfg|ini)$/

export const listCodeFiles = async (project: string, skipped: readonly string[]): Promise<string[]> =>
  (await listProjectFiles(project, skipped)).filter((path) => codeOrConfiguration.test(path))

/** Returns the files below the real path `project`, apart from tools, the results of stress tests and `skipped`. */
export async function listProjectFiles(project: string, skipped: readonly string[]): Promise<string[]> {
  const files: string[] = []
  for await (const path of projectFiles(project, skipped)) files.push(path)
  return files
}

/** Like `listProjectFiles`, one by one. */
export async function* projectFiles(project: string, skipped: readonly string[]): AsyncGenerator<string> {
  const skippedPaths = skipped.filter((path) => existsSync(path)).map((path) => realpathSync(path))
  const isSkipped = (path: string, stats: Stats) =>
    skippedPaths.includes(path) ||
    (stats.isDirectory() && (isToolFolder(path) || existsSync(join(path, reportName))))

  for await (const { path, kind } of listEntries(project, isSkipped))
    if (kind === 'file' || kind === 'link') yield path
}

export async function describeInputs(
  values: Readonly<Record<string, Json>>,
  paths: readonly string[],
): Promise<Inputs> {
  const described = Object.entries(values)
  for (const path of paths) described.push([relative('.', resolve(path)), await versionOf(path)])
  return Object.fromEntries(described.map(([name, value]) => [name, toHex(sha256(canonicalJson(value)))]))
}

/** Sizes and times stand for the contents, which may be too large to read before each run. */
async function versionOf(path: string): Promise<Json> {
  const stats = await stat(path).catch(() => undefined)
  if (!stats?.isDirectory()) return stats ? [stats.size, stats.mtimeMs] : null
  const versions: Json[] = []
  for (const name of (await readdir(path, { recursive: true })).sort()) {
    const inner = await stat(join(path, name)).catch(() => undefined)
    if (inner?.isFile()) versions.push([name, inner.size, inner.mtimeMs])
  }
  return versions
}

/** Compares the inputs that both have, so a resumed test may list other attack files. @throws COMMAND_INPUTS_CHANGED */
export function requireSameInputs(earlier: Inputs, present: Inputs, out: string): void {
  const changed = Object.keys(earlier).find((name) => name in present && earlier[name] !== present[name])
  if (changed !== undefined) throw commandError({ code: 'COMMAND_INPUTS_CHANGED', changed, out })
}
