/** CenteredClip against reference values, against the rule of the same name, and under attack. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseRule } from '../../../../../src/gar/pipeline.ts'
import {
  centeredClip,
  clipFactor,
  euclideanDistance,
} from '../../../../../src/protocols/papers/btard/centered-clip.ts'
import { seededRandom } from '../../../../../src/util/prng.ts'

/** Seven vectors, the last from an attacker. */
const seven = [
  [1, 1],
  [1.2, 0.9],
  [0.9, 1.1],
  [1.1, 1.2],
  [0.8, 0.9],
  [1, 0.8],
  [10, -10],
].map((row) => Float32Array.from(row))

function close(actual: ArrayLike<number>, expected: readonly number[], tolerance: number) {
  for (const [k, x] of expected.entries())
    assert.ok(Math.abs((actual[k] ?? Number.NaN) - x) <= tolerance, `${actual[k]} for ${x}`)
}

/** Norm of the sum of the clipped differences, which is zero at a fixed point. */
function residual(vectors: readonly Float32Array[], center: Float32Array, tau: number): number {
  const sum = new Float64Array(center.length)
  for (const vector of vectors) {
    const factor = clipFactor(euclideanDistance(vector, center), tau)
    for (const [k, x] of vector.entries()) sum[k] = (sum[k] ?? 0) + factor * (x - (center[k] ?? 0))
  }
  return Math.hypot(...sum)
}

test('three iterations from the median give the reference values', () => {
  // Reference: an independent script with tau = 1 and the coordinate-wise median (1, 0.9) as start.
  close(centeredClip(seven, { tau: 1, iterations: 3 }), [1.105351, 0.854571], 1e-6)
})

test('the rule centeredclipping gives the same result from the same start', () => {
  const random = seededRandom(1, 'clip')
  for (const n of [1, 4, 7]) {
    const vectors = Array.from({ length: n }, () => Float32Array.from({ length: 9 }, () => random.normal()))
    const start = parseRule('median').aggregate(vectors, 0)
    for (const L of [1, 5]) {
      const rule = parseRule(`centeredclipping:m0=start,L=${L},tau=0.7`)
      const expected = rule.aggregate(vectors, 0, { start })
      close(centeredClip(vectors, { tau: 0.7, iterations: L }), [...expected], 1e-6)
    }
  }
})

test('at the result the clipped differences sum to zero', () => {
  const random = seededRandom(2, 'clip')
  for (let i = 0; i < 50; i++) {
    const vectors = Array.from({ length: 9 }, (_, j) =>
      Float32Array.from({ length: 12 }, () => (j < 2 ? 50 : 0) + 0.2 * random.normal()),
    )
    const center = centeredClip(vectors, { tau: 1 })
    assert.ok(residual(vectors, center, 1) <= 9 * 1.1e-6, `${residual(vectors, center, 1)}`)
  }
})

test('b attackers move the result by at most b tau/h if h honest vectors are within tau', () => {
  const random = seededRandom(3, 'clip')
  const [h, b, tau] = [7, 2, 1]
  for (let i = 0; i < 100; i++) {
    const honest = Array.from({ length: h }, () =>
      Float32Array.from({ length: 5 }, () => 0.1 * random.normal()),
    )
    const mean = Float32Array.from(
      { length: 5 },
      (_, k) => honest.reduce((sum, x) => sum + (x[k] ?? 0), 0) / h,
    )
    const far = 10 ** (6 * random.uniform() - 2)
    const attackers = Array.from({ length: b }, () =>
      Float32Array.from({ length: 5 }, () => far * random.normal()),
    )
    const moved = euclideanDistance(centeredClip([...honest, ...attackers], { tau }), mean)
    assert.ok(moved <= (b * tau) / h + 1e-5, `${moved} by attackers at ${far}`)
  }
})

test('empty vectors, a single vector and equal vectors are returned unchanged', () => {
  assert.deepEqual(centeredClip([new Float32Array(), new Float32Array()], { tau: 1 }), new Float32Array())
  const one = Float32Array.of(3, -1e30, 0.1)
  for (const count of [1, 2, 5])
    assert.deepEqual(
      centeredClip(
        Array.from({ length: count }, () => one),
        { tau: 0.1 },
      ),
      one,
    )
})
