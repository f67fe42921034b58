/**
 * The three policies for gaps. Published code had three defects, and each has a test here or in chunks.test.ts: NaN
 * was written as integer bytes, so gaps became zeros; earlier values were not kept, so `stale` filled gaps with
 * zeros too; fill values were placed by a running count, and overwrote received data.
 */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import fc from 'fast-check'
import { parseAgreementRule } from '../../../../../src/agreement/rule.ts'
import { parseRule } from '../../../../../src/gar/pipeline.ts'
import { ruleTable } from '../../../../../src/gar/rule-table.ts'
import {
  type Chunking,
  chunkRange,
  chunksPerGradient,
  PartialVector,
} from '../../../../../src/protocols/papers/aggregathor/chunks.ts'
import {
  createGapFiller,
  fillPolicies,
  isCoordinateWise,
  type PartialVectors,
} from '../../../../../src/protocols/papers/aggregathor/fill.ts'

/** For each worker, which of its chunks the server received in this step. */
type Came = readonly (readonly boolean[])[]

const workers = 5
const chunkings: fc.Arbitrary<Chunking> = fc.record({
  dimension: fc.integer({ min: 1, max: 20 }),
  length: fc.integer({ min: 1, max: 5 }),
})
const steps = chunkings.chain((chunking) => {
  const bits = fc.array(fc.boolean(), {
    minLength: chunksPerGradient(chunking),
    maxLength: chunksPerGradient(chunking),
  })
  const came: fc.Arbitrary<Came> = fc.array(bits, { minLength: workers, maxLength: workers })
  return fc.record({
    chunking: fc.constant(chunking),
    history: fc.array(came, { minLength: 1, maxLength: 6 }),
  })
})

/** The value of worker i at coordinate k; different for each step, worker and coordinate. */
const valueAt = (step: number, i: number, k: number) => 10_000 * step + 100 * i + k

function arrivalsOf(chunking: Chunking, step: number, came: Came): PartialVectors {
  return came.flatMap((bits, i) => {
    const arrival = new PartialVector(chunking)
    for (const [part, has] of bits.entries()) {
      const { from, to } = chunkRange(chunking, part)
      if (has)
        arrival.take(
          part,
          Float32Array.from({ length: to - from }, (_, at) => valueAt(step, i, from + at)),
        )
    }
    // The server does not know workers from whom it received nothing.
    return arrival.count === 0 ? [] : [[`p${i}`, arrival] as const]
  })
}

const partOf = ({ length }: Chunking, k: number) => Math.floor(k / length)

test('with every policy, the pieces cover each coordinate once, with the values of that coordinate', () => {
  fc.assert(
    fc.property(
      steps,
      fc.constantFrom(...fillPolicies),
      fc.boolean(),
      ({ chunking, history }, policy, byCoordinate) => {
        const fill = createGapFiller(policy, byCoordinate, chunking)
        for (const [step, came] of history.entries()) {
          const pieces = fill(arrivalsOf(chunking, step, came))
          let at = 0
          for (const { from, to, received } of pieces) {
            assert.equal(from, at)
            at = to
            for (const { peer, value } of received) {
              assert.equal(value.length, to - from)
              for (const [i, x] of value.entries()) {
                assert.equal(x % 100, from + i)
                assert.equal(`p${Math.floor(x / 100) % 100}`, peer)
              }
            }
          }
          assert.equal(at, chunking.dimension)
        }
      },
    ),
  )
})

test('nan: a coordinate has the values of the workers whose chunk arrived', () => {
  fc.assert(
    fc.property(steps, ({ chunking, history }) => {
      const fill = createGapFiller('nan', true, chunking)
      for (const [step, came] of history.entries())
        for (const { from, to, received } of fill(arrivalsOf(chunking, step, came)))
          for (let k = from; k < to; k++) {
            const expected = came.flatMap((bits, i) =>
              bits[partOf(chunking, k)] ? [valueAt(step, i, k)] : [],
            )
            assert.deepEqual(
              received.map(({ value }) => value[k - from]),
              expected,
            )
          }
    }),
  )
})

test('nan: the median gives exactly the result of median-nan with the missing coordinates', () => {
  fc.assert(
    fc.property(steps, ({ chunking, history: [came = []] }) => {
      const { dimension } = chunking
      const arrivals = arrivalsOf(chunking, 1, came)
      const median = parseAgreementRule('median')
      const result = new Float32Array(dimension)
      for (const { from, received } of createGapFiller('nan', true, chunking)(arrivals))
        if (received.length > 0)
          result.set(
            median.aggregate(
              received.map(({ value }) => value),
              0,
            ),
            from,
          )
      if (arrivals.length === 0) return
      const valid = arrivals.map(([, arrival]) => {
        const bitmap = new Uint8Array(Math.ceil(dimension / 8))
        for (let k = 0; k < dimension; k++)
          if (arrival.has(partOf(chunking, k))) bitmap[k >> 3] = (bitmap[k >> 3] ?? 0) | (1 << (k & 7))
        return bitmap
      })
      const holed = arrivals.map(([, arrival]) =>
        arrival.values.map((x, k) => (arrival.has(partOf(chunking, k)) ? x : Number.NaN)),
      )
      assert.deepEqual(result, parseRule('median-nan').aggregate(holed, 0, { valid }))
    }),
  )
})

test("stale: a gap is filled with the worker's latest values, and a worker with unknown coordinates counts as missing", () => {
  fc.assert(
    fc.property(steps, ({ chunking, history }) => {
      const fill = createGapFiller('stale', false, chunking)
      for (const [step, came] of history.entries()) {
        const [{ received } = { received: [] }] = fill(arrivalsOf(chunking, step, came))
        const expected = came.flatMap((bits, i) => {
          if (!bits.includes(true)) return []
          const lastStep = (k: number) =>
            history.slice(0, step + 1).findLastIndex((of) => of[i]?.[partOf(chunking, k)] === true)
          const at = Array.from({ length: chunking.dimension }, (_, k) => lastStep(k))
          if (at.includes(-1)) return []
          return [{ peer: `p${i}`, value: Float32Array.from(at, (of, k) => valueAt(of, i, k)) }]
        })
        assert.deepEqual(received, expected)
      }
    }),
  )
})

test('drop-vector, and nan with a distance-based rule: only complete vectors are used', () => {
  fc.assert(
    fc.property(steps, ({ chunking, history: [came = []] }) => {
      const arrivals = arrivalsOf(chunking, 1, came)
      const whole = came.flatMap((bits, i) => (bits.every(Boolean) ? [`p${i}`] : []))
      for (const [policy, byCoordinate] of [
        ['drop-vector', false],
        ['drop-vector', true],
        ['nan', false],
      ] as const) {
        const pieces = createGapFiller(policy, byCoordinate, chunking)(arrivals)
        assert.deepEqual(
          pieces.map(({ received }) => received.map(({ peer }) => peer)),
          [whole],
        )
      }
    }),
  )
})

test('isCoordinateWise finds the rules that treat each coordinate separately', () => {
  const single = [...ruleTable].flatMap(([name, row]) =>
    row.kind === 'rule' && name !== 'monna' ? [name] : [],
  )
  const texts = [
    ...single.filter((name) => !name.endsWith('-nan')),
    'midpoint',
    'nnm>trmean',
    'bucketing>median',
  ]
  const found = texts.filter((text) => isCoordinateWise(parseAgreementRule(text), 19, 0))
  assert.deepEqual(
    found.sort(),
    // With f = 0, lenient is a mean.
    ['average', 'bucketing>median', 'lenient', 'meamed', 'median', 'midpoint', 'phocas', 'trmean'],
    'Add a new coordinate-wise rule to this list in test/unit/protocols/papers/aggregathor/fill.test.ts.',
  )
})
