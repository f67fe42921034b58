import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import fc from 'fast-check'
import { centeredGram, dot, largestEigenpair, multiply } from '../../../../src/gar/matrix.ts'
import { parseRule } from '../../../../src/gar/pipeline.ts'
import { leastEigenvalueSubset, leastVarianceSubset } from '../../../../src/gar/rules/least-variance.ts'
import { allSubsets } from '../../../../src/gar/rules/subset-search.ts'
import { seededRandom } from '../../../../src/util/prng.ts'
import { normalVectors, scenes, squaredDistances, subsets } from '../helpers.ts'

/** Computes the variance or the largest eigenvalue from the coordinates, without distances or inner products. */
const costs = {
  variance: (rows: readonly Float32Array[]) => {
    const covariance = scatter(rows)
    return covariance.reduce((sum, row, k) => sum + (row[k] as number), 0)
  },
  spread: (rows: readonly Float32Array[]) => {
    const covariance = scatter(rows)
    return largestEigenpair({ n: covariance.length, values: Float64Array.from(covariance.flat()) }).value
  },
}

const searches = { variance: leastVarianceSubset, spread: leastEigenvalueSubset }

describe('the cheapest subset', () => {
  for (const name of ['variance', 'spread'] as const)
    it(`by ${name} is the first one that enumeration finds, even if several have the same cost`, () => {
      fc.assert(
        fc.property(scenes(2, 1), ({ vectors, f }) => {
          const n = vectors.length
          const found = searches[name](squaredDistances(vectors), n, n - f)
          assert.deepEqual([...found], byEnumeration(vectors, n - f, costs[name]))
        }),
        { numRuns: 200 },
      )
    })

  it('is the known one among 24 vectors, where enumeration would try 735471 subsets', () => {
    const far = new Set([0, 3, 6, 9, 12, 15, 18, 21])
    const vectors = normalVectors(5, 24, 6).map((vector, i) =>
      far.has(i) ? vector.map((x) => x + 30 * Math.sign(x)) : vector,
    )
    const near = Array.from(vectors.keys()).filter((i) => !far.has(i))
    const distances = squaredDistances(vectors)
    assert.deepEqual(leastVarianceSubset(distances, 24, 16), near)
    assert.deepEqual(leastEigenvalueSubset(distances, 24, 16), near)
  })

  it('is the first one if all vectors are equal', () => {
    assert.deepEqual(leastVarianceSubset(new Float64Array(49), 7, 4), [0, 1, 2, 3])
    assert.deepEqual(leastEigenvalueSubset(new Float64Array(49), 7, 4), [0, 1, 2, 3])
  })
})

it('subsets are enumerated in lexicographic order without repetition', () => {
  for (const [n, size] of [
    [5, 3],
    [4, 4],
    [6, 1],
  ] as const)
    assert.deepEqual([...allSubsets(n, size)], [...subsets(n, size)])
})

it('inner products of centred rows can be computed from distances, for any weights', () => {
  const vectors = normalVectors(3, 6, 4)
  const weights = Float64Array.of(1, 0.5, 0, 0.25, 1, 0.1)
  const total = weights.reduce((sum, weight) => sum + weight, 0)
  const mean = Array.from({ length: 4 }, (_, k) =>
    vectors.reduce((sum, vector, i) => sum + ((weights[i] as number) * (vector[k] as number)) / total, 0),
  )
  const centered = vectors.map((vector) => Float64Array.from(vector, (x, k) => x - (mean[k] as number)))
  const { values } = centeredGram({ n: 6, values: squaredDistances(vectors) }, weights)
  for (const [at, value] of values.entries()) {
    const [i, j] = [Math.floor(at / 6), at % 6]
    const product = dot(centered[i] as Float64Array, centered[j] as Float64Array)
    assert.ok(Math.abs(value - product) < 1e-12)
  }
})

it('the top eigenpair is an eigenpair with a unit vector, and no direction has more variance', () => {
  for (let seed = 0; seed < 50; seed++) {
    const random = seededRandom(seed, 'matrix')
    const n = 1 + random.below(9)
    const rows = Array.from({ length: n }, () => Float64Array.from({ length: n }, () => random.normal()))
    const values = Float64Array.from({ length: n * n }, (_, at) =>
      dot(rows[Math.floor(at / n)] as Float64Array, rows[at % n] as Float64Array),
    )
    const { value, vector } = largestEigenpair({ n, values })
    assert.ok(Math.abs(dot(vector, vector) - 1) < 1e-12)
    for (const [i, x] of multiply({ n, values }, vector).entries())
      assert.ok(Math.abs(x - value * (vector[i] as number)) < 1e-10 * (1 + value))
    for (let k = 0; k < 20; k++) {
      const v = Float64Array.from({ length: n }, () => random.normal())
      assert.ok(dot(v, multiply({ n, values }, v)) <= value * dot(v, v) * (1 + 1e-12) + 1e-12)
    }
  }
})

it('mva and smea run up to their limit on the number of subsets, and are rejected above it', () => {
  const vectors = (n: number) => normalVectors(1, n, 3)
  // The numbers of subsets are 346104 for 7 of 24, 167960 for 9 of 20, and 5200300 for 12 of 25.
  assert.ok(parseRule('mva').aggregate(vectors(25), 12).every(Number.isFinite))
  assert.ok(parseRule('smea').aggregate(vectors(20), 9).every(Number.isFinite))
  assert.throws(() => parseRule('smea').aggregate(vectors(24), 7), { code: 'GAR_TOO_MANY_SUBSETS' })
})

it('with f = 0, mva and smea return the mean of hundreds of vectors immediately', () => {
  const vectors = normalVectors(1, 600, 3)
  const mean = parseRule('average').aggregate(vectors, 0)
  for (const rule of ['mva', 'smea']) assert.deepEqual(parseRule(rule).aggregate(vectors, 0), mean)
})

function byEnumeration(
  vectors: readonly Float32Array[],
  size: number,
  cost: (rows: readonly Float32Array[]) => number,
): number[] {
  let best: number[] = []
  let least = Number.POSITIVE_INFINITY
  for (const subset of subsets(vectors.length, size)) {
    const value = cost(subset.map((i) => vectors[i] as Float32Array))
    // Equal costs are computed from different sums, so costs that differ only by rounding count as equal.
    if (value < least - 1e-9 * Math.max(least === Infinity ? 0 : least, 1e-3)) {
      least = value
      best = subset
    }
  }
  return best
}

/** The scatter matrix: sums of products of deviations from the mean, [d][d]. */
function scatter(rows: readonly Float32Array[]): number[][] {
  const d = rows[0]?.length ?? 0
  const mean = Array.from(
    { length: d },
    (_, k) => rows.reduce((sum, row) => sum + (row[k] as number), 0) / rows.length,
  )
  return mean.map((a, k) =>
    mean.map((b, l) =>
      rows.reduce((sum, row) => sum + ((row[k] as number) - a) * ((row[l] as number) - b), 0),
    ),
  )
}
