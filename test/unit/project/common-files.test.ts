/** Which of the files in the members' common folder a warning names. */
import assert from 'node:assert/strict'
import { mkdir, realpath, writeFile } from 'node:fs/promises'
import { dirname, join, relative } from 'node:path'
import { test } from 'node:test'
import { findCommonFiles } from '../../../src/project/common-files.ts'
import { makeTemporaryDirectory } from '../../../src/util/temporary-directory.ts'

const datasets = ['bern.csv', 'oslo.csv', 'riga.csv']

async function namedAmong(files: readonly string[], untilMs?: number): Promise<string[]> {
  await using folder = await makeTemporaryDirectory('medoid-common-')
  const project = await realpath(folder.path)
  for (const file of files) {
    await mkdir(dirname(join(project, file)), { recursive: true })
    await writeFile(join(project, file), file.endsWith('.lock') ? '' : 'rows')
  }
  const members = datasets.map((name, i) => ({ number: i + 1, dataset: join(project, name) }))
  const found = await findCommonFiles(project, { members, sinceMs: 0, untilMs })
  return found.map((path) => relative(project, path)).sort()
}

test('a cache is named, also if it is hidden, in shards, or named after a digest', async () => {
  const caches = ['.cache/20270103a9.npy', 'part-0.npy', 'prepared.txt', 'site1/rows', 'site2/rows']
  assert.deepEqual(await namedAmong(caches), caches)
})

test('no time, number or folder in its name hides a cache', async () => {
  const timed = ['20270103_101500.npy', 'split-80-10-10.txt']
  const numbered = ['fold1.txt', 'fold2.txt', 'fold3.txt']
  const afterData = ['bern/a', 'oslo/a', 'riga/a']
  const ofTrackers = ['lightning_logs/version_0/checkpoints/last.ckpt', 'wandb/artifacts/rows.csv']
  for (const caches of [timed, numbered, afterData, ofTrackers])
    assert.deepEqual(await namedAmong(caches), caches)
})

test('logs, locks and bytecode are not named', async () => {
  const logs = ['train.log', 'runs/events.out.tfevents.1799064000.host.7.0']
  const bytecode = ['__pycache__/a.pyc', 'medoid/dist/compile-cache/v24/0023']
  assert.deepEqual(await namedAmong([...logs, 'a.lock', ...bytecode]), [])
})

test('a file that is first written after the training is not', async () => {
  assert.deepEqual(await namedAmong(['model.pt'], Date.now() - 60_000), [])
})
