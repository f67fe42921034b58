/** What a start finds of the model that an earlier process saved. A start that trains nothing must not change it. */
import { existsSync } from 'node:fs'
import { rename } from 'node:fs/promises'
import { join } from 'node:path'
import { calibrationName } from '../../model/calibration.ts'
import { onnxName } from '../../model/files/trained-model.ts'
import { isPresent } from './damage/unreadable-file.ts'
import { makeWorkFolder, modelPath } from './state-directory.ts'

/** Whether the directory has a model without a calibration, as the release f7370257 saved all models. */
export function hasUncalibratedModel(data: string): boolean {
  return [modelPath(data), join(data, onnxName)].some(existsSync) && !existsSync(join(data, calibrationName))
}

/** Writes `model.onnx` if it is missing, and leaves all other files as they are. @param save writes a model's files */
export async function restoreOnnx(data: string, save: (directory: string) => Promise<void>): Promise<void> {
  if (isPresent(join(data, onnxName))) return
  await using aside = await makeWorkFolder(data)
  await save(aside.path)
  if (isPresent(join(aside.path, onnxName))) await rename(join(aside.path, onnxName), join(data, onnxName))
}
