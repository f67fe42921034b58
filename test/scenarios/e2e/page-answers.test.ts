/** What the dashboard and `medoid status` tell an operator in a pause, after a kill, and after a rehearsal. */
import assert from 'node:assert/strict'
import { readFile, realpath, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import type { Locator } from 'playwright-core'
import { askStatus } from '../../../src/daemon/status/control-socket.ts'
import { quoteWord } from '../../../src/util/shell-command.ts'
import { onLoopback, setFlags } from '../../harness/medoid-process.ts'
import { initScriptFile, MedoidProcess, temporaryDirectory, waitForStatus } from './daemons.ts'
import { address, useBrowser, waitForBadge } from './tabs.ts'

const openTab = await useBrowser()

const trainer = [process.execPath, join(import.meta.dirname, 'slow-site.mjs')].map(quoteWord).join(' ')

test('a pause shows in the middle of a long round, and a bookmark outlives a kill and a restart', async (t) => {
  const [tab, directory] = [await openTab(t), await temporaryDirectory()]
  await initScriptFile(
    join(directory, 'swarm.yaml'),
    'n=4',
    'f=1',
    'training.steps=3',
    'synchrony.roundLimitMs=3600000',
  )
  const dataOf = (site: string) => join(directory, site)
  const up = (site: string, ...flags: string[]) =>
    new MedoidProcess(directory, 'up', '--data', dataOf(site), '--trainer', trainer, ...onLoopback, ...flags)
  const founder = up('a', '--swarm', 'swarm.yaml')
  const invitation = await founder.invitation()
  const [, ...victims] = ['b', 'c', 'd'].map((name, i) => up(`site-${i}`, ...invitation, '--name', name))
  const url = await founder.says(address)
  await tab.goto(url)
  await waitForStatus(dataOf('a'), ({ step, doing }) => step === 1 && doing === 'computing')
  await tab.getByText('4 members train one model together.').waitFor()

  for (const victim of victims) victim.kill('SIGKILL')
  await tab
    .getByText('Training is paused until enough members answer. The swarm waits for c and d.', {
      exact: true,
    })
    .waitFor()
  const { doing, stalled } = await askStatus(dataOf('a'))
  assert.deepEqual([doing, stalled], ['computing', false])
  assert.doesNotMatch(await tab.getByRole('row', { name: /^c / }).innerText(), / ms/)

  // A new visitor makes the daemon write its record.
  await tab.reload()
  await waitForBadge(tab, 'Live')
  founder.kill('SIGKILL')
  await founder.ended()
  const viewer = new MedoidProcess(directory, 'open', '--no-browser', '--data', dataOf('a'))
  assert.equal(await viewer.says(address), url)
  await waitForBadge(tab, 'unfinished')
  await tab.getByText('No news since round 1 of 3: this member has stopped').waitFor()
  assert.doesNotMatch(await tab.getByRole('region', { name: /^Members/ }).innerText(), /working| ms/)

  assert.equal(await up('a').says(address), url)
  assert.match(await viewer.succeeds(), /A run has started/)
  await waitForBadge(tab, 'Live')
})

test('medoid status shows a running rehearsal, but an ended one only on request', async () => {
  const directory = await temporaryDirectory()
  const medoid = (...words: string[]) => new MedoidProcess(directory, ...words)
  await initScriptFile(join(directory, 'swarm.yaml'), 'n=2', 'f=0', 'training.steps=2')
  const rehearsal = medoid('rehearse', '--swarm', 'swarm.yaml', '--trainer', trainer)
  const url = await rehearsal.says(address)
  // The rehearsal is recorded once it knows a member's status, and a visitor makes it write that down.
  const isRecorded = async () => {
    await (await fetch(`${url}events`)).body?.cancel()
    const response = await fetch(`${url}runs/1`)
    return response.ok && (await response.text()).match(/"step":1,"doing"/g)?.length === 2
  }
  while (!(await isRecorded())) await new Promise((resolve) => setTimeout(resolve, 200))

  const statusesIn = (output: string) =>
    output
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line))
  const running = statusesIn(await medoid('status', '--json').succeeds())
  assert.deepEqual(
    running.map(({ names, peer, step, ended, isRehearsed }) => [names[peer], step, ended, isRehearsed]),
    [
      ['member 1', 1, undefined, true],
      ['member 2', 1, undefined, true],
    ],
  )

  rehearsal.kill('SIGINT')
  await rehearsal.ended()
  const none = medoid('status', '--json')
  assert.equal(await none.ended(), 1)
  assert.match(none.errors, /DAEMON_NOT_RUNNING/)
  const named = medoid('status', '--data', '.medoid/rehearsal')
  assert.equal(await named.ended(), 1)
  assert.match(named.output, /\(stopped, in .*^name +member 2$/ms)
})

async function savedText(link: Locator): Promise<string> {
  const url = (await link.getAttribute('href')) ?? ''
  return decodeURIComponent(url.slice(url.indexOf(',') + 1))
}

test("a rehearsal's page begins with its answers, has the export's names, and is readable on a phone", async (t) => {
  const tab = await openTab(t, { viewport: { width: 390, height: 800 } })
  const directory = await realpath(await temporaryDirectory())
  const medoid = (...words: string[]) => new MedoidProcess(directory, ...words)
  for (const site of [1, 2]) {
    const rows = Array.from(
      { length: 200 * site },
      (_, i) => `${(i * 37) % 101},${((i * 37) % 101) + 9 * (i % 7) < 55 ? 'ill' : 'well'}`,
    )
    await writeFile(join(directory, `${site}.csv`), ['dose,outcome', ...rows].join('\n'))
  }
  const settings = [
    'n=2',
    'f=0',
    'training.steps=2',
    'model=table:hidden=8',
    'task.data=own',
    'data.target=outcome',
  ]
  await medoid('init', 's.yaml', ...setFlags(settings)).succeeds()
  await medoid(
    'rehearse',
    '--swarm',
    's.yaml',
    '--dataset',
    '1.csv',
    '--dataset',
    '2.csv',
    '--out',
    '<b>out',
  ).succeeds()
  await medoid('status', '--data', '<b>out', '--export', 'paper').succeeds()
  await tab.goto(await medoid('open', '--no-browser').says(address))

  const helped = tab.getByRole('region', { name: 'Has the swarm helped?' })
  await helped.getByText(/^(?:Yes|No|Unclear) for member 1/).waitFor()
  assert.deepEqual((await tab.locator('h2').allInnerTexts()).slice(0, 2), [
    'Has the swarm helped?',
    'Which model should each site use?',
  ])
  assert.match(await savedText(helped.getByRole('link')), />member 1: .*>member 2: /s)
  assert.equal(await helped.getByRole('table').count(), 0)
  const models = tab.getByRole('region', { name: 'Which model should each site use?' })
  const advice = [...(await models.innerText()).matchAll(/(member \d): the (\w+) model\s+(\S+)/g)]
  assert.equal(advice.length, 2)
  for (const [, name = '', model, path] of advice) {
    const file = model === 'global' ? 'model.safetensors' : 'own.safetensors'
    assert.equal(path, join(directory, '<b>out', name.replace('member ', 'peer-'), file))
    assert.ok((await readFile(`${path}`)).length > 0)
  }

  const scores = tab.getByRole('region', { name: /^How good is the model on all/ })
  const exported = (name: string) => readFile(join(directory, 'paper', name), 'utf8')
  assert.equal(
    await savedText(scores.getByRole('link', { name: 'These tables as CSV' })),
    await exported('scores.csv'),
  )
  assert.equal(await savedText(scores.getByRole('link', { name: 'ROC curve' })), await exported('roc.svg'))
  assert.match(await exported('scores.csv'), /member 1.*member 2/s)
  assert.deepEqual(await scores.getByRole('table').last().getByRole('rowheader').allInnerTexts(), [
    'member 1',
    'member 2',
  ])

  assert.ok(await scores.getByText('Threshold 0.5', { exact: true }).isVisible())
  assert.equal(await tab.evaluate('document.documentElement.scrollWidth'), 390)
  // A figure that is not scaled down keeps its text of 12 pixels.
  await tab.waitForFunction(() =>
    [...Reflect.get(globalThis, 'document').images].every(
      ({ width, naturalWidth }) => width === naturalWidth,
    ),
  )

  await rm(join(directory, '<b>out/peer-1'), { recursive: true })
  await tab.reload()
  await models.getByText('member 2:').waitFor()
  assert.doesNotMatch(await models.innerText(), /peer.1/)
})
