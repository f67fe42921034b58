import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type Method, planCases, swarmOfCase } from '../../../src/commands/stress/cases.ts'
import { drawSummary, summaryLines } from '../../../src/commands/stress/output.ts'
import type { StressRun } from '../../../src/commands/stress/report.ts'
import { summariseStress } from '../../../src/commands/stress/summary.ts'
import { checkPrivateSettings } from '../../../src/daemon/swarm/private-swarm.ts'
import { initSwarm } from '../../init-swarm.ts'

/** Site k has 10 k test samples. */
function run(method: Method, behaviour: string, losses: Record<number, number>): StressRun {
  const sites = Object.entries(losses).map(([site, loss]) => ({
    site: Number(site),
    trainingSamples: 1,
    testSamples: 10 * Number(site),
    metrics: { loss },
  }))
  return { method, behaviour, sites, rule: 'r', f: 1, folder: '', seconds: 1, outcome: 'finished', notes: [] }
}

const cases = planCases(initSwarm(), ['alie', './<b>.ts'])
const runs = [
  run('medoid', 'honest', { 1: 1, 2: 1000, 3: 5 }),
  run('medoid', 'left-out', { 1: 5, 3: 5 }),
  run('FedAvg', 'left-out', { 1: 6, 3: 6 }),
  run('medoid', 'silent', { 1: 7, 3: 7 }),
  run('medoid', 'alie', { 1: 9, 3: 9 }),
  run('FedAvg', 'alie', { 1: 1 }),
  run('medoid', './<b>.ts', { 1: 8, 3: 8 }),
  { ...run('FedAvg', './<b>.ts', {}), outcome: 'diverged' as const },
]

test('every cell covers the same honest sites, or has no value', () => {
  assert.deepEqual(summariseStress(runs, cases, 2, undefined).rows.map(Object.values), [
    ['honest', (10 * 1 + 30 * 5) / 40, 'not run'],
    ['repeat', 'not run', 'not run'],
    ['left-out', 5, 6],
    ['silent', 7, 6],
    ['alie', 9, 'no value'],
    ['./<b>.ts', 8, 'diverged'],
  ])
})

test('the worst attack follows the direction of the metric, beside the run without the site', () => {
  const printed = (sign: 1 | -1) =>
    summaryLines(summariseStress(runs, cases, 2, { name: 'loss', sign }), runs).join('\n')
  assert.match(printed(-1), /medoid: 9\.000 \(alie\), against 5\.000 without site 2/)
  assert.match(printed(1), /medoid: 7\.000 \(silent\)/)
})

test('an unknown metric is refused with the known ones', () => {
  assert.throws(() => summariseStress(runs, cases, 2, { name: 'auc', sign: 1 }), /These are: loss\./)
})

test('the plot names a run without a bar, and keeps a file name as text', async () => {
  assert.match(
    await drawSummary(summariseStress(runs, cases, 2, undefined)),
    /&lt;b&gt;\.ts \(FedAvg: diverged\)/,
  )
})

test('FedAvg in a private swarm keeps the noise, and reveals no sizes', () => {
  const swarm = initSwarm({ privacy: { epsilon: 2 } })
  const averaging = swarmOfCase(swarm, { method: 'FedAvg', behaviour: 'left-out' })
  checkPrivateSettings(averaging)
  const { n, f, privacy, training } = averaging.settings
  assert.deepEqual([n, f, privacy, training], [3, 0, swarm.settings.privacy, swarm.settings.training])
})

test('FedAvg without an attack keeps the edition, and so the quantisation', () => {
  const editionIn = (behaviour: string) =>
    swarmOfCase(initSwarm(), { method: 'FedAvg', behaviour }).plan.edition ?? 1
  assert.deepEqual(['honest', 'left-out', 'nan'].map(editionIn), [2, 2, 1])
})
