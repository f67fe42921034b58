import assert from 'node:assert/strict'
import { existsSync, globSync, readdirSync, readFileSync } from 'node:fs'
import { mkdir, rm, symlink, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { type TestContext, test } from 'node:test'
import * as z from 'zod'
import { keepFinishedRun, keepForeignResults } from '../../../../src/daemon/state/kept-results.ts'
import { isStateFile, rowOf } from '../../../../src/daemon/state/state-files.ts'
import { jsonFile } from '../../../../src/daemon/state/stored-file.ts'
import { silentLog } from '../../../../src/util/log.ts'
import { makeTemporaryDirectory } from '../../../../src/util/temporary-directory.ts'
import { folderOf, restoreDirectory } from '../../../releases/releases.ts'

async function finishedRun(t: TestContext) {
  const { path: data, remove } = await makeTemporaryDirectory('medoid-kept-')
  t.after(remove)
  await restoreDirectory('bcc3c1fb', 'finished', data)
  return {
    data,
    at: (name: string) => join(data, name),
    read: (name: string) => readFileSync(join(data, name), 'latin1'),
  }
}

test("a finished run is kept beside a script's own files in round-N, and replaces none", async (t) => {
  const { data, at, read } = await finishedRun(t)
  await mkdir(at('round-20'))
  for (const name of ['notes.txt', 'model.onnx']) await writeFile(at(`round-20/${name}`), 'mine')
  await assert.rejects(keepFinishedRun(data, 20), /DAEMON_CANNOT_CONTINUE.*another model\.onnx/)
  assert.equal(read('round-20/model.onnx'), 'mine')
  await rm(at('round-20/model.onnx'))
  await writeFile(at('model.pt'), 'saved by a script')
  await keepFinishedRun(data, 20)
  await writeFile(at('own.safetensors'), 'made after an attempt that was broken off')
  await keepFinishedRun(data, 20)
  for (const name of ['model.pt', 'model.onnx', 'model.safetensors', 'record.json', 'own.safetensors'])
    assert.equal(read(`round-20/${name}`), read(name))
  assert.equal(read('round-20/notes.txt'), 'mine')
  assert.ok(!existsSync(at('round-20/identity.key')))
})

test('a new swarm neither overwrites the results that it finds, nor takes them for its own', async (t) => {
  const { data, at, read } = await finishedRun(t)
  await keepFinishedRun(data, 20)
  await mkdir(at('best-of-mine'))
  await writeFile(at('local.safetensors'), 'trained')
  await keepForeignResults(data, 'continued', silentLog)
  await rm(at('swarm.json'))
  await keepForeignResults(data, JSON.parse(read('floor.json')).run, silentLog)
  assert.ok(!existsSync(at('earlier-1')))
  await keepForeignResults(data, 'another', silentLog)
  assert.equal(read('earlier-1/model.safetensors'), read('model.safetensors'))
  for (const name of ['record.json', 'round-20', 'local.safetensors'])
    assert.deepEqual([at(name), at(`earlier-1/${name}`)].map(existsSync), [false, true])
  assert.ok(existsSync(at('best-of-mine')))
})

test('every file that a release has stored has a row', () => {
  // A site of a study has a key too, but its state directories are those of its runs.
  const directories = globSync(folderOf('*', 'stored/**/identity.key'))
    .map(dirname)
    .filter((directory) => !existsSync(join(directory, 'site.json')))
  assert.ok(directories.length > 12)
  for (const data of directories)
    for (const name of readdirSync(data)) assert.ok(rowOf(data, name), join(data, name))
})

test("a state file is recognised by any path, and a user's file is not", async (t) => {
  const { data, at } = await finishedRun(t)
  await symlink(at('identity.key'), at('link'))
  await mkdir(at('mine'))
  for (const path of [at('record.json'), at('own.onnx'), at('link'), `${data}/mine/../runs.sqlite`])
    assert.ok(isStateFile(path), path)
  for (const path of [at('report.json'), at('mine/record.json'), '/dev/stdout'])
    assert.ok(!isStateFile(path), path)
})

test('of overlapping writes to a JSON file, the last one stays', async (t) => {
  const file = jsonFile((await finishedRun(t)).data, 'end.json', z.string())
  await Promise.all(['long'.repeat(1e6), 'last'].map(file.write))
  assert.equal(await file.read(), 'last')
})
