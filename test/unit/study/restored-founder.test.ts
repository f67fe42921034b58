/** A founder whose directory lacks runs that the other sites know. */
import assert from 'node:assert/strict'
import { rm } from 'node:fs/promises'
import { test as nodeTest, type TestContext } from 'node:test'
import { readStudyRuns } from '../../../src/study/history.ts'
import { LostRuns } from '../../../src/study/missed/lost-runs.ts'
import { readSummaries } from '../../../src/study/missed/site-summary.ts'
import { addRuns } from '../../../src/study/queue.ts'
import { type SiteOptions, StudySite } from '../../../src/study/site.ts'
import { runPaths } from '../../../src/study/study-directory.ts'
import { silentLog } from '../../../src/util/log.ts'
import { keys } from './accepted-study.ts'
import { finishWithResults, step } from './mock-results.ts'
import { everybody, type MockSites, mockSites, type Name } from './mock-sites.ts'

/** A wrong state shows as a wait without end. */
const test = (name: string, body: (t: TestContext) => Promise<void>) =>
  nodeTest(name, { timeout: 120_000 }, body)

const roomy = { maxDiskBytes: 1e7 }
const tolerant = 'membership.waitForAbsentMs=60000'
const present: Name[] = ['Bern', 'Geneva', 'Lugano']
const large = { 'config.net': ['large'] }

const runsAt = (sites: MockSites, name: Name) => readStudyRuns(sites.data(name))
const fetches = (sites: MockSites, name: Name, number: number) =>
  sites.until(async () => (await runsAt(sites, name)).find((run) => run.number === number && run.fetched))

async function train(sites: MockSites, names: readonly Name[], from?: number): Promise<void> {
  const [{ number } = assert.fail()] = await addRuns(sites.data('Bern'), { grid: {}, from })
  await sites.admit(number, [...names])
  const swarm = (await runsAt(sites, 'Bern')).find((run) => run.number === from)?.swarmId
  const source = swarm === undefined ? undefined : { swarm, step }
  await finishWithResults(sites, number, names, { predicate: { source } })
}

async function loseRuns(sites: MockSites, ...numbers: number[]): Promise<void> {
  await sites.stop('Bern')
  for (const number of numbers) await rm(runPaths(sites.data('Bern'), number).folder, { recursive: true })
}

test('a restored founder fetches a finished run, and ends the runs that were running or queued', async (t) => {
  const sites = await mockSites(t)
  await sites.start(everybody, roomy)
  await train(sites, everybody)
  await addRuns(sites.data('Bern'), { grid: { 'config.lr': [0.001, 0.002] } })
  await sites.admit(2)
  await sites.reach(3, 'queued')
  await loseRuns(sites, 1, 2, 3)
  await sites.start(['Bern'], roomy)
  await fetches(sites, 'Bern', 1)
  await sites.reach(2, 'failed')
  await sites.reach(3, 'cancelled')
  await addRuns(sites.data('Bern'), { grid: {}, from: 1 })
  await sites.finish(4)
})

test('a run with a used number moves to the end of the queue, with the run that continues it', async (t) => {
  const sites = await mockSites(t, 'study.pauseAfter=5')
  await sites.start(everybody, roomy)
  await train(sites, everybody)
  await loseRuns(sites, 1)
  await addRuns(sites.data('Bern'), { grid: large })
  await addRuns(sites.data('Bern'), { grid: large, from: 1 })
  await sites.start(['Bern'], roomy)
  await fetches(sites, 'Bern', 1)
  await sites.admit(3)
  await sites.reach(4, 'queued')
  const set = { 'config.net': 'large' }
  for (const name of everybody) {
    const [first, second, ...moved] = await runsAt(sites, name)
    assert.deepEqual([first?.request, second?.startedAt], [{ set: {} }, undefined])
    assert.deepEqual(
      moved.map(({ request }) => request),
      [{ set }, { set, from: 3 }],
    )
  }
})

test('a site that has only seen the second use of a number gets the run that took place', async (t) => {
  const sites = await mockSites(t, tolerant)
  await sites.start(present, roomy)
  await train(sites, present)
  await sites.stop('Geneva', 'Lugano')
  await loseRuns(sites, 1)
  await addRuns(sites.data('Bern'), { grid: large })
  await sites.start(['Bern', 'Zurich'], roomy)
  await sites.reach(1, 'waiting', ['Zurich'])
  await sites.start(['Geneva', 'Lugano'], roomy)
  assert.deepEqual((await fetches(sites, 'Zurich', 1)).request, { set: {} })
})

test('a site fetches no result that started from another model than the announced one', async (t) => {
  const sites = await mockSites(t, tolerant)
  await sites.start(present, roomy)
  for (const from of [undefined, undefined, 1]) await train(sites, present, from)
  await sites.until(async () => (await readSummaries(sites.data('Bern'), 3)).size === 2)
  sites.tamper = (answer) => answer.replace('"from":1', '"from":2')
  const warnings: string[] = []
  await sites.start(['Zurich'], { ...roomy, log: { ...silentLog, warn: (text) => warnings.push(text) } })
  await sites.until(() => warnings.some((text) => /did not start from the model of run 2/.test(text)))
  assert.equal((await runsAt(sites, 'Zurich'))[2]?.fetched, undefined)
})

test('f sites cannot invent a run, and no sites can replace one that has begun', async (t) => {
  const { root: data, study } = await mockSites(t)
  const options = { data, study, identity: keys.Bern, log: silentLog } as SiteOptions
  const begun = { number: 1, request: { set: {} }, state: 'finished', hasRoster: true, sites: {} } as const
  const lostRuns = new LostRuns(new StudySite(options, [begun]))
  const adopts = (number: number, lr: number, ...names: (keyof typeof keys)[]) => {
    const request = { set: { 'config.lr': lr } }
    for (const name of names) lostRuns.noteClaim(keys[name].peer, { number, request, state: 'finished' })
    return lostRuns.adopt()
  }
  assert.equal(await adopts(1, 0.001, 'Geneva', 'Lugano'), false)
  assert.equal(await adopts(2, 1e9, 'Geneva', 'Lugano'), false, 'outside the study')
  assert.equal(await adopts(2, 0.001, 'Geneva', 'Geneva'), false)
  assert.equal(await adopts(2, 0.002, 'Lugano'), false)
  assert.equal(await adopts(2, 0.001, 'Zurich'), true)
})
