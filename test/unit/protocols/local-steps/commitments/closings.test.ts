/** A commitment holds if more than (n + f)/2 closings list it: src/protocols/local-steps/README.md. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Quorums } from '../../../../../src/messaging/quorums.ts'
import { Closings } from '../../../../../src/protocols/local-steps/commitments/closings.ts'

/** Counts one closing for each letter, which is the commitment of a that it lists. With `-`, it lists none. */
function closingsOfSeven(lists = ''): Closings {
  const closings = new Closings(new Quorums([...'abcdefgz'], { f: 2, evaluators: new Set('z') }))
  for (const commitment of lists) closings.count(new Map(commitment === '-' ? [] : [['a', commitment]]))
  return closings
}

test('of seven members with f = 2, a commitment needs five witnesses: a simple majority is too few', () => {
  assert.equal(closingsOfSeven('yyyxxxx').commitmentOf('a'), undefined)
  assert.equal(closingsOfSeven('yyxxxxx').commitmentOf('a'), 'x')
})

test('a member is too late once the missing closings cannot make any of its commitments hold', () => {
  for (const lists of ['', '--', 'xxyy', 'xxxx--', 'xxxxxyy'])
    assert.ok(!closingsOfSeven(lists).isTooLate('a'), lists)
  for (const lists of ['---', 'xxyy-', 'xxxx---']) assert.ok(closingsOfSeven(lists).isTooLate('a'), lists)
})

test('only the first closing of a trainer counts, and only with the right length', () => {
  const closings = closingsOfSeven()
  const add = (from: string, length = 33) => closings.add({ from, payload: new Uint8Array(length) })
  assert.deepEqual([add('a'), add('a'), add('z'), add('b', 32)], [true, false, false, false])
  assert.deepEqual(closings.open, [...'bcdefg'])
})
