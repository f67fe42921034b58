/** Quantised vectors: exact bytes, refused payloads, and the bound on the error. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import fc from 'fast-check'
import { type Bits, dequantise, quantise, quantisedBytes } from '../../../src/gar/kernels/quantisation.ts'

const largestLevels = new Map<Bits, number>([
  [4, 7],
  [8, 127],
])

/** The bytes of a float32 scale, then `packed`. */
function payloadOf(scale: number, ...packed: number[]): Uint8Array {
  return Uint8Array.of(...new Uint8Array(Float32Array.of(scale).buffer), ...packed)
}

function decoded(payload: Uint8Array, length: number, bits: Bits): number[] {
  const result = dequantise(payload, length, bits)
  assert.ok('value' in result, JSON.stringify(result))
  return [...result.value]
}

test('a model with 79,510 parameters has the documented sizes', () => {
  assert.equal(quantisedBytes(79_510, 4), 40_999)
  assert.equal(quantisedBytes(79_510, 1), 11_183)
  assert.equal(quantisedBytes(79_510, 8), 80_754)
})

test('with 4 bits two values share a byte, and halves are rounded to even levels', () => {
  const vector = Float32Array.of(14, -14, 1, 3, -1, -3, 5)
  const payload = quantise(vector, 4)
  assert.deepEqual(payload, payloadOf(2, 0x97, 0x20, 0xe0, 0x02))
  assert.deepEqual(decoded(payload, 7, 4), [14, -14, 0, 4, 0, -4, 4])
})

test('with 8 bits a value has a byte', () => {
  const payload = quantise(Float32Array.of(127, -127, 1.5, 0.25), 8)
  assert.deepEqual(payload, payloadOf(1, 127, 129, 2, 0))
})

test('with 1 bit the scale is the mean size, and 0 counts as positive', () => {
  const payload = quantise(Float32Array.of(3, -1, 0, -4, 2, 2, 1, 1, -4), 1)
  assert.deepEqual(payload, payloadOf(2, 0b11110101, 0))
  assert.deepEqual(decoded(payload, 9, 1), [2, -2, 2, -2, 2, 2, 2, 2, -2])
})

test('each block of 256 values has its own scale', () => {
  const vector = new Float32Array(257).fill(7)
  vector[256] = 70
  assert.deepEqual(decoded(quantise(vector, 4), 257, 4), [...vector])
})

test('payloads that no honest member sends are refused', () => {
  const cases = [
    ['CODEC_WRONG_LENGTH', payloadOf(1, 0), 3, 4],
    ['CODEC_WRONG_LENGTH', payloadOf(1, 0, 0), 2, 4],
    ['CODEC_OUT_OF_RANGE', payloadOf(-1, 0), 2, 4],
    ['CODEC_NOT_FINITE', payloadOf(Number.NaN, 0), 2, 4],
    ['CODEC_NOT_FINITE', payloadOf(Number.POSITIVE_INFINITY, 0), 2, 1],
    ['CODEC_NOT_FINITE', payloadOf(3e38, 0x07), 2, 4],
    ['CODEC_OUT_OF_RANGE', payloadOf(1, 0x80), 2, 4],
    ['CODEC_OUT_OF_RANGE', payloadOf(1, 0x08), 2, 4],
    ['CODEC_OUT_OF_RANGE', payloadOf(1, 0x80), 1, 8],
  ] as const
  for (const [fault, payload, length, bits] of cases)
    assert.deepEqual(dequantise(payload, length, bits), { fault }, `${fault}: ${payload}`)
})

test('every value is at most half a scale from the original', () => {
  const vectors = fc.array(fc.float({ noNaN: true, min: -(2 ** 100), max: 2 ** 100 }), {
    minLength: 1,
    maxLength: 300,
  })
  fc.assert(
    fc.property(vectors, fc.constantFrom(...largestLevels.keys()), (values, bits) => {
      const vector = Float32Array.from(values)
      const result = decoded(quantise(vector, bits), vector.length, bits)
      for (let from = 0; from < vector.length; from += 256) {
        const block = vector.subarray(from, from + 256)
        const largest = Math.max(...block.map(Math.abs))
        // The smallest scales are rounded to whole multiples of 1.4e-45.
        const bound = (largest / (largestLevels.get(bits) ?? 0)) * 0.50001 + 1e-43
        for (const [i, value] of block.entries())
          assert.ok(Math.abs((result[from + i] ?? Number.NaN) - value) <= bound, `${value}`)
      }
    }),
    { numRuns: 200, seed: 1 },
  )
})
