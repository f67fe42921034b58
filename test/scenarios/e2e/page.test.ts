/** The page in a real browser: of live daemons, of a sweep, and of recorded runs. */
import assert from 'node:assert/strict'
import { readFile, rename, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import type { Page } from 'playwright-core'
import sharp from 'sharp'
import { watchRun } from '../../../src/daemon/history/page.ts'
import { shortPeer } from '../../../src/results/dashboard/member-view.ts'
import { SwarmSource } from '../../../src/results/dashboard/swarm-source.ts'
import { consortiumAt, siteNames, troubled } from '../../unit/results/dashboard/consortium.ts'
import { sampleSwarm, statusOf } from '../../unit/results/dashboard/sample-swarm.ts'
import { MedoidProcess, startSwarm, temporaryDirectory, waitForStatus } from './daemons.ts'
import { address, useBrowser, waitForBadge } from './tabs.ts'

const openTab = await useBrowser()

/** Presses a button with the keyboard, and returns the file that the page saves. */
async function save(tab: Page, name: string): Promise<Buffer> {
  const [download] = await Promise.all([
    tab.waitForEvent('download'),
    tab.getByRole('button', { name }).press('Enter'),
  ])
  return readFile(await download.path())
}

test("a daemon's page follows the run, names the liar, and survives the daemon's restart", async (t) => {
  const tab = await openTab(t)
  const { peers, data, restart } = await startSwarm(
    4,
    [
      ...['agreement.protocol=local-steps:local=1', 'training.steps=100000'],
      ...['training.learningRate.rate=0.1', 'evaluation.everySteps=1', 'evaluation.samples=16'],
    ],
    [[], ['--publish-metrics'], [], ['--attack', 'gaussian']],
  )
  const [founder] = peers
  assert.ok(founder)
  await tab.goto(await founder.says(address))
  const [, publisher, silent, liar] = await Promise.all(
    data.map(async (one) => shortPeer((await waitForStatus(one, () => true)).peer)),
  )
  await tab.getByText(new RegExp(`The rule ignores [^.]*${liar}`)).waitFor()
  await tab.getByRole('button', { name: `${publisher}` }).waitFor()
  assert.equal(await tab.getByRole('button', { name: `${silent}` }).count(), 0)
  // The table of results follows that of the members.
  const rows = tab.getByRole('row', { name: new RegExp(`^${liar}`) })
  assert.match(await rows.first().innerText(), /\d [kM]B/)
  assert.equal(await tab.getByText('Who broke the protocol?').count(), 0)
  const step = await tab.getByText(/^\d+ of 100000$/).innerText()
  await tab.getByText(step, { exact: true }).waitFor({ state: 'detached' })

  // A new visitor makes the daemon write its record, so the steps so far must survive SIGKILL.
  await tab.reload()
  await waitForBadge(tab, 'Live')
  for (const peer of peers) peer.kill('SIGKILL')
  await founder.ended()
  await waitForBadge(tab, 'No connection')
  assert.equal(await restart(0).says(address), tab.url())
  await waitForBadge(tab, 'Live')
  assert.match(`${await save(tab, 'Save as CSV')}`, /^this peer,1,/m)
  assert.equal(await tab.getByRole('button', { name: 'Show' }).count(), 1)
})

test('the page of a sweep shows the results of ended arms, and the curve of an arm that still runs', async (t) => {
  const [tab, directory] = [await openTab(t), await temporaryDirectory()]
  const arms = [
    { label: 'short', training: { steps: 10 } },
    { label: 'endless', training: { steps: 1_000_000 } },
  ]
  const task = { data: 'quadratic', dimension: 8 }
  await writeFile(
    join(directory, 'tiny.yaml'),
    JSON.stringify({ name: 'tiny', n: 4, f: 1, task, arms, evaluation: { everySteps: 50 } }),
  )
  const sweep = new MedoidProcess(directory, 'simulate', 'tiny.yaml', '--jobs', '1')
  await tab.goto(await sweep.says(address))
  await tab.getByRole('button', { name: /endless/ }).waitFor()
  await tab.getByRole('row', { name: /short.* 1 of 1 .*within the proof/ }).waitFor()
  sweep.kill('SIGINT')
  assert.equal(await sweep.ended(), 130)
})

test('a page outlasts its run, and medoid open compares and exports runs, on a phone and by keyboard', async (t) => {
  const tab = await openTab(t, { viewport: { width: 360, height: 740 }, colorScheme: 'dark' })
  const root = await temporaryDirectory()
  for (const id of ['first', 'second']) {
    let step = 40
    const swarm = { ...statusOf(0, 0).swarm, id, name: id }
    const source = new SwarmSource(
      () => sampleSwarm(step, { swarm, gpu: 'Tesla T4' }),
      () => 'learn',
    )
    await using page = await watchRun(source, {
      directory: join(root, '.medoid/peer-1'),
      page: true,
      warn: assert.fail,
    })
    await tab.goto(`${page.url}`)
    await waitForBadge(tab, 'Live')
    step = swarm.steps
  }
  await waitForBadge(tab, 'Ended')
  await tab.getByText('180 of 180').waitFor()

  await tab.goto(await new MedoidProcess(root, 'open', '--no-browser').says(address))
  await waitForBadge(tab, 'Record of run 2')
  for (const text of ['The rule ignored peer 6 and peer 7.', 'Seen first in round 1', 'Tesla T4'])
    await tab.getByText(text).waitFor()
  assert.doesNotMatch(
    await tab.getByRole('region').filter({ hasNotText: 'Settings' }).allInnerTexts().then(String),
    /\b(?:steps?|vectors?|tag|trmean|f = 2)\b/i,
  )
  await tab.getByRole('row', { name: /first/ }).getByRole('button', { name: 'Compare' }).press('Enter')
  await tab.getByRole('button', { name: /^run 1 / }).waitFor()
  await tab.locator('canvas').waitFor()
  assert.equal(await tab.evaluate('document.documentElement.scrollWidth'), 360)
  assert.match(`${await save(tab, 'Save as CSV')}`, /^peer 5,180,[^,]+,0\.94/m)
  const { isOpaque, entropy } = await sharp(await save(tab, 'Save as PNG')).stats()
  assert.ok(isOpaque && entropy > 0)
})

test('the page leads with one curve for equal results, folds a warning, and explains only its own columns', async (t) => {
  const tab = await openTab(t, { viewport: { width: 400, height: 800 } })
  const { peer, evaluation } = statusOf(4, 180)
  const code = 'FINDING_LEFT_OUT'
  const message = `${code}: The member ${peer} got little weight. This accuses nobody.`
  const record = { path: 'agreed.json', digest: 'f4f76d55', signers: [peer], needed: 1 }
  const source = new SwarmSource(
    () => sampleSwarm(180, { evaluation, record, warnings: [{ code, message, about: peer }] }),
    () => 'learn',
  )
  await using page = await watchRun(source, {
    directory: await temporaryDirectory(),
    page: true,
    warn: assert.fail,
  })
  await tab.goto(`${page.url}`)
  await tab.getByRole('button', { name: 'peer 1, peer 2, peer 3 and 2 more 0.943' }).waitFor()
  const text = await tab.locator('main').innerText()
  assert.match(text, /got little weight\..*Is the model getting better\?.*f4f76d55/s)
  assert.doesNotMatch(text, /Weight|accuses|94\.3/)
  await tab.getByText('peer 5 got little weight.').click()
  await tab.getByText('This accuses nobody.').waitFor()
})

test('the first screen of a swarm with 71 members says who needs attention, and each member is one click away', async (t) => {
  const tab = await openTab(t, { viewport: { width: 1366, height: 768 } })
  const source = new SwarmSource(
    () => [{ name: 'this peer', status: consortiumAt(30) }],
    () => 'learn',
  )
  await using page = await watchRun(source, {
    directory: await temporaryDirectory(),
    page: true,
    warn: assert.fail,
  })
  await tab.goto(`${page.url}`)
  const attention = tab.getByRole('region', { name: 'Who needs attention?' })
  const text = await attention.innerText()
  for (const i of Object.values(troubled).flat()) assert.ok(text.includes(`${siteNames[i]}`), siteNames[i])
  const { y = 768, height = 0 } = (await attention.boundingBox()) ?? {}
  assert.ok(y + height < 768)
  await tab.getByText('9 attackers tolerated').waitFor()
  await tab.getByRole('button', { name: 'median of 63 sites' }).waitFor()
  assert.ok((await tab.getByRole('row').count()) < 30)
  assert.ok((await tab.getByRole('button').count()) < 12)
  await tab.getByText('All 71 members').click()
  await tab.getByRole('row', { name: /^Jena Clinic/ }).waitFor()
  await tab.setViewportSize({ width: 360, height: 740 })
  // The plot shrinks a frame later. The page's content security policy forbids `waitForFunction` with a string.
  await tab.waitForFunction(() => Reflect.get(globalThis, 'document').documentElement.scrollWidth === 360)
})

test('after its run, a member with cheap data of its own gets a verdict and its models in its output, its status and its page', async (t) => {
  const table = join(await temporaryDirectory(), 'patients.csv')
  const rows = Array.from({ length: 200 }, (_, i) => `${i},${i < 60 ? 'ill' : 'well'}`)
  await writeFile(table, ['x,y', ...rows].join('\n'))
  const settings = ['agreement.protocol=local-steps', 'f=0', 'training.steps=6', 'model=table:hidden=8']
  const { peers, data, directory } = await startSwarm(
    2,
    [...settings, 'task.data=own', 'data.kind=table', 'data.target=y'],
    [[], ['--no-baseline']].map((flags) => ['--dataset', table, '--backend', 'cpu', ...flags]),
  )
  for (const peer of peers) await peer.succeeds()
  const [sentence = ''] =
    /^The swarm .* this member.*$/m.exec(peers[0]?.output ?? '') ?? assert.fail(peers[0]?.output)
  const reports = await Promise.all(
    data.map(async (one) => JSON.parse(await readFile(join(one, 'report.json'), 'utf8'))),
  )
  assert.equal(reports[0].verdict.together.accuracy, reports[0].evaluation.accuracy)
  assert.equal(reports[1].verdict, undefined)

  // The paths are those of today, and not those of the run.
  const moved = join(directory, 'moved')
  await rename(`${data[0]}`, moved)
  const paths = ['model.safetensors', 'own.safetensors'].map((name) => join(moved, name))
  const status = await new MedoidProcess(directory, 'status', '--data', moved).succeeds()
  assert.deepEqual(status.match(/\S+\.safetensors$/gm), paths)
  const [, choice = ''] = /^use +(The \w+ model\.)/m.exec(status) ?? assert.fail(status)

  const tab = await openTab(t)
  const open = async (data: string) =>
    tab.goto(await new MedoidProcess(directory, 'open', '--no-browser', '--data', data).says(address))
  const helped = tab.getByRole('region', { name: 'Has the swarm helped?' })
  const models = tab.getByRole('region', { name: 'Which model should this site use?' })
  await open(moved)
  await helped.getByText(sentence).waitFor()
  await models.getByText(choice, { exact: true }).waitFor()
  assert.deepEqual((await models.locator('code').allInnerTexts()).sort(), paths)

  await open(`${data[1]}`)
  await helped.getByText('no comparison with training alone').waitFor()
  assert.deepEqual(await models.locator('code').allInnerTexts(), [join(`${data[1]}`, 'model.safetensors')])
})

test('a run that a vote has ended shows the planned rounds, and a verdict of 0.13.0 keeps its figures', async (t) => {
  const tab = await openTab(t)
  const ending = { voters: [], needed: 5, planned: 1500, step: 180 }
  const verdict = {
    sentence: 'The swarm helped this peer.',
    cells: { peer: 'this peer', 'auc own': '0.8495' },
  }
  const source = new SwarmSource(
    () => [{ name: 'this peer', status: { ...statusOf(0, 180), ending }, verdict }],
    () => 'learn',
  )
  await using page = await watchRun(source, {
    directory: await temporaryDirectory(),
    page: true,
    warn: assert.fail,
  })
  await tab.goto(`${page.url}`)
  await tab.getByText('180 of 1500', { exact: true }).waitFor()
  assert.equal(await tab.getByRole('progressbar').getAttribute('value'), '0.12')
  await tab.getByText(verdict.sentence).waitFor()
  await tab.getByText('The stored figures').click()
  await tab.getByRole('cell', { name: '0.8495' }).waitFor()
})

test('the advice in a pause is one click away', async (t) => {
  const tab = await openTab(t)
  const stall = { stalled: true, waitingFor: [statusOf(1, 0).peer], stallAdvice: 'Ask its operator first.' }
  const source = new SwarmSource(
    () => sampleSwarm(40, stall),
    () => 'learn',
  )
  await using page = await watchRun(source, {
    directory: await temporaryDirectory(),
    page: true,
    warn: assert.fail,
  })
  await tab.goto(`${page.url}`)
  await tab.getByText('What to do if the missing members stay away').click()
  await tab.getByText(stall.stallAdvice).waitFor()
})
