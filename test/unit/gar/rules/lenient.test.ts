import assert from 'node:assert/strict'
import { test } from 'node:test'
import fc from 'fast-check'
import { aggregate } from '../../../../src/gar/aggregate.ts'
import { explain } from '../../../../src/gar/explain.ts'
import { parseRule } from '../../../../src/gar/pipeline.ts'
import { cappedShares } from '../../../../src/gar/rules/lenient.ts'
import { normalVectors, numbers, scenes, vectorsOf } from '../helpers.ts'

const runs = { numRuns: 200, seed: 1 }
const sum = (values: readonly number[]) => values.reduce((total, value) => total + value, 0)
const dot = (a: ArrayLike<number>, b: ArrayLike<number>) => sum(Array.from(a, (x, k) => x * Number(b[k])))
const length = (a: ArrayLike<number>) => Math.sqrt(dot(a, a))

function assertNear(found: ArrayLike<number>, expected: readonly number[], tolerance = 1e-5): void {
  const apart = length(expected.map((x, k) => x - Number(found[k])))
  assert.ok(apart <= tolerance * (1 + length(expected)), `${Array.from(found)} is not ${expected}`)
}

/** The formula on the vectors themselves, with the cap found by bisection. */
function byFormula(vectors: readonly Float32Array[], f: number, sizes: readonly number[]): number[] {
  const { result: r, weights: c = [] } = explain(vectors, { rule: 'arc>fill>caf', f })
  const sharesAt = (cap: number) =>
    sizes.map((size) => Math.min(size, cap) / sum(sizes.map((n) => Math.min(n, cap))))
  let [low, high] = [Math.min(...sizes), Math.max(...sizes)]
  for (let i = 0; i < 100; i++) {
    const heaviest = sharesAt((low + high) / 2).sort((a, b) => b - a)
    if (sum(heaviest.slice(0, f)) > Math.max(1 / 3, f / sizes.length)) high = (low + high) / 2
    else low = (low + high) / 2
  }
  const radius = Number(vectors.map(length).sort((a, b) => b - a)[f])
  const usual = Number(sharesAt(low).sort((a, b) => b - a)[f])
  const result = numbers(r)
  for (const [j, x] of vectors.entries()) {
    const trust = Math.min(1, Math.max(0, 1 + (4 * dot(x, r)) / length(x) / length(r)))
    const share = Number(sharesAt(low)[j])
    const allowed = radius * Math.sqrt(Math.min(2, Math.max(1, share / usual)))
    const e = Math.max(0, share * Math.min(1, allowed / length(x)) - Number(c[j])) * trust
    for (const k of result.keys())
      result[k] = Number(result[k]) + e * (Number(x[k]) - (Math.min(0, dot(x, r)) / dot(r, r)) * Number(r[k]))
  }
  return result
}

test('the rule computes its formula from inner products alone, also beside a huge or a short vector', () => {
  const size = fc.integer({ min: 1, max: 20_000 })
  const swarms = fc.tuple(
    fc.nat(),
    fc.integer({ min: 1, max: 4 }),
    fc.array(size, { minLength: 9, maxLength: 20 }),
  )
  fc.assert(
    fc.property(swarms, fc.constantFrom(1, 5, -1e25, 0.1), ([seed, f, sizes], first) => {
      const vectors = normalVectors(seed, sizes.length, 30).map((x, j) =>
        x.map((value) => (value + 0.1) * (j ? 1 : first)),
      )
      assertNear(aggregate(vectors, { rule: 'lenient', f, sizes }), byFormula(vectors, f, sizes))
    }),
    runs,
  )
})

test('it goes at least as far along the result of arc>fill>caf as that does', () => {
  fc.assert(
    fc.property(scenes(2, 1), ({ vectors, f }) => {
      const sizes = vectors.map((_, j) => 1 + j ** 3)
      const strict = aggregate(vectors, { rule: 'arc>fill>caf', f })
      const slack = 1e-5 * Math.max(...vectors.map(length)) ** 2
      const along = dot(aggregate(vectors, { rule: 'lenient', f, sizes }), strict)
      assert.ok(f === 0 || along >= dot(strict, strict) - slack)
    }),
    runs,
  )
})

test('with the clamp it is within the root of the honest squared deviations of their mean, whatever is claimed', () => {
  fc.assert(
    fc.property(scenes(2, 1), ({ vectors, f }) => {
      const sizes = vectors.map((_, j) => (j < f ? 2 ** 32 - 1 : 1))
      const honest = vectors.slice(f)
      const mean = numbers(aggregate(honest, { rule: 'average', f: 0 }))
      const squared = (x: Float32Array) => sum(mean.map((m, k) => (Number(x[k]) - m) ** 2))
      const found = squared(aggregate(vectors, { rule: 'lenient>clamp', f, sizes }))
      assert.ok(found <= sum(honest.map(squared)) * (1 + 1e-9))
    }),
    runs,
  )
})

test('an outlier that opposes nobody gets its share, and one that opposes gets nothing', () => {
  const others = [
    [1, 0, 0],
    [1, 0.1, 0],
    [1, -0.1, 0],
  ]
  const weightOf = (last: number[], rule: 'lenient' | 'arc>caf') =>
    explain(vectorsOf([...others, last]), { rule, f: 1 }).weights?.[3]
  assert.equal(weightOf([0, 0, 1], 'arc>caf'), 0)
  assertNear([Number(weightOf([0, 0, 1], 'lenient'))], [1 / 4])
  assert.equal(weightOf([-0.6, 0, 0.8], 'lenient'), 0)
})

test('a short lie and a member that teaches nothing do not hold the others back', () => {
  const vectors = vectorsOf([
    [1, 0],
    [0, 1],
    [0, 0],
    [-0.01, -0.01],
  ])
  for (const x of aggregate(vectors, { rule: 'lenient', f: 1 })) assert.ok(x >= 0.25, `${x}`)
})

test('between two groups with different models it goes half the way, as arc>fill>caf does', () => {
  const vectors = vectorsOf([[1], [1], [51], [51]])
  for (const rule of ['lenient', 'arc>fill>caf'] as const)
    assertNear(aggregate(vectors, { rule, f: 1 }), [26])
})

test('f members hold at most a third, or f/n, and sizes below the cap keep their ratios', () => {
  const shares = (sizes: number[], f: number) => cappedShares(Float64Array.from(sizes), f)
  assertNear(shares([1000, 30, 20, 10], 1), [1 / 3, 1 / 3, 2 / 9, 1 / 9], 1e-12)
  assertNear(shares([3, 3, 2, 2], 1), [0.3, 0.3, 0.2, 0.2], 1e-12)
  assertNear(shares([9, 1, 7, 5, 3], 2), [0.2, 0.2, 0.2, 0.2, 0.2], 1e-12)
})

test('without attackers it is the mean by size; an unknown size counts as the median', () => {
  const vectors = vectorsOf([[1], [2], [4], [8]])
  const mean = (rule: 'lenient' | 'lenient:sizes=equal', sizes: number[]) =>
    aggregate(vectors, { rule, f: 0, sizes })
  assertNear(mean('lenient', [5, 1, 1, 1]), [19 / 8])
  assertNear(mean('lenient', [5, 0, 2, 1]), [25 / 10])
  assertNear(mean('lenient', [0, 0, 0, 0]), [15 / 4])
  assertNear(mean('lenient:sizes=equal', [5, 1, 1, 1]), [15 / 4])
  for (const sizes of [[1], [1, 1, 1, -1], [1, 1, 1, Number.NaN]])
    assert.throws(() => mean('lenient', sizes), { code: 'GAR_BAD_GIVEN' })
})

test('it reads the vectors once before it combines them, and transforms none', () => {
  const plan = parseRule('lenient>clamp').plan({ n: 4, f: 1 })
  assert.deepEqual(plan.next().value.mixes, [])
  const last = plan.next(new Float64Array(16).fill(1))
  assert.deepEqual([last.done, last.value.mixes], [true, []])
})

test('after bucketing it asks for no sizes, because the buckets are not members', () => {
  const weighs = ['lenient', 'nnm>lenient', 'bucketing>lenient'].map((text) => parseRule(text).weighsSizes)
  assert.deepEqual(weighs, [true, true, false])
})
