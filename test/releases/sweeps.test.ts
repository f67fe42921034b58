/** scripts/releases/record-sweep.ts has let each release store two arms, and add a seed to the second. */
import assert from 'node:assert/strict'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { simulateFile } from '../../src/commands/research/simulate.ts'
import { Screen } from '../../src/commands/shared/terminal.ts'
import { makeTemporaryDirectory } from '../../src/util/temporary-directory.ts'
import { releases, restoreFiles, versionOf } from './releases.ts'

async function continueSweep(release: string, signal: AbortSignal) {
  await using directory = await makeTemporaryDirectory('medoid-sweep-')
  await restoreFiles(release, 'stored/sweep', directory.path)
  const out = join(directory.path, 'out')
  const read = (name: string) => readFile(join(out, name), 'utf8')
  const stored = await read('runs.jsonl')

  let printed = ''
  const screen = new Screen({ write: (text: string) => (printed += text) })
  await simulateFile({ file: join(directory.path, 'scenario.yaml'), out, jobs: 1 }, { screen, signal })

  return { stored, printed, journal: await read('runs.jsonl'), summary: await read('summary.csv') }
}

const preview = '8ddb182'

for (const release of releases.filter((release) => release !== preview))
  test(`a sweep of ${versionOf(release)} is reused whole, and keeps the result of its added seed`, async ({
    signal,
  }) => {
    const { stored, printed, journal, summary } = await continueSweep(release, signal)

    assert.match(printed, /2 runs, 2 of which already have results/)
    assert.equal(journal, stored)
    assert.match(summary, /^1,none,proven,1,1,.*\n2,sign-flip,proven,1,1,/m)
    assert.match(printed, /not in the tables: sign-flip, seed 7/)
  })

// Its settings have other digests than those of all later releases.
test('a sweep of the preview keeps its lines, and is repeated with equal results', async ({ signal }) => {
  const { stored, printed, journal } = await continueSweep(preview, signal)
  const firstResults = (text: string) => text.split('\n', 2).map((line) => JSON.parse(line).final)

  assert.ok(journal.endsWith(stored))
  assert.deepEqual(firstResults(journal), firstResults(stored))
  assert.match(printed, /not in the tables: sign-flip, seed 7/)
})
