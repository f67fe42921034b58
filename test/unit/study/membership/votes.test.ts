/** Votes among real supervisors, with an honest founder. */
import assert from 'node:assert/strict'
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises'
import { test as nodeTest, type TestContext } from 'node:test'
import { members } from '../../../../src/cli/swarm/members.ts'
import { readSwarmFile } from '../../../../src/settings/swarm-file/swarm-file.ts'
import { readSiteKey } from '../../../../src/study/accept-study.ts'
import { readStudyHistory, readStudyRuns } from '../../../../src/study/history.ts'
import { addRuns } from '../../../../src/study/queue.ts'
import { readStudyResults } from '../../../../src/study/results/read-results.ts'
import { runPaths, studyPaths } from '../../../../src/study/study-directory.ts'
import { silentLog } from '../../../../src/util/log.ts'
import { acceptedStudy } from '../accepted-study.ts'
import { accuracyOf, finishWithResults } from '../mock-results.ts'
import { everybody, type MockSites, mockSites, type Name } from '../mock-sites.ts'
import { changesAt, idOf, learn, membersAt, three, voteAt } from './voting.ts'

/** A wrong state shows as a wait without end. */
const test = (name: string, body: (t: TestContext) => Promise<void>) =>
  nodeTest(name, { timeout: 60_000 }, body)

const queue = (sites: MockSites) => addRuns(sites.data('Bern'), { grid: {} })
const addBasel = ['add', idOf('Basel')]
const asBasel = { name: ['Basel'] }
const weaker = { outsideProof: true }

async function shows(sites: MockSites, name: Name, pattern: RegExp): Promise<void> {
  await sites.until(async () => pattern.test(await membersAt(sites.data(name))))
}

async function sitesInTable(sites: MockSites, name: Name): Promise<string[]> {
  const { runs } = await readStudyResults(sites.data(name))
  return runs.map((run) => `f=${run.f} ${run.sites.map((site) => site.name)}`)
}

for (const edition of [2, 3])
  test(`in edition ${edition}, a run that waits for a site that has left starts once the others remove it`, async (t) => {
    const sites = await mockSites(t, `edition=${edition}`)
    await sites.start(everybody)
    await queue(sites)
    await sites.finish(1)
    await sites.stop('Zurich')
    await queue(sites)
    await sites.notes('Bern', /run 2 waits for Zurich/)
    await assert.rejects(voteAt(sites, three, ['remove', 'Zurich']), /WEAKER_ROSTER.* 0 of 3 .* instead of 1/)
    await voteAt(sites, three, ['remove', 'Zurich'], weaker)
    await sites.finish(2, three)
    const { settings } = await readSwarmFile(runPaths(sites.data('Bern'), 2).swarm)
    assert.deepEqual([settings.n, settings.f], [3, 0])
    for (const name of three)
      assert.deepEqual(await sitesInTable(sites, name), [`f=1 ${everybody}`, `f=0 ${three}`])

    await sites.start(['Zurich'])
    assert.match(await sites.until(() => sites.removals.get('Zurich')), /from run 2 on/)
    assert.deepEqual(await sitesInTable(sites, 'Zurich'), [`f=1 ${everybody}`])
    await assert.rejects(voteAt(sites, ['Zurich'], addBasel), /only members vote/)
  })

test('a site that waits for the vote reports only a long silence of the founder', async (t) => {
  const sites = await mockSites(t)
  const notes: string[] = []
  await sites.start(['Bern'])
  await sites.start(['Basel'], { log: { ...silentLog, info: (note) => notes.push(note) } })
  await sites.notes('Basel', /NAME$/)
  notes.length = 0
  // Nobody listens on the founder's port while a run starts or ends.
  sites.lostPolls = 3
  await sites.until(() => sites.lostPolls === 0)
  assert.deepEqual(notes, [])
  await sites.stop('Bern')
  await sites.notes('Basel', /NAME\. The founder does not answer at ADDRESS$/)
})

test('a new site waits for the vote and then has the history, and an absent site learns the vote on return', async (t) => {
  const sites = await mockSites(t)
  await sites.start([...everybody, 'Basel'])
  await queue(sites)
  await sites.finish(1)
  const newSite = `${idOf('Basel')} --name NAME`
  await sites.notes(
    'Basel',
    new RegExp(`vote this site in.* members add ${newSite}.* replace OLD ${newSite}$`),
  )
  assert.deepEqual(await readStudyRuns(sites.data('Basel')), [])
  await sites.stop('Zurich')
  assert.match(
    await membersAt(sites.data('Bern'), addBasel, asBasel),
    /1 of 3 .*\n.*may not have arrived here/,
  )
  await voteAt(sites, ['Geneva', 'Lugano'], addBasel, asBasel)
  await sites.reach(1, 'missed', ['Basel'])
  await sites.stop(...three, 'Basel')
  await queue(sites)
  await sites.start([...everybody, 'Basel'])
  await sites.finish(2, [...everybody, 'Basel'])
  for (const name of ['Bern', 'Zurich', 'Basel'] as const) {
    assert.deepEqual(await sitesInTable(sites, name), [`f=1 ${everybody}`, `f=1 ${everybody},Basel`])
    assert.match(
      await membersAt(sites.data(name)),
      /^1 .* Bern +founder.*^5 .* Basel.*decided from run 2 on: add Basel/ms,
    )
  }
  const { runs } = await readStudyResults(sites.data('Zurich'))
  assert.deepEqual(
    runs.map(({ flags }) => flags.find(({ kind }) => kind === 'new sites')?.text),
    [undefined, 'before it, the members voted to add Basel.'],
  )
  // Once it is a member, its restart needs no option.
  assert.equal((await readSiteKey(sites.data('Basel'), sites.study)).peer, idOf('Basel'))
})

test('a run that has started keeps its sites, and a replaced site finishes it before it leaves', async (t) => {
  const sites = await mockSites(t)
  await sites.start([...everybody, 'Basel'], { maxDiskBytes: 1e7, isPublishing: true })
  await queue(sites)
  await queue(sites)
  await sites.admit(1)
  await voteAt(sites, three, ['replace', 'Zurich', idOf('Basel')], asBasel)
  await learn(sites, [...everybody, 'Basel'])
  assert.deepEqual([sites.removals.size, sites.running('Basel')], [0, undefined])
  await finishWithResults(sites, 1, everybody, { leaver: 'Zurich' })
  // The new site gets that run, with the figures of the site that has left.
  await sites.until(async () => (await readStudyRuns(sites.data('Basel')))[0]?.fetched?.sites.length === 4)
  const [fetched] = (await readStudyResults(sites.data('Basel'))).runs
  assert.deepEqual(
    fetched?.sites.map(({ result }) => result?.metrics.accuracy),
    everybody.map(accuracyOf),
  )
  await sites.finish(2, [...three, 'Basel'])
  const [first] = await readStudyRuns(sites.data('Bern'))
  assert.equal(first?.sites[idOf('Zurich')]?.state, 'finished')
  const states = (await readStudyRuns(sites.data('Zurich'))).map(({ state }) => state)
  assert.deepEqual(states, ['finished', 'missed'])
})

test('a site that is removed while it waits for a run does not start it, and its fold is refused', async (t) => {
  const sites = await mockSites(t, 'f=0', 'study.leaveOneOut.f=0')
  await sites.start(['Bern', 'Geneva', 'Zurich'])
  await addRuns(sites.data('Bern'), { grid: {}, leaveOneOut: true })
  await sites.reach(1, 'waiting', ['Geneva'])
  await voteAt(sites, ['Bern', 'Geneva', 'Zurich'], ['remove', 'Lugano', 'Geneva'])
  await sites.finish(1, ['Bern', 'Zurich'])
  await sites.reach(3, 'refused', ['Bern'])
  await sites.finish(4, ['Bern', 'Zurich'])
  await sites.until(() => sites.removals.get('Geneva'))
  assert.ok(sites.processes.every(({ name }) => name !== 'Geneva'))
  const [first] = await readStudyRuns(sites.data('Bern'))
  assert.deepEqual(Object.keys(first?.sites ?? {}).sort(), [idOf('Bern'), idOf('Zurich')].sort())
})

test('a vote outlives its site and a restart of the founder, and a withdrawn one does not count', async (t) => {
  const sites = await mockSites(t)
  await sites.start(everybody)
  await voteAt(sites, ['Geneva', 'Lugano'], addBasel, asBasel)
  await shows(sites, 'Zurich', /2 of 3 members .* run at 1 more: .*members add 12D3\w+ --name Basel/)
  // The founder answers from memory, and stores the votes later.
  await shows(sites, 'Bern', /2 of 3 members/)
  await sites.stop('Geneva', 'Bern')
  await sites.start(['Bern'])
  await assert.rejects(voteAt(sites, ['Lugano'], ['withdraw', 'Zurich']), /only vote is to add Basel/)
  await voteAt(sites, ['Lugano'], ['withdraw', 'Basel'])
  await shows(sites, 'Bern', /1 of 3 members \(Geneva\)/)
  await voteAt(sites, ['Bern'], addBasel, asBasel)
  await shows(sites, 'Zurich', /2 of 3 members \(Geneva, Bern\)/)
  assert.deepEqual(await changesAt(sites, 'Bern'), [])
  await voteAt(sites, ['Zurich'], addBasel, asBasel)
  await learn(sites, ['Zurich'])
  await assert.rejects(voteAt(sites, ['Zurich'], ['withdraw']), /has passed/)
})

test('a site has one open vote, which lapses if another change passes first', async (t) => {
  const sites = await mockSites(t)
  await sites.start(everybody)
  await voteAt(sites, ['Zurich'], ['add', idOf('Chur')])
  await assert.rejects(voteAt(sites, ['Zurich'], addBasel), /still open/)
  await voteAt(sites, three, addBasel)
  await shows(sites, 'Zurich', /your vote to add \w+ has lapsed/)
  await learn(sites, three)
  await voteAt(sites, everybody, ['add', idOf('Chur')])
  await learn(sites, everybody, 2)
})

test('a change takes effect only once the founder has stored it', async (t) => {
  const sites = await mockSites(t)
  await sites.start(everybody)
  await sites.stop('Bern')
  await voteAt(sites, three, addBasel)
  const errors: string[] = []
  const log = { ...silentLog, error: (line: string) => errors.push(line) }
  await sites.stop('Lugano')
  await sites.start(['Bern'], { log })
  const { siteChanges } = studyPaths(sites.data('Bern'))
  await mkdir(siteChanges)
  await sites.start(['Lugano'])
  await sites.until(() => errors.some((line) => /cannot be written yet/.test(line)))
  await shows(sites, 'Zurich', /3 of 3 members/)
  assert.deepEqual(await changesAt(sites, 'Zurich'), [])
  await rm(siteChanges, { recursive: true })
  await learn(sites, ['Zurich'])
})

test('wrong votes and damaged files get an error with the remedy', async (t) => {
  const sites = await mockSites(t)
  await sites.start(three)
  const data = sites.data('Geneva')
  for (const [words, flags, error] of [
    [['remove', 'Bern'], {}, /STUDY_FOUNDER_STAYS.*successor study.*ledger.*model\.safetensors/],
    [['remove', 'Sion'], {}, /"Sion" is neither/],
    [['add', 'Basel'], {}, /not a peer id/],
    [['end'], {}, /none of add NEW/],
    [['withdraw'], {}, /no vote to withdraw/],
    [addBasel, { name: ['=1+1'] }, /--name/],
    [addBasel, { name: ['A', 'B'] }, /once for each new site/],
    [addBasel, { size: ['0'] }, /--size/],
    [['remove', 'Zurich'], asBasel, /need add or replace/],
  ] as const)
    await assert.rejects(membersAt(data, words, flags), error)
  await assert.rejects(
    members(['remove', 'Zurich'], { data, json: false, outsideProof: false }, () => {}),
    /study members remove Zurich --data/,
  )
  const { vote, siteChanges } = studyPaths(data)
  await writeFile(vote, '{')
  await assert.rejects(membersAt(data), /STUDY_DAMAGED.*withdraw/)
  await membersAt(data, ['withdraw'])

  await voteAt(sites, three, addBasel, asBasel)
  await learn(sites, three)
  await sites.stop('Geneva')
  await assert.rejects(sites.start(['Geneva'], { study: acceptedStudy('seed=2') }), /STUDY_OTHER_DIRECTORY/)
  await writeFile(siteChanges, (await readFile(siteChanges, 'utf8')).trim().replace('Basel', 'Chur'))
  await assert.rejects(readStudyHistory(data), /STUDY_DAMAGED.*change 1 lacks.*Copy it from another site/)
})
