/** Complex least squares. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import fc from 'fast-check'
import {
  type ComplexVector,
  complexAt,
  complexNorm,
  innerProduct,
  leastSquares,
  magnitude,
  residual,
  vectorOf,
} from '../../../../../src/protocols/papers/draco/complex.ts'
import { seededRandom } from '../../../../../src/util/prng.ts'

function drawColumns(rows: number, columns: number, seed: number): ComplexVector[] {
  const random = seededRandom(seed, 'columns')
  const entry = () => ({ re: random.normal(), im: random.normal() })
  return Array.from({ length: columns }, () => vectorOf(Array.from({ length: rows }, entry)))
}

test('the residual is orthogonal to every column', () => {
  fc.assert(
    fc.property(
      fc.integer({ min: 1, max: 8 }),
      fc.integer({ min: 0, max: 4 }),
      fc.nat(),
      (width, extraRows, seed) => {
        const columns = drawColumns(width + extraRows, width, seed)
        const [target] = drawColumns(width + extraRows, 1, seed + 1) as [ComplexVector]
        const rest = residual(columns, target, leastSquares(columns, target, 0))
        for (const column of columns)
          assert.ok(magnitude(innerProduct(column, rest)) < 1e-9 * complexNorm(column) * complexNorm(target))
      },
    ),
    { seed: 1 },
  )
})

test('a linearly dependent column gets 0, and the residual is still zero', () => {
  const [a, b] = drawColumns(5, 2, 3) as [ComplexVector, ComplexVector]
  const twice = { re: a.re.map((x) => 2 * x), im: a.im.map((x) => 2 * x) }
  const solution = leastSquares([a, twice, b], b, 1e-9)
  assert.deepEqual(complexAt(solution, 0), { re: 0, im: 0 })
  assert.ok(complexNorm(residual([a, twice, b], b, solution)) < 1e-12)
})

test('coefficients can be complex, and a zero column gets 0', () => {
  const column = vectorOf([
    { re: 1, im: 0 },
    { re: 0, im: 1 },
  ])
  const turned = vectorOf([
    { re: 0, im: 1 },
    { re: -1, im: 0 },
  ])
  const { re, im } = complexAt(leastSquares([column], turned, 0), 0)
  assert.ok(Math.abs(re) < 1e-15 && Math.abs(im - 1) < 1e-15)
  const zero = vectorOf([{ re: 0, im: 0 }])
  assert.deepEqual(complexAt(leastSquares([zero], zero, 0), 0), { re: 0, im: 0 })
})
