/** Digests the code and other files of training scripts, so that a stored result is reused only for the same ones. */
import { existsSync, fstatSync, statSync } from 'node:fs'
import { realpath } from 'node:fs/promises'
import { dirname, join, relative, resolve, sep } from 'node:path'
import { statsOf } from '../../daemon/project/find-changes.ts'
import { isToolFolder } from '../../daemon/project/list-folder.ts'
import { isWithin, realPathOf } from '../../daemon/project/paths.ts'
import { maxLinkedEntries } from '../../daemon/project/plan-copy.ts'
import { digestOfFile } from '../../results/record/weights.ts'
import { readCodeInputs } from '../../util/code-inputs.ts'
import { sha256, toHex } from '../../util/digest.ts'
import { inputPaths } from '../report/input-files.ts'
import { codeOrConfiguration, listProjectFiles, projectFiles } from '../stress/inputs.ts'
import type { ScenarioFile } from './scenario-file.ts'

/**
 * Returns a digest for each `trainer` of a scenario. It covers the files in the working directory, and code or
 * configuration elsewhere that the command names. It depends on no time or place, so shards on different machines agree.
 */
export async function digestTrainerFiles(
  file: ScenarioFile,
  out: string,
  outputs: readonly string[],
): Promise<Map<string, string>> {
  const commands = new Set(file.scenario.arms.flatMap(({ settings }) => settings.trainer ?? []))
  const digests = new Map<string, string>()
  if (commands.size === 0) return digests

  const project = await describeProject(file, [out, ...outputs])
  for (const command of commands) {
    const { files } = await readCodeInputs(filesNamedBy(command))
    digests.set(command, toHex(sha256(JSON.stringify([project, Object.values(files)]))))
  }
  return digests
}

const filesNamedBy = (command: string): string[] =>
  command.split(/[\s'"=;&|]+/).filter((word) => codeOrConfiguration.test(word) || word.endsWith('.json'))

async function describeProject(file: ScenarioFile, outputs: readonly string[]) {
  const described: [name: string, digest: string | undefined][] = []
  for (const path of await listProject(file, outputs))
    described.push([path.split(sep).join('/'), await digestOfFile(path).catch(() => undefined)])
  return described
}

/**
 * Returns paths relative to the working directory. Leaves out the scenario's own files, so that a new arm or an edited
 * attack keeps the other arms' results.
 */
async function listProject(
  { path, scripts = [], swarmPath, scenario }: ScenarioFile,
  outputs: readonly string[],
) {
  const ofScenario = [
    path,
    ...scripts,
    ...(swarmPath === undefined ? [] : [resolve(dirname(path), swarmPath)]),
  ]
  const datasets = scenario.arms.flatMap(({ settings }) => inputPaths(settings))
  const skipped = [...new Set([...ofScenario, ...datasets, ...outputs])]
  const root = await realpath('.')
  const own = (await listProjectFiles(root, skipped)).map((file) => relative(root, file))

  const names: string[] = []
  for (const name of own.filter((name) => !isHidden(name)))
    names.push(name, ...(await listBehindLink(name, root, skipped)))
  return names.filter((name) => !isHidden(name) && (codeOrConfiguration.test(name) || !isOutput(name)))
}

/** Editors and other tools write hidden files, but `.env` has a script's settings. */
const isHidden = (name: string): boolean =>
  name.split(sep).some((part) => part.startsWith('.') && !/^\.env(?:\.\w+)?$/.test(part))

/** Returns the files in the folder to which `name` links, if a copy of the project `root` has them too. */
async function listBehindLink(name: string, root: string, skipped: readonly string[]): Promise<string[]> {
  const folder = realPathOf(name)
  const isCovered = [root, ...skipped.map(realPathOf)].some((other) => isWithin(other, folder))
  if (!statsOf(folder)?.isDirectory() || isCovered || isWithin(folder, root) || isToolFolder(folder))
    return []

  const names: string[] = []
  for await (const file of projectFiles(folder, skipped))
    if (names.push(join(name, relative(folder, file))) > maxLinkedEntries) return []
  return names
}

/** Logs, notes, plots and Python's compiled code change while a sweep runs, or between two of its starts. */
const outputName = /\.(?:log|out|err|md|ipynb|pdf|svg|html|pyc)$/

/** Whether a file of the project is an output, and so no input of a script. */
function isOutput(name: string): boolean {
  const folders = name.split(sep).map((_, depth, parts) => join(...parts.slice(0, depth)))
  const isOfSweep = folders.slice(1).some((folder) => existsSync(join(folder, 'runs.jsonl')))
  return outputName.test(name) || isOfSweep || receivesOutput(name)
}

/** Whether the shell has redirected this process's output to the file. */
function receivesOutput(name: string): boolean {
  const file = statSync(name, { throwIfNoEntry: false })
  return [1, 2]
    .map((stream) => fstatSync(stream))
    .some(({ dev, ino }) => dev === file?.dev && ino === file.ino)
}
