/** Simulates a swarm file from a program. */
import { relabelResult, selectRuns } from '../report/runs.ts'
import { type ArmSummary, summarise, tableNotes } from '../report/summary.ts'
import type { RunResult } from '../results.ts'
import { requireFitData } from '../runs/fit-data.ts'
import type { SimulatedScriptOptions } from '../runs/run-arm.ts'
import type { ScenarioInput } from '../scenarios/scenario.ts'
import { resolveScenario } from './scenario-file.ts'
import { runArmOfSweep } from './scripts/run-any-arm.ts'
import { siteNoteLines } from './sites/site-notes.ts'
import { sitesByArm } from './sites/sweep-sites.ts'

export interface SimulateSwarmOptions extends SimulatedScriptOptions {
  /** Called after each run. It lets you keep the finished results if a later run throws. */
  readonly onResult?: (result: RunResult) => void
}

export interface SwarmSimulation {
  /** The rows of the table that `medoid simulate` prints. */
  readonly arms: readonly ArmSummary[]
  /** A result for each arm and seed. */
  readonly runs: readonly RunResult[]
  /** The notes and warnings that `medoid simulate` prints, such as on settings without an effect. */
  readonly notes: readonly string[]
}

/**
 * Simulates a swarm file, and returns the results. The runs take turns in this process, so an attack or rule must keep
 * no state in its module. Paths are relative to the working directory.
 *
 *     const { arms } = await simulateSwarm('swarm.yaml', { trainer: 'node train.ts', attack: ['none', 'alie'] })
 *
 * @param fields those of a scenario. They override the swarm file, and lists are sweeps
 * @throws SCENARIO_*, SWARM_*, and the errors of `runArm`
 */
export async function simulateSwarm(
  swarmFile: string,
  fields: Omit<ScenarioInput, 'name' | 'about' | 'claim'> = {},
  { onResult, ...options }: SimulateSwarmOptions = {},
): Promise<SwarmSimulation> {
  const described = { name: 'simulation', ...fields, swarm: swarmFile }
  const { scenario, source, notes = [] } = await resolveScenario(described, 'simulateSwarm', '')

  const runs: RunResult[] = []
  await requireFitData(scenario.arms.map(({ settings }) => settings))
  for (const run of selectRuns(scenario, source)) {
    const result = relabelResult(run, await runArmOfSweep(run.settings, options))
    runs.push(result)
    onResult?.(result)
  }
  const onResults = [...tableNotes(scenario, runs), ...siteNoteLines(sitesByArm(scenario.arms, runs))]
  return { arms: summarise(scenario, runs), runs, notes: [...notes, ...onResults] }
}
