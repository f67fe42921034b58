import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type WaitSource, WaitStatus } from '../../../../src/daemon/status/wait-status.ts'
import type { Wait } from '../../../../src/messaging/waiting/round-wait.ts'
import { L, never, X } from '../../messaging/waiting/example-times.ts'
import { type Claims, patienceWith, waitForD } from './example-swarm.ts'

const statusOf = (rounds: Partial<WaitSource>, claims: Claims = {}) =>
  new WaitStatus(patienceWith(claims), {
    wait: undefined,
    limit: undefined,
    work: { longestMs: undefined },
    waitedMs: new Map(),
    ...rounds,
  })
const statusIn = (wait: Partial<Wait>) => statusOf({ wait: { ...waitForD, ...wait } })

test('without a wait, a limit or a vote, the status has none of their fields', () => {
  assert.deepEqual([statusOf({}).ofSwarm(), statusOf({}).ofMember('d', true)], [{}, {}])
})

test('the status shows why a round waits, and for how long at most if that is known', (t) => {
  t.mock.method(performance, 'now', () => X + 0.25)
  assert.deepEqual(statusIn({}).ofSwarm(), { wait: { why: 'commitments', leftMs: L } })
  assert.deepEqual(statusIn({ endsBy: 0 }).ofSwarm(), { wait: { why: 'commitments', leftMs: 0 } })
  assert.deepEqual(statusIn({ why: 'closings', endsBy: never }).ofSwarm(), { wait: { why: 'closings' } })
})

test('only a connected member whose training is awaited has time left', (t) => {
  t.mock.method(performance, 'now', () => X)
  assert.deepEqual(statusIn({}).ofMember('d', true), { patienceLeftMs: L })
  assert.deepEqual(statusIn({}).ofMember('d', false), {})
  assert.deepEqual(statusIn({}).ofMember('c', true), {})
  assert.deepEqual(statusIn({ why: 'updates' }).ofMember('d', true), {})
  assert.deepEqual(statusIn({ isStalled: true }).ofMember('d', true), {})
})

test('the status shows the limit, and the patience that the votes allow', () => {
  const limit = { ms: L, isAgreed: true }
  const voting = (voteMs: number) => statusOf({}, { a: { voteMs }, b: { voteMs }, c: { voteMs } })
  assert.deepEqual(statusOf({ limit }).ofSwarm(), { roundLimit: limit })
  assert.deepEqual(statusOf({ work: { longestMs: 7.2 } }).ofSwarm(), { longestTrainingMs: 7 })
  assert.deepEqual(voting(1).ofSwarm(), { patience: { leastMs: 1 } })
  assert.deepEqual(voting(0).ofSwarm(), { patience: { leastMs: 0, mostMs: 0 } })
})

test("the status shows each member's votes, and the total wait for it", () => {
  const status = statusOf({ waitedMs: new Map([['d', 12.3]]) }, { d: { voteMs: 0, limitVoteMs: L } })
  assert.deepEqual(status.ofMember('d', true), { waitedMs: 12, patienceVoteMs: 0, roundLimitVoteMs: L })
})
