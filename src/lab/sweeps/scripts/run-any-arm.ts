/** Runs an arm with a built-in model, an ONNX file or a training script. */
import { requireFitData } from '../../runs/fit-data.ts'
import {
  type ArmResult,
  type RunArmOptions,
  runArm,
  type SimulatedScriptOptions,
} from '../../runs/run-arm.ts'
import type { ArmSettings } from '../../scenarios/scenario-schema.ts'
import type { SweepParts } from './run-script-arm.ts'

/** What a sweep sends to the process of each run. */
export type SweepScriptOptions = SimulatedScriptOptions & Omit<SweepParts, 'onNotice'>

/**
 * Simulates one arm. A run that diverges or stalls is returned as a result, and does not throw.
 *
 * @throws MODEL_*, DATA_*, SCENARIO_UNFIT_DATA, SIM_TOO_LONG; SCENARIO_TRAINER_FAILED if a script fails or hangs
 */
export async function runAnyArm(settings: ArmSettings, options: RunArmOptions = {}): Promise<ArmResult> {
  await requireFitData([settings])
  return runArmOfSweep(settings, options)
}

/** Like `runAnyArm`, for a sweep that has checked its data. Scripts get copies of its snapshot, and their logs may be kept. */
export async function runArmOfSweep(
  settings: ArmSettings,
  options: RunArmOptions,
  sweep: SweepParts = {},
): Promise<ArmResult> {
  if (settings.trainer === undefined) return runArm(settings, options)

  // Only scripts need the daemon's modules, which are slow to load.
  const { runScriptArm } = await import('./run-script-arm.ts')
  return runScriptArm(settings, settings.trainer, options, sweep)
}
