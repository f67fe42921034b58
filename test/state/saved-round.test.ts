import assert from 'node:assert/strict'
import { readdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { writePositions } from '../../src/state/saved-round/positions-file.ts'
import { maxInlineBytes, removeSavedRound, writePayload } from '../../src/state/saved-round/round-file.ts'
import { makeTemporaryDirectory } from '../../src/util/temporary-directory.ts'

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
