/** scripts/releases/record-sweep.ts has let each release store two arms, and add a seed to the second. */
import assert from 'node:assert/strict'
import { appendFile, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { simulateFile } from '../../src/lab/sweeps/simulate.ts'
import { makeTemporaryDirectory } from '../../src/util/temporary-directory.ts'
import { Screen } from '../../src/util/terminal/terminal.ts'
import { newestRelease, releases, restoreFiles, versionOf } from './releases.ts'

async function continueSweep(release: string, folder: string, signal: AbortSignal, added = '') {
  await using directory = await makeTemporaryDirectory('medoid-sweep-')
  await restoreFiles(release, `stored/${folder}`, directory.path)
  await appendFile(join(directory.path, 'scenario.yaml'), added)
  const out = join(directory.path, 'out')
  const read = (name: string) => readFile(join(out, name), 'utf8')
  const stored = await read('runs.jsonl')

  let printed = ''
  const screen = new Screen({ write: (text: string) => (printed += text) })
  await simulateFile({ file: join(directory.path, 'scenario.yaml'), out, jobs: 1 }, { screen, signal })

  return { stored, printed, journal: await read('runs.jsonl'), summary: await read('summary.csv') }
}

test(`a sweep of ${versionOf(newestRelease)} in edition 3 is reused whole under plain defaults, with its added seed`, async ({
  signal,
}) => {
  const { stored, printed, journal, summary } = await continueSweep(
    newestRelease,
    'sweep-of-edition-3',
    signal,
    '\ndefaults: plain\n',
  )

  assert.match(printed, /2 runs, 2 of which already have results/)
  assert.equal(journal, stored)
  assert.match(summary, /^1,none,proven,1,1,.*\n2,sign-flip,proven,1,1,/m)
  assert.match(printed, /^ +sign-flip +7 +done /m)
})

test('with the defences that its scenario gets today, that sweep shows no stored result as its own', async ({
  signal,
}) => {
  const { stored, printed, journal } = await continueSweep(newestRelease, 'sweep-of-edition-3', signal)

  assert.doesNotMatch(printed, /already ha/)
  assert.ok(journal.endsWith(stored))
  assert.match(printed, /keeps 3 runs .* no results of this scenario/)
})

// These scenarios name no edition, so their stored results have the behaviour of edition 1.
for (const release of releases)
  test(`a sweep of ${versionOf(release)} is repeated, and keeps its results in a table of their own`, async ({
    signal,
  }) => {
    const { stored, printed, journal, summary } = await continueSweep(release, 'sweep', signal)

    assert.doesNotMatch(printed, /already ha/)
    assert.ok(journal.endsWith(stored))
    assert.match(summary, /^1,none,proven,1,1,.*\n2,sign-flip,proven,1,1,/m)
    assert.match(printed, /keeps 3 runs .* no results of this scenario\n +earlier run +seed +outcome +loss/)
    assert.match(printed, /^ +sign-flip +7 +done +1\.31$/m)
  })
