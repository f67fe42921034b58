/** The pre-aggregator `normalise`, and the claims of src/agreement/PROOFS.md 16. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { meanVector, norm, squaredDistance } from '../../../../src/attack/vector-attack.ts'
import { referenceKernels } from '../../../../src/gar/kernels/reference.ts'
import { parsePreAggregator, parseRule } from '../../../../src/gar/pipeline.ts'
import { seededRandom } from '../../../../src/util/prng.ts'

const vectorsOf = (...rows: number[][]) => rows.map((row) => Float32Array.from(row))
const normalised = (...rows: number[][]) =>
  parsePreAggregator('normalise')(vectorsOf(...rows), 1).map((row) => [...row])
const rule = parseRule('normalise>mda')
const withNnm = parseRule('normalise>nnm>mda')
const distance = (a: ArrayLike<number>, b: ArrayLike<number>) => Math.sqrt(squaredDistance(a, b))

test('every vector gets the median norm, the lower one among an even number, and zero stays zero', () => {
  assert.deepEqual(normalised([3, 4], [0, -1], [60, 80]).flat(), [3, 4, 0, -5, 3, 4])
  assert.deepEqual(normalised([0, 0], [0, 2], [8, 0], [0, 4]).flat(), [0, 0, 0, 2, 2, 0, 0, 2])
})

test('a tiny or huge vector counts like any other in its direction', () => {
  const honest = vectorsOf([4, 0, 0], [0, 4, 0], [0, 0, 4], [4, 0, 0])
  const resultWith = (x: number) => rule.aggregate([Float32Array.of(0, x, x), ...honest], 1)
  for (const x of [1e-45, 1e-30, 1e30, 3.4e38])
    assert.ok(distance(resultWith(x), resultWith(1)) < 1e-6, `${x}`)
})

test('no vector overflows, although the median norm exceeds the largest float32', () => {
  const huge = Float32Array.of(3e38, 3e38, 3e38, 3e38)
  const vectors = [Float32Array.of(1, 0, 0, 0), huge, huge, huge, huge]
  for (const aggregate of [rule.aggregate, rule.withKernels(referenceKernels)])
    assert.deepEqual(aggregate(vectors, 1), huge)
  assert.ok(parsePreAggregator('normalise')(vectors, 1).every((row) => row.every(Number.isFinite)))
})

test('a vector that is not finite is refused', () => {
  for (const x of [Number.NaN, Number.POSITIVE_INFINITY])
    assert.throws(() => rule.aggregate(vectorsOf([1], [x], [2]), 1), { code: 'GAR_NOT_FINITE' })
})

test('the result stays within the proven distance of the honest mean', () => {
  const random = seededRandom(1, 'normalise')
  let worstShare = 0
  for (let trial = 0; trial < 3000; trial++) {
    const f = 1 + random.below(2)
    const n = 2 * f + 1 + random.below(4)
    const offset = random.below(3) * random.normal()
    const draw = (scale: number) => Float32Array.from([0, 0], () => scale * (offset + random.normal()))
    const honest = Array.from({ length: n - f }, () => draw(Number(random.below(8) > 0)))
    const forged = Array.from({ length: f }, () => draw(10 ** (random.below(61) - 30)))
    const diameter = Math.max(...honest.flatMap((a) => honest.map((b) => distance(a, b))))
    const k = (2 * f) / (n - f)
    const [tried, constant] = trial % 2 === 0 ? [rule, k] : [withNnm, k + 2 * k * k]
    const error = distance(tried.aggregate([...forged, ...honest], f), meanVector(honest))
    const bound = (1 + 3 * constant) * diameter
    assert.ok(error <= bound + 1e-6, `trial ${trial}: ${error} exceeds ${bound}`)
    if (bound > 0) worstShare = Math.max(worstShare, error / bound)
  }
  assert.ok(worstShare > 0.2, `the attackers reached only ${worstShare} of the bound`)
})

test('it does not contract, and claims no proof', () => {
  const honest = vectorsOf([1], [1], [2], [2])
  const results = [0.5, 3].map((x) => norm(rule.aggregate([...honest, Float32Array.of(x)], 1)))
  assert.deepEqual(results, [1, 2])
  assert.equal(rule.proofs?.contraction, undefined)
})
