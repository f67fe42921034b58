/** The fused passes over differences, against the plain runner with the reference kernels. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { combineStored } from '../../../../src/agreement/combine-stored.ts'
import { BlockMemory, blockMemory, rowLength } from '../../../../src/gar/kernels/block-memory.ts'
import { referenceKernels } from '../../../../src/gar/kernels/reference.ts'
import { parseRule } from '../../../../src/gar/pipeline.ts'
import { reduceVectors } from '../../../../src/gar/run.ts'
import { squaredDistancesTo } from '../../../../src/gar/spread.ts'
import { combineRange, originsOf, reduceStored } from '../../../../src/gar/threads/stored-passes.ts'
import { difference } from '../../../../src/protocols/vectors.ts'
import { finishPass } from '../../../../src/util/block-pass.ts'
import { type Random, seededRandom } from '../../../../src/util/prng.ts'
import { loadVector, storedVector } from '../../../../src/util/stored-data.ts'
import { bytesOf } from '../../../../src/util/typed-array.ts'

const rule = parseRule('lenient>clamp')

/** Values of very different sizes show a change in the order of additions. Many are equal, zero or subnormal. */
function drawVector(length: number, random: Random): Float32Array {
  const unusual = [0, -0, 1, 1e-42]
  const vector = new Float32Array(length)
  for (let k = 0; k < length; k++)
    vector[k] = unusual[random.below(8)] ?? (random.uniform() - 0.5) * (1 << random.below(12))
  return vector
}

// The binary has a fused sum for each n up to 24.
for (let n = 1; n <= 25; n++)
  test(`Gram matrix, result and distances of ${n} differences have the bits of the plain runner`, async (t) => {
    const random = seededRandom(n, 'differences')
    const f = random.below(Math.ceil(n / 2))
    const d = (n < 6 ? 2 : 1) * rowLength + random.below(2) * random.below(2000)
    // A model without its buffers is shorter than the positions.
    const model = drawVector(d - random.below(2) * random.below(4000), random)
    const positions = Array.from({ length: n }, () => drawVector(d, random))
    positions[random.below(n)]?.fill(random.below(2) * 1e38, 100, 200)
    // Some positions lie in the memory of the kernels, and the others are copied there.
    const places = BlockMemory.reserve(random.below(n + 1), 4 * d)
    const stored = positions.map((position, i) => {
      places[i]?.set(bytesOf(position))
      return difference(model, storedVector(places[i] ?? bytesOf(position)))
    })
    const vectors = stored.map(loadVector)
    const memory = places.map(BlockMemory.of)[0] ?? blockMemory()
    const fused = memory.fused ?? assert.fail('the SIMD kernels are not built')
    const [gram, clampedSum] = [t.mock.method(fused, 'gram'), t.mock.method(fused, 'clampedSum')]

    const pass = { reduction: { kind: 'inner-products' }, mixes: [], rows: n, withStart: false } as const
    const origins = originsOf(stored) ?? assert.fail()
    assert.deepEqual(
      finishPass(reduceStored, { origins, d, pass, start: undefined, kernels: undefined }),
      reduceVectors(pass.reduction, { vectors, kernels: referenceKernels }),
    )
    assert.equal(gram.mock.callCount(), Math.floor(d / rowLength))

    const sizes = positions.map(() => random.below(1000))
    const onDistances = t.mock.fn<(squared: Float64Array) => void>()
    const result = await combineStored(rule, stored, f, { sizes, onDistances })
    const expected = rule.withKernels(referenceKernels)(vectors, f, { sizes })
    assert.equal(Buffer.compare(bytesOf(result), bytesOf(expected)), 0)
    assert.deepEqual(onDistances.mock.calls[0]?.arguments, [squaredDistancesTo(expected, vectors)])
    assert.equal(clampedSum.mock.calls[0]?.result !== undefined, n <= 24)
  })

test('both passes find a difference that is not finite, and the next call is not affected', async () => {
  const random = seededRandom(1, 'not finite')
  const model = new Float32Array(rowLength).fill(3e38)
  // With f = 0 the rule needs no Gram matrix. -3e38 is finite, but its difference is not.
  for (const f of [0, 1])
    for (const value of [Number.NaN, Number.POSITIVE_INFINITY, -3e38]) {
      const positions = Array.from({ length: 4 }, () => model.slice())
      const coordinate = random.below(rowLength)
      positions[3]?.fill(value, coordinate, coordinate + 1)
      const stored = positions.map((position) => difference(model, storedVector(bytesOf(position))))
      await assert.rejects(combineStored(rule, stored, f), {
        code: 'GAR_NOT_FINITE',
        message: new RegExp(`\\b${coordinate}\\b`),
      })
      assert.ok((await combineStored(rule, stored.slice(0, 3), f)).every((x) => x === 0))
    }
})

test('the fast check finds every value that is not finite, and accepts values whose sum overflows', () => {
  for (const usual of [1, 3e38]) {
    const vector = new Float32Array(2 * rowLength + 3).fill(usual)
    assert.equal(blockMemory().allFinite(vector), true)
    for (const value of [Number.NaN, Number.NEGATIVE_INFINITY])
      for (const k of [0, rowLength - 1, rowLength, vector.length - 1])
        assert.equal(blockMemory().allFinite(vector.with(k, value)), false)
  }
})

test('a range with a stride has the values of the whole range at its coordinates', () => {
  const random = seededRandom(1, 'stride')
  const [d, stride] = [rowLength + 1000, 13]
  const minuend = drawVector(d - 500, random)
  const origins = [...BlockMemory.reserve(2, 4 * d), new Uint8Array(4 * d)].map((bytes) => {
    bytes.set(bytesOf(drawVector(d, random)))
    return { bytes, minuend }
  })
  const combination = { kind: 'mean', positions: [0, 1, 2] } as const
  const round = { origins, start: undefined, pass: { combination, mixes: [], rows: 3, withStart: false } }
  const read = (readEvery: number, keepEvery: number) =>
    Array.from(combineRange(round, { start: 3, end: d }, readEvery), ({ rows, combined }) =>
      [...rows, combined].map((row) => row.filter((_, k) => k % keepEvery === 0)),
    )
  assert.deepEqual(read(stride, 1), read(1, stride))
})
