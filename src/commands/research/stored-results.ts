/** Decides which stored results a sweep reuses, and explains why it repeats the others. */
import { correctionOf } from '../../research/report/corrections.ts'
import { digestInputFiles, inputPaths } from '../../research/report/input-files.ts'
import { doubtOf, type Run, relabelResult, type SweepInputs, selectRuns } from '../../research/report/runs.ts'
import type { JournalLine, RunResult } from '../../research/results.ts'
import { codeOf } from '../../research/scenarios/namesakes.ts'
import { readCodeInputs } from '../../util/code-inputs.ts'
import { isModulePath } from '../../util/module-file.ts'
import type { ScenarioFile } from './scenario-file.ts'

type Journal = ReadonlyMap<string, JournalLine>

/** @param out the directory for results. Without it nothing is stored, so the data need no digest */
export async function readSweepInputs(
  { path, scripts = [], scenario }: ScenarioFile,
  out: string | undefined,
): Promise<Required<SweepInputs>> {
  const arms = scenario.arms.map(({ settings }) => settings)
  return {
    code: await readCodeInputs(isModulePath(path) ? [path, ...scripts] : scripts),
    files: out === undefined ? new Map() : await digestInputFiles(arms, out),
  }
}

/** Returns the stored results of `runs` whose inputs are known to be the same. */
export function reusableResults(
  runs: readonly Run[],
  inputs: SweepInputs,
  journal: Journal,
): Map<Run, RunResult> {
  const reusable = new Map<Run, RunResult>()
  for (const run of runs) {
    const result = journal.get(run.digest)?.result
    if (result !== undefined && doubtOf(run.settings, inputs) === undefined)
      reusable.set(run, relabelResult(run, result))
  }
  return reusable
}

/** Returns one line on the `waiting` runs that seem to have a stored result; none if there are no such runs. */
export function repetitionLines(
  waiting: readonly Run[],
  { scenario, source }: ScenarioFile,
  inputs: SweepInputs,
  journal: Journal,
): string[] {
  const reused = reusableResults(selectRuns(scenario, source, {}, inputs), inputs, journal)
  const taken = new Set(reused.keys().map(({ digest }) => digest))
  const others = [...journal.values()].flatMap(({ digest, result }) =>
    taken.has(digest) ? [] : (result ?? []),
  )
  const reasons = waiting
    .filter(({ arm, seed }) =>
      others.some((other) => other.seed === seed && (other.label === arm.label || other.arm === arm.number)),
    )
    .flatMap((run) => reasonToRepeat(run, inputs) ?? [])
  if (reasons.length === 0) return []
  const subject = reasons.length === 1 ? '1 run is' : `${reasons.length} runs are`
  return [`${subject} repeated despite stored results: ${[...new Set(reasons)].join('; ')}`]
}

function reasonToRepeat({ settings }: Run, inputs: SweepInputs): string | undefined {
  const doubt = doubtOf(settings, inputs)
  if (doubt !== undefined) return `${doubt}, so medoid cannot tell whether your code does the same as before`
  const suspects = [
    ...(codeOf(settings).length > 0 ? ['your code, its imports and environment variables'] : []),
    ...(inputPaths(settings).length > 0 ? ['the data and model files'] : []),
  ]
  const change = suspects.length > 0 ? `${suspects.join(', ')} or the settings may have changed` : undefined
  return [change, correctionOf(settings)].filter(Boolean).join(', and ') || undefined
}
