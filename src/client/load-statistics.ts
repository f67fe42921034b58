/** Reads the common statistics from a model file of medoid. */
import { open } from 'node:fs/promises'
import { modelError } from '../model/errors.ts'
import { decodeHeader } from '../model/files/safetensors.ts'
import { readValidHeader, verifyTensorFile } from '../model/files/tensor-checksum.ts'
import { isCodedError, reasonOf } from '../util/coded-error.ts'
import type { Statistics } from './column-moments.ts'
import { badValueError, someOf } from './errors.ts'

interface StoredStatistics extends Statistics {
  readonly columns: string[]
}

/**
 * Resolves with the means and standard deviations with which a model was trained. A program that predicts calls this in
 * place of `commonStatistics`. It needs neither a daemon nor data.
 *
 * @param path a file such as `model.safetensors` or `own.safetensors`
 * @param columns the names that the training script passed. Other names, or another order, are refused
 * @throws CLIENT_BAD_VALUE, MODEL_FILE_FAILED, MODEL_FILE_DAMAGED, MODEL_SAFETENSORS_*
 */
export async function loadStatistics(path: string, columns?: readonly string[]): Promise<Statistics> {
  const metadata = await readMetadata(path).catch((cause) => {
    if (isCodedError(cause)) throw cause
    throw modelError({ code: 'MODEL_FILE_FAILED', file: `${path}`, reason: reasonOf(cause) }, { cause })
  })
  const stored = statisticsIn(metadata)
  if (stored === undefined) {
    const remedy =
      'Pass the model.safetensors or own.safetensors of a member whose script calls commonStatistics'
    throw badValueError(`${path} has no common statistics`, remedy)
  }
  if (columns !== undefined) checkColumns(path, stored.columns, columns)
  return { mean: stored.mean, std: stored.std }
}

async function readMetadata(path: string): Promise<Readonly<Record<string, string>>> {
  await verifyTensorFile(path)
  await using file = await open(path)
  return decodeHeader(await readValidHeader(file), (await file.stat()).size).metadata
}

function checkColumns(path: string, stored: readonly string[], given: readonly string[]): void {
  const remedy = 'Pass the list that the training script passes to commonStatistics'
  if (!Array.isArray(given) || given.length !== stored.length)
    throw badValueError(`${path} has ${stored.length} columns: ${someOf(stored)}`, remedy)
  const position = stored.findIndex((name, i) => name !== given[i])
  if (position >= 0)
    throw badValueError(
      `Column ${position + 1} of ${path} is ${stored[position]}, not ${given[position]}`,
      remedy,
    )
}

/** Returns undefined if a file's metadata have no valid entry `statistics`. */
export function statisticsIn(metadata: Readonly<Record<string, string>>): StoredStatistics | undefined {
  try {
    const { columns, mean, std } = JSON.parse(metadata.statistics ?? '')
    const hasNumbers = (list: unknown) =>
      Array.isArray(list) && list.length === columns.length && list.every(Number.isFinite)
    const isValid = Array.isArray(columns) && hasNumbers(mean) && hasNumbers(std)
    return isValid && std.every((deviation: number) => deviation > 0) ? { columns, mean, std } : undefined
  } catch {
    return undefined
  }
}
