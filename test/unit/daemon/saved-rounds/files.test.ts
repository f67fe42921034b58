import assert from 'node:assert/strict'
import { mkdir, readdir, stat, truncate, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import {
  openPositions,
  positionsPath,
  writePositions,
} from '../../../../src/daemon/saved-rounds/positions-file.ts'
import {
  maxInlineBytes,
  removeSavedRound,
  writePayload,
} from '../../../../src/daemon/saved-rounds/round-file.ts'
import { largeModelParameters } from '../../../../src/daemon/state/model-file-pace.ts'
import { makeTemporaryDirectory } from '../../../../src/util/temporary-directory.ts'
import { begun } from './state-directory.ts'

test("removing a saved round leaves a script's files with similar names", async () => {
  await using data = await makeTemporaryDirectory('medoid-saved-')
  const own = ['medoid-round-5-best-model-0.bin', 'medoid-round-5.bin', 'medoid-round-5.safetensors']
  for (const name of own) await writeFile(join(data.path, name), '')
  await writePositions(data.path, 4, [])
  const payload = new Uint8Array(maxInlineBytes + 1)
  await writePayload(data.path, { step: 5, phase: 'gradient', kind: 'update', round: 0 }, payload)
  await writePayload(data.path, { step: 5, phase: 'first-moment', kind: 'value', round: 1 }, payload)
  await removeSavedRound(data.path)
  assert.deepEqual((await readdir(data.path)).sort(), own)
})

test('positions are not saved if the next checkpoint would then not fit', async () => {
  await using data = await makeTemporaryDirectory('medoid-saved-')
  await assert.rejects(writePositions(data.path, 4, [], Number.MAX_SAFE_INTEGER), /less than .* is free/)
  assert.deepEqual(await readdir(data.path), [])
})

test('large positions replace each other, stay private, and leave no spare file behind', async () => {
  await using data = await makeTemporaryDirectory('medoid-saved-')
  const reserve = () => new Uint8Array(4 * largeModelParameters)
  const flags = { isBelieved: false, isIdle: false }
  for (const step of [1, 2, 3]) {
    const position = {
      peer: 'a',
      digest: 'b',
      step,
      size: 1,
      trainedNorm: 2,
      ...flags,
      bytes: reserve().fill(step),
    }
    await writePositions(data.path, step, [position])
    assert.deepEqual(await (await openPositions(data.path))?.readPositions(reserve), [position])
  }
  const files = await Promise.all((await readdir(data.path)).map((name) => stat(join(data.path, name))))
  assert.deepEqual(
    files.map(({ mode }) => mode & 0o777),
    [0o600, 0o600],
  )
  await removeSavedRound(data.path)
  assert.deepEqual(await readdir(data.path), [])
})

test("the round's file goes first, so that an interrupted removal leaves no round without its parts", async () => {
  await using data = await makeTemporaryDirectory('medoid-saved-')
  await writeFile(join(data.path, 'medoid-round.json'), '')
  await mkdir(join(data.path, 'medoid-round-local.safetensors'))
  await assert.rejects(removeSavedRound(data.path))
  assert.deepEqual(await readdir(data.path), ['medoid-round-local.safetensors'])
})

test('positions that end too early are refused', async () => {
  await using data = await makeTemporaryDirectory('medoid-saved-')
  await begun(5).withPositions((positions) => writePositions(data.path, 4, positions))
  const { readPositions } = (await openPositions(data.path)) ?? assert.fail()
  const path = positionsPath(data.path)
  await truncate(path, (await stat(path)).size - 1)
  await assert.rejects(
    readPositions(() => new Uint8Array(4)),
    { code: 'DAEMON_FILE_DAMAGED' },
  )
})
