/** Loads a model file of medoid into a script's model. */
import { readFile } from 'node:fs/promises'
import { modelError } from '../model/errors.ts'
import { decodeVerified } from '../model/files/tensor-checksum.ts'
import { reasonOf } from '../util/coded-error.ts'
import { checkFrozen, matchesFrozenDigest } from './check-frozen.ts'
import { badModelError, someOf } from './errors.ts'
import { statisticsIn } from './load-statistics.ts'
import { downloadValues, listTensors, type ScriptTensor } from './model-tensors.ts'
import type { ModelInput } from './model-types.ts'
import { warn } from './output.ts'
import { noteLoadedStatistics } from './statistics-watch.ts'

/**
 * Loads files such as `model.safetensors` into a model that is built like the one that has trained them. Together
 * they must have all its tensors but the frozen ones, so add `local.safetensors` if the script had local tensors.
 * Load the frozen weights first: it warns if they may differ from those of the training.
 * BatchNorm's statistics of a private script count as frozen, and it refuses other values than the training's.
 * If `commonStatistics` returns other values than the file's, which `loadStatistics` reads, it warns in a swarm, and
 * throws elsewhere.
 * After an error, the model is unchanged.
 *
 * @throws CLIENT_BAD_MODEL, CLIENT_GPU_FAILED, MODEL_FILE_FAILED, MODEL_FILE_DAMAGED, MODEL_SAFETENSORS_*
 */
export async function loadWeights<Parts = never>(
  model: ModelInput<Parts>,
  ...paths: readonly string[]
): Promise<void> {
  const files = await Promise.all(paths.map(readTensors))
  // A personalised model has local tensors of its own, which win over those of `local.safetensors`.
  const ordered = files.toSorted((a, b) => Number('ownFrom' in a.metadata) - Number('ownFrom' in b.metadata))
  const stored = new Map(ordered.flatMap(({ tensors }) => tensors).map((tensor) => [tensor.name, tensor]))
  const namings = namedLike(stored, model)
  const tensors = new Map(namings[0]?.map((tensor) => [tensor.name, tensor]))

  const unfit = [...stored.values()].filter(
    ({ name, shape }) => tensors.get(name)?.shape.join() !== shape.join(),
  )
  if (unfit.length > 0) {
    const names = someOf(unfit.map(({ name, shape }) => `${name} [${shape}]`))
    throw badModelError(`The model has no tensor ${names}`, 'Build it as the training script does')
  }
  await downloadValues([...tensors.values()].filter(({ name }) => !stored.has(name)))
  const missing = [...tensors.values()].filter(({ name, role }) => role !== 'frozen' && !stored.has(name))
  const notes = files.map(({ metadata }) => metadata)
  // A private script keeps its moving statistics frozen. Only the digest tells these from forgotten local ones.
  const lacksOnlyStatistics = missing.every(({ role }) => role === 'buffer')
  if (missing.length > 0 && !(lacksOnlyStatistics && matchesFrozenDigest(namings, stored, notes))) {
    const remedy = lacksOnlyStatistics
      ? 'If the training was private, first load the same pretrained weights and statistics as in training. If it was local, also pass local.safetensors'
      : 'If it was frozen in training, load its pretrained weights and freeze it. If it was local, also pass local.safetensors'
    throw badModelError(`No file has the tensor ${someOf(missing.map(({ name }) => name))}`, remedy)
  }
  if (listTensors(model).some(isWrapped) && ![...tensors.values()].some(isWrapped))
    warn(
      'The file orders the weights of a wrapped model by their creation. Build or load that model as in training, or they may be swapped.',
    )

  checkFrozen(namings, stored, notes)
  for (const [name, { values }] of stored) tensors.get(name)?.write((into) => into.set(values))
  for (const { path, metadata } of files) {
    const statistics = statisticsIn(metadata)
    if (statistics !== undefined) noteLoadedStatistics(path, statistics)
  }
}

const isWrapped = (tensor: ScriptTensor) => tensor.isWrapped === true

/** Lists the model's tensors under each kind of names that fits the most stored ones. */
function namedLike(stored: ReadonlyMap<string, unknown>, model: unknown): ScriptTensor[][] {
  const lists = [false, true].flatMap((inCreationOrder) =>
    [false, true].map((stableNames) => listTensors(model, { stableNames, inCreationOrder })),
  )
  const matches = (tensors: ScriptTensor[]) => tensors.filter(({ name }) => stored.has(name)).length
  const most = Math.max(...lists.map(matches))
  return lists.filter((list) => matches(list) === most)
}

async function readTensors(path: string) {
  const bytes = await readFile(path).catch((cause) => {
    throw modelError({ code: 'MODEL_FILE_FAILED', file: path, reason: reasonOf(cause) }, { cause })
  })
  return { path, ...(await decodeVerified(path, bytes)) }
}
