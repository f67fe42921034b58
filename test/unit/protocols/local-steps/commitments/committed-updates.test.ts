import assert from 'node:assert/strict'
import { test } from 'node:test'
import { CommittedUpdates } from '../../../../../src/protocols/local-steps/commitments/committed-updates.ts'

const holding = [{ peer: 'a', value: { before: 'old', after: 'new', size: 10, payload: new Uint8Array() } }]

test('a commitment fixes the digest and the size of one member in one round', () => {
  const committed = new CommittedUpdates()
  const position = { step: 3, digest: 'new', size: 10 }
  committed.admit(3, holding)
  assert.ok(committed.isFixed('a', 3, position))
  assert.ok(!committed.isFixed('b', 3, position))
  assert.ok(!committed.isFixed('a', 4, { ...position, step: 4 }))
  for (const change of [{ step: 4 }, { digest: 'other' }, { size: 11 }])
    assert.ok(!committed.isFixed('a', 3, { ...position, ...change }))
})

test('a round takes late updates only if its wait allows them, and it has too few others', () => {
  const committed = new CommittedUpdates()
  committed.admit(1, holding)
  committed.noteShortage(1)
  committed.admitLate(1)
  assert.ok(!committed.admitsOthers(1))
  committed.noteShortage(1)
  assert.ok(committed.admitsOthers(1))

  committed.admit(2, holding)
  committed.noteShortage(1)
  committed.noteShortage(2)
  assert.ok(!committed.admitsOthers(2))
})

test('a member that catches up aggregates a missed round from all positions', () => {
  assert.ok(new CommittedUpdates().admitsOthers(1))
})
