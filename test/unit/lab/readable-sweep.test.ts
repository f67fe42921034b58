import assert from 'node:assert/strict'
import { test } from 'node:test'
import { drawSweep } from '../../../src/lab/report/pictures.ts'
import { relabelResult, selectRuns } from '../../../src/lab/report/runs.ts'
import { summarise } from '../../../src/lab/report/summary.ts'
import { runArm } from '../../../src/lab/runs/run-arm.ts'
import { defineScenario } from '../../../src/lab/scenarios/scenario.ts'
import { columnNotes } from '../../../src/lab/sweeps/column-notes.ts'
import { summaryTable } from '../../../src/lab/sweeps/sweep-output.ts'

const scenario = defineScenario({
  defaults: 'plain',
  name: 'exploding',
  n: 4,
  f: 1,
  attack: 'reverse:scale=1000',
  task: { data: 'quadratic', dimension: 4 },
  training: { steps: 8, momentum: 0, learningRate: { rate: 0.3 } },
  evaluation: { everySteps: 1 },
  outsideProof: true,
  arms: [
    { label: 'average', f: 0, byzantine: 1, agreement: { rule: 'average', modelRule: 'average' } },
    { label: 'median', agreement: { rule: 'median' } },
  ],
})
const results = await Promise.all(
  selectRuns(scenario, '').map(async (run) => relabelResult(run, await runArm(run.settings))),
)

test('an exploding loss neither stretches the axis nor lengthens its labels', async () => {
  assert.ok(results.some(({ curve }) => curve.some(({ loss }) => Number(loss) > 1e15)))
  const { svg = '' } = (await drawSweep(scenario, results)).find(({ name }) => name === 'loss') ?? {}
  const [, top] = /Values above ([\d.]+)/.exec(svg) ?? []
  assert.ok(Number(top) < 100, top)
  assert.doesNotMatch(svg, />[\d,]{10,}</)
})

test('the notes explain the columns that the table has, and no others', () => {
  const titles = columnNotes(summaryTable(summarise(scenario, results))).map((line) =>
    line.split(':', 1).join().trim(),
  )
  for (const title of ['spread', 'left of gradients', 'honest seen']) assert.ok(titles.includes(title), title)
  assert.ok(!titles.includes('epsilon'))
})

test('the table and its notes fit 100 columns', () => {
  const table = summaryTable(summarise(scenario, results))
  for (const line of [...table, ...columnNotes(table)]) assert.ok(line.length <= 100, line)
})
