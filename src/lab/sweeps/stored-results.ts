/** Decides which stored results a sweep reuses, and explains why it repeats the others. */

import { readCodeInputs } from '../../util/code-inputs.ts'
import { isModulePath } from '../../util/module-file.ts'
import { correctionOf } from '../report/corrections.ts'
import { digestInputFiles, inputPaths } from '../report/input-files.ts'
import { type Run, relabelResult, type SweepInputs, selectRuns } from '../report/runs.ts'
import type { JournalLine, RunResult } from '../results.ts'
import { codeOf } from '../scenarios/namesakes.ts'
import type { Arm } from '../scenarios/scenario.ts'
import type { ScenarioFile } from './scenario-file.ts'
import { readDataCaches } from './scripts/data-caches.ts'
import { digestTrainerFiles } from './trainer-files.ts'

type Journal = ReadonlyMap<string, JournalLine>

/**
 * @param out the directory for results. Without it nothing is stored, so the data need no digest
 * @param outputs further files that this command writes
 */
export async function readSweepInputs(
  file: ScenarioFile,
  out: string | undefined,
  outputs: readonly (string | undefined)[] = [],
): Promise<Required<SweepInputs>> {
  const { path, scripts = [], scenario } = file
  const arms = scenario.arms.map(({ settings }) => settings)
  const code = await readCodeInputs(isModulePath(path) ? [path, ...scripts] : scripts)
  const [, program, _out, ...programArguments] = process.argv
  return {
    code,
    programArguments: program === path ? programArguments : [],
    files: out === undefined ? new Map() : await digestInputFiles(arms, out, await readDataCaches(out)),
    trainers:
      out === undefined
        ? new Map()
        : await digestTrainerFiles(
            file,
            out,
            outputs.filter((path) => path !== undefined),
          ),
  }
}

/** Returns the stored results of `runs`. */
export function reusableResults(runs: readonly Run[], journal: Journal): Map<Run, RunResult> {
  const reusable = new Map<Run, RunResult>()
  for (const run of runs) {
    const result = journal.get(run.digest)?.result
    if (result !== undefined) reusable.set(run, relabelResult(run, result))
  }
  return reusable
}

/** Returns a line for each module of `readers` that causes one of the `replaced` runs to be repeated. */
export function fileReaderLines(replaced: readonly Run[], readers: ReadonlyMap<Arm, string>): string[] {
  const arms = [...new Set(replaced.map(({ arm }) => arm))].filter((arm) => readers.has(arm))
  return Array.from(
    Map.groupBy(arms, (arm) => readers.get(arm)),
    ([fileAccess, some]) => {
      const numbers = some.map(({ number }) => number)
      return `the stored runs of ${listed('arm', numbers)} are repeated: ${fileAccess}, and the files that it reads may have changed`
    },
  )
}

/** Returns one line on the `reused` runs that have code of the user, whose inputs medoid cannot know in full. */
export function reuseLines(reused: readonly Run[]): string[] {
  const withCode = reused.filter(
    ({ settings }) => settings.trainer !== undefined || codeOf(settings).length > 0,
  )
  if (withCode.length === 0) return []

  const arms = [...new Set(withCode.map(({ arm }) => arm.number))]
  return [
    `results of your code are reused in ${listed('arm', arms)}. If a package, an environment variable or a file that the code opens has changed, pass --rerun to medoid simulate`,
  ]
}

function listed(noun: string, numbers: readonly number[]): string {
  return `${noun}${numbers.length === 1 ? '' : 's'} ${numbers.join(', ')}`
}

/** Returns one line on the `waiting` runs that seem to have a stored result; none if there are no such runs. */
export function repetitionLines(
  waiting: readonly Run[],
  { scenario, source }: ScenarioFile,
  inputs: SweepInputs,
  journal: Journal,
): string[] {
  const all = selectRuns(scenario, source, {}, inputs)
  const taken = new Set(all.map((run) => run.digest))
  const others = [...journal.values()].flatMap(({ digest, result }) =>
    taken.has(digest) ? [] : (result ?? []),
  )
  const repeated = waiting
    .filter(({ arm, seed }) =>
      others.some((other) => other.seed === seed && (other.label === arm.label || other.arm === arm.number)),
    )
    .filter((run) => reasonToRepeat([run]) !== '')
  if (repeated.length === 0) return []
  const subject = repeated.length === 1 ? '1 run is' : `${repeated.length} runs are`
  return [`${subject} repeated despite stored results: ${reasonToRepeat(repeated)}`]
}

/** In a scenario without a `trainer`, any edit of the scenario repeats the arms with the user's own attack or rule. */
function suspectsOf({ settings }: Run): string[] {
  return [
    ...(codeOf(settings).length > 0 ? ['your code, its imports, arguments and environment variables'] : []),
    ...(settings.trainer === undefined ? [] : ['the script, other files in this directory']),
    ...(inputPaths(settings).length > 0 ? ['the data and model files'] : []),
  ]
}

function reasonToRepeat(runs: readonly Run[]): string {
  const suspects = [...new Set(runs.flatMap(suspectsOf))]
  const corrections = new Set(runs.map(({ settings }) => correctionOf(settings)))
  const change =
    suspects.length > 0
      ? `${suspects.join(', ')}, the settings or their defaults may have changed`
      : undefined
  return [change, ...corrections].filter(Boolean).join(', and ')
}
