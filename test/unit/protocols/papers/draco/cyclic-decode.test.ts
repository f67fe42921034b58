/** Decoding with any number of attackers and errors of any size: the mean is correct, or the step is refused. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import fc from 'fast-check'
import {
  type ComplexVector,
  complexNorm,
  complexVector,
  leastSquares,
} from '../../../../../src/protocols/papers/draco/complex.ts'
import {
  type CyclicCode,
  cyclicBatches,
  cyclicCode,
  encodeRow,
} from '../../../../../src/protocols/papers/draco/cyclic-code.ts'
import {
  type DecodedMean,
  decodeRows,
  decodingWeights,
} from '../../../../../src/protocols/papers/draco/cyclic-decode.ts'
import { syndromeColumns } from '../../../../../src/protocols/papers/draco/cyclic-locate.ts'
import { permutation, type Random, seededRandom } from '../../../../../src/util/prng.ts'

const dimension = 12
/** Largest error of the mean if all errors are above 1e-3, for gradients of about 1. At most 7e-13 was measured. */
const tolerance = 1e-11
/** Largest error of the mean for smaller errors: the resolution of float32. */
const resolution = 2 ** -23

/** Allowed sizes, well and badly conditioned. */
const sizes = [
  [3, 1],
  [5, 2],
  [7, 2],
  [9, 4],
  [12, 1],
  [15, 3],
  [16, 2],
  [20, 4],
  [21, 6],
  [24, 3],
  [39, 2],
] as const

/** Correct rows of random gradients, and their mean. */
interface Word {
  readonly code: CyclicCode
  readonly rows: ComplexVector[]
  readonly mean: Float64Array
  readonly random: Random
}

function createWord(n: number, s: number, seed: number): Word {
  const random = seededRandom(seed, 'word', n, s)
  const code = cyclicCode(n, s)
  const gradients = Array.from({ length: n }, () =>
    Float32Array.from({ length: dimension }, () => 1 + 0.5 * random.normal()),
  )
  const mean = new Float64Array(dimension)
  for (const gradient of gradients) for (const [k, x] of gradient.entries()) mean[k] = (mean[k] ?? 0) + x / n
  const rows = gradients.map((_, i) =>
    encodeRow(
      code,
      cyclicBatches(code, i).map((batch) => gradients[batch] ?? new Float32Array()),
    ),
  )
  return { code, rows, mean, random }
}

/** Draws neighbouring workers, which are the hardest to distinguish, or any workers. */
function drawWorkers(n: number, count: number, areNeighbours: boolean, random: Random): number[] {
  const start = random.below(n)
  return areNeighbours
    ? Array.from({ length: count }, (_, i) => (start + i) % n).sort((a, b) => a - b)
    : [...permutation(n, random)].slice(0, count).sort((a, b) => a - b)
}

function addNoise(row: ComplexVector | undefined, size: number, random: Random): void {
  for (const part of row === undefined ? [] : [row.re, row.im])
    for (const [k, x] of part.entries()) part[k] = x + size * random.normal()
}

function errorOf({ mean }: Word, decoded: DecodedMean): number {
  return Math.max(...decoded.mean.map((x, k) => Math.abs(x - (mean[k] ?? Number.NaN))))
}

const anySize = fc.constantFrom(...sizes)

test('with up to s attackers and errors from 1e-3 to 1e6 the mean is correct, and exactly the attackers are left out', () => {
  let refused = 0
  fc.assert(
    fc.property(anySize, fc.nat(), fc.boolean(), ([n, s], seed, areNeighbours) => {
      const word = createWord(n, s, seed)
      const attackers = drawWorkers(n, word.random.below(s + 1), areNeighbours, word.random)
      const sizes = attackers.map(() => 10 ** (-3 + 9 * word.random.uniform()))
      for (const [i, attacker] of attackers.entries())
        addNoise(word.rows[attacker], sizes[i] ?? 0, word.random)
      const decoded = decodeRows(word.code, word.rows, word.random)
      if (decoded === undefined) {
        refused += 1
        return
      }
      const where = `n = ${n}, s = ${s}, attackers ${attackers}`
      assert.ok(errorOf(word, decoded) <= tolerance, `${where}: ${errorOf(word, decoded)}`)
      assert.deepEqual(decoded.leftOut, attackers, where)
      // Small errors are left out, but at badly conditioned sizes an honest neighbour could also explain them.
      const clear = attackers.filter((_, i) => (sizes[i] ?? 0) > 1)
      assert.ok(
        clear.every((attacker) => decoded.attackers.includes(attacker)),
        where,
      )
      assert.ok(
        decoded.attackers.every((attacker) => attackers.includes(attacker)),
        where,
      )
    }),
    { seed: 1, numRuns: 700 },
  )
  assert.equal(refused, 0)
})

test('an error of 1e9 does not hide one of 1e-3, wherever the two attackers are', () => {
  for (const [n, s] of sizes.filter(([, s]) => s >= 2))
    for (let distance = 1; distance < n; distance++) {
      const word = createWord(n, s, distance)
      addNoise(word.rows[0], 1e9, word.random)
      addNoise(word.rows[distance], 1e-3, word.random)
      const decoded = decodeRows(word.code, word.rows, word.random)
      assert.ok(
        decoded !== undefined && errorOf(word, decoded) <= tolerance,
        `n = ${n}, s = ${s}, ${distance}`,
      )
      assert.deepEqual(decoded.leftOut, [0, distance])
    }
})

test('an error of 1e15 does not hide s - 1 errors of 1e-3', () => {
  for (const [n, s] of sizes.filter(([, s]) => s >= 2))
    for (let seed = 1; seed <= 20; seed++) {
      const word = createWord(n, s, seed)
      const [large = 0, ...small] = drawWorkers(n, s, seed % 2 === 0, word.random)
      addNoise(word.rows[large], 1e15, word.random)
      for (const attacker of small) addNoise(word.rows[attacker], 1e-3, word.random)
      const decoded = decodeRows(word.code, word.rows, word.random)
      assert.ok(
        decoded !== undefined && errorOf(word, decoded) <= tolerance,
        `n = ${n}, s = ${s}, fixed seed ${seed}`,
      )
      assert.ok(decoded.attackers.includes(large))
    }
})

test('errors that s honest neighbours could explain almost as well get no honest worker blamed', () => {
  let honestLeftOut = 0
  for (const [n, s] of sizes.filter(([, s]) => s >= 4))
    for (let seed = 1; seed <= 60; seed++) {
      const word = createWord(n, s, seed)
      const neighbours = Array.from({ length: 2 * s }, (_, i) => i)
      const columns = syndromeColumns(word.code, neighbours)
      const unit = complexVector(2 * s)
      unit.re[s] = 1
      // 2s errors that cancel in the syndromes except for a syndrome of 1. The attackers send their half of them.
      const errors = leastSquares(columns, unit, 0)
      const rowNorm = complexNorm(word.rows[0] ?? unit)
      const size = 10 ** (3 * word.random.uniform() - 1) * Number.EPSILON * word.code.gain * rowNorm
      const attackers = neighbours.filter((i) => i % 2 === seed % 2)
      for (const attacker of attackers) {
        const row = word.rows[attacker]
        row?.re.set([(row.re[0] ?? 0) + size * (errors.re[attacker] ?? 0)])
        row?.im.set([(row.im[0] ?? 0) + size * (errors.im[attacker] ?? 0)])
      }
      const decoded = decodeRows(word.code, word.rows, word.random)
      if (decoded === undefined) continue
      honestLeftOut += decoded.leftOut.filter((one) => !attackers.includes(one)).length
      assert.ok(errorOf(word, decoded) <= resolution)
      assert.deepEqual(
        decoded.attackers.filter((one) => !attackers.includes(one)),
        [],
        `n = ${n}, s = ${s}, fixed seed ${seed}`,
      )
    }
  assert.ok(honestLeftOut > 0, 'the attack never got an honest row left out')
})

test('errors near the rounding errors change the mean by less than the resolution of float32, and no honest worker is blamed', () => {
  fc.assert(
    fc.property(anySize, fc.nat(), fc.boolean(), ([n, s], seed, areNeighbours) => {
      const word = createWord(n, s, seed)
      const attackers = drawWorkers(n, s, areNeighbours, word.random)
      for (const attacker of attackers)
        addNoise(word.rows[attacker], 10 ** (-16 + 10 * word.random.uniform()), word.random)
      const decoded = decodeRows(word.code, word.rows, word.random)
      if (decoded === undefined) return
      assert.ok(errorOf(word, decoded) <= resolution, `n = ${n}, s = ${s}: ${errorOf(word, decoded)}`)
      assert.deepEqual(
        decoded.attackers.filter((one) => !attackers.includes(one)),
        [],
      )
    }),
    { seed: 2, numRuns: 700 },
  )
})

test('with s attackers and any number of missing rows the mean is correct or the step is refused', () => {
  let decodedCount = 0
  fc.assert(
    fc.property(anySize, fc.nat(), ([n, s], seed) => {
      const word = createWord(n, s, seed)
      const attackers = drawWorkers(n, s, seed % 2 === 0, word.random)
      for (const attacker of attackers)
        addNoise(word.rows[attacker], 10 ** (-3 + 9 * word.random.uniform()), word.random)
      const absent = drawWorkers(n, word.random.below(s + 2), false, word.random)
      const rows = word.rows.map((row, i) => (absent.includes(i) ? undefined : row))
      const decoded = decodeRows(word.code, rows, word.random)
      const unusable = new Set([...absent, ...attackers]).size
      if (unusable <= s) assert.ok(decoded !== undefined, `${unusable} of ${n} rows unusable, s = ${s}`)
      if (decoded === undefined) return
      decodedCount += 1
      assert.ok(errorOf(word, decoded) <= tolerance)
    }),
    { seed: 3, numRuns: 500 },
  )
  assert.ok(decodedCount > 50, `${decodedCount}`)
})

test('rows with NaN, infinite, huge or zero values are left out', () => {
  for (const value of [Number.NaN, Number.POSITIVE_INFINITY, 1e300, 0]) {
    const word = createWord(9, 2, 1)
    word.rows[3]?.re.fill(value)
    word.rows[4]?.im.fill(value)
    const decoded = decodeRows(word.code, word.rows, word.random)
    assert.ok(decoded !== undefined && errorOf(word, decoded) <= tolerance, String(value))
    assert.deepEqual(decoded.leftOut, [3, 4])
  }
})

test('s + 1 attackers that do not cooperate are refused', () => {
  for (const [n, s] of sizes.filter(([n, s]) => n > 2 * s + 1))
    for (let seed = 1; seed <= 20; seed++) {
      const word = createWord(n, s, seed)
      for (const attacker of drawWorkers(n, s + 1, seed % 2 === 0, word.random))
        addNoise(word.rows[attacker], 10 ** (3 * word.random.uniform()), word.random)
      assert.equal(decodeRows(word.code, word.rows, word.random), undefined, `n = ${n}, s = ${s}, ${seed}`)
    }
})

test('s + 1 workers of one batch that agree on a wrong gradient are believed, and the honest ones are blamed', () => {
  for (const [n, s] of sizes) {
    const word = createWord(n, s, 1)
    const holders = Array.from({ length: 2 * s + 1 }, (_, j) => (n - j) % n)
    const attackers = holders.slice(0, s + 1)
    for (const attacker of attackers) {
      const { re, im } = word.code.weights[(n - attacker) % n] ?? { re: 0, im: 0 }
      // As if the gradient of batch 0 were larger by 5.
      const row = word.rows[attacker]
      for (let k = 0; k < dimension; k++) {
        row?.re.set([(row.re[k] ?? 0) + 5 * re], k)
        row?.im.set([(row.im[k] ?? 0) + 5 * im], k)
      }
    }
    const decoded = decodeRows(word.code, word.rows, word.random)
    assert.ok(decoded !== undefined)
    assert.ok(Math.abs(errorOf(word, decoded) - 5 / n) <= tolerance, `n = ${n}, s = ${s}`)
    const honest = holders.filter((holder) => !attackers.includes(holder))
    assert.deepEqual(
      decoded.attackers,
      honest.sort((a, b) => a - b),
    )
  }
})

test('without attackers all rows have equal weights, and left-out rows have weight 0', () => {
  const code = cyclicCode(11, 3)
  const all = decodingWeights(code, new Set())
  for (let i = 0; i < 11; i++) assert.ok(Math.abs((all.re[i] ?? 0) - 1 / Math.sqrt(11)) < 1e-15)
  const without = decodingWeights(code, new Set([2, 5]))
  assert.deepEqual([without.re[2], without.im[2], without.re[5], without.im[5]], [0, 0, 0, 0])
})

test('zero gradients, a single coordinate, and a code for s = 0 work', () => {
  const zero = cyclicCode(7, 2)
  const rows = Array.from({ length: 7 }, () =>
    encodeRow(
      zero,
      Array.from({ length: 5 }, () => new Float32Array(1)),
    ),
  )
  const random = seededRandom(1, 'zero')
  assert.deepEqual(decodeRows(zero, rows, random)?.mean, new Float64Array(1))
  const plain = cyclicCode(4, 0)
  const encoded = [1, 2, 3, 6].map((x) => encodeRow(plain, [Float32Array.of(x)]))
  assert.ok(Math.abs((decodeRows(plain, encoded, random)?.mean[0] ?? 0) - 3) < 1e-15)
})
