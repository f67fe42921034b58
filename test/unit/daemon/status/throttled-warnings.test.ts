import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  FaultCounter,
  faultPauseMs,
  maxStrangerEntries,
  UnprovenRoundLog,
  unprovenPauseMs,
} from '../../../../src/daemon/status/throttled-warnings.ts'
import { silentLog } from '../../../../src/util/log.ts'
import { learnTogether } from '../../agreement/learn-swarm.ts'

function complaints() {
  const lines: unknown[] = []
  const clock = { now: 0 }
  const made = new FaultCounter(
    (message, fields) => lines.push([message, fields]),
    () => clock.now,
  )
  return { made, lines, clock }
}

const complaint = (peer: string, code = 'PULL_STALLED') => ({ peer, code, message: 'stopped' })

test('the first fault is logged at once, later ones as a count', () => {
  const { made, lines, clock } = complaints()
  for (let i = 0; i < 100; i++) made.add(complaint('p1'))
  assert.deepEqual(lines, [['stopped', { code: 'PULL_STALLED', peer: 'p1' }]])
  clock.now = faultPauseMs
  made.add(complaint('p1'))
  assert.deepEqual(lines[1], ['stopped', { code: 'PULL_STALLED', peer: 'p1', times: 100 }])
  assert.deepEqual(made.counts(), [{ peer: 'p1', code: 'PULL_STALLED', message: 'stopped', count: 101 }])
})

test('each pair of peer and code has its own log lines', () => {
  const { made, lines } = complaints()
  made.add(complaint('p1'))
  made.add(complaint('p2'))
  made.add(complaint('p1', 'PULL_TOO_MANY'))
  assert.equal(lines.length, 3)
})

test('memory for strangers is bounded, and every fault still counts', () => {
  const { made } = complaints()
  const strangers = maxStrangerEntries + 500
  for (let i = 0; i < strangers; i++) made.add(complaint(`p${i}`))
  const counts = made.counts()
  assert.ok(counts.length <= maxStrangerEntries + 1)
  assert.deepEqual(counts.at(-1), {
    peer: 'other peers',
    code: 'PULL_STALLED',
    message: 'stopped',
    count: 500,
  })
  assert.equal(
    counts.reduce((sum, { count }) => sum + count, 0),
    strangers,
  )
})

test("a member's faults count under its own name, however many strangers there are", () => {
  const { made, lines } = complaints()
  for (let i = 0; i < maxStrangerEntries + 500; i++) made.add(complaint(`p${i}`))
  made.add({ ...complaint('member'), isMember: true })
  assert.deepEqual(lines.at(-1), ['stopped', { code: 'PULL_STALLED', peer: 'member' }])
  assert.ok(made.counts().some(({ peer, count }) => peer === 'member' && count === 1))
})

test('the first unproven round is logged at once, later ones as a count', async () => {
  // n = 3f+1 with a silent member: it may be honest and late, and u = 1 needs two members more.
  const { reports } = await learnTogether({
    n: 4,
    f: 1,
    seed: 7,
    steps: 6,
    profile: 'practical',
    attackers: [() => {}],
  })
  const lines: unknown[] = []
  const clock = { now: 5 }
  const log = { ...silentLog, warn: (...line: unknown[]) => void lines.push(line) }
  const rounds = new UnprovenRoundLog(log, () => clock.now)
  for (const { step, gradient, model } of reports[0] ?? []) {
    if (step === 6) clock.now += unprovenPauseMs
    assert.ok(gradient && model)
    rounds.add(step, 'gradient', gradient)
    rounds.add(step, 'model', model)
  }
  const line = (step: number, more: object) => [
    `Round ${step} went on without the gradients of 1 late member. That is normal while a member joins or restarts. If it keeps happening, medoid status shows which member misses rounds, and why. The proof covers this exchange only if late members, absent members and attackers together are at most f, which this member cannot check.`,
    { code: 'DAEMON_UNPROVEN_ROUND', ...more },
  ]
  // Two rounds a step: the rest of the first five, and the first of the sixth.
  assert.deepEqual(lines, [line(1, {}), line(6, { times: 10 })])
})

test('rounds without a loss are not logged', async () => {
  const { reports } = await learnTogether({ n: 4, f: 1, seed: 7, steps: 3, profile: 'practical' })
  const log = { ...silentLog, warn: () => assert.fail('it was told') }
  const rounds = new UnprovenRoundLog(log)
  for (const { step, model } of reports.flat()) if (model !== undefined) rounds.add(step, 'model', model)
})

test("a member's spoilt steps are told apart, and a flood of faults keeps only the latest", () => {
  const faults = new FaultCounter(() => {})
  const spoil = (spoiltStep: number) =>
    faults.add({ peer: 'a', code: 'CODEC_NOT_FINITE', message: '', spoiltStep, isMember: true })
  for (const step of [2, 4, ...Array(100).fill(5)]) spoil(step)
  assert.deepEqual(
    [1, 2, 3, 4].map((step) => faults.hasSpoilt('a', step)),
    [false, true, false, true],
  )
  assert.equal(faults.hasSpoilt('b', 2), false)

  for (let step = 6; step < 100; step++) spoil(step)
  assert.deepEqual([faults.hasSpoilt('a', 2), faults.hasSpoilt('a', 99)], [false, true])
})
