import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseAgreementRule } from '../../../../src/agreement/rule.ts'
import { openAggregator } from '../../../../src/daemon/learner/open-aggregator.ts'
import { Cleanup } from '../../../../src/util/cleanup.ts'
import { bits, normalVectors } from '../../gar/helpers.ts'

test('threads and received payloads give the same bits as a direct call', async () => {
  const cleanup = new Cleanup()
  const { combine, memory } = openAggregator({ threads: 2 }, cleanup)
  const d = 900_000
  const vectors = normalVectors(1, 5, d)
  const places = vectors.map(({ buffer }) => {
    const place = memory.allocate(buffer.byteLength)
    place.set(new Uint8Array(buffer))
    return place
  })
  const received = places.map((place) => new Float32Array(place.buffer, place.byteOffset, d))
  assert.ok(received.every(({ buffer }) => buffer instanceof SharedArrayBuffer))
  try {
    for (const text of ['trmean', 'nnm>trmean', 'midpoint']) {
      const rule = parseAgreementRule(text)
      const ours = await combine(rule, received, 1)
      assert.deepEqual(bits(ours), bits(await rule.aggregate(vectors, 1)), text)
    }
    for (const place of places) memory.release(place)
  } finally {
    await cleanup.run()
  }
})

test("rules still work when payloads have filled the threads' memory", async () => {
  const cleanup = new Cleanup()
  const { combine, memory } = openAggregator({ threads: 2 }, cleanup)
  try {
    for (let byteLength = 2 ** 30; byteLength >= 64; byteLength /= 2)
      while (memory.allocate(byteLength).buffer instanceof SharedArrayBuffer);
    for (const d of [900_000, 1000]) {
      const vectors = normalVectors(2, 5, d)
      for (const text of ['trmean', 'nnm>trmean']) {
        const rule = parseAgreementRule(text)
        const expected = bits(await rule.aggregate(vectors, 1))
        assert.deepEqual(bits(await combine(rule, vectors, 1)), expected, text)
      }
    }
  } finally {
    await cleanup.run()
  }
})

test('payloads of any length get aligned memory, which is reused', async () => {
  const cleanup = new Cleanup()
  const { memory } = openAggregator({ threads: 1 }, cleanup)
  for (const byteLength of [0, 1, 7, 4096]) {
    const place = memory.allocate(byteLength)
    assert.equal(place.byteLength, byteLength)
    assert.equal(place.byteOffset % 8, 0)
    memory.release(place.fill(7))
    memory.allocate(byteLength).fill(9)
    assert.ok(place.every((byte) => byte === 9))
  }
  await cleanup.run()
})
