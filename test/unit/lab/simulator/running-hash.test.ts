import assert from 'node:assert/strict'
import { test } from 'node:test'
import { RunningHash } from '../../../../src/lab/simulator/running-hash.ts'

function hashOf(take: (hash: RunningHash) => void): string {
  const hash = new RunningHash()
  take(hash)
  return hash.digest()
}

test('equal sequences have equal digests, and different ones have different digests', () => {
  const different = [
    hashOf(() => {}),
    hashOf((hash) => hash.addWord(0)),
    hashOf((hash) => hash.addInteger(0)),
    hashOf((hash) => hash.addInteger(1)),
    hashOf((hash) => hash.addInteger(2 ** 32)),
    hashOf((hash) => hash.addInteger(2 ** 52)),
    hashOf((hash) => hash.addText('ab')),
    hashOf((hash) => hash.addText('ba')),
    hashOf((hash) => {
      hash.addText('a')
      hash.addText('b')
    }),
  ]
  assert.equal(new Set(different).size, different.length)
  assert.equal(
    hashOf((hash) => hash.addText('ab')),
    different[6],
  )
  for (const digest of different) assert.match(digest, /^[0-9a-f]{16}$/)
})

test('a hundred thousand short texts have different digests', () => {
  const digests = new Set(Array.from({ length: 100_000 }, (_, i) => hashOf((hash) => hash.addText(`p${i}`))))
  assert.equal(digests.size, 100_000)
})

test('values can be added after a digest was taken', () => {
  const hash = new RunningHash()
  hash.addText('a')
  hash.digest()
  hash.addText('b')
  assert.equal(
    hash.digest(),
    hashOf((other) => {
      other.addText('a')
      other.addText('b')
    }),
  )
})
