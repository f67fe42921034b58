/** The results of all sites' cases on real daemons, against the single cases. test/pytorch has scikit-learn's. */
import assert from 'node:assert/strict'
import { readdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import type { PooledScores } from '../../../src/results/scores/pooled-scores.ts'
import { seededRandom } from '../../../src/util/prng.ts'
import { onLoopback, setFlags } from '../../harness/medoid-process.ts'
import { startBrowser } from '../../unit/results/dashboard/browser.ts'
import { exactAuc, meanOf } from '../../unit/results/scores/sample-cases.ts'
import { MedoidProcess, readReport, temporaryDirectory } from './daemons.ts'

interface Predictions {
  readonly labels: readonly number[]
  readonly scores: readonly (readonly number[])[]
}

function assertAucs(
  results: PooledScores | undefined,
  sites: readonly Predictions[],
  tolerance = 0.015,
): void {
  const cases = sites.flatMap(({ labels, scores }) => labels.map((label, i) => ({ label, row: scores[i] })))
  assert.equal(results?.classes.length, 3)
  for (const [label, { auc, positives, negatives }] of results.classes.entries()) {
    const scoresOf = (isOwn: boolean) =>
      cases.filter((one) => (one.label === label) === isOwn).map(({ row }) => Number(row?.[label]))
    const exact = exactAuc({ positives: scoresOf(true), negatives: scoresOf(false) })
    assert.ok(exact > 0.6 && Math.abs(Number(auc?.value) - exact) < tolerance, `${auc?.value} and ${exact}`)
    assert.equal(positives + negatives, cases.length)
  }
}

async function openFolder() {
  const directory = await temporaryDirectory()
  const medoid = (...words: string[]) => new MedoidProcess(directory, ...words)
  const read = (name: string) => readFile(join(directory, name), 'utf8')
  return { directory, medoid, read }
}

const script = join(import.meta.dirname, 'scoring-site.mjs')
const numbers = [1, 2, 3, 4]

test('scripts get the pooled AUC in the summary, the status, the card, the dashboard and files', async () => {
  const { directory, medoid, read } = await openFolder()
  await medoid(
    'init',
    's.yaml',
    '--script',
    '--data',
    'site1',
    ...setFlags(['n=4', 'training.steps=3']),
  ).succeeds()
  const trainer = ['--trainer', `"${process.execPath}" "${script}" "${directory}"`]
  const up = (number: number, ...words: string[]) =>
    medoid('up', '--data', `site${number}`, '--report', `site${number}/report.json`, ...trainer, ...words)
  const first = ['--publish-scores', '--no-page', '--no-baseline', ...onLoopback]
  const founder = up(1, '--swarm', 's.yaml', '--name', 'site1', ...first)
  const invitation = (await founder.invitation()).slice(0, 4)
  const joiners = [2, 3, 4].map((number) => up(number, ...invitation, '--name', `site${number}`, ...first))
  await Promise.all([founder, ...joiners].map((peer) => peer.succeeds()))

  const cases = await Promise.all(
    numbers.map(async (number) => JSON.parse(await read(`cases-${number}.json`))),
  )
  const { pooledScores } = await readReport(join(directory, 'site1'))
  assertAucs(pooledScores?.[0], cases)
  assert.deepEqual((await readReport(join(directory, 'site3'))).pooledScores, pooledScores)
  const auc = pooledScores?.[0]?.classes[0]?.auc?.value.toFixed(3)
  assert.match(founder.output, new RegExp(`^scores  540 cases of 4 sites.*<b>ill</b> +140 +~?${auc}`, 'ms'))

  const status = async (...words: string[]) => {
    const process = medoid('status', '--data', 'site2', ...words)
    await process.ended()
    return process.output + process.errors
  }
  assert.deepEqual(JSON.parse(await status('--json')).pooledScores, pooledScores)
  const lenient: PooledScores = JSON.parse(await status('--json', '--threshold', '0.1', '--export', 'paper'))
    .pooledScores[0]
  assert.ok(
    Number(lenient.classes[0]?.sensitivity?.value) >
      Number(pooledScores?.[0]?.classes[0]?.sensitivity?.value),
  )
  assert.equal((await readdir(join(directory, 'paper'))).length, 7)
  assert.match(await read('paper/scores.csv'), /^trainers,pooled,,'=1\+1,200,340,0\.1,/m)
  assert.match(await status('--threshold', '20'), /COMMAND_BAD_OPTION: --threshold is "20"/)
  assert.match(await status('--export', 'paper', '--class', 'sick'), /one of the model's classes: <b>ill/)

  await medoid('verify', 'site1/record.json', '--card', 'card.md').succeeds()
  assert.match(await read('card.md'), new RegExp(`ill.* \\| 140 \\| \\S{0,2}${auc}`))
  assert.ok((await read('card.md')).includes('| \\<b\\>ill\\</b\\> | 140 | '))
  assert.match(
    await read('card.md'),
    /^\| auc \| 0\.[6-9]/m,
    "the figures computed from the site's own scores",
  )
  await medoid('verify', 'site1/record.json', '--card', 'lenient.md', '--threshold', '0.1').succeeds()
  const sensitivity = lenient.classes[0]?.sensitivity?.value.toFixed(3)
  assert.match(
    await read('lenient.md'),
    new RegExp(`threshold 0\\.1 .*\n.*\n.*ill.* \\| \\S{0,2}${sensitivity} `),
  )

  await using browser = await startBrowser()
  const tab = await browser.newPage()
  await tab.goto(await medoid('open', '--data', 'site1', '--no-browser').says(/http:\/\/127\S+/))
  const card = tab.getByRole('region', { name: 'How good is the model on all 540 cases of 4 sites?' })
  assert.match(await card.innerText(), new RegExp(`<b>ill</b>\t140\t~?${auc}`))
  await card.getByLabel('Plotted class').selectOption('1')
  await card.getByRole('slider').fill('0')
  await card.getByText('0 gives sensitivity 1.000 and specificity 0.000').waitFor()
  assert.equal(await card.locator('b').count(), 0)

  // The flag is remembered, and a continued run has results of its own.
  const again = ['--rounds', '5', '--no-page', '--no-baseline']
  await Promise.all(
    numbers.map((number) =>
      up(number, ...again, ...(number === 4 ? ['--no-publish-scores'] : [])).succeeds(),
    ),
  )
  assert.deepEqual((await readReport(join(directory, 'site4'))).pooledScores?.[0]?.sites, [
    'site1',
    'site2',
    'site3',
  ])
  const earlier = medoid('status', '--data', 'site1/round-3', '--threshold', '0.5', '--json')
  await earlier.succeeds()
  assert.deepEqual(JSON.parse(earlier.output).pooledScores, pooledScores)
})

/** The sites differ in their class frequencies, so a calibration would change the pooled AUC. */
function tableOf(site: number): { csv: string; test: string; labels: number[] } {
  const random = seededRandom(site, 'table')
  const sizes =
    [
      [120, 30, 30],
      [0, 100, 30],
      [30, 30, 120],
      [30, 120, 30],
    ][site - 1] ?? []
  const labels = sizes.flatMap((size, label) => new Array<number>(size).fill(label))
  const rowsOf = (part: string) =>
    labels.map((label) => [
      ...[0, 1, 2].map((k) => (random.normal() + (k === label ? 1 : 0)).toFixed(3)),
      'abc'[label],
      part,
    ])
  const [train, test] = [rowsOf('train'), rowsOf('test')]
  const csvOf = (rows: unknown[][]) => `x,y,z,label,split\n${rows.join('\n')}\n`
  return { csv: csvOf([...train, ...test]), test: csvOf(test), labels }
}

test("a rehearsal of a built-in model pools the global model's scores without a flag, and so does a simulation", async () => {
  const { directory, medoid, read } = await openFolder()
  const tables = numbers.map(tableOf)
  for (const [i, { csv }] of tables.entries()) await writeFile(join(directory, `${i}.csv`), csv)
  const data = ['model=table', 'task.data=own', 'data.target=label']
  await medoid('init', 's.yaml', ...setFlags([...data, 'n=4', 'training.steps=3'])).succeeds()
  const datasets = tables.flatMap((_, i) => ['--dataset', `${i}.csv`])
  const rehearsal = medoid(
    'rehearse',
    '--swarm',
    's.yaml',
    ...datasets,
    '--no-baseline',
    '--no-page',
    '--out',
    'out',
    '--report',
    'report.json',
  )
  await rehearsal.succeeds()
  assert.match(rehearsal.output, /All figures are exact\./)

  const testRows = tables.map(({ test }, i) => (i === 0 ? test : test.replace(/.*\n/, ''))).join('')
  await writeFile(join(directory, 'test.csv'), testRows)
  await medoid(
    'predict',
    'out/peer-1',
    'test.csv',
    '--no-calibration',
    '--json',
    '--out',
    'predicted.jsonl',
  ).succeeds()
  const rows = (await read('predicted.jsonl')).trim().split('\n')
  const scores = rows.map((row) => [...'abc'].map((name) => JSON.parse(row).probabilities[name]))
  const labels = tables.flatMap(({ labels }) => labels)
  const { pooledScores } = JSON.parse(await read('report.json'))
  assertAucs(pooledScores[0], [{ labels, scores }], 1e-4)
  const again = await medoid('status', '--data', 'out', '--threshold', '0.5', '--json').succeeds()
  assert.deepEqual(JSON.parse(again).pooledScores, pooledScores)

  let sum = 0
  for (const [i, { test }] of tables.entries()) {
    await writeFile(join(directory, 'own.csv'), test)
    await medoid('predict', `out/peer-${i + 1}`, 'own.csv', '--json', '--out', `own-${i}.jsonl`).succeeds()
    for (const row of (await read(`own-${i}.jsonl`)).trim().split('\n'))
      sum += JSON.parse(row).probabilities.a
  }
  assert.ok(Math.abs(pooledScores[0].classes[0].calibration.predicted - sum / labels.length) < 1e-4)

  const scenario = { name: 'sites', swarm: 's.yaml', task: { datasets: tables.map((_, i) => `${i}.csv`) } }
  await writeFile(join(directory, 'scenario.yaml'), JSON.stringify(scenario))
  const simulation = medoid('simulate', 'scenario.yaml', '--no-page', '--out', 'sweep')
  await simulation.succeeds()
  assert.match(simulation.output, /All honest sites' cases together/)
  assert.match(await read('sweep/medoid-scores.csv'), /,trainers,pooled,,a,180,490,0\.5,0\.[6-9]/)
})

const ofFirstClass = (results: PooledScores | undefined) => results?.classes[0] ?? assert.fail()

async function openThreeSites() {
  const { directory, medoid, read } = await openFolder()
  const tables = [1, 3, 4].map(tableOf)
  for (const [i, { csv, test }] of tables.entries()) {
    await writeFile(join(directory, `${i}.csv`), csv)
    await writeFile(join(directory, `${i}-rows.csv`), test)
  }
  const settings = ['model=table', 'task.data=own', 'data.target=label', 'n=3', 'f=0', 'training.steps=4']
  await medoid('init', 's.yaml', ...setFlags(settings)).succeeds()
  return { directory, medoid, read, tables }
}

test("real members that consent get the gains and the personalised models' results", async () => {
  const { medoid, read, tables } = await openThreeSites()
  const flags = ['--publish-scores', '--publish-own', '--baseline', '--no-page', ...onLoopback]
  const up = (i: number, ...words: string[]) =>
    medoid(
      'up',
      '--data',
      `site${i}`,
      '--name',
      `site${i}`,
      '--dataset',
      `${i}.csv`,
      '--report',
      `${i}.json`,
      ...flags,
      ...words,
    )
  const founder = up(0, '--swarm', 's.yaml')
  const invitation = (await founder.invitation()).slice(0, 4)
  await Promise.all([founder, up(1, ...invitation), up(2, ...invitation)].map((peer) => peer.succeeds()))

  const reports = await Promise.all(tables.map(async (_, i) => JSON.parse(await read(`${i}.json`))))
  const [{ comparisons, pooledScores }] = reports
  for (const [i, report] of reports.entries()) {
    assert.deepEqual(report.comparisons, comparisons)
    assert.deepEqual(comparisons.gains[i].global.interval, report.verdict.judgement.together.interval)
  }
  assert.match(founder.output, /^ +personalised +a +540 cases of 3 sites/m)

  const predict = async (...words: string[]) => {
    const sites: Predictions[] = []
    for (const [i, { labels }] of tables.entries()) {
      const output = await medoid('predict', `site${i}`, `${i}-rows.csv`, '--json', ...words).succeeds()
      const rows = output.split('\n').filter((row) => row.startsWith('{'))
      sites.push({
        labels,
        scores: rows.map((row) => [...'abc'].map((name) => JSON.parse(row).probabilities[name])),
      })
    }
    return sites
  }
  assertAucs(comparisons.personalised, await predict('--own', '--no-calibration'))
  const predicted = meanOf((await predict()).flatMap(({ scores }) => scores.map(([first]) => Number(first))))
  assert.ok(Math.abs(Number(ofFirstClass(pooledScores[0]).calibration?.predicted) - predicted) < 0.003)

  await medoid('status', '--data', 'site1', '--export', 'paper').succeeds()
  assert.match(
    await read('paper/gains.csv'),
    new RegExp(`^site2,global,180,.*,${comparisons.gains[2].global.gain},`, 'm'),
  )
  assert.match(await read('paper/gains.svg'), /site2: 180 cases/)
  assert.match(await read('paper/precision-recall-personalised.svg'), /For the personalised figures/)

  await using browser = await startBrowser()
  const tab = await browser.newPage()
  await tab.goto(await medoid('open', '--data', 'site1', '--no-browser').says(/http:\/\/127\S+/))
  const forest = await tab.getByAltText("Each site's gain over training alone").getAttribute('src')
  assert.equal(decodeURIComponent(`${forest}`).match(/: 180 cases/g)?.length, 3)
  await tab.getByLabel('Model with curves').selectOption('personalised')
  const card = tab.getByRole('region', { name: 'How good are the personalised models on all 540 cases' })
  await card.getByAltText('Precision and recall').waitFor()
  assert.ok((await card.innerText()).includes(comparisons.personalised.classes[0].auc.value.toFixed(3)))
})

test('a rehearsal and a simulation train the same reference on the pooled data', async () => {
  const { directory, medoid, read, tables } = await openThreeSites()
  const datasets = tables.flatMap((_, i) => ['--dataset', `${i}.csv`])
  await medoid(
    'rehearse',
    '--swarm',
    's.yaml',
    ...datasets,
    '--no-page',
    '--out',
    'out',
    '--report',
    'r.json',
  ).succeeds()
  const { gains, personalised, reference } = JSON.parse(await read('r.json')).comparisons
  assert.deepEqual([gains.length, personalised.source, reference.cases], [3, 'cases', 540])
  assert.ok(Number(ofFirstClass(reference).auc?.value) > 0.75)

  const task = { datasets: tables.map((_, i) => `${i}.csv`) }
  const scenario = { name: 'sites', swarm: 's.yaml', task, evaluation: { reference: true } }
  await writeFile(join(directory, 'scenario.yaml'), JSON.stringify(scenario))
  assert.match(
    await medoid('simulate', 'scenario.yaml', '--no-page', '--out', 'sweep').succeeds(),
    /^1, reference +a /m,
  )
  const simulated = ofFirstClass(JSON.parse(await read('sweep/runs.jsonl')).final.reference.pooledScores)
  assert.ok(Math.abs(Number(simulated.auc?.value) - Number(ofFirstClass(reference).auc?.value)) < 0.005)
})
