import assert from 'node:assert/strict'
import { test } from 'node:test'
import { needsBalancedLoss } from '../../../../src/lab/rehearsal/label-skew.ts'
import type { FinalStatus } from '../../../../src/lab/rehearsal/report.ts'

const isSuggested = (...sites: (number[] | undefined)[]) =>
  needsBalancedLoss(sites.map((labelCounts) => ({ labelCounts })))

test('the loss is suggested if the class frequencies differ, also for a rare or missing class', () => {
  assert.ok(isSuggested([80, 20], [30, 70], undefined))
  assert.ok(isSuggested([980, 20], [800, 200]))
  assert.ok(isSuggested([50], [20, 0, 30], [0, 0]))
})

test('a common imbalance, a small difference, chance and a single site are no skew', () => {
  assert.ok(!isSuggested([950, 50], [95, 5]))
  assert.ok(!isSuggested([52_000, 48_000], [48_000, 52_000]))
  assert.ok(!isSuggested([7, 3], [3, 7], [5, 5]))
  assert.ok(!isSuggested([90, 10], undefined))
})

test('a private swarm gets no suggestion', () => {
  const privacy = { epsilon: 3 } as NonNullable<FinalStatus['privacy']>
  assert.ok(
    !needsBalancedLoss([
      { labelCounts: [90, 0], privacy },
      { labelCounts: [0, 90], privacy },
    ]),
  )
})

test("the loss is suggested from a Cramér's V of 0.2 on", () => {
  // For two sites with mirrored shares p and 1 - p, V is 2p - 1.
  assert.ok(isSuggested([60_500, 39_500], [39_500, 60_500]))
  assert.ok(!isSuggested([59_500, 40_500], [40_500, 59_500]))
})
