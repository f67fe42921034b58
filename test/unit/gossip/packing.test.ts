import assert from 'node:assert/strict'
import { test } from 'node:test'
import { zstdCompressSync } from 'node:zlib'
import { quantise } from '../../../src/gar/kernels/quantisation.ts'
import { chunkBytes } from '../../../src/gossip/chunks.ts'
import { packChunk, unpackChunk } from '../../../src/gossip/packing.ts'
import { seededRandom } from '../../../src/util/prng.ts'

const random = seededRandom(1, 'packing')
const update = quantise(
  Float32Array.from({ length: 2 ** 16 }, () => random.normal()),
  4,
)

test('a quantised update gets shorter, and comes back whole', () => {
  const frame = packChunk(update)
  assert.ok(frame.length < 0.9 * update.length)
  assert.deepEqual(unpackChunk(frame, update.length), Buffer.from(update))
  assert.deepEqual(unpackChunk(packChunk(new Uint8Array(chunkBytes)), chunkBytes), Buffer.alloc(chunkBytes))
})

test('a chunk that would not get shorter travels as a copy', () => {
  const chunk = Buffer.from([1, 2, 3])
  const frame = packChunk(chunk)
  chunk.fill(0)
  assert.deepEqual([...frame], [1, 2, 3])
})

test('a frame of another length, a cut one and one that is not packed are refused', () => {
  const frame = packChunk(update)
  for (const length of [update.length - 1, update.length + 1])
    assert.equal(unpackChunk(frame, length), undefined)
  for (const wrong of [frame.subarray(0, -1), update.subarray(1), new Uint8Array()])
    assert.equal(unpackChunk(wrong, update.length), undefined)
})

test('a frame that would unpack to 2 GiB takes no more than a few chunks of memory', () => {
  // A header with a window of 1 MiB, then blocks that each repeat one byte 128 Ki times.
  const header = [...zstdCompressSync('').subarray(0, 4), 0, 0x50]
  const bomb = (blocks: number) =>
    Uint8Array.from([
      ...header,
      ...Array(blocks - 1)
        .fill([2, 0, 16, 7])
        .flat(),
      3,
      0,
      16,
      7,
    ])
  assert.deepEqual(unpackChunk(bomb(8), chunkBytes), Buffer.alloc(chunkBytes, 7))
  const before = process.memoryUsage().arrayBuffers
  assert.equal(unpackChunk(bomb(2 ** 14), chunkBytes), undefined)
  assert.ok(process.memoryUsage().arrayBuffers - before < 4 * chunkBytes)
})
