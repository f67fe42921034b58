/** Measures and keeps the models that the members of a rehearsal have saved. */
import { cp } from 'node:fs/promises'
import { basename, join, relative } from 'node:path'
import { readStoredLearner } from '../../daemon/baseline/stored-learner.ts'
import { isPresent } from '../../daemon/state/damage/unreadable-file.ts'
import { modelPath } from '../../daemon/state/state-directory.ts'
import { rowOf } from '../../daemon/state/state-files.ts'
import { readTensorFile } from '../../model/files/model-file.ts'
import type { TensorFile } from '../../model/files/safetensors.ts'
import { onnxName } from '../../model/files/trained-model.ts'
import { measureBackdoor } from '../../model/use/backdoor-success.ts'
import { commandError } from '../../util/command-errors.ts'
import type { RehearsalMember } from './members.ts'

/**
 * Returns the largest distance between two of the safetensors files `paths`, divided by their mean norm. Holds two
 * models in memory at a time.
 */
export async function modelSpread(paths: readonly string[]): Promise<number> {
  let [largest, norms] = [0, 0]
  for (const [i, path] of paths.entries()) {
    const model = await readTensorFile(path)
    norms += distance(model)
    for (const other of paths.slice(i + 1))
      largest = Math.max(largest, distance(model, await readTensorFile(other)))
  }
  return largest === 0 ? 0 : largest / (norms / paths.length)
}

/** Returns the distance of `model` from `other`, or from 0. Constants such as the -inf of a mask are left out. */
function distance(model: TensorFile, other?: TensorFile): number {
  let sum = 0
  for (const [i, { values }] of model.tensors.entries()) {
    const others = other?.tensors[i]?.values
    for (let k = 0; k < values.length; k++) {
      const difference = Number(values[k]) - Number(others?.[k] ?? 0)
      if (Number.isFinite(difference)) sum += difference ** 2
    }
  }
  return Math.sqrt(sum)
}

/**
 * Measures the success of a backdoor in the member's saved model, on the member's own test data.
 *
 * @throws MODEL_*, DATA_*
 */
export async function backdoorSuccessAt(member: RehearsalMember): Promise<number | null> {
  const { options } = await readStoredLearner(member, 'auto')
  return measureBackdoor({ ...options, model: join(member.data, onnxName), backend: 'cpu' })
}

/** A script's own files are results too. `log` and `report.json` are the rehearsal's. */
function isResult(data: string, name: string): boolean {
  const row = rowOf(data, name)
  return row ? row.copiedBy?.includes('rehearse') === true : !['log', 'report.json'].includes(name)
}

/**
 * Copies the member's model, and the files that its script has put into the state directory, to a directory of its own
 * in `out`. Returns the path of the copied weights, or null if the member has saved no model.
 *
 * @throws COMMAND_NOT_WRITTEN
 */
export async function keepModel({ data }: RehearsalMember, out: string): Promise<string | null> {
  if (!isPresent(modelPath(data))) return null
  const directory = join(out, basename(data))
  await cp(data, directory, {
    recursive: true,
    filter: (path) => isResult(data, relative(data, path)),
  }).catch((cause: Error) => {
    throw commandError({ code: 'COMMAND_NOT_WRITTEN', file: directory, reason: cause.message }, { cause })
  })
  return modelPath(directory)
}
