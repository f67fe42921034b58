/** Digests the code of training scripts, so that a stored result is reused only for the same code. */
import { realpath } from 'node:fs/promises'
import { dirname, relative, resolve, sep } from 'node:path'
import { inputPaths } from '../../research/report/input-files.ts'
import { digestOfModule, readCodeInputs } from '../../util/code-inputs.ts'
import { sha256, toHex } from '../../util/digest.ts'
import { codeOrConfiguration, listCodeFiles } from '../stress/inputs.ts'
import type { ScenarioFile } from './scenario-file.ts'

/**
 * Returns a digest for each `trainer` of a scenario. It covers the code and configuration in the working directory, and
 * such files elsewhere that the command names. It depends on no time or place, so shards on different machines agree.
 */
export async function digestTrainerFiles(file: ScenarioFile, out: string): Promise<Map<string, string>> {
  const commands = new Set(file.scenario.arms.flatMap(({ settings }) => settings.trainer ?? []))
  const digests = new Map<string, string>()
  if (commands.size === 0) return digests

  const project = await describeProject(file, out)
  for (const command of commands) {
    const named = command.split(/[\s'"=;&|]+/).filter((word) => codeOrConfiguration.test(word))
    const { files } = await readCodeInputs(named)
    digests.set(command, toHex(sha256(JSON.stringify([project, Object.values(files)]))))
  }
  return digests
}

/** Leaves out the scenario's own files, so that a new arm or an edited attack keeps the other arms' results. */
async function describeProject({ path, scripts = [], swarmPath, scenario }: ScenarioFile, out: string) {
  const ofScenario = [
    path,
    ...scripts,
    ...(swarmPath === undefined ? [] : [resolve(dirname(path), swarmPath)]),
  ]
  const datasets = scenario.arms.flatMap(({ settings }) => inputPaths(settings))
  const root = await realpath('.')
  const files = await listCodeFiles(root, [...new Set([...ofScenario, ...datasets, out])])

  const described: [name: string, digest: string | undefined][] = []
  for (const file of files) {
    const parts = relative(root, file).split(sep)
    // Editors and other tools write hidden files.
    if (!parts.some((part) => part.startsWith('.')))
      described.push([parts.join('/'), await digestOfModule(file)])
  }
  return described
}
