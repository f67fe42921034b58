/** Reads the results of all runs that a site knows. */

import type { ColumnUses } from '../../daemon/learner/script-statistics.ts'
import type { ComparedRun, StudyResults } from '../../results/dashboard/study/results.ts'
import { flagEqualModels } from '../fidelity/script-flags.ts'
import { readStudyHistory, type StudyHistory, type StudyRun } from '../history.ts'
import { sitesEver } from '../membership/site-lists.ts'
import { runPaths } from '../study-directory.ts'
import { PastRunClaims } from './absence.ts'
import { flagOtherColumns } from './column-flags.ts'
import { compareRun, siteLabel } from './compare-run.ts'
import { type RunEvidence, readRunEvidence } from './run-evidence.ts'

/**
 * A damaged state directory costs only the figures of its own run.
 *
 * @throws STUDY_NOT_STARTED, STUDY_DAMAGED
 */
export async function readStudyResults(
  data: string,
  readEvidence: (directory: string, run: StudyRun) => Promise<RunEvidence | undefined> = readRunEvidence,
): Promise<StudyResults> {
  const history = await readStudyHistory(data)
  const { study } = history
  const runs: ComparedRun[] = []
  const claims = new PastRunClaims()
  const columnUses = new Map<number, ColumnUses>()
  for (const run of history.runs) {
    while (runs.length + 1 < run.number) runs.push(unknownRun(runs.length + 1))
    const directory = runPaths(data, run.number).state
    const evidence = await readEvidence(directory, run).catch((error: Error) => error)
    if (evidence !== undefined && !(evidence instanceof Error)) {
      claims.add(run.number, evidence)
      if (evidence.columnUses !== undefined) columnUses.set(run.number, evidence.columnUses)
    }
    runs.push({ ...compareRun(history, run, evidence, runs), directory: evidence && directory })
  }
  const entries = new Map(history.runs.map((run) => [run.number, run]))
  const flagged = runs.map((run) =>
    claims.flag(run, entries.get(run.number), history.self, (peer) => siteLabel(study, peer)),
  )
  return {
    id: study.id,
    name: study.settings.name,
    self: siteLabel(study, history.self),
    sites: sitesEver(study).map((peer) => siteLabel(study, peer)),
    isPrivate: study.settings.privacy !== undefined,
    isRunning: history.isRunning,
    isPaused: history.isPaused,
    note: noteOn(history),
    runs: flagEqualModels(flagOtherModels(flagNewCode(flagOtherColumns(flagged, columnUses)))),
  }
}

function unknownRun(number: number): ComparedRun {
  const cause = 'this site has no record of it'
  return { number, state: 'unknown', cause, settings: {}, sites: [], flags: [], warnings: [] }
}

function noteOn({ isRunning, note }: StudyHistory): string {
  return isRunning
    ? note
    : 'medoid study up is not running at this site, so these states are from when it stopped.'
}

/** The founder supplies the model of an evaluation, so each site compares it with its own copy. */
export function flagOtherModels(runs: readonly ComparedRun[]): ComparedRun[] {
  return runs.map((run) => {
    const source = runs.find(({ number }) => number === run.evaluates)
    if (source?.weights === undefined || (run.weights ?? source.weights) === source.weights) return run
    const text = `it has not evaluated the weights with which this site ended run ${source.number}.`
    return { ...run, flags: [...run.flags, { kind: 'other model', text }] }
  })
}

/** Flags the first run after a site has changed its code. From there on, runs differ in more than their settings. */
function flagNewCode(runs: readonly ComparedRun[]): ComparedRun[] {
  const latest = new Map<string, string>()
  return runs.map((run) => {
    const changed: string[] = []
    for (const { name, code } of run.sites) {
      if (code === undefined) continue
      if ((latest.get(name) ?? code) !== code) changed.push(name)
      latest.set(name, code)
    }
    if (changed.length === 0) return run
    const text = `the runs before it had other code at ${changed.join(', ')}.`
    return { ...run, flags: [...run.flags, { kind: 'new code', text }] }
  })
}
