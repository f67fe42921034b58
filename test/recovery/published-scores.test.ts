/** `--publish-scores` among whole daemons: who sends what, how often, and what a false report can do. */
import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { ScoreExchange } from '../../src/daemon/run/score-exchange.ts'
import type { DaemonOptions } from '../../src/daemon/start/options.ts'
import type { ScorePublication } from '../../src/daemon/state/stored-scores.ts'
import type { ScoredCases } from '../../src/data/cases.ts'
import { type EvaluateOptions, type Evaluation, wrapLearner } from '../../src/model/learner.ts'
import type { PooledScores } from '../../src/results/scores/pooled-scores.ts'
import type { SiteGain } from '../../src/results/scores/site-gain.ts'
import type { SwarmInput } from '../../src/settings/swarm-file/swarm-schema.ts'
import { exactAuc, sampleCases, splitScores } from '../unit/results/scores/sample-cases.ts'
import type { Machine } from '../virtual/machine.ts'
import { systemError } from '../virtual/process.ts'
import { founding, simulateDaemons, type VirtualSwarm } from '../virtual/swarm.ts'

const settings = { n: 4, f: 1, training: { steps: 3 }, evaluation: { everySteps: 1 } } satisfies SwarmInput
const publishing = { publishScores: true }
const sites = [1, 2, 3, 4].map((seed) => sampleCases(seed, [30, 50 + seed]))

function giveCases(machine: Machine, scored: ScoredCases | undefined, options: Partial<DaemonOptions>): void {
  const evaluate = async ({ keepsCases }: EvaluateOptions = {}): Promise<Evaluation> => ({
    ...{ loss: 1, accuracy: 0.5, samples: scored?.labels.length ?? 50 },
    ...(keepsCases && scored && { cases: { scored } }),
  })
  machine.optionsFor = (learner) => ({ ...options, learner: wrapLearner(learner, { evaluate }) })
}

async function startAll(
  swarm: VirtualSwarm,
  prepare: (machine: Machine, position: number) => void,
  further: SwarmInput = {},
): Promise<void> {
  const origin = founding({ ...settings, ...further })
  for (let i = 0; i < settings.n; i++) {
    const machine = await swarm.add()
    prepare(machine, i)
    machine.start(i === 0 ? origin : swarm.at(0).invitation)
    await setTimeout(100)
  }
}

async function restartAll(swarm: VirtualSwarm): Promise<void> {
  for (const machine of swarm.machines) machine.start()
  await swarm.finish()
}

const resultsAt = ({ life }: Machine): PooledScores | undefined => life.readStatus?.().pooledScores?.[0]

/** Returns the list of all that members offer. `change` may replace an offer. */
function watchOffers(t: TestContext, change = (one: ScorePublication): unknown => one): ScorePublication[] {
  const offers: ScorePublication[] = []
  const { offer } = ScoreExchange.prototype
  t.mock.method(
    ScoreExchange.prototype,
    'offer',
    function (this: ScoreExchange<ScorePublication>, one: ScorePublication) {
      offers.push(one)
      offer.call(this, change(one) as ScorePublication)
    },
  )
  return offers
}

for (const protocol of ['local-steps', 'learn'])
  test(`under ${protocol}, all get the same results, and --publish-metrics sends no scores`, (t) =>
    simulateDaemons(1, async (swarm) => {
      const offers = watchOffers(t)
      const optionsOf = (i: number) => (i === 3 ? { publishMetrics: true } : publishing)
      await startAll(swarm, (machine, i) => giveCases(machine, sites[i], optionsOf(i)), {
        agreement: { protocol },
      })
      await swarm.finish()
      assert.deepEqual(
        offers.map(({ step }) => step),
        [3, 3, 3],
      )
      const results = resultsAt(swarm.at(3)) ?? assert.fail()
      const exact = exactAuc(splitScores(sites.slice(0, 3), 0))
      assert.ok(Math.abs(Number(results.classes[0]?.auc?.value) - exact) < 0.015)
      assert.deepEqual(
        results.leftOut.map(({ reason }) => reason),
        ['no-report'],
      )
      for (const machine of swarm.machines) assert.deepEqual(resultsAt(machine), results)
    }))

test('a directory that 0.13.0 has used reveals no class sizes of the training data', (t) =>
  simulateDaemons(1, async (swarm) => {
    const offers = watchOffers(t)
    const calibration = { offsets: [Math.log(0.2), Math.log(0.8)], trainedSizes: [100, 400] }
    await startAll(swarm, (machine, i) => {
      giveCases(machine, { ...(sites[i] ?? assert.fail()), ...calibration }, publishing)
      const format = Buffer.from('{"format":4,"medoid":"0.13.0"}')
      if (i === 0) machine.disk.restore(machine.disk.backUp().set('format.json', format))
    })
    await swarm.finish()

    const calibrated = offers.filter(({ report }) => report.groups.flat().some((group) => group.calibrated))
    assert.deepEqual([offers.length, calibrated.length], [4, 3])
    assert.equal(resultsAt(swarm.at(0))?.classes[0]?.calibration?.sites.length, 3)
  }))

test('a restart with other test data repeats the first report, and one with a new flag adds its own', (t) =>
  simulateDaemons(1, async (swarm) => {
    const offers = watchOffers(t)
    await startAll(swarm, (machine, i) => giveCases(machine, sites[i], i === 3 ? {} : publishing))
    await swarm.finish()
    const first = offers.splice(0).map((one) => JSON.stringify(one))

    for (const [i, machine] of swarm.machines.entries())
      giveCases(machine, sampleCases(i, [31, 99]), publishing)
    await restartAll(swarm)
    assert.equal(offers.filter((one) => !first.includes(JSON.stringify(one))).length, 1)
    for (const machine of swarm.machines) assert.equal(resultsAt(machine)?.classes[0]?.positives, 3 * 30 + 31)
  }))

test('a member whose stored report is damaged publishes no second one', (t) =>
  simulateDaemons(1, async (swarm) => {
    await startAll(swarm, (machine, i) => giveCases(machine, sites[i], publishing))
    await swarm.finish()
    const machine = swarm.at(0)
    machine.disk.restore(machine.disk.backUp().set('medoid-scores.json', Buffer.from('{"cut')))
    const offers = watchOffers(t)
    for (let start = 0; start < 2; start++) {
      machine.start()
      await swarm.finish([machine])
      assert.match(machine.life.log, /may have published scores of this run already/)
    }
    assert.deepEqual(offers, [])
  }))

test('a member that was down at the end gets the reports that it has missed, and delivers its own', () =>
  simulateDaemons(1, async (swarm) => {
    await startAll(swarm, (machine, i) => giveCases(machine, sites[i], i === 2 ? {} : publishing))
    const returning = [swarm.at(2), swarm.at(3)]
    for (const machine of returning)
      void swarm
        .until(() => machine.life.readStatus?.().phase === 'done')
        .then(() => {
          machine.kill()
          machine.start()
        })
    await swarm.until(() => returning.every(({ lives }) => lives.length === 2))
    await swarm.finish()
    for (const machine of swarm.machines) assert.equal(resultsAt(machine)?.sites.length, 3)
  }))

/** The last member stops in the first rounds. It returns after the end, and meets only the first. */
async function missTheEnd(swarm: VirtualSwarm): Promise<void> {
  await startAll(swarm, (machine, i) => giveCases(machine, sites[i], publishing), { training: { steps: 6 } })
  await swarm.until(() => swarm.at(3).step >= 1)
  swarm.at(3).kill()
  await swarm.finish(swarm.machines.slice(0, 3))
}

async function meetFirst(swarm: VirtualSwarm, machine: Machine): Promise<void> {
  machine.start()
  swarm.at(0).start()
  await swarm.finish([swarm.at(0), machine])
}

test('a member that has missed the end gets all reports from any one, which passes its report on', () =>
  simulateDaemons(1, async (swarm) => {
    await missTheEnd(swarm)
    await meetFirst(swarm, swarm.at(3))
    assert.equal(resultsAt(swarm.at(3))?.sites.length, 4)
    await meetFirst(swarm, swarm.at(1))
    assert.deepEqual(resultsAt(swarm.at(1)), resultsAt(swarm.at(3)))
  }))

test('a report that is changed on its way is not taken', (t) =>
  simulateDaemons(1, async (swarm) => {
    await missTheEnd(swarm)
    const { serve } = ScoreExchange.prototype
    t.mock.method(ScoreExchange.prototype, 'serve', function (this: ScoreExchange<ScorePublication>) {
      for (const [peer, one] of this.publications)
        if (one !== 'invalid')
          this.publications.set(peer, { ...one, report: { ...one.report, isComplete: false } })
      return serve.call(this)
    })
    await meetFirst(swarm, swarm.at(3))
    assert.deepEqual(
      resultsAt(swarm.at(3))?.leftOut.map(({ reason }) => reason),
      ['no-report', 'no-report'],
    )
  }))

test('a member whose disk is full at the end stores all reports once it has room', () =>
  simulateDaemons(1, async (swarm) => {
    await startAll(swarm, (machine, i) => giveCases(machine, sites[i], publishing))
    const victim = swarm.at(1)
    let isFull = true
    victim.disk.beforeOperation = (operation, name) => {
      if (isFull && operation === 'write' && /scores|model/.test(name) && victim.step >= 3)
        throw systemError('ENOSPC', name)
    }
    await swarm.finish(swarm.machines.filter((machine) => machine !== victim))
    assert.match(victim.life.log, /medoid-scores.json could not be saved/)
    isFull = false
    await swarm.finish([victim])
    const { sites: stored } = JSON.parse(`${victim.disk.backUp().get('medoid-scores.json')}`)
    assert.equal(stored.filter(({ publication }: { publication: unknown }) => publication).length, 4)

    await meetFirst(swarm, victim)
    assert.equal(resultsAt(swarm.at(0))?.sites.length, 4)
  }))

test('after an early end, the scores are those of that round', (t) =>
  simulateDaemons(1, async (swarm) => {
    const offers = watchOffers(t)
    await startAll(swarm, (machine, i) => giveCases(machine, sites[i], publishing), {
      training: { steps: 1000 },
    })
    await swarm.until(() => swarm.at(0).step > 3)
    await Promise.all(swarm.machines.slice(0, 3).map((machine) => machine.members('end')))
    await swarm.finish()
    assert.equal(offers.length, 4)
    assert.ok(offers.every(({ step }) => step < 1000))
    for (const machine of swarm.machines) assert.equal(resultsAt(machine)?.sites.length, 4)
  }))

const gain: SiteGain = {
  ...{ metric: 'auc', cases: 81, rival: 'alone', personalised: null },
  global: { values: [0.8, 0.7], gain: 0.1, interval: [0.05, 0.15], confidence: 0.95, standardError: 0.025 },
}
const ownSites = [5, 6, 7, 8].map((seed, i) => sampleCases(seed, [30, 51 + i], { separation: 3 }))

/** Each member trains alone for longer than the previous one. The last one does not consent. */
function prepareOwn(machine: Machine, i: number): void {
  giveCases(machine, sites[i], {
    ...publishing,
    publishOwn: i < 3,
    async onFinished(_, publishOwn) {
      await setTimeout(i * 14_000)
      await publishOwn(async () => ({ gain, cases: ownSites[i], model: 'personalised' }))
    },
  })
}

const comparisonsAt = ({ life }: Machine) => life.readStatus?.().comparisons

test('members that publish their own results wait for each other, and the others send none', () =>
  simulateDaemons(1, async (swarm) => {
    await startAll(swarm, prepareOwn)
    await swarm.finish()
    const comparisons = comparisonsAt(swarm.at(0)) ?? assert.fail()
    assert.equal(comparisons.gains.length, 3)
    assert.equal(comparisons.personalised?.sites.length, 3)
    const exact = exactAuc(splitScores(ownSites.slice(0, 3), 0))
    assert.ok(Math.abs(Number(comparisons.personalised.classes[0]?.auc?.value) - exact) < 0.015)
    for (const machine of swarm.machines) assert.deepEqual(comparisonsAt(machine), comparisons)
  }))

test('a member that is stopped while it trains alone holds nobody up, and its report is passed on later', () =>
  simulateDaemons(1, async (swarm) => {
    await startAll(swarm, prepareOwn)
    await swarm.until(() => /still train alone/.test(swarm.at(1).life.log))
    swarm.at(2).kill()
    await swarm.finish([0, 1, 3].map((i) => swarm.at(i)))
    assert.equal(comparisonsAt(swarm.at(1))?.gains.length, 2)

    await meetFirst(swarm, swarm.at(2))
    assert.equal(comparisonsAt(swarm.at(2))?.gains.length, 3)
    await meetFirst(swarm, swarm.at(1))
    assert.deepEqual(comparisonsAt(swarm.at(1)), comparisonsAt(swarm.at(2)))
  }))

test('a member without class scores is warned before the first round, and still gets the results', () =>
  simulateDaemons(1, async (swarm) => {
    await startAll(swarm, (machine, i) => giveCases(machine, i === 0 ? undefined : sites[i], publishing))
    await swarm.until(() => swarm.at(0).step > 0)
    assert.match(swarm.at(0).life.log, /publishes nothing, because the model gives no finite class scores/)
    await swarm.finish()
    assert.equal(resultsAt(swarm.at(0))?.sites.length, 3)
  }))

const isOfLiar = ({ report }: ScorePublication): boolean =>
  report.groups[1]?.some(({ count }) => count === 19) ?? false
const prepareLiar = (machine: Machine, i: number): void =>
  giveCases(machine, i === 3 ? sampleCases(9, [19, 19]) : sites[i], publishing)

test("a liar that tells each member something else leaves the honest sites' figure in each range", (t) =>
  simulateDaemons(1, async (swarm) => {
    let calls = 0
    const flood = (mean: number) => [{ count: 100_000_000, means: [mean], deviations: [1] }]
    watchOffers(t, (one) => {
      if (!isOfLiar(one)) return one
      return {
        step: one.step,
        get report() {
          const mean = 3 * Math.sin(++calls)
          return { classes: one.report.classes, groups: [flood(mean), flood(-mean)] }
        },
      }
    })
    await startAll(swarm, prepareLiar)
    await swarm.finish()
    const aucs = swarm.machines
      .slice(0, 3)
      .map((machine) => resultsAt(machine)?.classes[0]?.auc ?? assert.fail())
    assert.ok(new Set(aucs.map(({ value }) => value)).size > 1)
    const honest = exactAuc(splitScores(sites.slice(0, 3), 0))
    for (const { range } of aucs)
      assert.ok(range[0] - 0.005 < honest && honest < range[1] + 0.005, `${range}`)
  }))

for (const [reason, forge] of [
  ['invalid', ({ step }) => ({ step, report: { classes: ['a', 'b'], groups: [[{ count: -1 }], []] } })],
  ['other-round', (one) => ({ ...one, step: 2 })],
  ['no-report', (one) => ({ ...one, padding: 'x'.repeat(600_000) })],
] satisfies [string, (one: ScorePublication) => unknown][])
  test(`a bad report is left out as ${reason}`, (t) =>
    simulateDaemons(1, async (swarm) => {
      watchOffers(t, (one) => (isOfLiar(one) ? forge(one) : one))
      await startAll(swarm, prepareLiar)
      await swarm.finish()
      for (const machine of swarm.machines.slice(0, 3))
        assert.deepEqual(
          resultsAt(machine)?.leftOut.map((site) => site.reason),
          [reason],
        )
    }))
