import assert from 'node:assert/strict'
import { test } from 'node:test'
import { decodeSummary } from '../../../src/data/decode-facts.ts'
import {
  combineSummaries,
  type DataSummary,
  emptySummary,
  encodeSummary,
  maxSummaryBytes,
} from '../../../src/data/shared-facts.ts'

const honest = (mean: number, jobs: string[]): DataSummary => ({
  numbers: new Map([['age', { mean, deviation: 10 + mean / 10 }]]),
  terms: new Map([['job', jobs]]),
  words: new Map([
    ['the', 0.05],
    ['and', mean / 1000],
  ]),
})

const members = [
  honest(38, ['clerk', 'baker']),
  honest(40, ['clerk', 'smith']),
  honest(45, ['baker', 'clerk']),
]

/** An attacker that wants other means, other categories, another type of column and other words. */
const lie: DataSummary = {
  numbers: new Map([
    ['age', { mean: 1e30, deviation: 0 }],
    ['job', { mean: 0, deviation: 0 }],
    ['rubbish', { mean: 0, deviation: 0 }],
  ]),
  terms: new Map([
    ['job', ['clerk', ...new Array(100).fill('liar')]],
    ['age', ['old', 'young']],
  ]),
  words: new Map([
    ['liar', 1],
    ['the', 1],
  ]),
}

test('one attacker among four moves no fact out of the range of the honest members', () => {
  for (const place of [0, 2, 3]) {
    const facts = combineSummaries(members.toSpliced(place, 0, lie), 1)
    const { mean = 0, deviation = 0 } = facts.numbers.get('age') ?? {}
    assert.ok(mean >= 38 && mean <= 45, `${mean}`)
    assert.ok(deviation >= 13 && deviation <= 15, `${deviation}`)
    assert.deepEqual([...facts.numbers.keys()], ['age'])
    assert.deepEqual([...facts.terms], [['job', ['baker', 'clerk']]])
    assert.deepEqual(
      [...facts.words],
      [
        ['and', 0.04],
        ['the', 0.05],
      ],
    )
  }
})

test('alone a member has the facts of its own data, its terms in order', () => {
  const facts = combineSummaries([honest(40, ['10', '9', '2'])], 0)
  assert.deepEqual(facts.terms.get('job'), ['2', '9', '10'])
  assert.deepEqual(facts.numbers.get('age'), { mean: 40, deviation: 14 })
})

test('a summary arrives as it was sent', () => {
  for (const summary of [...members, lie, emptySummary])
    assert.deepEqual(decodeSummary(encodeSummary(summary)), summary)
})

test('a summary that is too long loses words and long lists, but not its numbers', () => {
  const many = Array.from({ length: 60_000 }, (_, i) => `category ${i}`)
  const long: DataSummary = {
    numbers: new Map([['age', { mean: 1, deviation: 2 }]]),
    terms: new Map([
      ['id', many],
      ['job', ['clerk']],
    ]),
    words: new Map(many.map((word) => [word, 0.1])),
  }
  const payload = encodeSummary(long)
  assert.ok(payload.length <= maxSummaryBytes)
  const { numbers, terms } = decodeSummary(payload) ?? emptySummary
  assert.deepEqual(numbers, long.numbers)
  assert.deepEqual([...terms], [['job', ['clerk']]])
})

test('what is no summary is refused', () => {
  const payloads = [
    '',
    '[]',
    '{"numbers":[],"terms":[]}',
    '{"numbers":[["a",1e999,1]],"terms":[],"words":[]}',
    '{"numbers":[["a",1,-1]],"terms":[],"words":[]}',
    `{"numbers":[["${'a'.repeat(257)}",1,1]],"terms":[],"words":[]}`,
    '{"numbers":[],"terms":[["a",[1]]],"words":[]}',
    '['.repeat(100_000),
  ]
  for (const text of payloads) assert.equal(decodeSummary(Buffer.from(text)), undefined, text.slice(0, 80))
  assert.equal(decodeSummary(new Uint8Array(maxSummaryBytes + 1)), undefined)
})

test('a mean beyond the range of float32 is one more outlier', () => {
  const forged = decodeSummary(
    encodeSummary({ ...emptySummary, numbers: new Map([['age', { mean: -1e39, deviation: 1e300 }]]) }),
  )
  assert.ok(forged)
  const facts = combineSummaries([honest(30, []), honest(40, []), forged], 1)
  assert.deepEqual(facts.numbers.get('age'), { mean: 30, deviation: 14 })
})
