/** A table must name everything in which its runs differ. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ownRule } from '../../../src/gar/own-rule.ts'
import { relabelResult, selectRuns } from '../../../src/lab/report/runs.ts'
import { curvesCsv, summarise, summaryCsv } from '../../../src/lab/report/summary.ts'
import { worstCases } from '../../../src/lab/report/worst-case.ts'
import type { RunResult } from '../../../src/lab/results.ts'
import { runArm } from '../../../src/lab/runs/run-arm.ts'
import { defineScenario } from '../../../src/lab/scenarios/scenario.ts'
import { comparisonPresentation } from '../../../src/lab/sweeps/compare.ts'
import { plainAverage } from '../attack/helpers.ts'

const scenario = defineScenario({
  defaults: 'plain',
  name: 'fair',
  n: 4,
  f: 1,
  seed: [1, 2],
  attack: ['backdoor', 'ipm:from=9'],
  model: 'mlp:hidden=4',
  backend: 'cpu',
  training: { steps: 2 },
  evaluation: { everySteps: 1, samples: 50 },
  agreement: { protocol: 'local-steps:local=1' },
  arms: [
    { agreement: { rule: 'median' }, training: { batch: 8 } },
    { agreement: { rule: ownRule({ name: 'mean', aggregate: plainAverage }) }, training: { batch: 16 } },
  ],
})
const results: RunResult[] = []
for (const run of selectRuns(scenario, '')) results.push(relabelResult(run, await runArm(run.settings)))

test('summary.csv has a column for each swept setting, and the deviation over the seeds', () => {
  const [head = [], first = []] = summaryCsv(summarise(scenario, results))
    .split('\n')
    .map((line) => line.split(',').slice(-9))
  assert.equal(
    head.join(),
    'accuracy_sd,loss_sd,attacker_updates,forged,honest_seen,agreement.rule,attack,training.batch,poisoned',
  )
  assert.equal(first.slice(2).join(), '4,0,12,median,backdoor,8,4')
  const [a = 0, b = 0] = results.map(({ final }) => Number(final?.accuracy))
  assert.equal(Number(first[0]).toFixed(9), (Math.abs(a - b) / Math.SQRT2).toFixed(9))
})

test("curves.csv ends each run with the last round, and the table's figures", () => {
  const rows = curvesCsv(scenario, results).trimEnd().split('\n').slice(1)

  assert.equal(rows.length, 2 * results.length)
  for (const [i, { seed, final }] of results.entries()) {
    const { accuracy, leastAccuracy, loss, spread, backdoorSuccess = [] } = final ?? {}
    const cells = [seed, 2, accuracy, leastAccuracy, loss, spread, backdoorSuccess[0]]
    assert.deepEqual(rows[2 * i + 1]?.split(',').slice(-cells.length).join(), cells.join())
  }
})

test("curves.csv has a backdoor's success", () => {
  assert.match(curvesCsv(scenario, results), /,backdoor_success\n.*,[\d.]+\n/)
})

test('a comparison names differences, the spread, backdoors, the reach of a proof and idle attacks', () => {
  const text = comparisonPresentation.lines(scenario, results).join('\n')
  assert.match(text, /median, batch=8 +4 +proven$/m)
  assert.match(text, /median, batch=8 +[\d.]+ ± [\d.]+, backdoor [\d.]+ /)
  assert.match(text, /mean, batch=16 +4 +proven for models only/)
  assert.match(text, /warning: arm 2: ATTACK_DID_NOTHING/)
})

test('the rows of the worst cases name their other settings', () => {
  assert.deepEqual(worstCases(scenario, results)?.rows, ['median, batch=8', 'mean, batch=16'])
})
