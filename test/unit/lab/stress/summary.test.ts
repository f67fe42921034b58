import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  attacksToTry,
  type Method,
  planCases,
  searches,
  swarmOfCase,
  withTimeToSearch,
} from '../../../../src/lab/stress/cases.ts'
import { drawSummary, summaryLines } from '../../../../src/lab/stress/output.ts'
import type { StressRun } from '../../../../src/lab/stress/report.ts'
import { type Summary, summariseStress } from '../../../../src/lab/stress/summary.ts'
import { parseProtocol } from '../../../../src/protocols/protocol-table.ts'
import { checkPrivateSettings } from '../../../../src/settings/swarm-file/private-swarm.ts'
import { initSwarm } from '../../../harness/init-swarm.ts'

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

function summaryOf(sign: 1 | -1, more: Partial<Summary> = {}): Summary {
  return {
    ...summariseStress(runs, cases, 2, { name: 'loss', sign }),
    attackerSees: 'this round',
    strongestAttack: { tried: true, objectives: ['loss', 'margin'] },
    ...more,
  }
}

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
  const printed = (sign: 1 | -1) => summaryLines(summaryOf(sign), runs).join('\n')
  assert.match(printed(-1), /medoid: 9\.000 \(alie\), against 5\.000 without site 2/)
  assert.match(printed(1), /medoid: 7\.000 \(silent\)/)
})

test('each row and each verdict has the worst site, which is never the attacker', () => {
  const uneven = [...runs.slice(0, 3), run('medoid', 'silent', { 1: 20, 3: 1 }), ...runs.slice(4)]
  const summary = { ...summaryOf(-1), ...summariseStress(uneven, cases, 2, undefined) }
  const printed = summaryLines(summary, uneven, 'node train.ts').join('\n').replace(/ {2,}/g, '|')

  assert.match(printed, /^nobody attacks\|4\.000\|not run\|5\.000 at site 3$/m)
  assert.match(printed, /^attack alie\|9\.000\|no value\|9\.000 at site 1\|no value at site 3$/m)
  // Silence has a mean of (10 * 20 + 30 * 1) / 40 = 5.75, so the mean alone blames alie.
  assert.match(printed, /^Worst under medoid: 9\.000 \(alie\)/m)
  assert.match(printed, /^Worst site under medoid: 20\.00 at site 1 \(silent\), against 5\.000 at site 1/m)
  assert.match(printed, /^Worst site under FedAvg, among the runs with figures: no value at site 3/m)
})

test('the later attacker is named if the model fails it while it is honest', async () => {
  const printed = summaryLines(summaryOf(-1), runs, 'node train.ts').join('\n')
  assert.match(printed, /leaves out site 2, which is the worst when nobody attacks: 1000\./)
  assert.match(
    printed,
    /far worse at site 2 than .* \(loss 1000 against their median of 3, .* `validate` .* `local`/,
  )
  assert.match(await drawSummary(summaryOf(-1)), /nobody attacks, worst site \(medoid: 3\)/)
})

test('sites with one test set and one model get no further output', async () => {
  const equal = [run('medoid', 'honest', { 1: 2, 2: 2, 3: 2 }), run('medoid', 'alie', { 1: 9, 3: 9 })]
  const { attackerSees, strongestAttack } = summaryOf(-1)
  const summary = { ...summariseStress(equal, cases, 2, undefined), attackerSees, strongestAttack }
  assert.doesNotMatch(
    summaryLines(summary, equal).join() + (await drawSummary(summary)),
    /worst site|at site|far worse/i,
  )
})

test('an unknown metric is refused with the known ones', () => {
  assert.throws(() => summariseStress(runs, cases, 2, { name: 'auc', sign: 1 }), /These are: loss\./)
})

test('the plot names a run without a bar, and keeps a file name as text', async () => {
  assert.match(await drawSummary(summaryOf(-1)), /&lt;b&gt;\.ts \(FedAvg: diverged\)/)
})

test('FedAvg in a private swarm keeps the noise, and reveals no sizes', () => {
  const swarm = initSwarm({ privacy: { epsilon: 2 } })
  const averaging = swarmOfCase(swarm, { method: 'FedAvg', behaviour: 'left-out' })
  checkPrivateSettings(averaging)
  const { n, f, privacy, training } = averaging.settings
  assert.deepEqual([n, f, privacy, training], [3, 0, swarm.settings.privacy, swarm.settings.training])
})

test('the output and the plot say what the attacker lacked', async () => {
  const printed = (more: Partial<Summary>) => summaryLines(summaryOf(-1, more), runs).join('\n')
  assert.doesNotMatch(printed({}), /not tried|Only one|earlier rounds/)
  assert.match(printed({ attackerSees: 'earlier rounds' }), /saw only the updates of earlier rounds/)
  assert.match(
    printed({ strongestAttack: { tried: true, objectives: ['loss'] } }),
    /Only one .* tried: ascent, .* The other, margin, .* may do more harm/,
  )
  const untried = { strongestAttack: { tried: false, reason: 'No gradient.' } } as const
  assert.match(printed(untried), /strongest known attack was not tried.* No gradient\./)
  assert.match(await drawSummary(summaryOf(-1, untried)), /strongest known attack was not tried/)
})

test('the attacks with gradients are tried by default, except in a private swarm', () => {
  assert.deepEqual(attacksToTry(initSwarm(), {}).slice(-2), ['ascent:claim=huge', 'margin:claim=huge'])
  assert.doesNotMatch(attacksToTry(initSwarm({ privacy: { epsilon: 2 } }), {}).join(), /ascent|margin/)
})

test('a script is attacked in both modes, and LEARN by the best response', () => {
  const script = { trainer: 'python train.py' }
  assert.deepEqual(attacksToTry(initSwarm(), script).slice(-2), [
    'margin:claim=huge',
    'margin:claim=huge,mode=train',
  ])

  const learn = { ...initSwarm(), protocol: parseProtocol('learn') }
  assert.equal(attacksToTry(learn, {}).at(-1), 'best-response:claim=huge')
  assert.equal(attacksToTry(learn, script).at(-1), 'best-response:claim=huge,mode=train')
})

test('FedAvg has neither commitments nor a server optimiser', () => {
  const swarm = initSwarm({ agreement: { commitReveal: true, serverOptimiser: 'nesterov' } })
  const defencesOf = (method: Method) => {
    const { agreement } = swarmOfCase(swarm, { method, behaviour: 'left-out' }).settings
    return [agreement.commitReveal, agreement.serverOptimiser]
  }
  assert.deepEqual(defencesOf('medoid'), [true, 'nesterov'])
  assert.deepEqual(defencesOf('FedAvg'), [undefined, undefined])
})

test('members wait for an attacker that searches, but not for one that may send nothing', () => {
  const behaviours = ['margin:claim=huge', 'oppose', 'silent', 'delay', './margin.ts', 'honest']
  assert.deepEqual(behaviours.filter(searches), ['margin:claim=huge', 'oppose'])
  const deadlineMs = (seconds: number, synchrony = {}) =>
    withTimeToSearch(initSwarm({ synchrony, agreement: { commitReveal: false } }), seconds).settings.synchrony
      .deadlineMs
  assert.deepEqual(
    [deadlineMs(3), deadlineMs(300), deadlineMs(300, { deadlineMs: 400_000 }), deadlineMs(1e6)],
    [60_000, 300_000, 400_000, 86_400_000],
  )
})

test('an attacker that searches meets the waiting that init writes, and gets time under any other', () => {
  const swarm = initSwarm()
  assert.deepEqual(withTimeToSearch(swarm, 300).settings, swarm.settings)
  for (const other of [
    initSwarm({ synchrony: { waitForSlow: false } }),
    initSwarm({ synchrony: { deadlineMs: 1000 } }),
    swarmOfCase(swarm, { method: 'FedAvg', behaviour: 'margin' }),
  ])
    assert.equal(withTimeToSearch(other, 300).settings.synchrony.deadlineMs, 300_000)
})
