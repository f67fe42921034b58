/**
 * Calibrates a model that was trained with balanced batches. Such a model expects all classes to be equally frequent.
 * By Bayes' rule, adding the logarithm of each class's frequency to its logit gives the probabilities at one member
 * (Menon et al., "Long-tail learning via logit adjustment", ICLR 2021).
 *
 * The frequencies are private. They have a file of their own in the state directory, and are in no model file.
 */
import { readFile, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { parseCheckedJson, withChecksum } from '../util/checksums/json-checksum.ts'
import { reasonOf } from '../util/coded-error.ts'
import { modelError } from './errors.ts'
import { writeModelFile } from './files/model-file.ts'

export const calibrationName = 'calibration.json'

/** The entry of a model's metadata that says whether its outputs need a calibration. Files up to 0.13.0 lack it. */
export const calibrationNote = 'needsCalibration'

export interface Calibration {
  /** The classes, in the order of the model's outputs. */
  readonly classes: readonly string[]
  /** For each class, the number to add to its logit. */
  readonly offsets: readonly number[]
}

/** @param counts the training samples of each class. Each class counts one more, so that none becomes impossible */
export function calibrationOf(classes: readonly string[], counts: readonly number[]): Calibration {
  const total = counts.reduce((sum, count) => sum + count + 1, 0)
  return { classes, offsets: counts.map((count) => Math.log((count + 1) / total)) }
}

/** The inverse of `calibrationOf`. @param samples the sum of the counts */
export function countsBehind({ offsets }: Calibration, samples: number): number[] {
  return offsets.map((offset) => Math.round(Math.exp(offset) * (samples + offsets.length)) - 1)
}

/** Returns the calibrated logits of `samples` samples. A single output is the logit of the second of two classes. */
export function calibrated(logits: Float32Array, samples: number, { offsets }: Calibration): Float32Array {
  const width = logits.length / samples
  const [first = 0, second = 0] = offsets
  return logits.map((logit, i) => logit + (width === 1 ? second - first : (offsets[i % width] ?? 0)))
}

/** Writes the calibration to a state directory, or removes that of an earlier model. @throws MODEL_FILE_FAILED */
export async function writeCalibration(
  directory: string,
  calibration: Calibration | undefined,
): Promise<void> {
  const file = join(directory, calibrationName)
  if (calibration === undefined) await rm(file, { force: true })
  else
    await writeModelFile(file, [new TextEncoder().encode(withChecksum(`${JSON.stringify(calibration)}\n`))])
}

/**
 * Reads the calibration in a state directory; undefined if it has none.
 *
 * @throws MODEL_FILE_FAILED if the file is damaged, or belongs to other classes
 */
export async function readCalibration(
  directory: string,
  classes: readonly string[],
): Promise<Calibration | undefined> {
  const file = join(directory, calibrationName)
  try {
    const { classes: names, offsets }: Record<string, unknown> = parseCheckedJson(
      await readFile(file, 'utf8'),
    )
    const isComplete =
      Array.isArray(offsets) && offsets.length === classes.length && offsets.every(Number.isFinite)
    if (isComplete && JSON.stringify(names) === JSON.stringify(classes)) return { classes, offsets }
    throw new Error('it does not have an offset for each class of the model')
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code === 'ENOENT') return undefined
    const reason = `${reasonOf(cause)}; --no-calibration does without it`
    throw modelError({ code: 'MODEL_FILE_FAILED', file, reason }, { cause })
  }
}
