import assert from 'node:assert/strict'
import { tmpdir } from 'node:os'
import { test } from 'node:test'
import fc from 'fast-check'
import { combineStored } from '../../../src/agreement/combine-stored.ts'
import { heldSharesPass } from '../../../src/agreement/held-tensors.ts'
import { ScratchFiles } from '../../../src/daemon/state/scratch-files.ts'
import { leewayPass, watchClamp, withLeeway } from '../../../src/gar/leeway.ts'
import { parseRule } from '../../../src/gar/pipeline.ts'
import { seededRandom } from '../../../src/util/prng.ts'
import { storeBytes, storedVector } from '../../../src/util/stored-data.ts'
import { bytesOf } from '../../../src/util/typed-array.ts'

const tables = [
  { name: 'a', start: 1, end: 4 },
  { name: 'b', start: 4, end: 7 },
]
const vectorUpTo = (max: number) =>
  fc
    .array(fc.oneof(fc.constant(0), fc.integer({ min: -max, max })), { minLength: 9, maxLength: 9 })
    .map((values) => Float32Array.from(values, (value) => value / 7))
const scenes = fc.integer({ min: 1, max: 3 }).chain((f) =>
  fc.record({
    honest: fc.array(vectorUpTo(100), { minLength: f + 1, maxLength: 8 }),
    forged: fc.array(fc.oneof(vectorUpTo(200), vectorUpTo(2 ** 30)), { minLength: f, maxLength: f }),
    absent: fc.nat(2),
  }),
)

/** The range of coordinate k without the f extremes, widened as src/gar/leeway.ts says, and by float32 rounding. */
function rangeOf(vectors: Float32Array[], k: number, f: number, n: number): [number, number] {
  const { start = 0, end = 0 } = tables.find(({ start, end }) => start <= k && k < end) ?? {}
  const largest = Float64Array.from(vectors, (one) => Math.max(0, ...one.slice(start, end).map(Math.abs)))
  const room = Number(largest.sort().at(-f - 1)) / n
  const sorted = Float64Array.from(vectors, (one) => Number(one[k])).sort()
  return [Math.fround(Number(sorted[f]) - room), Math.fround(Number(sorted.at(-f - 1)) + room)]
}

for (const text of ['lenient', 'arc>caf', 'geomed'])
  test(`${text}>clamp leaves the honest range only in tables, by an n-th of the largest honest step there`, () => {
    fc.assert(
      fc.property(scenes, ({ honest, forged, absent }) => {
        const [all, f] = [[...forged, ...honest], forged.length]
        const n = all.length + absent
        const free = parseRule(text).aggregate(all, f)
        for (const [k, value] of withLeeway(parseRule(`${text}>clamp`), { tables, n })(all, f).entries()) {
          const [least, most] = rangeOf(honest, k, 0, n)
          assert.ok(least <= value && value <= most, `${value} at ${k}`)
          const [low, high] = rangeOf(all, k, f, n)
          assert.equal(value + 0, Math.min(high, Math.max(low, Number(free[k]))) + 0)
        }
      }),
      { numRuns: 200 },
    )
  })

test('a table of several blocks has one room, in memory and in files on another thread', async (t) => {
  const scratch = new ScratchFiles(tmpdir(), assert.ifError)
  t.after(() => scratch.close())
  const [length, random, strict] = [80_000, seededRandom(1), parseRule('lenient>clamp')]
  const vectors = [0, 1, 2, 3].map((j) =>
    Float32Array.from({ length }, (_, k) => (k % 4 === j ? random.normal() : 0)),
  )
  vectors[0]?.fill(100, 8, 9)
  vectors[1]?.fill(-8, 70_001, 70_002)
  const table = { name: 'rows', start: 3, end: 70_003 }
  const leeway = { tables: [table], n: 4 }
  const stored = vectors.map((vector) => storedVector(storeBytes(scratch, bytesOf(vector))))
  const { rule, roundOf } = watchClamp(strict)
  const into = new Float32Array(scratch.allocate(4 * length))
  const round = roundOf(stored, await combineStored(rule, stored, 1, { scratch, into })) ?? assert.fail()
  const distances = () => vectors.map((one) => one.reduce((sum, x, k) => sum + (x - Number(into[k])) ** 2, 0))
  const before = distances()
  const added = await scratch.run(leewayPass, { ...round, ...leeway })
  for (const [j, after] of distances().entries())
    assert.ok(Math.abs(Number(before[j]) + Number(added[j]) - after) < 1e-9 * after, `input ${j}`)
  assert.deepEqual([into[2], into[8], into[70_003]], [0, 2, 0])
  assert.deepEqual(into, withLeeway(strict, leeway)(vectors, 1))
  const tensors = [table, { name: 'rest', start: table.end, end: length }]
  assert.deepEqual(await scratch.run(heldSharesPass, { ...round, tensors, own: 2 }), [0, 1])
})
