import assert from 'node:assert/strict'
import { test } from 'node:test'
import fc from 'fast-check'
import { type DataSettings, dataSettings } from '../../../../src/data/data-settings.ts'
import { learnMerges, splitIntoWords, tokenizerOf } from '../../../../src/data/kinds/tokenizer.ts'
import { emptySummary } from '../../../../src/data/shared-facts.ts'

const tokenizer = (settings: Partial<DataSettings>, words: readonly [string, number][]) =>
  tokenizerOf(dataSettings.parse({ kind: 'text', ...settings }), { ...emptySummary, words: new Map(words) })

test('merges are those of the paper, most frequent pair first', () => {
  // Sennrich, Haddow, Birch (2016), figure 1: low 5, lower 2, newest 6, widest 3; "es", "est", then "lo", "low".
  const words = new Map([
    ['low', 0.005],
    ['lower', 0.002],
    ['newest', 0.006],
    ['widest', 0.003],
  ])
  const texts = [...Array(256).keys()].map((byte) => String.fromCharCode(byte))
  for (const [a, b] of learnMerges(words, 4)) texts.push(`${texts[a]}${texts[b]}`)
  assert.deepEqual(texts.slice(256), ['es', 'est', 'lo', 'low'])
})

test('every text is encoded and decoded without loss by bytes and by parts of words', () => {
  const words = tokenizer(
    { tokens: 'words', vocabulary: 300 },
    splitIntoWords('the cat and the dog and the bird').map((w) => [w, 0.1]),
  )
  const bytes = tokenizer({ tokens: 'bytes' }, [])
  assert.equal(bytes.size, 256)
  assert.ok(words.size > 256 && words.size <= 300)
  fc.assert(
    fc.property(fc.string({ unit: 'grapheme' }), (text) => {
      for (const one of [words, bytes]) {
        const tokens = one.encode(text)
        assert.ok(tokens.every((token) => token < one.size))
        assert.equal(one.decode(tokens), text)
      }
    }),
  )
  assert.ok(words.encode('the cat and the dog').length < 12)
})

test('characters that members do not share are one token, and the rarest fall out of a small vocabulary', () => {
  const shares: [string, number][] = [
    ['b', 0.5],
    ['a', 0.3],
    [' ', 0.2],
    ['z', 0.01],
  ]
  const small = tokenizer({ tokens: 'characters', vocabulary: 16 }, shares)
  assert.equal(small.size, 5)
  assert.deepEqual(small.encode('ab z?'), [2, 3, 1, 4, 0])
  assert.equal(small.decode([2, 3, 1, 0]), 'ab \ufffd')
  const many = Array.from({ length: 40 }, (_, i): [string, number] => [
    String.fromCharCode(97 + i),
    1 / (i + 1),
  ])
  assert.equal(tokenizer({ tokens: 'characters', vocabulary: 16 }, many).size, 16)
})
