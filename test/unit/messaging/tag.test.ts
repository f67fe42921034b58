import assert from 'node:assert/strict'
import { test } from 'node:test'
import fc from 'fast-check'
import type { Tag } from '../../../src/messaging/mesh.ts'
import { formatTag, matchesTag, maxTagLength, parseTag } from '../../../src/messaging/tag.ts'

const word = fc.stringMatching(/^[a-z][a-z-]{0,15}$/)
const tags: fc.Arbitrary<Tag> = fc.record(
  {
    step: fc.nat(999_999_999),
    phase: word,
    kind: word,
    round: fc.nat(9999),
    origin: fc.stringMatching(/^[A-Za-z0-9]{1,64}$/),
    part: fc.nat(999_999_999),
  },
  { requiredKeys: ['step', 'phase', 'kind', 'round'], noNullPrototype: true },
)

test('a tag can be formatted and parsed, and its text is not longer than the limit', () => {
  fc.assert(
    fc.property(tags, (tag) => {
      const text = formatTag(tag)
      assert.ok(text.length <= maxTagLength)
      assert.deepEqual(parseTag(text), tag)
    }),
  )
})

test('any text parses to undefined, or to a tag whose text it is', () => {
  fc.assert(
    fc.property(fc.oneof(fc.string(), fc.stringMatching(/^[0-9a-z/=.-]{0,40}$/)), (text) => {
      const tag = parseTag(text)
      if (tag !== undefined) assert.equal(formatTag(tag), text)
    }),
  )
})

for (const text of [
  '',
  '1/gradient/value',
  '01/gradient/value/0',
  '-1/gradient/value/0',
  '1/Gradient/value/0',
  '1/a/b/0/p=1/o=x',
])
  test(`"${text}" is not a tag`, () => assert.equal(parseTag(text), undefined))

test('a text over the length limit is rejected', () => {
  assert.equal(parseTag(`1/gradient/value/0${' '.repeat(maxTagLength)}`), undefined)
})

test('a pattern matches the tags that have the same values in its fields', () => {
  const tag: Tag = { step: 3, phase: 'gradient', kind: 'value', round: 1, origin: 'alice', part: 2 }
  assert.ok(matchesTag({}, tag))
  assert.ok(matchesTag({ step: 3, round: 1 }, tag))
  assert.ok(matchesTag(tag, tag))
  for (const other of [
    { step: 4 },
    { phase: 'model' },
    { kind: 'echo' },
    { round: 0 },
    { origin: 'bob' },
    { part: 0 },
  ])
    assert.ok(!matchesTag({ ...tag, ...other }, tag), JSON.stringify(other))
})
