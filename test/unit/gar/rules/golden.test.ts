/**
 * Seven vectors in the plane, one of them far away, with f = 1. The expected values are computed by hand. For the
 * trimmed mean: (0.9 + 1 + 1 + 1.1 + 1.2) / 5 = 1.04 and (0.8 + 0.9 + 0.9 + 1 + 1.1) / 5 = 0.94.
 */
import assert from 'node:assert/strict'
import { it } from 'node:test'
import { explain } from '../../../../src/gar/explain.ts'
import { parsePreAggregator, parseRule } from '../../../../src/gar/pipeline.ts'
import { krumScores } from '../../../../src/gar/rules/krum.ts'
import { mostCompactSubset } from '../../../../src/gar/rules/mda.ts'
import { squaredDistances, vectorsOf } from '../helpers.ts'

const f = 1
const vectors = vectorsOf([
  [1, 1],
  [1.2, 0.9],
  [0.9, 1.1],
  [1.1, 1.2],
  [0.8, 0.9],
  [1, 0.8],
  [10, -10],
])

const expected = {
  trmean: [1.04, 0.94],
  median: [1, 0.9],
  mda: [1, 5.9 / 6],
  'nnm>trmean': [1, 5.9 / 6],
  krum: [1, 1],
  'multikrum:m=4': [0.925, 0.95],
  // Each of these rules averages all vectors but the far one.
  meamed: [1, 5.9 / 6],
  phocas: [1, 5.9 / 6],
  mva: [1, 5.9 / 6],
  smea: [1, 5.9 / 6],
  cge: [1, 5.9 / 6],
  'monna:idx=0': [1, 5.9 / 6],
  // The four vectors nearest to the median (1, 0.9), at squared distances 0.01, 0.04, 0.04 and 0.01.
  aksel: [1, 0.9],
  // Starting from zero, (10, -10) is clipped to length 2. All others are shorter than 2. Their sum is (6, 5.9).
  'centeredclipping:tau=2': [(6 + Math.SQRT2) / 7, (5.9 - Math.SQRT2) / 7],
}

for (const [rule, answer] of Object.entries(expected)) {
  it(`${rule} gives (${answer.map((x) => x.toFixed(3)).join(', ')})`, () => {
    assertNear(parseRule(rule).aggregate(vectors, f), answer)
  })
}

it('minimum-diameter averaging excludes the far vector', () => {
  assert.deepEqual(mostCompactSubset(squaredDistances(vectors), vectors.length, f), [0, 1, 2, 3, 4, 5])
})

it('CAF removes outliers a million times farther away in a few rounds', () => {
  const outliers = vectorsOf([
    [1e6, 2e6],
    [-3e6, 1e6],
  ])
  assertNear(parseRule('caf').aggregate([...vectors.slice(0, 6), ...outliers], 2), [1, 5.9 / 6], 0.2)
})

it('the geometric median of three points sees them at angles of 120 degrees', () => {
  const corners = vectorsOf([
    [0, 0],
    [4, 0],
    [2, 2 * Math.sqrt(3)],
  ])
  assertNear(parseRule('geomed').aggregate(corners, 1), [2, 2 / Math.sqrt(3)])
})

it('Bulyan on a line averages the four selected values nearest to their median', () => {
  // With n = 8 and f = 1 it selects six values and averages four. Seven values are evenly spaced around 3.
  const line = vectorsOf([[0], [1], [2], [3], [4], [5], [6], [1000]])
  const result = parseRule('bulyan').aggregate(line, 1)[0] ?? Number.NaN
  assert.ok(result >= 1.5 && result <= 4.5, `${result}`)
})

it('ARC clips the longest vectors to the length of the next one, and norm clipping to a fixed length', () => {
  const rows = vectorsOf([
    [3, 4],
    [0, 2],
    [0, 1],
    [30, 40],
  ])
  // It clips floor(2 / 4 * 3) = 1 vector.
  assert.deepEqual(
    parsePreAggregator('arc')(rows, 1).map((row) => [...row]),
    [
      [3, 4],
      [0, 2],
      [0, 1],
      [3, 4],
    ],
  )
  assertNear(parsePreAggregator('clipping:c=2.5')(rows, 0)[3] as Float32Array, [1.5, 2])
})

it('nearest-neighbour mixing moves the far vector most of the way to the others', () => {
  // It is averaged with its five nearest vectors: all but (0.9, 1.1).
  assertNear(parsePreAggregator('nnm')(vectors, f)[6] as Float32Array, [15.1 / 6, -5.2 / 6])
})

it('Krum scores each vector by its distances to its four nearest neighbours', () => {
  const scores = krumScores(squaredDistances(vectors), vectors.length, 4)
  assertNear(scores, [0.16, 0.33, 0.22, 0.37, 0.31, 0.24, 799.34])
})

/** Compares with a tolerance of a few float32 rounding errors, unless another one is given. */
function assertNear(ours: Float32Array | Float64Array, theirs: readonly number[], tolerance = 1e-6): void {
  assert.equal(ours.length, theirs.length)
  for (const [k, b] of theirs.entries()) {
    const a = ours[k] as number
    assert.ok(Math.abs(a - b) <= tolerance * (1 + Math.abs(b)), `coordinate ${k}: ours ${a}, expected ${b}`)
  }
}

it('fill replaces only a vector that is nearly zero, which caf would otherwise count', () => {
  const rows = [
    [3, 0, 0],
    [0, 3, 0],
    [0, 0, 3],
    [0, 0, 0.1],
  ].map((row) => Float32Array.from(row))
  const fill = parsePreAggregator('fill')
  assert.deepEqual(fill(rows, 1), [...rows.slice(0, 3), Float32Array.of(1, 1, 1)])
  assert.deepEqual(fill(rows.slice(0, 3), 1), rows.slice(0, 3))
  const idleWeight = (rule: 'arc>caf' | 'arc>fill>caf') => explain(rows, { rule, f: 1 }).weights?.[3]
  assert.ok(Number(idleWeight('arc>caf')) >= 1 / 4)
  assert.equal(idleWeight('arc>fill>caf'), 0)
})

it('fill keeps more than f idle inputs if as many active ones are nearly equal', () => {
  const fill = parsePreAggregator('fill')
  const fills = (f: number, ...rows: number[][]) => {
    const vectors = rows.map((row) => Float32Array.from(row))
    return fill(vectors, f)[0]?.some((value) => value !== 0)
  }
  const idle = [0, 0]
  assert.equal(fills(1, idle, idle, [10, 0], [10, 3.9]), false)
  assert.equal(fills(1, idle, idle, [10, 0], [10, 4.5]), true)
  assert.equal(fills(1, idle, idle, [10, 0], [10, 0], [0, 10]), false)
  assert.equal(fills(2, idle, idle, [10, 0], [10, 0], [10, 0]), true)
  // An attacker that copies one honest input makes no group of three.
  assert.equal(fills(1, idle, idle, idle, [10, 0], [10, 0], [0, 10]), true)
  assert.equal(fills(0, idle, [10, 0], [0, 10]), true)
  assert.equal(fills(0, idle, [10, 0]), false)
})
