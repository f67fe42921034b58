/** The expected values are those of src/messaging/waiting/README.md, "Times" and "Who is awaited". */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Quorums } from '../../../../src/messaging/quorums.ts'
import type { RoundWaiting } from '../../../../src/messaging/waiting/interfaces.ts'
import { RoundPace } from '../../../../src/messaging/waiting/round-pace.ts'
import { grace, L, limited, times, unlimited, wishing, X } from './example-times.ts'

function paceOf(waiting: Partial<RoundWaiting>, ownMs?: number): RoundPace {
  const pace = new RoundPace({ settings: limited, ...waiting }, times, new Quorums([...'abcd'], { f: 1 }))
  pace.work.start(0)
  if (ownMs !== undefined) pace.work.finish(ownMs)
  return pace
}

function silenceAfter(roundsMs: readonly number[], ownMs?: number): number {
  const pace = paceOf({}, ownMs)
  for (const ms of roundsMs) pace.addRound(ms)
  return pace.silenceMs
}

test('T is the own training time, or the (f+1)-th longest stated one if that is longer', () => {
  const trainingMsOf = (peer: string) => ({ b: 100, c: 9_000, d: 300 })[peer] ?? 0
  assert.equal(paceOf({ trainingMsOf }, 200).trainingMs, 300)
  assert.equal(paceOf({ trainingMsOf }, 400).trainingMs, 400)
  assert.equal(paceOf({}).trainingMs, 0)
})

test('L follows T and the votes', () => {
  assert.equal(paceOf({ settings: { deadlineMs: 500 } }, 200).limitMs, 700)
  assert.equal(paceOf({ wishes: () => wishing({ votes: [50, 50, 50, 50] }) }).limitMs, 50)
})

test("a disconnected member is awaited for two rounds' time: at least 8 s, and at most X + L", () => {
  assert.equal(silenceAfter([10_000]), 20_000)
  assert.equal(silenceAfter([100]), grace)
  assert.equal(silenceAfter([L]), X + L)
})

test("a round's time is the shorter of the last two rounds, and at least T", () => {
  assert.equal(silenceAfter([5_000, 10_000, 30_000]), 20_000)
  assert.equal(silenceAfter([5_000, 30_000, 10_000]), 20_000)
  assert.equal(silenceAfter([10_000], 15_000), 30_000)
})

test("in the first round, a round's time is the agreed limit, if there is one", () => {
  assert.equal(paceOf({ settings: { ...unlimited, roundLimitMs: 10_000 } }).silenceMs, 20_000)
  assert.equal(paceOf({ settings: unlimited }).silenceMs, grace)
})
