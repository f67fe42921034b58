import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { StaleLocalTensors } from '../../../../src/daemon/state/stale-local-tensors.ts'
import { silentLog } from '../../../../src/util/log.ts'
import { makeTemporaryDirectorySync } from '../../../../src/util/temporary-directory.ts'
import { writeFileAtomic } from '../../../../src/util/write-file.ts'

test('each start warns of local tensors whose last training was not saved', async (t) => {
  const { path: data, remove } = makeTemporaryDirectorySync('medoid-stale-')
  t.after(remove)
  const save = () => writeFileAtomic(join(data, 'local.safetensors'), 'values')
  const warnings: string[] = []
  const start = () => new StaleLocalTensors(data, { ...silentLog, warn: (text) => void warnings.push(text) })

  const first = start()
  await save()
  first.afterTraining(true)
  start()
  assert.equal(warnings.length, 0)
  first.afterTraining(true)
  first.afterLoop()

  // A script that has not trained saves the stale values again.
  const second = start()
  await save()
  second.afterLoop()
  const third = start()
  assert.equal(warnings.length, 2)
  assert.match(`${warnings[0]}`, /could not save its local tensors/)

  third.afterTraining(true)
  await save()
  third.afterLoop()
  start()
  assert.equal(warnings.length, 2)
})
