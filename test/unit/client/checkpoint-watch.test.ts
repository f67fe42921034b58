/** test/pytorch/test_checkpoints.py has the same cases for the Python client. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { makeTemporaryDirectory } from '../../../src/util/temporary-directory.ts'
import { quoted, startScript } from './scripts.ts'

/** Runs two rounds of a script that saves `files` at the named places. Returns its warnings. */
async function warningsOf(t: TestContext, files: Record<string, string[]>, variables = 'MEDOID_REHEARSAL=1') {
  await using folder = await makeTemporaryDirectory('medoid-test-')
  const words = [process.execPath, join(import.meta.dirname, 'saves.mjs'), JSON.stringify(files)]
  const command = `cd ${quoted(folder.path)} && ${variables} ${words.map(quoted).join(' ')}`
  const state = join(folder.path, 'state')
  const { script, train, end, warnings } = await startScript(t, command, { run: { state } })
  let model = await script.readFirstModel()
  for (const round of [1, 2]) {
    const trained = (await train(model, round)).model
    // A robust rule may select this member's model.
    model = round === 1 ? trained.map((value) => value / 3) : trained
    await script.evaluate(model)
  }
  await train(model, 3)
  assert.equal(await end(model.map((value) => value / 3)), undefined)
  return warnings()
}

test('a rehearsal names the files that hold a local model, as bytes or as JSON', async (t) => {
  const files = { 'round 1': ['state/best/weights.bin'], sent: ['last.json'], after: ['final.bin'] }
  assert.match(
    await warningsOf(t, files),
    /^medoid: warning: The script saved \$MEDOID_STATE\/best\/weights\.bin, last\.json inside its loop\.[^\n]*$/,
  )
})

test("the swarm's models, replaced checkpoints, logs and medoid's own files get no warning", async (t) => {
  const files = {
    received: ['received.bin'],
    evaluate: ['best.bin'],
    'round 2': ['selected.bin'],
    sent: ['last.bin', 'weights.log', 'state/checkpoint.safetensors', 'other/identity.key', 'other/last.bin'],
    after: ['last.bin'],
  }
  assert.equal(await warningsOf(t, files), '')
})

test('a real run is not watched', async (t) => {
  assert.equal(await warningsOf(t, { sent: ['last.bin'] }, ''), '')
})
