/** The expected values are those of src/messaging/waiting/README.md, "Times". */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  agreedLimitMs,
  type LimitWishes,
  trainingLimitMs,
  type WaitSettings,
  waitTimes,
} from '../../../../src/messaging/waiting/wait-times.ts'
import { delta, L, limited, never, times, unlimited, wishing, Y } from './example-times.ts'

const megabitBytes = 1_000_000 / 8
const size = { n: 4, updateBytes: megabitBytes, modelBytes: 10 * megabitBytes }
const T = 1_000
const D = 16_000
const limitOf = (settings: WaitSettings, wishes?: Partial<LimitWishes>) =>
  trainingLimitMs(settings, times, T, wishing(wishes))

test('delta is 4 s for each ten members, and the 8 s of grace grow with it', () => {
  const all = [4, 10, 11, 20, 21].map((n) => waitTimes(unlimited, { ...size, n }))
  assert.deepEqual(
    all.map(({ messageMs }) => messageMs / 1000),
    [4, 4, 8, 8, 12],
  )
  assert.deepEqual(
    all.map(({ graceMs }) => graceMs / 1000),
    [8, 8, 16, 16, 24],
  )
})

test("X and Y are 5 delta plus the other members' vectors at the slowest link, by default 1 Mbit/s", () => {
  assert.partialDeepStrictEqual(waitTimes(unlimited, size), { updatesMs: 23_000, modelsMs: 50_000 })
  const fast = waitTimes({ ...unlimited, minMbitPerSecond: 10 }, size)
  assert.partialDeepStrictEqual(fast, { updatesMs: 20_300, modelsMs: 23_000 })
})

test('with a fixed deadline D, X and Y are D, and delta is at most D/8', () => {
  assert.partialDeepStrictEqual(waitTimes({ deadlineMs: D }, size), {
    messageMs: D / 8,
    updatesMs: D,
    modelsMs: D,
  })
  assert.equal(waitTimes({ deadlineMs: 80_000 }, size).messageMs, 4_000)
})

test('L is the agreed limit, even if the training takes longer', () => {
  assert.equal(limitOf(limited), L)
  assert.equal(limitOf({ deadlineMs: D, roundLimitMs: T / 2 }), T / 2)
})

test('without an agreed limit, L is 128 T + Y + 4 delta, or T + D', () => {
  assert.equal(limitOf(unlimited), 128 * T + Y + 4 * delta)
  assert.equal(limitOf({ deadlineMs: D }), T + D)
})

test('without waitForSlow, L is 4 T for equal sizes, and 132 T for the most unequal ones', () => {
  assert.equal(limitOf({ deadlineMs: 'auto' }), 4 * T)
  assert.equal(limitOf({ deadlineMs: 'auto' }, { sizeStretch: 128 }), 132 * T)
})

test('f + 1 votes raise the limit to the shortest of them', () => {
  assert.equal(limitOf(limited, { votes: [undefined, 3 * L, undefined, undefined] }), L)
  assert.equal(limitOf(limited, { votes: [undefined, 3 * L, undefined, 2 * L] }), 2 * L)
})

test('only the votes of all but f members lower the limit, to the longest of them', () => {
  assert.equal(limitOf(limited, { votes: [10, 20, undefined, undefined] }), L)
  assert.equal(limitOf(limited, { votes: [10, 20, undefined, 30] }), 30)
})

test('a voted patience P raises L to at least 4 T + P, or T + D + P', () => {
  for (const P of [1, 5_000]) {
    const patience = { leastMs: P, mostMs: never }
    assert.equal(limitOf({ ...unlimited, roundLimitMs: T }, { patience }), 4 * T + P)
    assert.equal(limitOf({ deadlineMs: D }, { patience }), T + D + P)
    assert.equal(limitOf(limited, { patience }), L)
  }
})

test('votes for no patience make 4 T, or T + D, the upper bound of L', () => {
  const patience = { leastMs: 0, mostMs: 0 }
  assert.equal(limitOf(limited, { patience }), 4 * T)
  assert.equal(limitOf({ ...limited, deadlineMs: D }, { patience }), T + D)
  assert.equal(limitOf({ ...limited, roundLimitMs: T }, { patience }), T)
})

test('a limit is agreed by the swarm file, or by f + 1 votes', () => {
  assert.equal(agreedLimitMs(limited), L)
  assert.equal(agreedLimitMs(unlimited, wishing({ votes: [L, undefined, undefined, undefined] })), undefined)
  assert.equal(agreedLimitMs(unlimited, wishing({ votes: [L, undefined, L, undefined] })), L)
})
