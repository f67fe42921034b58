/** `medoid study rehearse` with real supervisors, and the dashboard of its study in a real browser. */
import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import type { StudyResults } from '../../../src/results/dashboard/study/results.ts'
import { setFlags } from '../../harness/medoid-process.ts'
import { startBrowser } from '../../unit/results/dashboard/browser.ts'
import { MedoidProcess, temporaryDirectory } from './daemons.ts'

/** A site's loss is the number in its data. */
const script = `
import os, medoid
own = int(open(os.environ["MEDOID_DATASET"]).read())
if medoid.config["net"] == "huge" and own == 3:
    raise MemoryError("it does not fit")
model = {"w": [0.0, 0.0]}
loss = {"own": own, "external": 10 * own, "none": None}[medoid.config["split"]]
swarm = medoid.join(model, loss and (lambda: {"loss": loss, "samples": 10 * own, "<b>w</b>": sum(model["w"])}))
events = open("events", "w")
while swarm.receive():
    model["w"][swarm.member % 2] += 1
    print("trained", file=events)
    swarm.send(samples=10)
rehearsal = os.environ["MEDOID_REHEARSAL"] + " of " + os.environ["MEDOID_REHEARSAL_MEMBERS"]
events.write(f"ended with {model['w']}, after planning {swarm.steps} rounds in rehearsal {rehearsal}")
events.close()
`

/** Writes a study of two sites, of which only the founder has a key. */
async function project() {
  const folder = await temporaryDirectory()
  const medoid = (...words: string[]) => new MedoidProcess(folder, ...words)
  for (const [name, text] of Object.entries({ 'train.py': script, a: '1', b: '3' }))
    await writeFile(join(folder, name), text)
  const settings = [
    'n=2',
    'f=0',
    'training.steps=3',
    'config.net=small',
    'config.split=own',
    'study.leaveOneOut.f=0',
    'study.runs=4',
    'study.pauseAfter=1',
  ]
  await medoid(
    'init',
    'study.yaml',
    '--study',
    ...setFlags(settings),
    '--vary',
    'config.net=[small, huge]',
    '--vary',
    'config.split=[external, none]',
  ).succeeds()
  const rehearse = (...words: string[]) =>
    medoid(
      ...[
        'study',
        'rehearse',
        'study.yaml',
        '--code',
        '.',
        '--trainer',
        `${process.env.PYTHON ?? 'python3'} train.py`,
      ],
      ...['--dataset', 'a', '--dataset', 'b', '--out', 'out', ...words],
    )
  return { folder, medoid, rehearse }
}

test('a rehearsal runs the folds, and the dashboard compares the runs and leads to each', async (t) => {
  const { folder, medoid, rehearse } = await project()
  const output = await rehearse('--leave-one-out').succeeds()
  assert.match(output, /^1 +small +own +0 +finished +1 +3 +2\.5 +all 2$/m)
  assert.match(output, /^2 +small +own +0 +finished +\[1\] +3 +-$/m)
  assert.match(output, /^3 +small +own +0 +finished +3 of 3 +site-1 +site-2$/m)
  assert.match(output, /^Held-out loss: unweighted mean 2 over 2 sites, from 1 to 3\.$/m)
  assert.ok(!existsSync(join(folder, 'out/site-2/runs/001/work/out/site-1')), 'no key is taken for code')
  const csv = await medoid('study', 'list', '--data', 'out/site-2', '--csv').succeeds()

  const open = medoid('open', '--data', 'out/site-1', '--no-browser')
  const url = await open.says(/http:\S+/)
  const browser = await startBrowser()
  t.after(() => browser.close())
  const tab = await browser.newPage({ viewport: { width: 360, height: 740 } })
  const errors: Error[] = []
  tab.on('pageerror', (error) => errors.push(error))
  tab.setDefaultTimeout(240_000)
  await tab.goto(url)
  await tab.getByText('3 runs: 3 finished.').waitFor()
  await tab.getByRole('button', { name: 'run 3, site-2 held out 1' }).waitFor()
  await tab.getByLabel('Site', { exact: true }).selectOption('site-2')
  await tab.getByRole('button', { name: 'run 3, site-2 held out 3' }).waitFor()
  await tab.getByLabel('Compared metric').selectOption('<b>w</b>')
  await tab.getByRole('heading', { name: '<b>w</b> by site' }).waitFor()
  // This rejects unless the plot is a valid image.
  await tab.evaluate('document.querySelector("img").decode()')
  assert.equal(await tab.evaluate('document.documentElement.scrollWidth'), 360)
  const [download] = await Promise.all([
    tab.waitForEvent('download'),
    tab.getByText('All figures as CSV').click(),
  ])
  assert.equal(await readFile(await download.path(), 'utf8'), csv, 'both sites have the same table')

  await tab.getByRole('link', { name: 'Run 3' }).first().click()
  await tab.getByText('site-2 (only evaluates)').waitFor()
  await tab.getByRole('link', { name: 'Record of run 3. Back to the study' }).click()
  await tab.getByText('3 runs: 3 finished.').waitFor()
  await medoid('study', 'add', '--data', 'out/site-1').succeeds()
  await tab.getByText('4 runs: 3 finished, 1 queued.').waitFor()
  assert.equal(await tab.getByRole('link', { name: 'Run 4' }).count(), 0)
  assert.equal((await fetch(`${url}4/`)).status, 404)
  assert.equal((await fetch(new URL('/wrong/study/results.json', url))).status, 403)
  open.kill('SIGINT')
  await tab.getByText('No connection').waitFor()
  assert.deepEqual(errors, [])
})

test('an evaluation measures the final model of a run at every site, and leaves it as it is', async () => {
  const { folder, medoid, rehearse } = await project()
  const evaluations = rehearse('--evaluate', 'config.split=[external, none]', '--no-page')
  assert.equal(await evaluations.ended(), 1)
  assert.match(evaluations.output, /^2 +small +external +1 +0 +finished +10 +30 +25 +all 2$/m)
  assert.match(
    evaluations.output,
    /^Run 3, failed: site-1: DAEMON_CANNOT_EVALUATE: .*Pass a function evaluate/m,
  )
  for (const site of ['site-1', 'site-2']) {
    const listed = await medoid('study', 'list', '--data', `out/${site}`, '--json').succeeds()
    const [trained, evaluated] = (JSON.parse(listed) as StudyResults).runs
    assert.match(trained?.weights ?? '', /^[0-9a-f]{64}$/)
    assert.deepEqual([evaluated?.evaluates, evaluated?.weights, evaluated?.flags], [1, trained?.weights, []])
    const read = (run: string) => readFile(join(folder, 'out', site, 'runs', run, 'work/events'), 'utf8')
    const [, ending] = (await read('001')).split('trained\n'.repeat(3))
    assert.match(ending ?? '', /^ended with .*, after planning 3 rounds in rehearsal 1 of 2$/)
    assert.equal(await read('002'), ending)
  }
})

test('a rehearsal refuses a mistake before it writes, and ends when a crash pauses its queue', async () => {
  const { folder, rehearse } = await project()
  const mistakes = [
    [['--set', 'config.net=other'], /STUDY_OUTSIDE.*config\.net/],
    [['--set', 'config.net=[small, huge]', '--leave-one-out'], /STUDY_OUTSIDE.*study\.runs/],
    [['--epsilon', '1'], /--epsilon .* the study is not private/],
    [['--dataset', 'c'], /COMMAND_DATASET_COUNT/],
  ] as const
  for (const [words, refusal] of mistakes) await rehearse(...words).says(refusal)
  assert.ok(!existsSync(join(folder, 'out')))

  const crashing = rehearse('--set', 'config.net=[huge, small]', '--no-page')
  assert.equal(await crashing.ended(), 1)
  assert.match(crashing.output, /2 runs: 1 failed, 1 queued.*^Run 1, failed: site-2: .*MemoryError/ms)
  assert.match(crashing.errors, /COMMAND_STUDY_INCOMPLETE: 0 of 2 runs .* the queue paused/)
})

test('doctor tries a script with the default settings of a study', async () => {
  const { medoid } = await project()
  const trainer = `${process.env.PYTHON ?? 'python3'} train.py`
  const words = ['--trainer', trainer, '--dataset', 'a', '--listen', '/ip4/127.0.0.1/tcp/0']
  const output = await medoid('doctor', '--swarm', 'study.yaml', ...words).succeeds()
  assert.match(output, /^ok +study .*default settings.*^ok +trainer/ms)
})

/** Of a site's 40 cases, the scores rank 3 in 4 pairs correctly. */
const scoringScript = `
import medoid
model = {"w": [0.0]}
scores = [score + medoid.member / 1000 for score in (-3, 1, -1, 3) for _ in range(10)]
swarm = medoid.join(model, lambda: {"samples": 40, "labels": [0] * 20 + [1] * 20, "scores": scores})
while swarm.receive():
    model["w"][0] += 1
    swarm.send(samples=10)
`

test("each run of a study has its sites' pooled scores", async () => {
  const { folder, medoid, rehearse } = await project()
  await writeFile(join(folder, 'train.py'), scoringScript)
  const output = await rehearse().succeeds()
  assert.match(output, /^1 +80 cases of 2 sites +1 +0\.750 /m)
  assert.doesNotMatch(output, /from grouped scores/)
  const exported = medoid('status', '--data', 'out/site-2/runs/001/state', '--export', 'paper')
  assert.match(await exported.succeeds(), /All figures are exact/)
  assert.match(await readFile(join(folder, 'paper/roc.svg'), 'utf8'), /1: AUC 0\.750/)
})
