/** Batches are a function of seed, member and step. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import fc from 'fast-check'
import {
  drawBalancedBatch,
  drawBatch,
  drawFullBatch,
  findOwnClasses,
} from '../../../../src/data/sampling/batches.ts'
import { isCodedError } from '../../../../src/util/coded-error.ts'

test('a batch is a function of seed, member and step', () => {
  const key = { seed: 1, member: 2, step: 3 }
  assert.deepEqual(drawBatch(key, 1000, 64), drawBatch({ ...key }, 1000, 64))
  for (const other of [{ seed: 2 }, { member: 3 }, { step: 4 }]) {
    assert.notDeepEqual(drawBatch({ ...key, ...other }, 1000, 64), drawBatch(key, 1000, 64))
  }
})

test('a batch holds different positions of the share', () => {
  fc.assert(
    fc.property(fc.integer({ min: 1, max: 300 }), fc.nat(), (samples, step) => {
      const batch = drawBatch({ seed: 1, member: 0, step }, samples, Math.ceil(samples / 2))
      assert.equal(new Set(batch).size, Math.ceil(samples / 2))
      assert.ok(batch.every((position) => position < samples))
    }),
    { seed: 1 },
  )
})

test('every position is drawn equally often', () => {
  const counts = new Array<number>(10).fill(0)
  const steps = 20_000
  for (let step = 1; step <= steps; step++) {
    for (const position of drawBatch({ seed: 5, member: 0, step }, 10, 3))
      counts[position] = Number(counts[position]) + 1
  }
  // Binomial(20000, 0.3): mean 6000, standard deviation 65; five of them either way.
  assert.ok(
    counts.every((count) => Math.abs(count - 6000) < 325),
    counts.join(' '),
  )
})

test('a batch of the whole share is the whole share', () => {
  const batch = drawBatch({ seed: 1, member: 0, step: 1 }, 20, 20)
  assert.deepEqual(
    [...batch].sort((a, b) => a - b),
    Array.from({ length: 20 }, (_, i) => i),
  )
})

test('a batch larger than the share is refused', () => {
  assert.throws(
    () => drawBatch({ seed: 1, member: 0, step: 1 }, 10, 11),
    (error) => isCodedError(error, 'DATA_BATCH_TOO_LARGE'),
  )
})

test('balanced batches draw classes equally often, and leave out those with fewer than five samples', () => {
  // 90 samples of class 7, ten of class 2, and four of class 5.
  const labels = Uint8Array.from({ length: 104 }, (_, i) => (i < 90 ? 7 : i < 100 ? 2 : 5))
  const own = findOwnClasses(labels)
  assert.deepEqual([...own.keys()], [2, 7])
  const key = { seed: 1, member: 0, step: 1 }
  const batch = drawBalancedBatch(key, own, 10_000)
  assert.deepEqual(drawBalancedBatch(key, own, 10_000), batch)
  const drawn = Map.groupBy(batch, (position) => labels[position])
  // Binomial(10000, 0.5): standard deviation 50; five of them either way.
  assert.ok(Math.abs((drawn.get(2)?.length ?? 0) - 5000) < 250)
  assert.equal(drawn.get(5), undefined)
  assert.equal(new Set(batch).size, 100)
})

test('a share without five samples of any class has its largest class', () => {
  assert.deepEqual(findOwnClasses(Uint8Array.of(3, 1, 1)), new Map([[1, Uint32Array.of(1, 2)]]))
})

test('a batch that exceeds the samples has each of them equally often, as far as possible', () => {
  const key = { seed: 1, member: 0, step: 1 }
  const counts = [...Map.groupBy(drawFullBatch(key, 30, 64), (index) => index).values()].map(
    ({ length }) => length,
  )
  assert.deepEqual(counts.sort(), [...new Array(26).fill(2), 3, 3, 3, 3])
  assert.deepEqual(drawFullBatch(key, 100, 64), drawBatch(key, 100, 64))
})
