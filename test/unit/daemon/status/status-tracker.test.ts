import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { AgreementReport, StepReport } from '../../../../src/agreement/step-report.ts'
import { InfluenceObserver } from '../../../../src/daemon/status/influence.ts'
import { viewMembers } from '../../../../src/results/dashboard/attention.ts'
import { statusSchema } from '../../../../src/results/status/status.ts'
import { learnTogether } from '../../agreement/learn-swarm.ts'
import { threeMemberTracker } from '../three-member-tracker.ts'

const agreement = (
  received: string[],
  missing: string[],
  more: Partial<AgreementReport> = {},
): AgreementReport => ({
  rounds: 1,
  received,
  missing,
  before: new Float32Array(1),
  after: new Float32Array(1),
  spreadBefore: 2,
  spreadAfter: undefined,
  hasShrunk: undefined,
  exchanges: [{ late: 0, factor: 0.5 }],
  unprovenRounds: 0,
  fallbackRounds: 0,
  ...more,
})

const step = (number: number, gradient: AgreementReport, model: AgreementReport): StepReport => ({
  step: number,
  gradient,
  model,
  times: { computeMs: 10, exchangeMs: 30, ruleMs: 5 },
})

test('the status has the members, spreads and unproven rounds of a step', () => {
  const made = threeMemberTracker()
  const all = ['p1', 'p2', 'p3']
  made.recordStep(step(1, agreement(all, []), agreement(all, [])), 0)
  const doubtful = { unprovenRounds: 1, fallbackRounds: 1 }
  made.recordStep(step(2, agreement(['p1', 'p2'], ['p3']), agreement(['p1', 'p2'], ['p3'], doubtful)), 0)
  const status = made.status()
  assert.deepEqual(statusSchema.parse(status), status)
  assert.equal(status.step, 2)
  assert.deepEqual(
    status.members.map(({ peer, lastHeardStep, missed }) => [peer, lastHeardStep, missed]),
    [
      ['p1', 2, 0],
      ['p2', 2, 0],
      ['p3', 1, 1],
    ],
  )
  assert.deepEqual(status.model, {
    before: 2,
    rounds: 1,
    exchanges: [{ late: 0, factor: 0.5 }],
    unproven: 1,
  })
  assert.equal(status.unprovenRounds, 1)
  assert.equal(status.fallbackRounds, 1)
  assert.deepEqual([status.measuredAgreements, status.unshrunkAgreements], [0, 0])
  assert.deepEqual(
    status.faults.map(({ peer, code, count }) => [peer, code, count]),
    [['p3', 'CODEC_NOT_FINITE', 2]],
  )
})

test('whether the spread shrank is reported for agreements of several rounds only', async () => {
  for (const [profile, measured] of [
    ['practical', 0],
    // Models at every step; gradients from the second on, of which the first asks for no halving.
    ['proven', 5 + 4],
  ] as const) {
    const made = threeMemberTracker()
    const { reports } = await learnTogether({ n: 4, f: 1, seed: 7, steps: 5, profile })
    for (const report of reports[0] ?? []) made.recordStep(report, 0)
    const status = made.status()
    assert.deepEqual(statusSchema.parse(status), status)
    assert.deepEqual([status.measuredAgreements, status.unshrunkAgreements], [measured, 0], profile)
    const { before = 0, after, shrunk, rounds = 0 } = status.gradient ?? {}
    assert.equal(rounds > 1, measured > 0)
    assert.equal(shrunk, measured === 0 ? undefined : true)
    assert.ok(after === undefined ? measured === 0 : after < before, `${before} -> ${after}`)
  }
})

test('an agreement of several rounds that did not shrink the spread is counted', async () => {
  const made = threeMemberTracker()
  const { reports } = await learnTogether({ n: 4, f: 1, seed: 7, steps: 1, profile: 'proven' })
  const [report] = reports[0] ?? []
  assert.ok(report?.model !== undefined && report.model.rounds > 1)
  const { spreadBefore } = report.model
  const stuck = { ...report.model, spreadAfter: spreadBefore, hasShrunk: false }
  made.recordStep({ ...report, model: stuck }, 0)
  const { measuredAgreements, unshrunkAgreements, model } = made.status()
  assert.deepEqual([measuredAgreements, unshrunkAgreements, model?.shrunk], [1, 1, false])
})

test('the time of a round counts as network during transfers, and as waiting otherwise', () => {
  const made = threeMemberTracker()
  made.recordStep(step(1, agreement([], []), agreement([], [])), 12)
  // A transfer can outlast the exchange that it was for.
  made.recordStep(step(2, agreement([], []), agreement([], [])), 100)
  assert.deepEqual(made.status().times, { compute: 20, network: 42, rule: 10, waiting: 18 })
})

test('members are connected as the mesh reports, and this peer always is', () => {
  const made = threeMemberTracker()
  made.setPresent(new Set(['p2']))
  assert.deepEqual(
    made.status().members.map(({ self, connected }) => [self, connected]),
    [
      [true, true],
      [false, true],
      [false, false],
    ],
  )
})

test('a stall is shown while it lasts', () => {
  const made = threeMemberTracker()
  const progress = { step: 1, doing: 'exchange', phase: 'model', waitingFor: ['p2'] } as const
  made.updateProgress({ ...progress, stalled: true })
  assert.equal(made.status().stalled, true)
  assert.equal(made.status().doing, 'exchanging models')
  // BTARD has a phase of several words already.
  made.updateProgress({ ...progress, phase: 'scalars', stalled: true })
  assert.equal(made.status().doing, 'exchanging scalars')
  assert.deepEqual(made.status().waitingFor, ['p2'])
  made.enterPhase('done', 'measuring')
  assert.equal(made.status().stalled, false)
  assert.deepEqual(made.status().waitingFor, [])
})

test('attendance and refused steps count under protocols that report no agreement', () => {
  const made = threeMemberTracker()
  const times = { computeMs: 0, exchangeMs: 0, ruleMs: 0 }
  const nothing = { gradient: undefined, model: undefined, times }
  made.recordStep({ ...nothing, step: 1, received: ['p2'], missing: ['p3'] }, 0)
  made.recordStep({ ...nothing, step: 2, refusal: 'more than 1 lie' }, 0)
  const { members, refusedSteps, role } = made.status()
  assert.deepEqual(
    members.map(({ lastHeardStep, missed }) => [lastHeardStep, missed]),
    [
      [0, 0],
      [1, 0],
      [0, 1],
    ],
  )
  assert.deepEqual([refusedSteps, role], [1, 'peer'])
})

test("a miss is `invalid` only if that step's vector was faulty, or left out by the rule", () => {
  const made = threeMemberTracker()
  made.setPresent(new Set(['p2', 'p3']))
  const causes: unknown[] = []
  made.onStep = (_step, _influences, marks) => causes.push(marks.get('p3'))
  for (const number of [1, 2, 3, 4, 5]) {
    const without = agreement(['p1', 'p2'], ['p3'], number === 4 ? { invalid: ['p3'] } : {})
    made.recordStep(step(number, without, without), 0)
  }
  assert.deepEqual(causes, ['late', 'invalid', 'late', 'invalid', 'late'])
})

test('the status has the metrics of up to 100 classes', () => {
  const listedOf = (length: number) => {
    const tracker = threeMemberTracker()
    const perfect = { samples: 1, recall: 1, precision: 1, f1: 1, auc: 1 }
    const byClass = Array.from({ length }, (_, i) => ({ name: `${i}`, ...perfect }))
    const figures = { count: length, loss: 0, byClass }
    tracker.recordEvaluation(1, { loss: 0, accuracy: 1, samples: length, figures })
    return tracker.status().evaluation?.byClass?.length
  }
  assert.deepEqual([100, 101].map(listedOf), [100, undefined])
})

/** Says how p3 is reported after MDA has dropped its vector in every round, at this relative distance. */
function afterDrops(rounds: number, distance: number) {
  const made = threeMemberTracker()
  const kept = { weight: 0.5, distance: 1 }
  made.setInfluenceSource(() => [kept, kept, { weight: 0, distance }])
  const all = agreement(['p1', 'p2', 'p3'], [])
  for (let round = 1; round <= rounds; round++) made.recordStep(step(round, all, all), 0)
  const { history, isIgnored } = viewMembers(statusSchema.parse(made.status()))[2] ?? {}
  return { ignored: history?.ignored, isIgnored, findings: made.findings.all.map(({ code }) => code) }
}

test('under LEARN, drops of a vector that is no outlier are counted, but name nobody at first', () => {
  assert.deepEqual(afterDrops(14, 2), { ignored: 14, isIgnored: false, findings: [] })
})

test('under LEARN, an outlier is named at once, and any member that 15 rounds have not used', () => {
  assert.deepEqual(afterDrops(10, 4), { ignored: 10, isIgnored: true, findings: ['FINDING_LEFT_OUT'] })
  assert.deepEqual(afterDrops(15, 2).findings, ['FINDING_LEFT_OUT'])
})

interface DroppedUpdate {
  readonly distance: number
  readonly cosine?: number
  readonly length?: number
}

/**
 * Returns the findings after 30 rounds in which MDA has dropped the update of p3.
 *
 * @param differing the members whose models differ a little
 */
function afterDisturbedDrops(dropped: DroppedUpdate, differing: readonly string[], missing: string[] = []) {
  const made = threeMemberTracker()
  made.findings.begin({ judgesUpdates: true })
  const watch = made.findings.forgedModels.watch()
  const received = ['p1', 'p2', 'p3'].filter((peer) => !missing.includes(peer))
  const distances = new Map(received.map((peer) => [peer, differing.includes(peer) ? 0.01 : 0]))
  const exchange = agreement(received, missing)
  for (let round = 1; round <= 30; round++) {
    const ofP3 = { ...dropped, weight: 0, ...(round <= 5 && { length: 1 }) }
    made.setInfluenceSource(() =>
      received.map((peer) => (peer === 'p3' ? ofP3 : { weight: 0.5, distance: 1 })),
    )
    watch.add({ step: round, agreed: Float32Array.of(1), distances, stepLength: 0.01 })
    made.recordStep(step(round, exchange, exchange), 0)
  }
  return made.findings.all.map(({ code }) => code)
}

test('under LEARN, a member that an attacker may have crowded out is not named', () => {
  assert.deepEqual(afterDisturbedDrops({ distance: 2 }, ['p3']), [])
  assert.deepEqual(afterDisturbedDrops({ distance: 2 }, ['p2']), [])
  assert.deepEqual(afterDisturbedDrops({ distance: 300, length: 300 }, ['p2', 'p3']), [])
})

test('under LEARN, the member that MDA drops in place of an absent one is not named', () => {
  assert.deepEqual(afterDisturbedDrops({ distance: 2 }, [], ['p2']), [])
})

test('under LEARN, neither a reversed update nor an outlier is excused by its own model', () => {
  assert.deepEqual(afterDisturbedDrops({ distance: 2, cosine: -1 }, ['p2', 'p3']), ['FINDING_LEFT_OUT'])
  assert.deepEqual(afterDisturbedDrops({ distance: 300, length: 300 }, ['p3']), [
    'FINDING_LEFT_OUT',
    'FINDING_UPDATES',
  ])
})

/** Returns the findings after ten rounds with each of these vectors of p3, to which the rule gives its full weight. */
async function afterVectors(...vectors: number[][]) {
  const made = threeMemberTracker()
  const observer = new InfluenceObserver()
  const all = agreement(['p1', 'p2', 'p3'], [])
  for (const [i, vector] of vectors.entries()) {
    const inputs = [[1, 0, 0], [0, 1, 0], vector].map((values) => Float32Array.from(values))
    const aggregate = await observer.observePlan(inputs, async () => new Float32Array(3), 0)
    made.setInfluenceSource(() => observer.of(aggregate)?.map((one) => ({ ...one, weight: 1 / 3 })))
    for (let round = 1; round <= 10; round++) made.recordStep(step(10 * i + round, all, all), 0)
  }
  return made.findings.all.map(({ about, code }) => `${about} ${code}`)
}

test('under LEARN, -10 times the mean is named although the rule uses it, until the member turns round', async () => {
  assert.deepEqual(await afterVectors([-5, -5, 0], [-1, -1, 0]), ['p3 FINDING_OVERSIZED'])
  assert.deepEqual(await afterVectors([-5, -5, 0], [5, 5, 0]), [])
})

test('under LEARN, neither a large site nor an opposed one is named, nor both after the start', async () => {
  assert.deepEqual(await afterVectors([-2, -2, 9]), [])
  assert.deepEqual(await afterVectors([-1, -1, 0]), [])
  assert.deepEqual(await afterVectors([1, 1, 1], [-5, -5, 0], [-5, -5, 0]), [])
})

test('under LEARN, a member that has restarted is named only if it remains an outlier', () => {
  const peers = ['p1', 'p2', 'p3']
  for (const restarted of ['p1', 'p3']) {
    const made = threeMemberTracker()
    made.setInfluenceSource(() => peers.map((peer) => ({ distance: peer === restarted ? 5 : 1 })))
    for (const present of [peers, ['p1', 'p2'], peers]) made.setPresent(new Set(present))
    const all = agreement(peers, [])
    const namedAfter = (first: number, last: number) => {
      for (let round = first; round <= last; round++) made.recordStep(step(round, all, all), 0)
      return made.findings.all.map(({ about }) => about)
    }
    assert.deepEqual(namedAfter(41, 55), [])
    assert.deepEqual(namedAfter(56, 110), [restarted])
  }
})

test('under LEARN, an outlier cannot stay unnamed by restarting again and again', () => {
  const peers = ['p1', 'p2', 'p3']
  const made = threeMemberTracker()
  made.setInfluenceSource(() => peers.map((peer) => ({ distance: peer === 'p3' ? 10 : 1 })))
  made.setPresent(new Set(peers))
  for (let round = 1; round <= 80; round++) {
    const missing = round % 10 === 1 ? ['p3'] : []
    const present = peers.filter((peer) => !missing.includes(peer))
    made.setPresent(new Set(present))
    made.recordStep(step(round, agreement(present, missing), agreement(present, missing)), 0)
  }
  assert.ok(made.findings.all.some(({ code, about }) => code === 'FINDING_LEFT_OUT' && about === 'p3'))
})
