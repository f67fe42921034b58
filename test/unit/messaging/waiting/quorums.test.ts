/** The thresholds of src/messaging/waiting/README.md. Each letter is a member. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Quorums, trainerCount } from '../../../../src/messaging/quorums.ts'

const evaluators = new Set('z')
const quorumsWith = (n: number, f: number) =>
  new Quorums([...'abcdefghijklm'.slice(0, n), 'z'], { f, evaluators })

test('the thresholds are f + 1 and n - f, where n counts the members that train', () => {
  const { oneHonest, allButF } = quorumsWith(7, 2)
  assert.deepEqual([oneHonest, allButF], [3, 5])
  assert.equal(trainerCount({ n: 8, f: 2, evaluators }), 7)
  assert.equal(trainerCount({ n: 8, f: 2 }), 8)
})

test('witnesses are the smallest groups of which any two share an honest member', () => {
  for (let f = 1; f <= 4; f++)
    for (let n = 3 * f + 1; n <= 13; n++) {
      const { witnesses } = quorumsWith(n, f)
      const overlapOf = (size: number) => 2 * size - n
      assert.ok(overlapOf(witnesses) > f, `too few for n = ${n}, f = ${f}`)
      assert.ok(overlapOf(witnesses - 1) <= f, `too many for n = ${n}, f = ${f}`)
    }
})

test('with n <= 3f, the honest members suffice as witnesses', () => {
  assert.equal(quorumsWith(3, 1).witnesses, 2)
})

test('the (f+1)-th largest value of a trainer is vouched for', () => {
  const values: Record<string, number> = { a: 9, b: 100, c: 8, d: 20, z: 500 }
  const valueAt = (peer: string) => values[peer] ?? assert.fail()
  assert.equal(quorumsWith(4, 1).vouched(valueAt), 20)
  assert.equal(quorumsWith(1, 1).vouched(valueAt), 0)
})

test('an exchange needs n - f vectors, or more if its rule does, but at most n', () => {
  assert.deepEqual(
    [3, 6, 9].map((minimum) => quorumsWith(7, 2).forRule(minimum)),
    [5, 6, 7],
  )
})

test('a round that pauses needs n - f trainers, and one that does not only the minimum of its rule', () => {
  const quorums = quorumsWith(7, 2)
  const policy = 'synchronous'
  assert.deepEqual(quorums.forRound({ policy, pauses: true }, 3), { quorum: 5, quorumAmong: [...'abcdefg'] })
  assert.deepEqual(quorums.forRound({ policy }, 3), { quorum: 3 })
  assert.deepEqual(quorums.forRound({ policy }, 9), { quorum: 8 })
})

test('a round without deadlines needs all but f members', () => {
  assert.deepEqual(quorumsWith(7, 2).forRound({ policy: 'quorum' }, 3), { quorum: 6 })
})
