import assert from 'node:assert/strict'
import { mkdtempSync, readdirSync, rmdirSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { ScratchFiles } from '../../../src/daemon/state/scratch-files.ts'
import { loadBytes, storeBytes } from '../../../src/util/stored-data.ts'
import { scratchFor } from '../../scratch.ts'

test('unused files are freed, and a file in use stays readable until the end', async (t) => {
  const scratch = scratchFor(t)
  const kept = storeBytes(scratch, Uint8Array.of(1, 2, 3))
  for (let i = 0; i < 2000; i++) {
    scratch.create()
    await setImmediate()
  }
  assert.ok(scratch.count < 1000, `${scratch.count} files`)
  assert.deepEqual(loadBytes(kept), Uint8Array.of(1, 2, 3))
  await scratch.close()
  assert.equal(scratch.count, 0)
  assert.throws(() => loadBytes(kept), /closed/)
})

test('files leave no name behind, and a failure of the disk is reported with a code', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'medoid-scratch-'))
  const failures: Error[] = []
  const scratch = new ScratchFiles(directory, (error) => failures.push(error))
  scratch.create()
  assert.deepEqual(readdirSync(directory), [])
  rmdirSync(directory)
  assert.throws(() => scratch.create(), { code: 'DAEMON_CANNOT_STREAM' })
  assert.equal(failures.length, 1)
  await scratch.close()
})
