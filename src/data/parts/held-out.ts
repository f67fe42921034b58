/** Holds out a share of the samples for testing, if a member has no test data. */
import { permutation, seededRandom } from '../../util/prng.ts'
import type { DataSettings } from '../data-settings.ts'
import { fingerprintOf } from '../formats/fingerprint.ts'
import type { TrainAndTest } from '../local-data.ts'
import { isFirstReading } from '../reading.ts'
import { type Dataset, subsetOf } from '../samples.ts'

/**
 * Chooses the test rows among `rows` rows: one at random from each run of 1 / `share` rows. So the share is exact to
 * one row, and appended rows change nothing for the earlier ones.
 *
 * @param name the name of the file, so that the files of a data set do not all lose the same rows
 * @returns 1 for each test row, 0 for the others
 */
export function chooseTestRows(rows: number, share: number, name = ''): Uint8Array {
  const isTest = new Uint8Array(rows)
  const random = seededRandom(0, 'held out', name)
  const startOf = (run: number) => Math.round(run / share)
  for (let run = 0; share > 0 && startOf(run) < rows; run++) {
    const row = startOf(run) + random.below(Math.min(2 ** 31, startOf(run + 1) - startOf(run)))
    if (row < rows) isTest[row] = 1
  }
  return isTest
}

/** Whether the samples with this key, such as a patient id, are for testing. No other sample affects the answer. */
export const isTestKey = (key: string, share: number): boolean => fingerprintOf(key) / 2 ** 53 < share

/**
 * Divides a data set into training and test samples. The division is the same at every start, so a model is never
 * tested on samples that it was trained on before a restart. Closing one of the two parts also closes the other part.
 *
 * @param isTest 1 for each test sample. Reading 1 ignores it, and shuffles the samples with a fixed seed
 */
export function holdOutSamples(
  dataset: Dataset,
  settings: Pick<DataSettings, 'holdout' | 'reading'>,
  isTest: ArrayLike<number> = chooseTestRows(dataset.size, settings.holdout),
): TrainAndTest {
  if (isFirstReading(settings)) return heldOutByShuffle(dataset, settings.holdout)
  const all = Uint32Array.from({ length: dataset.size }, (_, i) => i)
  return {
    train: subsetOf(
      dataset,
      all.filter((i) => isTest[i] !== 1),
    ),
    test: subsetOf(
      dataset,
      all.filter((i) => isTest[i] === 1),
    ),
  }
}

function heldOutByShuffle(dataset: Dataset, share: number): TrainAndTest {
  const order = permutation(dataset.size, seededRandom(0, 'held out'))
  const count = Math.round(share * dataset.size)
  return {
    train: subsetOf(dataset, order.slice(count).sort()),
    test: subsetOf(dataset, order.slice(0, count).sort()),
  }
}
