import assert from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { keyPath } from '../../../../src/daemon/state/key-place.ts'
import { makeStateDirectory } from '../../../../src/daemon/state/state-directory.ts'
import { createIdentity } from '../../../../src/peer/identity.ts'
import { addRuns } from '../../../../src/study/queue.ts'
import { readStudyResults } from '../../../../src/study/results/read-results.ts'
import { runPaths } from '../../../../src/study/study-directory.ts'
import { makeTemporaryDirectory } from '../../../../src/util/temporary-directory.ts'
import { membersAt } from '../../../unit/study/membership/voting.ts'
import { realSites } from '../../../unit/study/real-sites.ts'

test('a new site replaces another in a private study, trains on from its model, and all ledgers carry on', async (t) => {
  await using folder = await makeTemporaryDirectory('study-')
  const root = folder.path
  const settings = ['--private', '--set', 'privacy.epsilon=1', '--set', 'config.mode=private']
  await using sites = await realSites(root, 2, settings)
  await makeStateDirectory(sites.data(2))
  const { peer } = await createIdentity(keyPath(sites.data(2)))
  const up = async (site: number) => {
    await writeFile(join(root, `${site}.csv`), `${site}`)
    return sites.up(site, '--dataset', `${site}.csv`, '--budget', '5')
  }
  const ledgers = () => globSync(join(root, 'ledgers', '*.ledger')).map((path) => readFileSync(path, 'utf8'))
  const eventsOf = (site: number, run: number): { x: number; member: string }[] =>
    readFileSync(join(runPaths(sites.data(site), run).work, 'events'), 'utf8')
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line))
  const finish = async (run: number, ...all: number[]) => {
    for (const site of all) {
      const { state, cause } = await sites.endOf(site, run, t.signal)
      assert.equal(state, 'finished', cause)
    }
  }

  const [, leaving] = await Promise.all([up(0), up(1), up(2)])
  // The note also reports the founder's silence, until the first poll has reached it.
  while (!/until the members vote this site in.*NAME$/.test((await readStudyResults(sites.data(2))).note))
    await sleep(200, undefined, { signal: t.signal })
  await addRuns(sites.data(0), { grid: {} })
  await finish(1, 0, 1)
  const before = ledgers()

  const vote = ['replace', 'site1', peer]
  assert.match(await membersAt(sites.data(1), vote, { name: ['Basel'] }), /Basel would be member 2/)
  await sites.medoid(0, 'study', 'members', ...vote, '--name', 'Basel').succeeds()
  await leaving.ended()
  assert.deepEqual([leaving.child.exitCode, /STUDY_REMOVED/.test(leaving.errors)], [2, true])
  await addRuns(sites.data(0), { grid: {}, from: 1 })
  await finish(2, 0, 2)

  const [first] = eventsOf(2, 2)
  assert.deepEqual([first?.member, first?.x], ['2', eventsOf(1, 1).at(-1)?.x])
  const after = ledgers()
  assert.deepEqual(after.map((text) => text.match(/"kind":"run"/g)?.length).sort(), [1, 1, 2])
  assert.ok(before.length === 2 && before.every((old) => after.some((text) => text.startsWith(old))))
  const { runs } = await readStudyResults(sites.data(2))
  assert.deepEqual(
    runs.map((run) => run.sites.map(({ name }) => name).join()),
    ['site0,site1', 'site0,Basel'],
  )
})
