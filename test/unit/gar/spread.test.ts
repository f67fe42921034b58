import assert from 'node:assert/strict'
import { it } from 'node:test'
import fc from 'fast-check'
import { boxDiagonal, diameter, radius, ranges, squaredDistancesTo } from '../../../src/gar/spread.ts'
import { scenes, vectorsOf } from './helpers.ts'

const origin = Float32Array.of(0, 0)
/** At distances 5, 13, 0 and 10 from the origin. The two farthest from each other are (5, -12) and (-6, 8). */
const vectors = vectorsOf([
  [3, 4],
  [5, -12],
  [0, 0],
  [-6, 8],
])

it('the radius is the distance of the keep-th nearest vector from the center', () => {
  assert.deepEqual(
    [1, 2, 3, 4].map((keep) => radius(squaredDistancesTo(origin, vectors), keep)),
    [0, 5, 10, 13],
  )
})

it('the radius rejects a `keep` that is zero, fractional or greater than the number of vectors', () => {
  for (const keep of [0, 1.5, 5, Number.NaN]) {
    assert.throws(() => radius(squaredDistancesTo(origin, vectors), keep), { code: 'GAR_BAD_KEEP' })
  }
})

it('the diameter is the largest distance between two vectors', () => {
  assert.equal(diameter(vectors), Math.hypot(11, 20))
  assert.equal(diameter([origin]), 0)
})

it('ranges are computed for each coordinate, and the box diagonal from the ranges', () => {
  assert.deepEqual(ranges(vectors), Float64Array.of(11, 20))
  assert.equal(boxDiagonal(vectors), Math.hypot(11, 20))
  assert.equal(boxDiagonal([origin]), 0)
})

it('each range is the greatest value minus the smallest', () => {
  fc.assert(
    fc.property(scenes(), ({ vectors }) => {
      for (const [k, range] of ranges(vectors).entries()) {
        const values = vectors.map((vector) => vector[k] as number)
        assert.equal(range, Math.max(...values) - Math.min(...values))
      }
    }),
  )
})

it('a spread beyond the range of float32 is still finite', () => {
  assert.deepEqual(ranges(vectorsOf([[-3e38], [3e38]])), Float64Array.of(2 * Math.fround(3e38)))
})

it('every vector lies in the box, and its diagonal is at most sqrt(d) diameters', () => {
  fc.assert(
    fc.property(scenes(), ({ vectors }) => {
      const d = (vectors[0] as Float32Array).length
      const [wide, box] = [diameter(vectors), boxDiagonal(vectors)]
      assert.ok(wide <= box * (1 + 1e-12) && box <= Math.sqrt(d) * wide * (1 + 1e-12))
    }),
  )
})

it('invalid vectors are rejected with the same errors as by rules', () => {
  const uneven = vectorsOf([[1, 2], [1]])
  for (const spread of [diameter, boxDiagonal, ranges]) {
    assert.throws(() => spread(uneven), { code: 'GAR_UNEQUAL_LENGTHS' })
    assert.throws(() => spread([]), { code: 'GAR_NO_VECTORS' })
  }
  assert.throws(() => squaredDistancesTo(Float32Array.of(1), vectors), { code: 'GAR_UNEQUAL_LENGTHS' })
})
