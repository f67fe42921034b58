/** The published accuracies are those of the journal, and the journal has the settings of `medoid init`. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { nameOf, outdated, readLines, root } from '../../../bench/results/lines.ts'
import { leads, Measurements, type Seeds } from '../../../bench/results/measurements.ts'
import {
  learnRuns,
  lowIds,
  measuringRuns,
  plan,
  predicted,
  signFlip,
  undefended,
  unmeasured,
} from '../../../bench/results/plan.ts'
import { generatedQuote, generatedTable, publishedFiles } from '../../../bench/results/publish.ts'
import { batchNormTasks } from '../../../bench/robustness/batch-norm-tasks.ts'

const lines = await readLines()
const read = (path: string) => readFileSync(join(root, path), 'utf8')

test('the tables, quoted figures and picture are those of the journal', async () => {
  for (const [path, text] of await publishedFiles(lines))
    assert.ok(read(path) === text, `${path} differs from the journal. Run: npx node bench/results/publish.ts`)
})

test('every run has the settings that follow from medoid init', () => {
  const names = outdated(lines).map(nameOf)
  const advice = 'Run: npx node bench/results/measure.ts DATA'
  assert.ok(names.length === 0, `${names.length} runs have outdated settings, such as ${names[0]}. ${advice}`)
})

test('the journal has exactly the planned runs, and no attacker warned that its attack was weakened', () => {
  const planned = new Set(plan.map(nameOf))
  for (const line of lines) {
    assert.ok(planned.delete(nameOf(line)), nameOf(line))
    for (const note of line.result.notes ?? []) assert.equal(note, 'diverged', nameOf(line))
  }
  assert.deepEqual([...planned], [])
})

test('exactly the lines of BatchNorm tasks that no real script produced are marked, and the page says so', () => {
  const scored = lines.filter(({ task, result }) => task in batchNormTasks && result.score !== null)
  // Only the imitation measured an AUC.
  for (const line of scored) assert.equal(line.imitated === true, 'auc' in line.result, nameOf(line))

  assert.equal(
    read('docs/results.md').includes('`imitated`'),
    lines.some(({ imitated }) => imitated),
  )
})

test('docs/results.md has no typed score before the figures that it marks as outside the journal', () => {
  const [journalled = ''] = read('docs/results.md').split('\n## Outside the journal\n')
  const typed = journalled.replace(generatedTable, '').replace(generatedQuote, '')
  assert.equal(typed.match(/\b0\.\d{2,}/g), null)
  assert.doesNotMatch(typed + read('README.md'), /^[\s-]*<!--\w/m, 'a quoted figure starts a line')
})

test('the rankings that the pages state hold in every seed', () => {
  const runs = new Measurements(lines)
  const underLearn = new Measurements(lines, learnRuns)
  const ofBatchNorm = new Measurements(lines, measuringRuns)
  const simple = (method: string) => runs.of('five-sites', method, signFlip)
  const amongSeven = (method: string) => runs.worst('seven-sites', predicted(method))
  const rankings: [better: Seeds, worse: Seeds][] = [
    [simple('learn-mda'), simple('fedavg')],
    [simple('learn-median'), simple('fedavg')],
    [simple('default'), simple('fedavg')],
    ...['five-scripts', 'stack'].map((task): [Seeds, Seeds] => [
      ofBatchNorm.worst(task, 'learn-mda'),
      ofBatchNorm.worst(task, unmeasured),
    ]),
    ...['five-sites', 'hospitals', 'nine-sites', 'landmine'].map((task): [Seeds, Seeds] => [
      underLearn.worst(task, 'learn-mda', lowIds),
      underLearn.worst(task, undefended('learn-mda'), undefended(lowIds)),
    ]),
    [amongSeven('default'), amongSeven('median')],
    [amongSeven('default'), amongSeven('trmean')],
    [amongSeven('default'), amongSeven('mda')],
    [runs.of('hospitals', 'mda', 'label-flip'), runs.of('hospitals', 'default', 'label-flip')],
    [runs.of('shards', 'fedavg'), runs.of('shards', 'default')],
    [runs.of('sizes-script-balanced', 'default'), runs.of('sizes-script', 'default')],
  ]
  for (const [i, [better, worse]] of rankings.entries()) {
    const bySeed = leads(better, worse)
    assert.ok(bySeed.length >= 3 && Math.min(...bySeed) > 0, `ranking ${i + 1} has the leads ${bySeed}`)
  }
})
