/** What sites do with a founder that lies about the votes, has lost them, or ignores them. */
import assert from 'node:assert/strict'
import { copyFile, rm } from 'node:fs/promises'
import { test as nodeTest, type TestContext } from 'node:test'
import { changedStudy } from '../../../../src/study/membership/changed-study.ts'
import type { DecidedChange } from '../../../../src/study/membership/site-change.ts'
import { listIdOf } from '../../../../src/study/membership/site-lists.ts'
import { writeSiteChanges } from '../../../../src/study/membership/vote-files.ts'
import { addRuns } from '../../../../src/study/queue.ts'
import { studyPaths } from '../../../../src/study/study-directory.ts'
import { everybody, joiners, type MockSites, mockSites } from '../mock-sites.ts'
import { changeOf, changesAt, decidedBy, idOf, learn, membersAt, three, voteAt } from './voting.ts'

/** A wrong state shows as a wait without end. */
const test = (name: string, body: (t: TestContext) => Promise<void>) =>
  nodeTest(name, { timeout: 60_000 }, body)

function announce(sites: MockSites, decided: DecidedChange): void {
  const votes = { list: listIdOf(changedStudy(sites.study, decided)), changes: [decided] }
  sites.tamper = (answer) => JSON.stringify({ ...JSON.parse(answer), votes })
}

const replaceZurich = ['replace', 'Zurich', idOf('Basel')]

test('a site takes no change with a forged vote, and shows no forged open vote', async (t) => {
  const sites = await mockSites(t)
  const { signatures, ...decided } = decidedBy(
    ['Bern', 'Lugano', 'Basel'],
    changeOf(sites.study, [], ['Basel']),
  )
  const forged = signatures.map(([peer, text]): [string, string] => [
    peer === idOf('Basel') ? idOf('Zurich') : peer,
    text,
  ])
  announce(sites, { ...decided, signatures: forged })
  await sites.start(['Bern', 'Geneva'])
  await sites.notes('Geneva', /refuses a change of the sites that lacks valid votes/)
  assert.deepEqual(await changesAt(sites, 'Geneva'), [])

  const open = [{ change: decided.change, signatures: forged }]
  sites.tamper = (answer) =>
    JSON.stringify({ ...JSON.parse(answer), votes: { list: sites.study.id, changes: [], open } })
  await sites.notes('Geneva', /waiting for the founder's next run/)
  assert.doesNotMatch(await membersAt(sites.data('Geneva')), /Basel/)
})

test('a founder cannot apply a valid change to a run that has taken place', async (t) => {
  const sites = await mockSites(t)
  await sites.start(everybody)
  await addRuns(sites.data('Bern'), { grid: {} })
  await sites.finish(1)
  announce(sites, decidedBy(three, changeOf(sites.study, ['Zurich']), 1))
  await sites.notes('Geneva', /refuses to change the sites of run 1/)
  assert.deepEqual(await changesAt(sites, 'Geneva'), [])
})

test('no site starts a run if the founder passes on a change, but signs the earlier sites', async (t) => {
  const sites = await mockSites(t)
  await sites.start([...three, 'Basel'])
  await voteAt(sites, three, replaceZurich)
  await learn(sites, three)
  sites.forged = [`membership.peers=[${joiners.map(idOf)}]`]
  await addRuns(sites.data('Bern'), { grid: {} })
  for (const cause of await sites.reach(1, 'refused', three)) assert.match(cause, /membership\.peers is/)
  assert.ok(sites.processes.every(({ name }) => name === 'Bern'))
})

test('a founder cannot keep the earlier sites by naming a late first run for the change', async (t) => {
  const sites = await mockSites(t)
  const decided = decidedBy(three, changeOf(sites.study, ['Zurich']), 50)
  await sites.start(['Bern'])
  await sites.stop('Bern')
  await writeSiteChanges(sites.data('Bern'), changedStudy(sites.study, decided))
  await addRuns(sites.data('Bern'), { grid: {} })
  await sites.start(['Bern'])
  await sites.reach(1, 'waiting', ['Bern'])
  await sites.start(joiners)
  const [cause = ''] = await sites.reach(1, 'refused', ['Geneva'])
  assert.match(cause, /no further run with the sites from before run 50/)
  assert.ok(sites.processes.every(({ name }) => name === 'Bern'))
})

test('sites take no run from a founder with an older list, until it has their file of changes', async (t) => {
  const sites = await mockSites(t)
  await sites.start([...three, 'Basel'])
  await voteAt(sites, three, replaceZurich)
  await learn(sites, [...three, 'Basel'])
  await sites.stop('Bern')
  const paths = studyPaths(sites.data('Bern'))
  for (const path of [paths.siteChanges, paths.openVotes, paths.vote]) await rm(path, { force: true })
  await addRuns(sites.data('Bern'), { grid: {} })
  await sites.start(['Bern'])
  await sites.notes('Bern', /Geneva \(the founder has an older or another list.*site-changes\.json of Geneva/)
  assert.deepEqual(sites.processes, [])

  await sites.stop('Bern')
  await copyFile(studyPaths(sites.data('Geneva')).siteChanges, paths.siteChanges)
  await sites.start(['Bern'])
  await sites.finish(1, [...three, 'Basel'])
})

test('runs go on with a founder that ignores votes, and a voter sees that its vote has not arrived', async (t) => {
  const sites = await mockSites(t, 'edition=2')
  const votes = { list: sites.study.id, changes: [], open: [] }
  sites.tamper = (answer) => JSON.stringify({ ...JSON.parse(answer), votes })
  await sites.start(everybody)
  await voteAt(sites, ['Geneva'], replaceZurich)
  await addRuns(sites.data('Bern'), { grid: {} })
  await sites.finish(1)
  assert.match(await membersAt(sites.data('Geneva')), /has not confirmed your vote/)
})
