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
  assert.deepEqual(await namedAmong(['0.npy', '1.npy', '2.npy', '3.npy']), ['0.npy'])
})

test('files that each member has under its own name are not, nor are logs, locks and bytecode', async () => {
  const own = ['v1/cache-1.npy', 'v1/cache-2.npy', 'v1/cache-3.npy', 'bern/a', 'oslo/a', 'riga/a']
  const harmless = ['train.log', 'outputs/12-30-59/config.yaml', 'a.lock', '__pycache__/a.pyc']
  assert.deepEqual(await namedAmong([...own, ...harmless, 'medoid/dist/compile-cache/v24/0023']), [])
})

test('a file that is first written after the training is not', async () => {
  assert.deepEqual(await namedAmong(['model.pt'], Date.now() - 60_000), [])
})
