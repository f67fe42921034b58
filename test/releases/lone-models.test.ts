/** `predict` on the model files of earlier releases, which do not say whether they need a site's class frequencies. */
import assert from 'node:assert/strict'
import { copyFile, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { evaluated, newFolder, predictions } from '../unit/cli/trained-models.ts'
import { folderOf, newestRelease, restoreDirectory, storedSince, versionOf } from './releases.ts'

for (const release of storedSince('c2db4067'))
  test(`a classifier of ${versionOf(release)} is refused without its class frequencies, and opens uncorrected`, async () => {
    const [folder, table] = [await newFolder(), folderOf(release, 'stored', 'table.csv')]
    const lone = join(folder, 'model.onnx')
    await copyFile(folderOf(release, 'stored', 'finished', 'model.onnx'), lone)
    const refusal = { code: 'MODEL_NOT_CALIBRATED', message: /does not say.*--no-calibration/ }
    for (const model of [lone, folder])
      for (const use of [predictions, evaluated]) await assert.rejects(use(model, table), refusal)
    assert.ok((await predictions(lone, table, { calibration: false })).rows.length > 0)
  })

test('a state directory that lacks the frequencies is refused by its settings', async () => {
  const data = join(await newFolder(), 'state')
  await restoreDirectory(newestRelease, 'finished', data)
  await rm(join(data, 'calibration.json'))
  await assert.rejects(predictions(data, folderOf(newestRelease, 'stored', 'table.csv')), {
    code: 'MODEL_NOT_CALIBRATED',
    message: /was trained on balanced batches, so/,
  })
})
