/** No row, legend or line of runs.jsonl credits a rule or an attack that did not act. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { unfitRateNotes } from '../../../src/lab/report/idle-notes.ts'
import { drawSweep } from '../../../src/lab/report/pictures.ts'
import { relabelResult, selectRuns } from '../../../src/lab/report/runs.ts'
import { summarise, tableNotes } from '../../../src/lab/report/summary.ts'
import type { RunResult } from '../../../src/lab/results.ts'
import { runArm } from '../../../src/lab/runs/run-arm.ts'
import { checkScenario } from '../../../src/lab/scenarios/scenario.ts'
import { summaryTable } from '../../../src/lab/sweeps/sweep-output.ts'

const tiny = {
  name: 'tiny',
  n: 7,
  f: 2,
  outsideProof: true,
  task: { data: 'quadratic', dimension: 4 },
  training: { steps: 3 },
}

const labelsOf = (settings: object) =>
  checkScenario({ defaults: 'plain', ...tiny, ...settings }).arms.map(({ label }) => label)

async function simulate(settings: object) {
  const scenario = checkScenario({ defaults: 'plain', ...tiny, ...settings })
  const results: RunResult[] = []
  for (const run of selectRuns(scenario, '')) results.push(relabelResult(run, await runArm(run.settings)))
  return {
    results,
    table: summaryTable(summarise(scenario, results)),
    notes: tableNotes(scenario, results),
    legend: async () => (await drawSweep(scenario, results)).map(({ svg }) => svg).join(),
  }
}

test('a label names a rule only as unused if the protocol does not run it', () => {
  const rule = ['median', 'multikrum']
  assert.deepEqual(labelsOf({ agreement: { protocol: ['ps-average', 'aggregathor'], rule } }), [
    'ps-average, median (unused)',
    'ps-average, multikrum (unused)',
    'aggregathor, median',
    'aggregathor, multikrum',
  ])
  assert.deepEqual(labelsOf({ agreement: { protocol: 'ps-average', rule: 'median' } }), ['ps-average'])
  assert.deepEqual(labelsOf({ agreement: { rule, rounds: 0 } }), ['median (unused)', 'multikrum (unused)'])
  const arms = [{ agreement: { protocol: 'ps-average' } }, { agreement: { rule: 'median' } }]
  assert.deepEqual(labelsOf({ arms }), ['ps-average', 'learn, median'])
})

test('a label marks an attack that has no attacker, or begins after the last round', () => {
  assert.deepEqual(labelsOf({ attack: ['ipm', 'ipm:from=4', 'ipm,alie,zero'] }), [
    'ipm',
    'ipm:from=4 (unused)',
    'ipm,alie (zero unused)',
  ])
  assert.deepEqual(labelsOf({ f: 0, attack: ['none', 'ipm'] }), ['none', 'ipm (unused)'])
})

test("a label that begins with the user's text names all differing settings, without remarks", () => {
  assert.deepEqual(labelsOf({ label: 'a', f: 0, attack: ['none', 'ipm'] }), ['a, none', 'a, ipm'])

  const arms = [{ agreement: { protocol: 'ps-average', rule: 'mda' } }, { agreement: { rule: 'median' } }]
  assert.deepEqual(labelsOf({ label: 'a', arms }), ['a, ps-average, mda', 'a, learn, median'])
})

test("the user's own label stays, and the result and the row say what did not act", async () => {
  const agreement = { protocol: 'ps-average', rule: 'median' }
  const { results, table, notes, legend } = await simulate({
    label: 'robust',
    attack: 'label-flip',
    agreement,
  })
  assert.equal(results[0]?.label, 'robust')
  assert.deepEqual(results[0]?.unused, ['agreement.rule', 'the attack label-flip'])
  assert.match(
    table.at(-1) ?? '',
    /^1 +robust +agreement\.rule did not act, the attack label-flip did not act/,
  )
  assert.match(await legend(), /robust \(rule and label-flip unused\)/)
  assert.match(notes[0] ?? '', /^warning: agreement\.rule has no effect, because the protocol ps-average/)
})

test('arms with equal results are named, with the setting whose values made no difference', async () => {
  const { notes } = await simulate({
    agreement: { rule: ['clipping:c=50>median', 'clipping:c=60>median', 'krum'] },
  })
  assert.deepEqual(notes, [
    'warning: arms 1, 2 gave equal results, so their different agreement.rule had no effect in this scenario',
  ])
})

test('a baseline without an attack may share the number of attackers with the other arms', async () => {
  assert.deepEqual((await simulate({ byzantine: 1, attack: ['none', 'ipm'] })).notes, [])
  assert.match(`${(await simulate({ byzantine: 1 })).notes}`, /byzantine has no effect/)
})

test('an arm whose learning rate suits another optimiser gets a warning', () => {
  const training = { optimiser: { kind: ['sgd', 'adam'] }, learningRate: { rate: 0.2 } }
  const { arms } = checkScenario({ defaults: 'plain', ...tiny, task: { data: 'mnist' }, training })
  assert.match(unfitRateNotes(arms).join('\n'), /^warning: arm 2: .* suits sgd\..*$/)
})
