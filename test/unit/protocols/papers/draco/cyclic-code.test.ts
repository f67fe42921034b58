/** The cyclic code without a network: its weights against their definition, and its conditioning. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  addComplex,
  addMultiple,
  type Complex,
  type ComplexVector,
  complexAt,
  complexVector,
  leastSquares,
  magnitude,
  multiplyComplex,
  rootOfUnity,
  vectorOf,
} from '../../../../../src/protocols/papers/draco/complex.ts'
import {
  cyclicBatches,
  cyclicCode,
  encodeRow,
} from '../../../../../src/protocols/papers/draco/cyclic-code.ts'
import { syndromeColumns } from '../../../../../src/protocols/papers/draco/cyclic-locate.ts'

const sizes = [
  [3, 1],
  [5, 2],
  [7, 2],
  [9, 1],
  [11, 3],
  [15, 2],
  [15, 3],
  [20, 4],
] as const

/** C[p][q] = w^(pq)/sqrt(n). */
function fourier(n: number, p: number, q: number): Complex {
  const { re, im } = rootOfUnity(-p * q, n)
  return { re: re / Math.sqrt(n), im: im / Math.sqrt(n) }
}

/**
 * Column `batch` of W from its definition: in the span of C1, with coefficient 1 at C1's first column, 0 for workers
 * without the batch.
 */
function definedColumn(n: number, s: number, batch: number): ComplexVector {
  const width = n - 2 * s
  const others = Array.from({ length: n }, (_, p) => p).filter((p) => (batch - p + n) % n > 2 * s)
  const columns = Array.from({ length: width - 1 }, (_, q) =>
    vectorOf(others.map((p) => fourier(n, p, q + 1))),
  )
  const target = vectorOf(others.map((p) => multiplyComplex({ re: -1, im: 0 }, fourier(n, p, 0))))
  const y = leastSquares(columns, target, 0)
  const column = vectorOf(Array.from({ length: n }, (_, p) => fourier(n, p, 0)))
  for (let q = 1; q < width; q++)
    addMultiple(column, complexAt(y, q - 1), vectorOf(Array.from({ length: n }, (_, p) => fourier(n, p, q))))
  return column
}

test('the closed form of the weights solves the linear systems that define the code', () => {
  for (const [n, s] of sizes) {
    const { weights } = cyclicCode(n, s)
    const largest = Math.max(...weights.map(magnitude))
    for (const batch of [0, 1, n - 1]) {
      const column = definedColumn(n, s, batch)
      for (let worker = 0; worker < n; worker++) {
        const expected = complexAt(column, worker)
        const weight = weights[(batch - worker + n) % n] ?? { re: 0, im: 0 }
        const error = Math.hypot(weight.re - expected.re, weight.im - expected.im)
        assert.ok(error < 1e-11 * largest, `n = ${n}, s = ${s}, worker ${worker}, batch ${batch}: ${error}`)
      }
    }
  }
})

test('the largest weights match an independent computation', () => {
  // Reference values from another implementation, which solved the linear systems: n, s, largest weight, precision.
  const references: readonly (readonly [number, number, number, number])[] = [
    [7, 2, 1.4, 0.05],
    [9, 2, 3.9, 0.05],
    [15, 2, 34, 0.5],
    [15, 3, 24, 0.5],
    [21, 2, 148, 0.5],
    [31, 3, 2341, 0.5],
    [45, 1, 345, 0.5],
    [45, 3, 2.6e4, 500],
    [45, 5, 1.8e5, 5000],
  ]
  for (const [n, s, expected, precision] of references) {
    const largest = Math.max(...cyclicCode(n, s).weights.map(magnitude))
    assert.ok(Math.abs(largest - expected) <= precision, `n = ${n}, s = ${s}: ${largest}`)
  }
})

test('correct rows have zero syndromes, and every batch has the same weight in their sum', () => {
  for (const [n, s] of sizes) {
    const code = cyclicCode(n, s)
    const gradients = Array.from({ length: n }, (_, k) => Float32Array.of(k + 1, (-1) ** k))
    const rows = gradients.map((_, i) =>
      encodeRow(
        code,
        cyclicBatches(code, i).map((batch) => gradients[batch] ?? new Float32Array()),
      ),
    )
    const syndrome = complexVector(2 * s)
    for (const [i, column] of syndromeColumns(code, rows.keys()).entries())
      addMultiple(syndrome, complexAt(rows[i] ?? column, 0), column)
    for (let m = 0; m < 2 * s; m++) assert.ok(magnitude(complexAt(syndrome, m)) < 1e-12 * code.gain * n * n)
    const sum = rows.reduce((total, row) => addComplex(total, complexAt(row, 0)), { re: 0, im: 0 })
    assert.ok(Math.abs(sum.re / Math.sqrt(n) - (n * (n + 1)) / 2) < 1e-12 * code.gain * n * n)
  }
})

test('2s+1 workers compute each batch', () => {
  for (const [n, s] of sizes) {
    const held = Array.from({ length: n }, (_, i) => cyclicBatches({ n, s }, i)).flat()
    for (let batch = 0; batch < n; batch++)
      assert.equal(held.filter((one) => one === batch).length, 2 * s + 1)
  }
})

test('neighbouring workers are the hardest to distinguish, and the separation bounds how hard', () => {
  for (const [n, s] of [
    [7, 2],
    [8, 2],
    [9, 3],
  ] as const) {
    const code = cyclicCode(n, s)
    const worst = Math.max(...subsets(n, 2 * s).map((workers) => inverseRowSum(code, workers)))
    const neighbours = inverseRowSum(
      code,
      Array.from({ length: 2 * s }, (_, i) => i),
    )
    assert.ok(neighbours > (1 - 1e-9) * worst, `n = ${n}, s = ${s}: ${neighbours} and ${worst}`)
    const bound = code.separation * Math.sqrt(n)
    assert.ok(worst <= bound * (1 + 1e-9) && worst > bound / 4, `n = ${n}, s = ${s}: ${worst} of ${bound}`)
  }
})

/** Largest absolute row sum of the inverse of the workers' syndrome columns. */
function inverseRowSum(code: ReturnType<typeof cyclicCode>, workers: readonly number[]): number {
  const columns = syndromeColumns(code, workers)
  const sums = new Float64Array(workers.length)
  for (let m = 0; m < 2 * code.s; m++) {
    const unit = complexVector(2 * code.s)
    unit.re[m] = 1
    const column = leastSquares(columns, unit, 0)
    for (const i of workers.keys()) sums[i] = (sums[i] ?? 0) + magnitude(complexAt(column, i))
  }
  return Math.max(...sums)
}

function subsets(n: number, size: number): readonly (readonly number[])[] {
  if (size === 0) return [[]]
  if (n < size) return []
  return [...subsets(n - 1, size), ...subsets(n - 1, size - 1).map((subset) => [...subset, n - 1])]
}
