/** The source of a run of `study add --from`: the earlier run whose final model must be this run's first. */
import { resolve } from 'node:path'
import * as z from 'zod'
import { readScriptWeights } from '../../model/files/state-dict.ts'
import { unflatten } from '../../model/flatten.ts'
import { untrainedLength } from '../../model/learner.ts'
import { decodeFeatureStatistics, encodeFeatureStatistics } from '../../model/trainer/feature-statistics.ts'
import type { Trainer } from '../../model/trainer/trainer.ts'
import type { RunLink } from '../../results/record/lineage.ts'
import { digestOfTensors, openWeightFile } from '../../results/record/weights.ts'
import type { SwarmSettings } from '../../settings/swarm-file/swarm-schema.ts'
import { isCodedError, reasonOf } from '../../util/coded-error.ts'
import { sha256, toHex } from '../../util/digest.ts'
import { bytesOf } from '../../util/typed-array.ts'
import { daemonError } from '../errors.ts'
import { readScriptModel } from '../learner/script-model.ts'
import { hasScriptStatistics } from '../learner/script-statistics.ts'
import { modelPath } from '../state/state-directory.ts'
import { jsonFile } from '../state/stored-file.ts'
import { isFinalModel, readStoredRecord } from './stored-record.ts'

const sourceSchema = z.object({
  number: z.int(),
  /** The source's state directory, relative to this one. Absent if this site lacks the source's final model. */
  directory: z.string().optional(),
})

/** The site's supervisor writes this file, so the founder has no say in it. */
export const sourceFile = (data: string) => jsonFile(data, 'medoid-source.json', sourceSchema)

export async function readSourceDirectory(data: string): Promise<string | undefined> {
  const { directory } = (await sourceFile(data).read()) ?? {}
  return directory === undefined ? undefined : resolve(data, directory)
}

/**
 * Compares the run's first model with the source's final one. Returns the source if they match.
 *
 * @throws DAEMON_OTHER_SOURCE_MODEL
 */
export async function checkSourceRun(
  data: string,
  settings: SwarmSettings,
  script: Trainer,
): Promise<RunLink> {
  const { number } = (await sourceFile(data).read()) ?? {}
  if (number === undefined) return undefined
  try {
    return await compareWithSource(data, settings, script)
  } catch (cause) {
    throw daemonError({ code: 'DAEMON_OTHER_SOURCE_MODEL', number, reason: reasonOf(cause) }, { cause })
  }
}

async function compareWithSource(data: string, settings: SwarmSettings, script: Trainer): Promise<RunLink> {
  const source = await readSourceDirectory(data)
  const record = source === undefined ? undefined : await readStoredRecord(source)
  if (source === undefined || record === undefined) throw new Error("this site lacks that run's result")
  const bytes = await readScriptModel(data, script, settings.firstModel)
  if (bytes === undefined) throw new Error('the founder has signed no first model')
  const { buffer, byteOffset } = bytes.byteOffset % 4 === 0 ? bytes : new Uint8Array(bytes)
  const first = new Float32Array(buffer, byteOffset, script.dimension)

  const isVouched = isFinalModel(record, await digestOfTensors(unflatten(first, script.layout)))
  if (!isVouched && !(await isPartOfFile(first, modelPath(source), script)))
    throw new Error(`its weights differ from this site's, and at most f = ${record.f} members vouch for them`)
  if (settings.modelFile.facts !== (await digestOfStatistics(modelPath(source), settings)))
    throw new Error('it comes with other common statistics')
  return { swarm: record.id.swarm, step: record.step }
}

/** A run may exchange fewer tensors than its source did. No statement has the digest of such a model. */
async function isPartOfFile(
  first: Float32Array,
  path: string,
  { layout, script }: Trainer,
): Promise<boolean> {
  const stored = first.slice()
  try {
    await readScriptWeights(path, layout, stored, untrainedLength(script))
  } catch (error) {
    if (isCodedError(error, 'MODEL_OTHER_WEIGHTS')) return false
    throw error
  }
  return Buffer.compare(bytesOf(stored), bytesOf(first)) === 0
}

/** Returns the `modelFile.facts` that a founder derives from the model file at `path`. */
async function digestOfStatistics(path: string, settings: SwarmSettings): Promise<string | undefined> {
  const statistics = decodeFeatureStatistics((await openWeightFile(path)).metadata.statistics ?? '')
  if (statistics === undefined || !hasScriptStatistics(settings)) return undefined
  return toHex(sha256(encodeFeatureStatistics(statistics)))
}
