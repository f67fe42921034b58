/** The thresholds are those of docs/guides/outages.md, "What an attacker can cost", and of docs/reference/ERRORS.md. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { WorkClaim } from '../../../../src/messaging/deadlines/patience.ts'
import type { Wait } from '../../../../src/messaging/waiting/round-wait.ts'
import { L, X } from '../../messaging/waiting/example-times.ts'
import { patienceWith, recordedWarnings, usualSize, waitForD } from './example-swarm.ts'

const T = 20_000
const slow = 'PEER_SLOW_MEMBER'

interface Delay {
  readonly claim?: Partial<WorkClaim>
  readonly wait?: Partial<Wait>
  readonly othersMs?: number
}

/** Reviews twice a wait that d has delayed by `ms`, so that a repeated warning shows. */
function after(ms: number, { claim = {}, wait, othersMs = T }: Delay = {}) {
  const recorded = recordedWarnings(patienceWith({ d: claim }))
  for (let i = 0; i < 2; i++) recorded.warnings.review('d', { ...waitForD, ...wait }, othersMs, X + ms)
  return recorded
}

function assertLoggedFrom(ms: number, code: string, delay?: Delay): void {
  assert.deepEqual([after(ms - 1, delay).logged, after(ms, delay).logged], [[], [code]])
}

test('a member is named once if it takes over four times as long as its size explains', () => {
  assertLoggedFrom(4 * T + 1, slow)
  assertLoggedFrom(12 * T + 1, slow, { claim: { size: 3 * usualSize } })
})

test('the training time that a member states counts like a delay', () => {
  assert.deepEqual(after(0, { claim: { trainingMs: 5 * T } }).logged, [slow])
})

test('a delay below ten seconds is no reason for a warning', () => {
  assertLoggedFrom(10_000, slow, { othersMs: 1 })
})

test('a member that takes three quarters of the limit is named, however large it is or short the limit', () => {
  assertLoggedFrom(0.75 * L, slow, { claim: { size: 9 * usualSize } })
  assertLoggedFrom(3_000, slow, { wait: { dueAt: X + 4_000 } })
})

test('a member whose update or model takes three quarters of the time for a transfer is named once', () => {
  for (const why of ['updates', 'models'] as const)
    assertLoggedFrom(0.75 * X, 'PEER_SLOW_TRANSFER', { wait: { why, dueAt: 2 * X }, othersMs: 1 })
})

test('without a quorum, nobody is named', () => {
  assert.deepEqual(after(L, { wait: { hasQuorum: false } }).logged, [])
})

test('an honest site of ten times the size gets one line of information, and no warning', () => {
  assert.deepEqual(after(10 * T, { claim: { size: 10 * usualSize - 1 } }).logged, [])
  assert.deepEqual(after(10 * T, { claim: { size: 10 * usualSize } }).logged, ['info'])
})

test('the status keeps one warning of a member that claims a huge size or none, and uses up the limit', () => {
  for (const size of [10 * usualSize, null]) {
    assert.deepEqual(after(0.98 * L - 1, { claim: { size } }).kept, [])
    assert.deepEqual(after(0.98 * L, { claim: { size } }).kept, ['PEER_LONG_WAIT'])
  }
  assert.deepEqual(after(L).kept, [])
})

test('the log invents no size for a member that has not reported one', () => {
  assert.doesNotMatch(after(L, { claim: { size: null } }).messages.join(), /claims/)
})

test('each member gets a warning of its own', () => {
  const { warnings, logged } = after(L)
  warnings.review('c', waitForD, T, X + L)
  assert.deepEqual(logged, [slow, slow])
})

test('nobody is named for a position that this member lacks', () => {
  assert.deepEqual(after(L, { wait: { why: 'positions', lateSince: Number.POSITIVE_INFINITY } }).logged, [])
})
