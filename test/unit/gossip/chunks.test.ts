import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { test } from 'node:test'
import {
  chunkAt,
  chunkBytes,
  chunkCount,
  hashAt,
  hashChunk,
  hashLargePayload,
  hashPayload,
  payloadDigest,
} from '../../../src/gossip/chunks.ts'

const payloadOf = (length: number) => new Uint8Array(length).map((_, i) => (i * 31 + (i >> 13)) & 0xff)
const sha256 = (...parts: Uint8Array[]) => createHash('sha256').update(Buffer.concat(parts)).digest()

test('the digest of two chunks is as defined', () => {
  const payload = payloadOf(chunkBytes + 5)
  const hashes = [sha256(payload.subarray(0, chunkBytes)), sha256(payload.subarray(chunkBytes))]
  const length = Buffer.alloc(8)
  length.writeBigUInt64LE(BigInt(payload.byteLength))
  const expected = sha256(Buffer.from('medoid/chunks/2\n'), length, ...hashes)
  assert.deepEqual(Buffer.from(payloadDigest(hashPayload(payload), payload.byteLength)), expected)
})

const lengths: readonly [length: number, chunks: number][] = [
  [0, 0],
  [1, 1],
  [chunkBytes - 1, 1],
  [chunkBytes, 1],
  [chunkBytes + 1, 2],
  [9 * chunkBytes + 1, 10],
]
for (const [length, chunks] of lengths)
  test(`a payload of ${length} bytes has ${chunks} chunks, each with a hash`, async () => {
    const payload = payloadOf(length)
    assert.equal(chunkCount(length), chunks)
    const hashes = hashPayload(payload)
    assert.equal(hashes.byteLength, 32 * chunks)
    for (let i = 0; i < chunks; i++)
      assert.deepEqual(hashChunk([chunkAt(payload, i)]), Buffer.from(hashAt(hashes, i)))
    assert.deepEqual(await hashLargePayload(payload), hashes)
  })

test('a chunk has the same hash in pieces and as a whole', () => {
  const chunk = payloadOf(1000)
  assert.deepEqual(
    hashChunk([chunk.subarray(0, 1), chunk.subarray(1, 999), chunk.subarray(999)]),
    hashChunk([chunk]),
  )
})

test('payloads that differ in a byte, in length or in the order of chunks have different digests', () => {
  const payload = payloadOf(2 * chunkBytes)
  const swapped = Buffer.concat([payload.subarray(chunkBytes), payload.subarray(0, chunkBytes)])
  const changed = payload.slice()
  changed[chunkBytes] = (changed[chunkBytes] ?? 0) ^ 1
  const candidates = [payload, swapped, changed, payload.subarray(1), new Uint8Array(0), new Uint8Array(1)]
  const roots = candidates.map((p) =>
    Buffer.from(payloadDigest(hashPayload(p), p.byteLength)).toString('hex'),
  )
  assert.equal(new Set(roots).size, candidates.length)
})
