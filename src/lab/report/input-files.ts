/** Digests the data and model files of an arm, so that a stored result is reused only for the same contents. */
import { createHash } from 'node:crypto'
import { createReadStream, existsSync } from 'node:fs'
import { readFile, realpath, stat } from 'node:fs/promises'
import { dirname, join, relative, sep } from 'node:path'
import { picturePattern } from '../../data/parts/find-files.ts'
import { readGraph } from '../../model/graph/read.ts'
import { isModelFile } from '../../model/training/open-model.ts'
import { isCodedError } from '../../util/coded-error.ts'
import { sha256, toHex } from '../../util/digest.ts'
import { walkFolder } from '../../util/walk-folder.ts'
import type { ArmSettings } from '../scenarios/scenario-schema.ts'
import { scriptDatasets } from '../scenarios/script-arm.ts'

/** Returns the paths of the files and directories that an arm reads. */
export function inputPaths(arm: ArmSettings): readonly string[] {
  const { task, model, trainer } = arm
  if (trainer !== undefined) return scriptDatasets(arm)
  if (task.data === 'quadratic') return []
  const data = (task.datasets ?? [task.data]).filter((source) => source !== 'mnist')
  return isModelFile(model) ? [...data, model] : data
}

/**
 * Returns a digest for each of the arms' `inputPaths`. It depends on no time or place, so shards on different machines
 * agree on it. A file that cannot be read gets a digest too, because its run will report the error.
 *
 * @param out the directory for the results, which may lie among the data
 * @param caches files among the data that do not count, as `listInputFiles` names them
 */
export async function digestInputFiles(
  arms: readonly ArmSettings[],
  out: string,
  caches: readonly string[] = [],
): Promise<Map<string, string>> {
  const skipped = await realpath(out).catch(() => out)
  const cachePaths = new Set(caches)
  const digestData = async (file: string) => (cachePaths.has(file) ? [] : digestFile(file))
  const digests = new Map<string, string>()
  for (const arm of arms)
    for (const path of inputPaths(arm)) {
      if (digests.has(path)) continue
      const parts = [await describe(path, /./, skipped, digestData)]
      if (isModelFile(path)) for (const file of await weightFiles(path)) parts.push(await digestFile(file))
      // A table of images names files beside it.
      else if (
        arm.trainer === undefined &&
        arm.data.kind === 'images' &&
        (await stat(path).catch(() => undefined))?.isFile()
      )
        parts.push(await describe(dirname(path), picturePattern, skipped, digestData))
      digests.set(path, toHex(sha256(JSON.stringify(parts))))
    }
  return digests
}

/** Returns the files that the digests of scripts' data sets cover. It reads none of them. */
export async function listInputFiles(datasets: readonly string[], out: string): Promise<string[]> {
  const skipped = await realpath(out).catch(() => out)
  const files: string[] = []
  const addFile = async (file: string) => {
    files.push(file)
    return []
  }
  for (const path of datasets) await describe(path, /./, skipped, addFile)
  return files
}

/** A file's digest, or a directory's entries with their names. */
type Contents = string | Entries
type Entries = [name: string, contents: Contents][]

/** @param skipped the real path of a directory that does not count */
async function describe(
  path: string,
  pattern: RegExp,
  skipped: string,
  describeFile: (path: string) => Promise<Contents>,
): Promise<Contents> {
  if (!(await stat(path).catch(() => undefined))?.isDirectory()) return describeFile(path)
  const entries: Entries = []
  for await (const entry of walkFolder(path, {
    followsLinks: true,
    skipsHidden: true,
    skipsUnreadable: true,
  }))
    if (entry.kind === 'folder') {
      if (existsSync(join(entry.path, '.in-use')) || (await realpath(entry.path)) === skipped) entry.skip()
    } else if (entry.kind === 'file' && pattern.test(entry.name)) {
      const contents = await describeFile(entry.path)
      const folders = relative(path, entry.path).split(sep).slice(0, -1)
      if (contents.length > 0) folders.reduce(lastFolder, entries).push([entry.name, contents])
    }
  return entries
}

/** Returns the entries of the folder `name`, which is the last of `entries` or is added to them. */
function lastFolder(entries: Entries, name: string): Entries {
  const [lastName, contents] = entries.at(-1) ?? []
  if (lastName === name && Array.isArray(contents)) return contents
  const added: Entries = []
  entries.push([name, added])
  return added
}

async function digestFile(path: string): Promise<string> {
  const hash = createHash('sha256')
  try {
    for await (const chunk of createReadStream(path)) hash.update(chunk)
    return hash.digest('hex')
  } catch {
    return 'unreadable'
  }
}

/** Returns the files in which an ONNX model keeps weights (external data). */
async function weightFiles(model: string): Promise<Set<string>> {
  const files = new Set<string>()
  const bytes = await readFile(model).catch(() => undefined)
  if (bytes === undefined) return files
  try {
    readGraph(bytes, (piece) => {
      files.add(join(dirname(model), piece.file))
      return new Uint8Array(piece.bytes)
    })
  } catch (error) {
    if (!isCodedError(error) && !(error instanceof RangeError)) throw error
  }
  return files
}
