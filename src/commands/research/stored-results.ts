/** Decides which stored results a sweep reuses, and explains why it repeats the others. */
import { takesFirstVectors } from '../../attack/attackers-first.ts'
import { correctionOf } from '../../research/report/corrections.ts'
import { digestInputFiles, inputPaths } from '../../research/report/input-files.ts'
import {
  makeRun,
  type Run,
  relabelResult,
  type SweepInputs,
  selectRuns,
  storedLine,
} from '../../research/report/runs.ts'
import { findUnaffectedArms, withoutAutoSparseColumns } from '../../research/report/sparse-columns.ts'
import type { JournalLine, RunResult } from '../../research/results.ts'
import { codeOf } from '../../research/scenarios/namesakes.ts'
import { resolveArm } from '../../research/scenarios/resolve-arm.ts'
import type { Arm } from '../../research/scenarios/scenario.ts'
import { readCodeInputs } from '../../util/code-inputs.ts'
import { isModulePath } from '../../util/module-file.ts'
import type { ScenarioFile } from './scenario-file.ts'
import { readDataCaches } from './scripts/data-caches.ts'
import { digestTrainerFiles, namesCommonStatistics } from './trainer-files.ts'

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
    // Only a program can call `initScenario`.
    mayHaveHadMda: isModulePath(path) && arms.every(({ agreement }) => agreement.modelRule !== 'mda'),
    withoutSparseColumns:
      out === undefined
        ? new Set()
        : await findUnaffectedArms(arms, (command) => namesCommonStatistics(command, file, out)),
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
    const result = storedLine(run, journal)?.result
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

/** Returns one line on the `reused` results whose attack an earlier release staged too weakly. They lack `reachedRule`. */
export function weakAttackLines(reused: ReadonlyMap<Run, RunResult>): string[] {
  const arms = new Set<number>()
  for (const [{ arm, settings }, { outcome, attackers }] of reused) {
    if (outcome !== 'done' || attackers?.some(({ reachedRule }) => reachedRule !== undefined)) continue
    const { protocol, attacks } = resolveArm(settings)
    const plan = { policy: settings.synchrony.policy, f: settings.f }
    if (takesFirstVectors({ protocol, plan }) && attacks.values().some(({ isRushing }) => isRushing))
      arms.add(arm.number)
  }
  if (arms.size === 0) return []

  return [
    `the stored results of ${listed('arm', [...arms])} understate the attack, because medoid up to 0.9.0 delivered forged vectors too late. Pass --rerun to medoid simulate`,
  ]
}

/** Returns one line on the `waiting` runs whose stored result depends on MDA as the rule for models. */
export function modelRuleLines(waiting: readonly Run[], journal: Journal): string[] {
  const repeated = waiting.filter(({ mdaDigest }) => mdaDigest !== undefined && journal.has(mdaDigest))
  if (repeated.length === 0) return []

  const arms = [...new Set(repeated.map(({ arm }) => arm.number))]
  return [
    `the stored runs of ${listed('arm', arms)} had MDA on models, where initScenario now has the trimmed mean, and are repeated. They stay in runs.jsonl. To use them, pass agreement.modelRule=mda to initScenario`,
  ]
}

/** Returns one line on the `waiting` runs that have a stored result only without `agreement.sparseColumns: auto`. */
export function sparseColumnLines(
  waiting: readonly Run[],
  { source, inputs }: { readonly source: string; readonly inputs: SweepInputs },
  journal: Journal,
): string[] {
  const repeated = waiting.filter((run) => {
    const { arm, seed } = run
    if (arm.settings.agreement.sparseColumns !== 'auto' || storedLine(run, journal) !== undefined)
      return false
    const without = makeRun(
      { ...arm, settings: withoutAutoSparseColumns(arm.settings) },
      seed,
      source,
      inputs,
    )
    return storedLine(without, journal) !== undefined
  })
  if (repeated.length === 0) return []

  const arms = [...new Set(repeated.map(({ arm }) => arm.number))]
  return [
    `agreement.sparseColumns may change the results of ${listed('arm', arms)}, and the stored runs do not show that they had it. They are repeated, and stay in runs.jsonl`,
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
  const taken = new Set(all.map((run) => storedLine(run, journal)?.digest))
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
  const change = suspects.length > 0 ? `${suspects.join(', ')} or the settings may have changed` : undefined
  return [change, ...corrections].filter(Boolean).join(', and ')
}
