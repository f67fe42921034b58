import assert from 'node:assert/strict'
import { test } from 'node:test'
import { dot, largestEigenpair, type Matrix, multiply } from '../../../../src/gar/matrix.ts'
import { largestEigenpairOfLarge } from '../../../../src/gar/tridiagonal.ts'
import { seededRandom } from '../../../../src/util/prng.ts'

const random = seededRandom(4, 'tridiagonal')
const pointsOf = (n: number, d: number) =>
  Array.from({ length: n }, () => Float64Array.from({ length: d }, () => random.normal()))

function matrixOf(n: number, entry: (i: number, j: number) => number): Matrix {
  return { n, values: Float64Array.from({ length: n * n }, (_, at) => entry(Math.floor(at / n), at % n)) }
}

const gramOf = (points: readonly Float64Array[], scale = 1) =>
  matrixOf(points.length, (i, j) => scale * dot(points[i] as Float64Array, points[j] as Float64Array))

/** Its top eigenvector is orthogonal to the vector from which the iteration starts. */
const hidden = [1, -2, 0, 0, 0]

const cases: Readonly<Record<string, Matrix>> = {
  'one number': matrixOf(1, () => 3),
  zeros: matrixOf(30, () => 0),
  'equal eigenvalues': matrixOf(30, (i, j) => Number(i === j)),
  'a diagonal': matrixOf(30, (i, j) => (i === j ? (i * 7) % 30 : 0)),
  'two blocks': matrixOf(30, (i, j) => (i < 15 === j < 15 ? 1 + Number(i >= 15) * 1e-9 : 0)),
  'a hidden direction': matrixOf(5, (i, j) => (hidden[i] ?? 0) * (hidden[j] ?? 0) + Number(i === j && i > 1)),
  'many dimensions': gramOf(pointsOf(71, 500)),
  'two dimensions': gramOf(pointsOf(40, 2)),
  'copies and zeros': gramOf(
    pointsOf(40, 50).map((one, i, all) => (i % 3 ? one : (all[0] ?? one).map((x) => x * (i % 2)))),
  ),
  'tiny values': gramOf(pointsOf(30, 50), 1e-120),
  'huge values': gramOf(pointsOf(30, 50), 1e120),
  'one far point': gramOf(pointsOf(30, 50).map((one, i) => (i === 17 ? one.map((x) => x * 1e30) : one))),
}

for (const [name, matrix] of Object.entries(cases))
  test(`${name}: the eigenvalue is that of Jacobi's method, and the vector belongs to it`, () => {
    const expected = largestEigenpair(matrix).value
    const { value, vector } = largestEigenpairOfLarge(matrix)
    assert.ok(Math.abs(value - expected) <= 1e-13 * expected, `${value} for ${expected}`)
    assert.ok(Math.abs(dot(vector, vector) - 1) < 1e-13)
    for (const [i, product] of multiply(matrix, vector).entries())
      assert.ok(Math.abs(product - expected * (vector[i] as number)) <= 1e-12 * expected)
  })
