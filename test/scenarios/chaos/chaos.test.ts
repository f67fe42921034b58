/** The parts of `npm run chaos` that need no namespaces. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { faultKinds, planFaults } from './faults.ts'
import { Invariants } from './invariants.ts'

test('a seed determines the faults; ten minutes have every kind and a power cut, and all faults end', () => {
  const faults = planFaults('mixed', 7, 120, 8)
  assert.deepEqual(faults, planFaults('mixed', 7, 120, 8))
  assert.notDeepEqual(faults, planFaults('mixed', 8, 120, 8))
  assert.deepEqual(new Set(faults.map(({ kind }) => kind)), new Set(Object.keys(faultKinds)))
  assert.ok(faults.some(({ kind, victims }) => kind === 'kill' && victims.length === 8))
  assert.ok(faults.every(({ from, until }) => from < until && until <= 120))
})

test('each invariant notices its violation, and nothing else', () => {
  const violations = (isBad: boolean) => {
    const invariants = new Invariants(0)
    invariants.signed('a', 'tag', 'one')
    invariants.signed('b', 'tag', 'two')
    invariants.signed('a', 'tag', isBad ? 'two' : 'one')
    invariants.blamed('a', [{ peer: isBad ? 'b' : 'liar', code: 'X', message: '', count: 1 }], 'liar')
    invariants.heard('a', new Map([['b', isBad ? 100 : 101]]), 100)
    invariants.finished('a', isBad ? Number.NaN : 0.94, 0.95)
    invariants.finished('b', isBad ? 0.9 : 0.96, 0.95)
    invariants.heldModels.starts('a', { round: 11, counts: [10] })
    invariants.trains('a', { round: 11, counts: [isBad ? 8 : 9] })
    return invariants.violations.size
  }
  assert.deepEqual([violations(false), violations(true)], [0, 6])
})
