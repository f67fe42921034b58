import assert from 'node:assert/strict'
import { test } from 'node:test'
import { blockMemory, rowLength } from '../../../src/gar/kernels/block-memory.ts'
import { dequantise, quantisedBytes } from '../../../src/gar/kernels/quantisation.ts'
import {
  quantisedSampler,
  quantisedVector,
  writeQuantised,
} from '../../../src/gar/kernels/quantised-vector.ts'
import { roundStochastically } from '../../../src/gar/kernels/stochastic-rounding.ts'
import { withoutPauses } from '../../../src/util/block-pass.ts'
import { seededRandom } from '../../../src/util/prng.ts'
import { loadVector, type QuantisedForm } from '../../../src/util/stored-data.ts'

const random = seededRandom(1, 'quantised')
const normal = (length: number) => Float32Array.from({ length }, () => random.normal())
const encode = (vector: Float32Array, form: QuantisedForm, seed = 1) =>
  withoutPauses(writeQuantised(vector, form, seed)) ?? assert.fail()

test('rounding keeps each expectation, each zero and each sign', () => {
  const vector = normal(300).fill(0, 5, 9).fill(0.02, 9, 20)
  const form = { bits: 4, dimension: 300, parameters: 300, exactGroups: [] } as const
  const draws = Array.from({ length: 10_000 }, () =>
    loadVector(quantisedVector(encode(vector, form, random.below(2 ** 32)), form)),
  )

  for (const [k, exact] of vector.entries()) {
    const values = draws.map((draw) => draw[k] as number)
    // A level is at most 0.6, so the mean's standard error is at most 0.003. The nearest level is up to 0.2 away.
    assert.ok(Math.abs(values.reduce((a, b) => a + b) / draws.length - exact) < 0.012, `value ${k}`)
    assert.ok(values.every((value) => value === 0 || Math.sign(value) === Math.sign(exact)))
  }
})

for (const bits of [4, 8] as const) {
  test(`SIMD rounds like the plain loops at every magnitude, with ${bits} bits`, () => {
    const memory = blockMemory()
    assert.ok(memory.simd)
    const vector = normal(256 * 84).map((value, k) => value * 10 ** (Math.floor(k / 256) - 46))

    const [simd, plain] = [memory.simd, undefined].map((kernel) => {
      const [values, scales] = [memory.row(0, vector.length), memory.row(1, 84)]
      values.set(vector)
      roundStochastically(values, { bits, scales, counter: 2 ** 32 - 1000 }, kernel)
      return [values.slice(), scales.slice()]
    })
    assert.deepEqual(simd, plain)
  })

  test(`any range reads as the default protocol decodes it, apart from exact values, with ${bits} bits`, () => {
    const parameters = 2 * rowLength + 301
    const form = { bits, dimension: parameters + 77, parameters, exactGroups: [0, 128, 257] }
    const vector = normal(form.dimension)
    const payload = encode(vector, form)

    const decoded = dequantise(payload.subarray(0, quantisedBytes(parameters, bits)), parameters, bits)
    assert.ok('value' in decoded)
    const isExact = (k: number) => k >= parameters || form.exactGroups.includes(Math.floor(k / 256))
    const expected = vector.map((value, k) => (isExact(k) ? value : (decoded.value[k] as number)))
    assert.ok(expected.every((value, k) => Math.abs(value - (vector[k] as number)) < 2 ** (4 - bits)))

    const stored = quantisedVector(payload, form)
    const at = quantisedSampler(payload, form)
    assert.deepEqual(loadVector(stored), expected)
    assert.deepEqual(
      vector.map((_, k) => at(k)),
      expected,
    )
    for (const from of [0, 7, 256, rowLength - 1, 2 * rowLength, parameters - 1, parameters + 1])
      for (const most of [1, 256, 1000, rowLength]) {
        const row = blockMemory().row(1, Math.min(most, form.dimension - from))
        stored.read(from, row)
        assert.deepEqual(row.slice(), expected.slice(from, from + row.length), `${most} from ${from}`)
      }
  })
}
