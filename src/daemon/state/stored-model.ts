/** What a start finds of the model that an earlier process saved. A start that trains nothing must not change it. */
import { existsSync } from 'node:fs'
import { rename } from 'node:fs/promises'
import { join } from 'node:path'
import type { Step } from '../../mesh/mesh.ts'
import { calibrationName } from '../../model/calibration.ts'
import { onnxName } from '../../model/files/trained-model.ts'
import { readWeights } from '../../model/files/weight-files.ts'
import {
  checkpointPath,
  makeWorkFolder,
  modelPath,
  readReservation,
  type StoredMembership,
} from './state-directory.ts'

const metadataOf = (path: string) =>
  readWeights(path, new Set()).then(
    ({ metadata }) => metadata,
    () => undefined,
  )

/** Whether the directory has a model without a calibration, as the release f7370257 saved all models. */
export function hasUncalibratedModel(data: string): boolean {
  return [modelPath(data), join(data, onnxName)].some(existsSync) && !existsSync(join(data, calibrationName))
}

/** The step of a saved model, and the run's last step at that time. */
export interface StoredStep {
  readonly step: Step
  readonly steps: Step
}

/** Returns the step of the model that this peer saved in its run; undefined if there is no readable one. */
export async function readStoredStep(
  data: string,
  { hasBegun, signed: { roster } }: StoredMembership,
): Promise<StoredStep | undefined> {
  const model = hasBegun ? await metadataOf(modelPath(data)) : undefined
  const step = Number(model?.step)
  if (model?.swarm !== roster.swarmId || !Number.isInteger(step)) return undefined
  const stored = { step, steps: Number(model.steps) }
  // A model file does not name its run, and may stem from an earlier run of the same swarm.
  const checkpoint = await metadataOf(checkpointPath(data))
  if (checkpoint !== undefined) return checkpoint.run === roster.run ? stored : undefined
  return ((await readReservation(data, roster.run))?.floor ?? 0) + 1 >= step ? stored : undefined
}

/** Whether the checkpoint has the closed model of `run`, whose last step is `steps`. */
export async function isRunFinished(data: string, run: string, steps: Step): Promise<boolean> {
  const checkpoint = await metadataOf(checkpointPath(data))
  // Earlier releases do not state `steps`.
  return (
    checkpoint?.run === run && Number(checkpoint.step) >= steps && Number(checkpoint.steps ?? steps) === steps
  )
}

/** Writes `model.onnx` if it is missing, and leaves all other files as they are. @param save writes a model's files */
export async function restoreOnnx(data: string, save: (directory: string) => Promise<void>): Promise<void> {
  if (existsSync(join(data, onnxName))) return
  await using aside = await makeWorkFolder(data)
  await save(aside.path)
  if (existsSync(join(aside.path, onnxName))) await rename(join(aside.path, onnxName), join(data, onnxName))
}
