import assert from 'node:assert/strict'
import { globSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import * as z from 'zod'
import {
  keepFilesBeforeFirstUse,
  keepForeignModel,
  keptForeignFiles,
} from '../../../../src/daemon/state/foreign-files.ts'
import { rowOf, stateFiles } from '../../../../src/daemon/state/state-files.ts'
import { jsonFile } from '../../../../src/daemon/state/stored-file.ts'
import { makeSweepDirectory, writeResults } from '../../../../src/lab/sweeps/sweep-directory.ts'
import { modelShape, writeModel } from '../../../../src/model/files/model-file.ts'
import { pythonFolder } from '../../../../src/model/trainer/script-environment.ts'
import { makeTemporaryDirectory } from '../../../../src/util/temporary-directory.ts'
import { restoreDirectory } from '../../../releases/releases.ts'

/** The names without a prefix that 0.4.0 has taken. This list is closed. */
const takenNames = `
  format.json identity.key model.safetensors model.onnx agreed.safetensors agreed.onnx own.safetensors
  own.onnx local.safetensors local-*.safetensors calibration.json record.json journal.json best-* round-*
  earlier-* checkpoint.safetensors swarm.json changes.json names.json patience.json findings.json end.json
  floor.json addresses.json member-ips.json options.json privacy.json privacy.ledger privacy.ledger.lock
  isolated-records first-model.onnx first-model.bin trial-model.onnx script-left overwritten-*
  data-facts.json data-facts.json.*.sent medoid.log* runs.sqlite* page.json .in-use lock control.sock
  *.tmp .replaced-* .unfinished-* flower-state.pb flower-partition`

const read = (path: string) => readFileSync(path, 'latin1')

test('the names of 0.4.0 stay, and every later name begins with medoid-, unless git or npm dictates it', () => {
  const plain = Object.keys(stateFiles).filter((name) => !name.startsWith('medoid-'))
  assert.deepEqual(plain.sort(), [...takenNames.trim().split(/\s+/), '.gitignore', '.npmignore'].sort())
})

test('every file that the Python client names in the state directory has a row', () => {
  const source = globSync(join(pythonFolder, 'medoid/*.py')).map(read).join('\n')
  const names = Array.from(source.matchAll(/state_directory \/ "([^"]+)"/g), ([, name]) => `${name}`)
  assert.ok(names.includes('flower-state.pb'))
  for (const name of names) assert.ok(rowOf('.', name), name)
})

test("a user's JSON file stays in place if medoid has a spare name, and is otherwise renamed", async () => {
  await using data = await makeTemporaryDirectory('medoid-test-')
  for (const name of ['findings.json', 'addresses.json', 'names.json'] as const) {
    const open = () => jsonFile(data.path, name, z.object({ run: z.int() }))
    writeFileSync(join(data.path, name), `["my ${name}"]`)
    for (const run of [1, 2]) await open().write({ run })
    assert.deepEqual(await open().read(), { run: 2 })
    if (name !== 'names.json') assert.equal(read(join(data.path, name)), `["my ${name}"]`)
  }
  assert.deepEqual(keptForeignFiles(data.path).map(read), ['["my names.json"]'])
})

test("a script's model under one of medoid's names is kept, and a release's is recognised", async () => {
  for (const name of ['model.safetensors', 'checkpoint.safetensors'] as const) {
    await using data = await makeTemporaryDirectory('medoid-test-')
    await restoreDirectory('bcc3c1fb', 'finished', data.path)
    await keepFilesBeforeFirstUse(data.path)
    await keepForeignModel(data.path, name)
    assert.deepEqual(keptForeignFiles(data.path), [])
    await writeModel(join(data.path, name), modelShape(1), Float32Array.of(7), { format: 'pt' })
    const mine = read(join(data.path, name))
    await keepForeignModel(data.path, name)
    assert.deepEqual(keptForeignFiles(data.path).map(read), [mine])
  }
})

test("a first model in a directory that no peer has used is the user's", async () => {
  await using data = await makeTemporaryDirectory('medoid-test-')
  writeFileSync(join(data.path, 'first-model.onnx'), 'mine')
  await keepFilesBeforeFirstUse(data.path)
  assert.deepEqual(keptForeignFiles(data.path).map(read), ['mine'])
})

test("a first sweep neither replaces nor removes the user's tables and plots", async () => {
  await using out = await makeTemporaryDirectory('medoid-test-')
  for (const name of ['summary.csv', 'loss.svg']) writeFileSync(join(out.path, name), 'mine')
  await makeSweepDirectory(out.path)
  await writeResults(out.path, { files: [{ name: 'summary.csv', content: 'sweep' }], stale: ['loss.svg'] })
  assert.deepEqual(globSync(join(out.path, '*')).map(read).sort(), ['mine', 'mine', 'sweep'])
})
