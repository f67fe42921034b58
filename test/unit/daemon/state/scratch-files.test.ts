import assert from 'node:assert/strict'
import { mkdtempSync, readdirSync, rmdirSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { ScratchFiles } from '../../../../src/daemon/state/scratch-files.ts'
import { loadBytes, readBytesLater, storeBytes } from '../../../../src/util/stored-data.ts'
import { scratchFor } from '../../../harness/scratch.ts'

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

test('pieces that wait for the disk keep their order and content, also if more arrive than may wait', async (t) => {
  const file = scratchFor(t).create()
  const piece = new Uint8Array(8)
  const written = Array.from({ length: 200 }, (_, i) =>
    file.appendLater([piece.fill(i % 100).subarray(0, 3), piece.subarray(3)], 8),
  )
  await Promise.all(written)
  const expected = new Uint8Array(1600).map((_, k) => (k >> 3) % 100)
  assert.deepEqual([await readBytesLater(file, 0, 2000), file.isFinite], [expected, true])

  const infinity = new Uint8Array(Float32Array.of(Number.POSITIVE_INFINITY).buffer)
  await file.appendLater([infinity.subarray(0, 3), infinity.subarray(3)], 4)
  assert.equal(file.isFinite, false)
})

test('a read in the thread pool that fails is reported with a code', async (t) => {
  const failures: Error[] = []
  const scratch = new ScratchFiles(tmpdir(), (error) => failures.push(error))
  t.after(() => scratch.close())
  await assert.rejects(readBytesLater(scratch.reserve(8), 0, 8), { code: 'DAEMON_CANNOT_STREAM' })
  assert.equal(failures.length, 1)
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
