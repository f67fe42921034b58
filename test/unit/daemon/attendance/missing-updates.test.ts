import assert from 'node:assert/strict'
import { test } from 'node:test'
import { MissingUpdates } from '../../../../src/daemon/attendance/missing-updates.ts'
import type { Mark } from '../../../../src/daemon/status/member-history.ts'

const marks = new Map<string, Mark>(
  (['counted', 'ignored', 'heard', 'away', 'silent', 'invalid', 'late'] as const).map((mark) => [mark, mark]),
)

test('a late update is missing only if the round waits for all members', () => {
  assert.equal(new MissingUpdates(true).addRound(1, marks), 4)
  assert.equal(new MissingUpdates(false).addRound(1, marks), 3)
})

test('a member counts once in a round, and rounds do not add up', () => {
  const missing = new MissingUpdates(false)
  missing.addRound(1, marks)
  assert.deepEqual([missing.add(1, 'away'), missing.add(1, 'late'), missing.add(2, 'late')], [3, 4, 1])
})
