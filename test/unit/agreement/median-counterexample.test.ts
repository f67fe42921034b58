/**
 * Why the guard has no factor for the coordinate-wise median. Five members with f = 1 each use the first four
 * vectors that arrive. A schedule of deliveries and one attacker that sends different vectors keep the honest
 * members apart for ever.
 */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { provenContraction } from '../../../src/agreement/contraction.ts'
import { parseAgreementRule } from '../../../src/agreement/rule.ts'
import { diameter } from '../../../src/gar/spread.ts'

const at = (value: number) => Float32Array.of(value)

/**
 * Each member receives both vectors of its own side, one of the other side, and the attacker's, which equals its
 * own side's.
 */
function served(honest: readonly Float32Array[], member: number): Float32Array[] {
  const isMine = (i: number) => i < 2 === member < 2
  const mine = honest.filter((_, i) => isMine(i))
  const theirs = honest.filter((_, i) => !isMine(i)).slice(0, 1)
  return [...mine, ...theirs, ...mine.slice(0, 1)]
}

function diameterAfter(rule: string, rounds: number): number {
  const { aggregate } = parseAgreementRule(rule)
  let honest: readonly Float32Array[] = [0, 0, 1, 1].map(at)
  for (let round = 0; round < rounds; round++) {
    const before = honest
    honest = before.map((_, member) => aggregate(served(before, member), 1))
  }
  return diameter(honest)
}

test('the median of four out of five vectors leaves the honest diameter unchanged for 100 rounds', () => {
  for (let rounds = 1; rounds <= 100; rounds++) assert.equal(diameterAfter('median', rounds), 1)
})

test('members that hold 0 receive 0, 0, 1, 0, and members that hold 1 receive 1, 1, 0, 1', () => {
  const honest = [0, 0, 1, 1].map(at)
  assert.deepEqual(served(honest, 0), [0, 0, 1, 0].map(at))
  assert.deepEqual(served(honest, 3), [1, 1, 0, 1].map(at))
})

test('the guard has no factor for the median, and refuses five members with trimmed mean', () => {
  const setting = { n: 5, f: 1, late: 1, policy: 'quorum' } as const
  assert.equal(provenContraction(parseAgreementRule('median'), setting), undefined)
  assert.equal(provenContraction(parseAgreementRule('trmean'), setting)?.needed, 6)
})

// With one more member and trimmed mean, the factor is k(1) = 2/3 a round at n = 6, f = 1.
test('six members with trimmed mean converge under the same schedule', () => {
  const { aggregate } = parseAgreementRule('trmean')
  let honest: readonly Float32Array[] = [0, 0, 0, 1, 1].map(at)
  for (let round = 0; round < 20; round++) {
    const before = honest
    honest = before.map((own, member) => {
      const others = before.filter((_, i) => i !== member).sort((a, b) => distance(a, own) - distance(b, own))
      return aggregate([own, ...others.slice(0, 3), own], 1)
    })
  }
  assert.ok(diameter(honest) <= (2 / 3) ** 20)
})

function distance([a = 0]: Float32Array, [b = 0]: Float32Array): number {
  return Math.abs(a - b)
}
