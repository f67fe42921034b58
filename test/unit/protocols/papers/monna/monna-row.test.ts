/** The variance factor against attackers that know everything and choose which models arrive first. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseRule } from '../../../../../src/gar/pipeline.ts'
import { minMembers, varianceFactor } from '../../../../../src/protocols/papers/monna/monna-row.ts'
import { permutation, type Random, seededRandom } from '../../../../../src/util/prng.ts'

const averaging = parseRule('monna')

test('the factor is below 1 from n > 31f/3 if no honest model is late, and from 17.6f if any may be', () => {
  for (let f = 1; f <= 20; f++) {
    assert.equal(minMembers({ f, u: 0 }), Math.floor((31 * f) / 3) + 1)
    // (1 + sqrt 8)^2 f (n-f) < (n-2f)^2.
    const root = (1 + Math.sqrt(8)) ** 2
    const ratio = (root + 4 + Math.sqrt((root + 4) ** 2 - 4 * (root + 4))) / 2
    assert.equal(minMembers({ f, u: f }), Math.ceil(ratio * f))
    assert.ok(Math.abs(varianceFactor({ n: 11 * f, f, u: 0 }) - 28 / 30) < 1e-12)
  }
  assert.equal(minMembers({ f: 0, u: 0 }), 1)
  assert.equal(varianceFactor({ n: 2, f: 1, u: 0 }), Number.POSITIVE_INFINITY)
})

test('the factor decreases with n, and increases with f and with the number of late models', () => {
  for (let f = 1; f <= 6; f++)
    for (let n = 6 * f; n < 30 * f; n++)
      for (let u = 0; u <= f; u++) {
        const factor = varianceFactor({ n, f, u })
        const at = `n = ${n}, f = ${f}, u = ${u}`
        assert.ok(varianceFactor({ n: n + 1, f, u }) < factor, at)
        assert.ok(varianceFactor({ n: n + 1, f: f + 1, u }) > factor, at)
        if (u > 0) assert.ok(varianceFactor({ n, f, u: u - 1 }) <= factor, at)
      }
})

type Points = readonly Float32Array[]

const meanOf = (points: Points) =>
  Float64Array.from(
    points[0] ?? [],
    (_, k) => points.reduce((sum, x) => sum + (x[k] ?? 0), 0) / points.length,
  )
const squaredDistance = (a: ArrayLike<number>, b: ArrayLike<number>) =>
  Array.from(a).reduce((sum, x, k) => sum + (x - (b[k] ?? 0)) ** 2, 0)
const variance = (points: Points, center: Float64Array) =>
  points.reduce((sum, x) => sum + squaredDistance(x, center), 0) / points.length

/** Averages as the member `own` does. `received` has the positions of the honest models, including its own. */
function average(
  honest: Points,
  received: readonly number[],
  forged: Points,
  own: number,
  f: number,
): Float32Array {
  return averaging.aggregate([...received.map((i) => honest[i] as Float32Array), ...forged], f, {
    own: received.indexOf(own),
  })
}

/**
 * Returns `count` equal models for one victim, just inside its radius of acceptance and in the direction away from
 * `center`. They are slightly nearer to the victim than the honest models that they displace.
 */
function forge(
  honest: Points,
  received: readonly number[],
  own: number,
  f: number,
  count: number,
  center: Float64Array,
): Points {
  const victim = honest[own] as Float32Array
  const distances = received
    .map((i) => Math.sqrt(squaredDistance(honest[i] as Float32Array, victim)))
    .sort((a, b) => a - b)
  const kept = received.length + count - f
  const radius = (distances[kept - count] ?? 0) * (1 - 1e-6)
  const direction = Float64Array.from(victim, (x, k) => x - (center[k] ?? 0))
  const length = Math.hypot(...direction) || 1
  return Array.from({ length: count }, () =>
    victim.map((x, k) => x + (radius * (direction[k] ?? 0)) / length),
  )
}

/**
 * Positions of the honest models that a member receives, nearest first. The `late` most distant ones do not arrive in time.
 */
function receivedBy(honest: Points, own: number, late: number): number[] {
  const victim = honest[own] as Float32Array
  const distance = (i: number) => squaredDistance(honest[i] as Float32Array, victim)
  return [...honest.keys()].sort((a, b) => distance(a) - distance(b)).slice(0, honest.length - late)
}

/** V'/V if all f attackers send every member a model just inside its radius. */
function varianceRatio(honest: Points, f: number, late: number): number {
  const center = meanOf(honest)
  const after = honest.map((_, own) => {
    const received = receivedBy(honest, own, late)
    return average(honest, received, forge(honest, received, own, f, f, center), own, f)
  })
  return variance(after, meanOf(after)) / variance(honest, center)
}

/** Groups of f members at these positions. */
function groupsAt(places: readonly number[], f: number): Points {
  return places.flatMap((place) => Array.from({ length: f }, () => Float32Array.of(place)))
}

test('below n = 8f, one exchange can drive honest models apart if members receive the nearest models first', () => {
  // The worst cases of our search. Others found 2.9, 1.7, 1.2, 0.96 and 0.53 for 5f, 6f, 7f, 8f and 11f.
  const found = [
    [[1, 1, 1.16, 1.16], 2.778],
    [[-2.87, -2.87, -0.68, 0.61, 0.61], 1.69],
    [[-0.77, -0.77, 0.1, 0.62, 1.49, 1.49], 1.2],
    [[-0.5, -0.5, 0.37, 0.37, 0.83, 1.7, 1.7], 0.89],
    [[-2.03, -2.03, -0.64, -0.64, -0.64, -0.09, -0.09, -0.09, 1.29, 1.29], 0.49],
  ] as const
  for (const f of [1, 2, 3])
    for (const [places, ratio] of found) {
      const actual = varianceRatio(groupsAt(places, f), f, f)
      assert.ok(
        Math.abs(actual - ratio) < 0.02,
        `n = ${places.length + 1}f, f = ${f}: ${actual}, not ${ratio}`,
      )
    }
})

test('below n = 6f, one exchange can drive honest models apart even if all models arrive', () => {
  // The worst cases of our search. Others found 2.0, 1.3, 0.9, 0.7 and 0.38 for 4f, 5f, 6f, 7f and 10f.
  const found = [
    [[0.39, 0.88, 1.76], 1.95],
    [[-1.18, 0.14, 0.96, 2.28], 1.3],
    [[-1.56, 0.41, 0.41, 1.47, 3.43], 0.9],
    [[-3.13, -0.6, -0.6, 0.56, 0.56, 3.09], 0.7],
    [[-0.28, 0.57, 0.57, 0.57, 0.86, 0.86, 0.86, 0.86, 1.71], 0.385],
  ] as const
  for (const f of [1, 2, 3])
    for (const [places, ratio] of found) {
      const actual = varianceRatio(groupsAt(places, f), f, 0)
      assert.ok(
        Math.abs(actual - ratio) < 0.02,
        `n = ${places.length + 1}f, f = ${f}: ${actual}, not ${ratio}`,
      )
    }
})

/** Two random groups of honest models, some of them far away. */
function drawModels(h: number, d: number, random: Random): Points {
  const ends = Array.from({ length: 2 }, () => Float32Array.from({ length: d }, () => random.normal()))
  return Array.from({ length: h }, () => {
    const scale = random.below(3) === 0 ? 10 : 1
    const camp = ends[random.below(2)] ?? new Float32Array(d)
    return camp.map((x) => x + scale * random.uniform() * random.normal())
  })
}

test('no attack of f attackers with u late models exceeds the factor or moves the mean farther', () => {
  for (let seed = 1; seed <= 150; seed++) {
    const random = seededRandom(seed, 'nearest')
    const f = 1 + random.below(3)
    const u = random.below(f + 1)
    const n = 3 * f + 1 + random.below(16 * f)
    const honest = drawModels(n - f + random.below(f + 1), 1 + random.below(3), random)
    const attackers = n - honest.length
    const center = meanOf(honest)
    const after = honest.map((_, own) => {
      const count = random.below(attackers + 1)
      // An exchange ends with at least n - f models.
      const late = Math.min(random.below(u + 1), honest.length + count - (n - f))
      const first = receivedBy(honest, own, 0)
      const order = [own, ...Array.from(permutation(first.length, random)).filter((i) => i !== own)]
      const received = (random.below(2) === 0 ? first : order).slice(0, honest.length - late)
      const awayFrom = random.below(2) === 0 ? center : Float64Array.from(center, () => random.normal())
      return average(honest, received, forge(honest, received, own, f, count, awayFrom), own, f)
    })
    const alpha = varianceFactor({ n, f, u })
    const before = variance(honest, center)
    const mean = meanOf(after)
    const at = `fixed seed ${seed}: n = ${n}, f = ${f}, u = ${u}, alpha = ${alpha}`
    assert.ok(variance(after, mean) <= alpha * before * (1 + 1e-5), at)
    assert.ok(squaredDistance(mean, center) <= alpha * before * (1 + 1e-5), at)
  }
})
