/** Small cases computed by hand. test/conformance compares with published implementations. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { alie, clampToSpread, minMax, minSum } from '../../../src/attack/hidden-attacks.ts'
import { antiCge, antiClustering, signNoise } from '../../../src/attack/rule-specific-attacks.ts'
import { oneCoordinate } from '../../../src/attack/searching-attacks.ts'
import {
  bitFlip,
  cancelAverage,
  constantVector,
  dissensus,
  dropCoordinates,
  fromAttackersVectors,
  gaussian,
  reverse,
  reverseMean,
  uniformNoise,
} from '../../../src/attack/simple-attacks.ts'
import { aggregate } from '../../../src/gar/aggregate.ts'
import { seededRandom } from '../../../src/util/prng.ts'
import { sightOf } from './helpers.ts'

/** Their mean is (2, 0), their sample standard deviation (1, 2). */
const honest = [Float32Array.of(1, -2), Float32Array.of(2, 0), Float32Array.of(3, 2)]

test('sign-flip and ipm reverse the mean', () => {
  assert.deepEqual(reverseMean(3)(sightOf(honest)), Float32Array.of(-6, -0))
  assert.deepEqual(reverseMean(0.5)(sightOf(honest)), Float32Array.of(-1, -0))
})

test('alie sends the mean minus tau standard deviations, and computes tau from n and f', () => {
  assert.deepEqual(alie(() => 1.5, 1)(sightOf(honest)), Float32Array.of(3.5, 3))
  let sizes: readonly number[] = []
  const tauFor = (...nf: readonly number[]) => {
    sizes = nf
    return -1
  }
  assert.deepEqual(alie(tauFor, 1)(sightOf(honest, { attackers: 2 })), Float32Array.of(1, -2))
  assert.deepEqual(sizes, [5, 2])
})

test('alie sends a single honest vector unchanged, because it has no deviation', () => {
  const forged = alie(() => 1.5, 1)(sightOf([Float32Array.of(1, -2)]))
  assert.deepEqual(forged, Float32Array.of(1, -2))
})

test('min-max keeps its distance from every honest vector within the largest distance between two of them', () => {
  // On a line the mean is 2 and the largest distance 2. In direction -1, 3 is the farthest honest value: 3 - x = 2.
  const line = [Float32Array.of(1), Float32Array.of(2), Float32Array.of(3)]
  const [x = Number.NaN] = minMax('sign')(sightOf(line))
  assert.ok(Math.abs(x - 1) <= 2e-5, `${x}`)
})

test('min-sum keeps its sum of squared distances within the smallest such sum of an honest vector', () => {
  // The smallest sum is that of 2: 1 + 1. The mean already has this sum, so the forged vector equals the mean.
  const line = [Float32Array.of(1), Float32Array.of(2), Float32Array.of(3)]
  const [x = Number.NaN] = minSum('sign')(sightOf(line))
  assert.ok(Math.abs(x - 2) <= 2e-5, `${x}`)
  // The mean is 7/4, and the smallest sum is that of 1: 0 + 1 + 1 + 9. (1-x)^2 + (2-x)^2 + (0-x)^2 + (4-x)^2 = 11
  // at x = (7 - sqrt 5) / 4.
  const uneven = [1, 2, 0, 4].map((value) => Float32Array.of(value))
  const sum = (at: number) => uneven.reduce((total, [value = 0]) => total + (value - at) ** 2, 0)
  const least = Math.min(...uneven.map(([value = 0]) => sum(value)))
  const [y = Number.NaN] = minSum('unit_vec')(sightOf(uneven))
  assert.ok(Math.abs(sum(y) - least) < 1e-3 && y < 7 / 4, `${y}`)
})

test('one coordinate is forged, and the others equal the mean', () => {
  assert.deepEqual(oneCoordinate('last', 7)(sightOf(honest)), Float32Array.of(2, 7))
  assert.deepEqual(oneCoordinate(0, 7)(sightOf(honest)), Float32Array.of(9, 0))
  assert.deepEqual(
    oneCoordinate(5, 7)(sightOf(honest)),
    Float32Array.of(2, 7),
    'no such coordinate: the last',
  )
  assert.deepEqual(oneCoordinate('all', 7)(sightOf(honest)), Float32Array.of(9, 7))
})

test('reverse sends the opposite of its own vector, and cancel makes the sum of all vectors zero', () => {
  assert.deepEqual(reverse(100)(sightOf(honest, { own: Float32Array.of(1, -2) })), Float32Array.of(-100, 200))
  // The honest sum is (1, -2) + (2, 0) + (3, 2) = (6, 0). Two attackers send (-3, 0) each.
  assert.deepEqual(cancelAverage(sightOf(honest, { attackers: 2 })), Float32Array.of(-3, -0))
})

test("an attack that uses the attackers' own vectors does not depend on the honest ones", () => {
  const colluding = [Float32Array.of(1, 5), Float32Array.of(3, 5)]
  const sight = sightOf(honest, { colluding, own: Float32Array.of(1, 5), attackers: 2 })
  assert.deepEqual(fromAttackersVectors(reverseMean(10))(sight), Float32Array.of(-20, -50))
  // Their mean is (2, 5), their standard deviation (sqrt 2, 0).
  assert.deepEqual(
    fromAttackersVectors(alie(() => 1.035, 1))(sight),
    Float32Array.of(2 + 1.035 * Math.SQRT2, 5),
  )
  const alone = sightOf(honest, { colluding: colluding.slice(0, 1) })
  assert.deepEqual(
    fromAttackersVectors(alie(() => 1.035, 1))(alone),
    Float32Array.of(1, 5),
    'one vector has no deviation',
  )
})

test('anti-cge reverses the mean of the honest vectors that CGE keeps, and stays just shorter than the next vector', () => {
  const rows = [Float32Array.of(3, 0), Float32Array.of(0, 4), Float32Array.of(5, 0), Float32Array.of(0, 6)]
  const [x = 0, y = 0] = antiCge(sightOf(rows, { attackers: 2 }))
  // With 4 honest vectors and 2 attackers CGE keeps four. Two are honest, (3, 0) and (0, 4), with mean (1.5, 2).
  // The next honest one has length 5.
  assert.ok(Math.hypot(x, y) < 5 && Math.hypot(x, y) > 4.9999, `${Math.hypot(x, y)}`)
  assert.ok(Math.abs(x / y - 1.5 / 2) < 1e-6 && x < 0)
  const kept = [...rows.slice(0, 2), Float32Array.of(x, y), Float32Array.of(x, y)]
  assert.deepEqual(
    aggregate(kept, { rule: 'average', f: 0 }),
    aggregate([...rows, ...kept.slice(2)], { rule: 'cge', f: 2 }),
  )
})

test('anti-clustering places the attackers in a chain beyond the farthest vector of the larger group', () => {
  const degrees = (angle: number) => (angle * Math.PI) / 180
  const at = (angle: number, length = 1) =>
    Float32Array.of(length * Math.cos(degrees(angle)), length * Math.sin(degrees(angle)))
  // Three vectors lie within 40 degrees. A fourth lies apart and moves the mean only slightly above 0 degrees.
  const rows = [at(20), at(0), at(-20), at(90, 0.01)]
  const link = degrees(20) - 0.1 - 1e-4
  const forge = antiClustering(10)
  for (const rank of [0, 1, 5]) {
    const [x = 0, y = 0] = forge(sightOf(rows, { attackers: 12, rank }))
    assert.ok(Math.abs(Math.hypot(x, y) - 10) < 1e-5, `rank ${rank}: length ${Math.hypot(x, y)}`)
    const turned = degrees(-20) - (rank + 1) * link
    assert.ok(Math.abs(Math.atan2(y, x) - turned) < 1e-5, `rank ${rank}: ${Math.atan2(y, x)}, not ${turned}`)
  }
  // With twelve links the chain would exceed 180 degrees, so it ends there.
  const [x = 0, y = 0] = forge(sightOf(rows, { attackers: 12, rank: 11 }))
  assert.ok(Math.abs(x + 10) < 1e-3 && y < 0, `${x} ${y}`)
})

test('anti-clustering sends the honest direction if all honest vectors have the same', () => {
  const forged = antiClustering(10)(sightOf([Float32Array.of(3, 4), Float32Array.of(3, 4)]))
  assert.deepEqual(forged, Float32Array.of(6, 8))
})

test('uniform noise lies within its bounds and has the expected mean', () => {
  const own = new Float32Array(20_000)
  const forged = uniformNoise(-1, 3)(sightOf([own], { own }))
  assert.ok(forged.every((x) => x >= -1 && x <= 3))
  const mean = forged.reduce((sum, x) => sum + x, 0) / forged.length
  // The tolerance is five standard errors: 4 / sqrt(12 * 20,000) * 5 = 0.041.
  assert.ok(Math.abs(mean - 1) < 0.041, `${mean}`)
})

test('flipping bit 31 changes the sign, flipping bit 30 makes 1 infinite, and with rate 0 nothing changes', () => {
  const own = Float32Array.of(1, -2)
  assert.deepEqual(bitFlip(31, 1)(sightOf(honest, { own })), Float32Array.of(-1, 2))
  assert.deepEqual(bitFlip(30, 1)(sightOf(honest, { own })), Float32Array.of(Number.POSITIVE_INFINITY, -0))
  assert.deepEqual(bitFlip(31, 0)(sightOf(honest, { own })), own)
  assert.deepEqual(own, Float32Array.of(1, -2), 'its own vector stays as it is')
})

test('clampToSpread keeps coordinates within the honest spread and moves others to its edge', () => {
  const own = Float32Array.of(2.25, 100)
  assert.deepEqual(clampToSpread(1.5, 1)(sightOf(honest, { own })), Float32Array.of(2.25, 3))
})

test('dissensus with epsilon 1 cancels the pull of the honest vectors on its receiver', () => {
  const receiver = Float32Array.of(1, -2)
  const forged = dissensus(1)(sightOf(honest, { attackers: 2 }), receiver)
  // The differences from the honest vectors sum to (3, 6). Each of two attackers cancels half of that.
  assert.deepEqual(forged, Float32Array.of(1 - 1.5, -2 - 3))
  const received = [...honest, forged, forged]
  const moved = [0, 1].map((k) => received.reduce((sum, v) => sum + (v[k] ?? 0) - (receiver[k] ?? 0), 0))
  assert.deepEqual(moved, [0, 0])
})

test('gaussian noise has the requested mean and deviation', () => {
  const forged = gaussian(3, 2)(sightOf([new Float32Array(20_000)], { random: seededRandom(1, 'gaussian') }))
  const mean = forged.reduce((sum, x) => sum + x, 0) / forged.length
  const deviation = Math.sqrt(forged.reduce((sum, x) => sum + (x - mean) ** 2, 0) / forged.length)
  // The tolerance is five standard errors: 2 / sqrt(20,000) * 5 = 0.07.
  assert.ok(Math.abs(mean - 3) < 0.07, `${mean}`)
  assert.ok(Math.abs(deviation - 2) < 0.05, `${deviation}`)
})

test('constant sends the same value in every coordinate', () => {
  assert.deepEqual(constantVector(0)(sightOf(honest)), Float32Array.of(0, 0))
  assert.deepEqual(constantVector(-100)(sightOf(honest)), Float32Array.of(-100, -100))
  assert.ok(constantVector(Number.NaN)(sightOf(honest)).every(Number.isNaN))
})

test('drop sets a share of its own coordinates to 0 and keeps the others', () => {
  const own = new Float32Array(1000).fill(3)
  const forged = dropCoordinates(0.3)(sightOf([own], { own }))
  const dropped = forged.filter((x) => x === 0).length
  // Binomial with 1,000 draws and p = 0.3: the standard deviation is 14.5.
  assert.ok(dropped > 240 && dropped < 360, `${dropped}`)
  assert.equal(forged.filter((x) => x === 3).length, 1000 - dropped)
  assert.deepEqual(own, new Float32Array(1000).fill(3))
  assert.deepEqual(dropCoordinates(0)(sightOf([own], { own })), own)
})

test('sign-noise has as many positive and negative signs as the honest mean, in other places', () => {
  // 600 coordinates are positive, 300 negative and 100 zero.
  const center = Float32Array.from({ length: 1000 }, (_, k) => (k < 600 ? 5 : k < 900 ? -5 : 0))
  const forged = signNoise(2)(sightOf([center, center]))
  const count = (sign: number) => forged.filter((x) => Math.sign(x) === sign).length
  assert.deepEqual([1, -1, 0].map(count), [600, 300, 100])
  assert.ok(forged.every((x) => Math.abs(x) <= 2))
  const kept = forged.filter((x, k) => Math.sign(x) === Math.sign(center[k] ?? 0)).length
  // For a random arrangement, 0.6^2 + 0.3^2 + 0.1^2 = 0.46 of the signs agree.
  assert.ok(kept > 400 && kept < 520, `${kept}`)
})
