/** What a daemon tells its rounds about the members, by src/messaging/waiting/README.md. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  DaemonWaiting,
  type DaemonWaitingOptions,
  type WaitingTerm,
} from '../../../../src/daemon/waiting/daemon-waiting.ts'
import { Quorums } from '../../../../src/messaging/quorums.ts'
import { systemClock } from '../../../../src/peer/base/system.ts'
import { delta, L, limited, times, unlimited, X, Y } from '../../messaging/waiting/example-times.ts'
import { type Claims, members, patienceWith, recordedWarnings, usualSize, waitForD } from './example-swarm.ts'

const readyTimeoutMs = 45_000

interface Situation extends Partial<Pick<DaemonWaitingOptions, 'settings' | 'isRestarting'>> {
  readonly claims?: Claims
  readonly tracker?: Partial<DaemonWaitingOptions['tracker']>
  readonly rules?: WaitingTerm['rules']
}

function daemonIn({ claims = {}, tracker, rules, ...options }: Situation = {}) {
  const patience = patienceWith(claims)
  const { warnings, logged } = recordedWarnings(patience)
  const daemon = new DaemonWaiting({
    self: 'a',
    settings: unlimited,
    roster: () => ({ members, f: 1 }),
    isRestarting: () => false,
    patience,
    paceFile: { earlier: undefined, keep() {} },
    onOutsideWorkDone() {},
    tracker: { isConnected: () => true, isStalled: false, isTakingPart: true, ...tracker },
    warnings,
    ...options,
  })
  const rounds = daemon.begin({ quorums: new Quorums(members, { f: 1 }), times, readyTimeoutMs, rules })
  return { daemon, rounds, logged }
}

test('a member is working unless it says otherwise', () => {
  const { rounds } = daemonIn({ claims: { d: { isWorking: false } } })
  assert.deepEqual(
    ['c', 'd', 'unheard'].map((peer) => rounds.statementOf?.(peer, 1)),
    ['working', 'idle', 'working'],
  )
})

test('a restarted member skips the rounds before the first in which it may sign', () => {
  const { rounds } = daemonIn({ rules: { firstStepOf: () => 5, isFloorLost: false } })
  assert.deepEqual([rounds.statementOf?.('d', 4), rounds.statementOf?.('d', 5)], ['skips', 'working'])
})

test('the first round gets readyTimeoutMs more with a limit, or under waitForSlow without a fixed deadline', () => {
  const all = [
    unlimited,
    { deadlineMs: 'auto' },
    { ...unlimited, deadlineMs: 1_000 },
    { deadlineMs: 1_000, roundLimitMs: L },
  ] as const
  assert.deepEqual(
    all.map((settings) => daemonIn({ settings }).rounds.startSpreadMs),
    [readyTimeoutMs, 0, 0, readyTimeoutMs],
  )
})

test('the limit is known once it is agreed, or f + 1 members have stated a training time', () => {
  const stated = { trainingMs: 1 }
  assert.deepEqual(daemonIn({ settings: limited }).daemon.limit, { ms: L, isAgreed: true })
  assert.equal(daemonIn({ claims: { d: stated } }).daemon.limit, undefined)
  assert.deepEqual(daemonIn({ claims: { c: stated, d: stated } }).daemon.limit, {
    ms: 128 + Y + 4 * delta,
    isAgreed: false,
  })
})

test('of the votes on the limit, the (f+1)-th longest holds', () => {
  const claims = { a: { limitVoteMs: 2 * L }, d: { limitVoteMs: 3 * L } }
  assert.equal(daemonIn({ settings: limited, claims }).daemon.limit?.ms, 2 * L)
})

test('votes that are too few to lower the default limit do not make it an agreed one', () => {
  const voter = { limitVoteMs: 1, trainingMs: 1 }
  assert.equal(daemonIn({ claims: { c: voter, d: voter } }).daemon.limit?.isAgreed, false)
})

test('without waitForSlow, the limit is 4 r T, and at most 132 T', () => {
  const trainingMs = 1_000
  const limitFor = (r: number) => {
    const claims = { c: { trainingMs }, d: { trainingMs, size: r * usualSize } }
    return daemonIn({ settings: { deadlineMs: 'auto' }, claims }).daemon.limit?.ms
  }
  assert.deepEqual([1, 3, 1000].map(limitFor), [4_000, 12_000, 132_000])
})

test("a daemon says that it works until its training is overdue by the others' statements", (t) => {
  let now = 0
  t.mock.method(systemClock, 'now', () => now)
  const isWorkingAfter = (ms: number, claims: Claims) => {
    const { daemon } = daemonIn({ settings: { deadlineMs: 500 }, claims })
    daemon.work.start(now)
    daemon.update()
    now += ms
    return daemon.isWorking
  }
  const stated = { trainingMs: 100 }
  assert.equal(isWorkingAfter(600, { c: stated, d: stated }), true)
  assert.equal(isWorkingAfter(601, { c: stated, d: stated }), false)
  assert.equal(isWorkingAfter(601, { a: stated, d: stated }), true)
})

test('a daemon that returns is working, unless it is stalled or does not know what it may sign', () => {
  const isWorking = (isTakingPart: boolean, isStalled: boolean, isFloorLost: boolean) =>
    daemonIn({ tracker: { isTakingPart, isStalled }, rules: { firstStepOf: () => 1, isFloorLost } }).daemon
      .isWorking
  assert.equal(isWorking(false, false, false), true)
  assert.equal(isWorking(false, true, false), false)
  assert.equal(isWorking(false, false, true), false)
  assert.equal(isWorking(true, true, false), true)
})

test('the rounds hear of each update until they end', () => {
  const { daemon, rounds } = daemonIn()
  const end = new AbortController()
  let changes = 0
  rounds.watch?.(() => changes++, end.signal)
  daemon.update()
  end.abort()
  daemon.update()
  assert.equal(changes, 1)
})

test('a wait is charged to the other members that it names, and warns only of connected ones', (t) => {
  let now = X
  t.mock.method(systemClock, 'now', () => now)
  const { daemon, rounds, logged } = daemonIn({ tracker: { isConnected: (peer) => peer !== 'c' } })
  rounds.onWait?.({ ...waitForD, peers: members })
  now += 100
  rounds.onWait?.({ ...waitForD, peers: ['c', 'd'] })
  assert.deepEqual(daemon.wait?.peers, ['c', 'd'])
  now = X + L
  rounds.onWait?.(undefined)
  assert.deepEqual(Object.fromEntries(daemon.waitedMs), { b: 100, c: L, d: L })
  assert.deepEqual(logged, ['PEER_SLOW_MEMBER'])
})

test('a roster without commitments has no limit, and charges no wait', () => {
  const { daemon, rounds } = daemonIn({ settings: limited })
  assert.equal(daemon.isInUse, true)
  rounds.onWait?.(waitForD)
  daemon.end()
  daemon.update()
  rounds.onWait?.(undefined)
  assert.deepEqual([daemon.isInUse, daemon.limit, daemon.waitedMs.size], [false, undefined, 0])
})

test('a connected member that says so counts as held in the agreement, until the timetable ends', (t) => {
  let now = 10
  t.mock.method(systemClock, 'now', () => now)
  const claims = { c: { isAgreeing: true }, d: { isAgreeing: true } }
  const { daemon, rounds } = daemonIn({ claims, tracker: { isConnected: (peer) => peer !== 'c' } })
  const heldSince = (since: number) => members.filter((peer) => daemon.wasAgreeing(peer, since))
  rounds.onWait?.(waitForD)
  assert.equal(daemon.isAgreeing, false)
  rounds.onWait?.({ ...waitForD, why: 'models', dueAt: Y })
  rounds.onWait?.(undefined)
  daemon.update()
  assert.deepEqual([daemon.isAgreeing, heldSince(9), heldSince(10)], [true, ['d'], []])
  now = 2 * Y
  daemon.update()
  assert.deepEqual([heldSince(Y - 1), heldSince(Y)], [['d'], []])
})

test('a wait for closings is charged to nobody', () => {
  const { daemon, rounds } = daemonIn()
  rounds.onWait?.({ ...waitForD, why: 'closings' })
  rounds.onWait?.(undefined)
  assert.equal(daemon.waitedMs.size, 0)
})

test('a member warns once of each own training that the others give up', (t) => {
  t.mock.method(systemClock, 'now', () => L + times.graceMs)
  const { daemon, logged } = daemonIn({ settings: limited })
  const counts = [-1, -2, 0, -1].map((startedAt) => {
    daemon.work.start(startedAt)
    daemon.update()
    return logged.length
  })
  assert.deepEqual([counts, logged[0]], [[1, 1, 1, 2], 'DAEMON_OVERDUE'])
})

test('a member that claims to evaluate delays the end by at most the limit', (t) => {
  t.mock.method(systemClock, 'now', () => 2 * (Y + L))
  const claims = { c: { isMeasuring: true, isWorking: false }, d: { isMeasuring: true } }
  const { daemon, rounds } = daemonIn({ settings: limited, claims })
  rounds.onWait?.({ ...waitForD, why: 'models', dueAt: Y })
  daemon.update()
  const awaitedAt = (since: number) => members.filter((peer) => daemon.wasOutsideRounds(peer, since))
  assert.deepEqual([awaitedAt(Y + L - 1), awaitedAt(Y + L)], [['d'], []])
})

test("neither a stall nor the script's restart counts as training time", (t) => {
  let now = 0
  t.mock.method(systemClock, 'now', () => now)
  const elapsed = [{}, { tracker: { isStalled: true } }, { isRestarting: () => true }].map((situation) => {
    const { daemon } = daemonIn(situation)
    daemon.work.start(now)
    now += 500
    daemon.update()
    return daemon.work.elapsedMs(now)
  })
  assert.deepEqual(elapsed, [500, 0, 0])
})

test('the status gives the whole limit to a member that still loads, because each of its notes extends the wait', () => {
  const shownEnd = (situation: Situation) => {
    const { daemon, rounds } = daemonIn(situation)
    rounds.onWait?.({ ...waitForD, endsBy: X + times.graceMs })
    return daemon.wait?.endsBy
  }
  const claims = { d: { isMeasuring: true } }
  assert.equal(shownEnd({ claims }), X + L)
  assert.equal(shownEnd({ claims, tracker: { isConnected: (peer) => peer !== 'd' } }), X + times.graceMs)
  assert.equal(shownEnd({ claims: { c: { isMeasuring: true } } }), X + times.graceMs)
})
