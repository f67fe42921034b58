/** The expected values are those of src/messaging/waiting/README.md, "Who is awaited". f is 1. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type OwnTraining, overdueAfterMs } from '../../../../src/daemon/waiting/overdue.ts'
import {
  delta,
  L,
  limited,
  never,
  times,
  unlimited,
  wishing,
  Y,
} from '../../messaging/waiting/example-times.ts'

const minute = 60_000
const trained = (longestMs: number | undefined, isOvertaken = false) => ({ longestMs, isOvertaken })

/** By default, this is the first training in a swarm without a limit. */
const overdueAfter = (training: Partial<OwnTraining>) =>
  overdueAfterMs({
    settings: unlimited,
    times,
    wishes: wishing(),
    work: trained(undefined),
    statedMs: [],
    ...training,
  })

test('with an agreed limit, a training is overdue after L, however short the earlier ones were', () => {
  assert.equal(overdueAfter({ settings: limited }), L)
  assert.equal(overdueAfter({ settings: limited, work: trained(10), statedMs: [10, 10] }), L)
})

test('with a fixed deadline D, a training is overdue after T + D', () => {
  const settings = { deadlineMs: 10 * minute }
  for (const T of [0, minute])
    assert.equal(overdueAfter({ settings, work: trained(T), statedMs: [T, T] }), T + 10 * minute)
})

test('without either, a training is overdue after four times the longest one of any member', () => {
  assert.equal(overdueAfter({ work: trained(3 * minute), statedMs: [minute, minute] }), 12 * minute)
  assert.equal(overdueAfter({ work: trained(minute), statedMs: [minute, 2 * minute] }), 8 * minute)
})

test('that guess is at least two minutes, and voted patience adds to it', () => {
  const wishes = wishing({ patience: { leastMs: 5 * minute, mostMs: never } })
  assert.equal(overdueAfter({ work: trained(10_000) }), 2 * minute)
  assert.equal(overdueAfter({ work: trained(10_000), wishes }), 7 * minute)
})

test('a first training is overdue only after L', () => {
  assert.equal(overdueAfter({ statedMs: [minute, minute] }), 128 * minute + Y + 4 * delta)
})

test('the statements of f members cannot make a training overdue', () => {
  assert.equal(overdueAfter({ statedMs: [1] }), never)
})

test('without statements, only a first training is overdue as soon as the others go on', () => {
  assert.equal(overdueAfter({ work: trained(undefined, true) }), 0)
  assert.equal(overdueAfter({ work: trained(minute, true) }), 4 * minute)
})

test("if at most f members state a time, the member's own counts as T too", () => {
  const training = { settings: { deadlineMs: minute }, work: trained(5 * minute) }
  assert.equal(overdueAfter({ ...training, statedMs: [minute, 2 * minute] }), 3 * minute)
  assert.equal(overdueAfter({ ...training, statedMs: [minute] }), 6 * minute)
  assert.equal(overdueAfter({ ...training, statedMs: [7 * minute] }), 8 * minute)
})

test('votes for no patience leave 4 T, also if nobody states a time', () => {
  const wishes = wishing({ patience: { leastMs: 0, mostMs: 0 } })
  assert.equal(overdueAfter({ settings: limited, wishes }), L)
  assert.equal(overdueAfter({ settings: limited, wishes, work: trained(minute) }), 4 * minute)
})

test('votes that are too few to lower the limit change nothing', () => {
  const wishes = wishing({ votes: [1, 1, undefined, undefined] })
  assert.equal(overdueAfter({ wishes }), never)
  assert.equal(overdueAfter({ wishes, work: trained(minute), statedMs: [minute, minute] }), 4 * minute)
})
