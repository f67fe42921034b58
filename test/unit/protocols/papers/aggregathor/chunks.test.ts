/** The server keeps track of the chunks that it has received, and never overwrites them. */

import assert from 'node:assert/strict'
import { test } from 'node:test'
import fc from 'fast-check'
import {
  type Chunking,
  chunkRange,
  chunksPerGradient,
  chunkTag,
  fillGaps,
  PartialVector,
} from '../../../../../src/protocols/papers/aggregathor/chunks.ts'
import { parseProtocol } from '../../../../../src/protocols/protocol-table.ts'
import { gradientTag, modelTag } from '../../../../../src/protocols/tags.ts'
import { planOf } from '../../../protocols/protocol-swarm.ts'

const chunkings: fc.Arbitrary<Chunking> = fc.record({
  dimension: fc.integer({ min: 1, max: 60 }),
  length: fc.integer({ min: 1, max: 13 }),
})
/** Chunks in order of arrival: none, some or all of them, and some twice. */
const lossy = chunkings.chain((chunking) =>
  fc.record({
    chunking: fc.constant(chunking),
    order: fc.array(fc.nat(chunksPerGradient(chunking) - 1), { maxLength: 2 * chunksPerGradient(chunking) }),
  }),
)

/** The values of a chunk, for a vector that counts up from `first`. */
function chunkOf(chunking: Chunking, part: number, first: number): Float32Array {
  const { from, to } = chunkRange(chunking, part)
  return Float32Array.from({ length: to - from }, (_, i) => first + from + i)
}

function arrivalOf(chunking: Chunking, order: readonly number[], first: number): PartialVector {
  const arrival = new PartialVector(chunking)
  for (const part of order) arrival.take(part, chunkOf(chunking, part, first))
  return arrival
}

function coordinatesIn(chunking: Chunking, parts: readonly number[]): number[] {
  return parts.flatMap((part) => {
    const { from, to } = chunkRange(chunking, part)
    return Array.from({ length: to - from }, (_, i) => from + i)
  })
}

test('chunks tile the vector: each coordinate lies in exactly one', () => {
  fc.assert(
    fc.property(chunkings, (chunking) => {
      const parts = Array.from({ length: chunksPerGradient(chunking) }, (_, part) => part)
      const all = Array.from({ length: chunking.dimension }, (_, k) => k)
      assert.deepEqual(coordinatesIn(chunking, parts), all)
      assert.deepEqual(coordinatesIn(chunking, [parts.length, parts.length + 7]), [])
    }),
  )
})

test('the missing ranges are exactly the complement of the received chunks, in any order of arrival', () => {
  fc.assert(
    fc.property(lossy, ({ chunking, order }) => {
      const arrival = arrivalOf(chunking, order, 1)
      const came = new Set(coordinatesIn(chunking, order))
      const lost = Array.from({ length: chunking.dimension }, (_, k) => k).filter((k) => !came.has(k))
      assert.deepEqual(coordinatesIn(chunking, arrival.missing()), lost)
      assert.equal(arrival.count, new Set(order).size)
      assert.equal(arrival.isWhole, lost.length === 0)
      // Every value is at its own position, even after a gap.
      for (const k of came) assert.equal(arrival.values[k], 1 + k)
    }),
  )
})

test('a received chunk is not overwritten, neither by a duplicate nor by filling gaps', () => {
  fc.assert(
    fc.property(lossy, lossy, ({ chunking, order }, other) => {
      const older = other.order.filter((part) => part < chunksPerGradient(chunking))
      const before = arrivalOf(chunking, older, 1000)
      const arrival = arrivalOf(chunking, order, 1)
      for (const part of order) arrival.take(part, chunkOf(chunking, part, 5000))
      const values = arrival.values.slice()
      const filled = fillGaps(arrival, before)
      for (const k of coordinatesIn(chunking, order)) assert.equal(filled.values[k], 1 + k)
      assert.deepEqual(arrival.values, values, 'the newer one is not changed')
      assert.deepEqual(before.values, arrivalOf(chunking, older, 1000).values, 'nor the older one')
    }),
  )
})

test("a gap is filled with the worker's earlier values, and remains a gap if there are none", () => {
  fc.assert(
    fc.property(lossy, lossy, ({ chunking, order }, other) => {
      const older = other.order.filter((part) => part < chunksPerGradient(chunking))
      const filled = fillGaps(arrivalOf(chunking, order, 1), arrivalOf(chunking, older, 1000))
      for (let part = 0; part < chunksPerGradient(chunking); part++) {
        const expected = order.includes(part) ? 1 : older.includes(part) ? 1000 : undefined
        assert.equal(filled.has(part), expected !== undefined)
        const chunk = expected === undefined ? undefined : chunkOf(chunking, part, expected)
        assert.deepEqual(filled.chunk(part), chunk)
      }
    }),
  )
})

/** The description of AggregaThor's tags. */

function describeOf(protocol: string, dimension: number) {
  return parseProtocol(protocol).describe(planOf({ protocol, n: 5, f: 1, steps: 1, dimension }), [])
}

test('models go to everybody and gradients to the server, and the adversary can see both', () => {
  const describe = describeOf('aggregathor', 7)
  const model = describe(modelTag(3))
  assert.ok(model?.audience === 'all' && model.maxBytes === 28 && model.codec.byteLength === 28)
  const gradient = describe(gradientTag(3))
  assert.ok(gradient?.audience === 'recipients' && gradient.isPublic && gradient.codec.byteLength === 28)
  assert.equal(describe(chunkTag(3, 0)), undefined)
})

test('each chunk has its exact length, and neither unknown chunks nor whole gradients are allowed', () => {
  const describe = describeOf('aggregathor:lossy=yes,chunk=16', 10)
  assert.deepEqual(
    [0, 1, 2, 3, 1e9 - 1].map((part) => describe(chunkTag(1, part))?.maxBytes),
    [16, 16, 8, undefined, undefined],
  )
  assert.deepEqual(
    [0, 1, 2].map((part) => describe(chunkTag(1, part))?.codec.byteLength),
    [16, 16, 8],
  )
  for (const tag of [
    gradientTag(1),
    { ...chunkTag(1, 0), round: 1 },
    { ...chunkTag(1, 0), origin: 'p001' },
    { ...chunkTag(1, 0), phase: 'model' },
    { step: 1, phase: 'gradient', kind: 'chunk', round: 0 },
    { ...modelTag(1), part: 0 },
  ])
    assert.equal(describe(tag), undefined)
  assert.ok(describe(modelTag(1)))
})
