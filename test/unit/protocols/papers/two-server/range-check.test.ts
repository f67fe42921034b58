/** The range check, against attackers that overflow the ring. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseRule } from '../../../../../src/gar/pipeline.ts'
import { memberName } from '../../../../../src/lab/simulator/world.ts'
import {
  clipToNorm,
  computeRange,
  defaultFixedPoint,
  encodeFixedPoint,
  hashResidual,
  proveRange,
  rangeResidual,
  signedSumCount,
} from '../../../../../src/protocols/papers/two-server/range-check.ts'
import type { Words } from '../../../../../src/protocols/papers/two-server/ring/ring.ts'
import { defaultRing } from '../../../../../src/protocols/papers/two-server/ring/wasm-ring.ts'
import { isCodedError } from '../../../../../src/util/coded-error.ts'
import { seededRandom } from '../../../../../src/util/prng.ts'
import { seeded, seedsUpTo } from '../../../lab/simulator/seeded.ts'
import { add, changing, withholding } from './attackers.ts'
import { optimumOf, runTwoServer } from './swarm.ts'

const ring = defaultRing()
const { fractionBits, clipNorm } = defaultFixedPoint
const base = { n: 6, f: 1, seed: 4, dimension: 8, rule: 'mda' }
const attacker = 0

/** The step that the rule computes from the members' gradients at the model 0. */
function expectedStep(members: readonly number[], f: number): number[] {
  const vectors = members.map((i) => optimumOf(i, base.dimension, base.seed).map((x) => -x))
  return Array.from(parseRule(base.rule).aggregate(vectors, f), (x) => -0.2 * x)
}

function distanceOf(a: ArrayLike<number>, b: readonly number[]): number {
  return Math.hypot(...b.map((x, k) => x - (a[k] ?? Number.NaN)))
}

/** Gradients with zeros in the last four coordinates. An attacker's values there change no inner product. */
const withZeros = {
  start: base.dimension - 4,
  gradients: [0, 1, 2, 3, 4, 5].map((i) => () => endWithZeros(i)),
}

function endWithZeros(member: number): Float32Array {
  return optimumOf(member, base.dimension, base.seed).map((x, k) => (k < base.dimension - 4 ? -x : 0))
}

const overflows: readonly [string, (words: Words) => void, typeof withZeros.gradients | undefined][] = [
  ['2^63 in one coordinate', (words) => add(words, 0, 1n << 63n), undefined],
  ['2^63 in all coordinates', (words) => addFrom(words, 0, 1n << 63n), undefined],
  // Four squares of 2^31 add up to 2^64 = 0, and the other vectors are zero in these coordinates.
  ['2^31 in four coordinates', (words) => addFrom(words, withZeros.start, 1n << 31n), withZeros.gradients],
]

function addFrom(words: Words, start: number, value: bigint): void {
  for (let k = start; k < words.length / 2; k++) add(words, k, value)
}

for (const [name, overflow, gradients] of overflows) {
  const attack = {
    ...base,
    wrap: changing(attacker, 'share/rest', overflow),
    ...(gradients && { gradients }),
  }

  test(`without the range check, ${name} changes no distance and controls the model`, async () => {
    // The attacker starts from the mean of the other vectors, so that the rule selects it.
    const central = { gradients: startFromMean(gradients) }
    const honest = await runTwoServer({ ...base, ...central, checksRange: false })
    const attacked = await runTwoServer({ ...attack, ...central, checksRange: false })
    const [before, after] = [honest, attacked].map(({ reports }) => reports[base.n + 1]?.[0]?.weights)
    assert.deepEqual(after, before, 'the second server selects the same vectors as without the attack')
    assert.ok((after?.[attacker] ?? 0) > 0, 'and the attacker is among them')
    assert.ok(distanceOf(attacked.models[1] ?? [], [...(honest.models[1] ?? [])]) > 100)
  })

  test(`with the range check, ${name} is detected, and its worker is blamed and left out`, async () => {
    const { reports, models, world } = await runTwoServer(attack)
    const servers = [reports[base.n]?.[0], reports[base.n + 1]?.[0]]
    for (const report of servers) assert.deepEqual(report?.refused, [memberName(attacker)])
    const blames = world.blames.map(({ by, peer, kind }) => `${by} ${peer} ${kind}`)
    assert.deepEqual(
      blames.sort(),
      [base.n, base.n + 1].map((i) => `${memberName(i)} ${memberName(attacker)} AGREEMENT_OUT_OF_RANGE`),
    )
    if (gradients === undefined)
      assert.ok(distanceOf(models[1] ?? [], expectedStep([1, 2, 3, 4, 5], base.f - 1)) < 1e-4)
  })
}

/** The attacker's own gradient is the mean of the others'. */
function startFromMean(gradients: typeof withZeros.gradients | undefined) {
  const others = [1, 2, 3, 4, 5].map(
    (i) => gradients?.[i]?.() ?? optimumOf(i, base.dimension, base.seed).map((x) => -x),
  )
  const mean = Float32Array.from({ length: base.dimension }, (_, k) =>
    others.reduce((sum, vector) => sum + (vector[k] ?? 0) / others.length, 0),
  )
  return [mean, ...others].map((vector) => () => vector)
}

test('a proof with values other than bits, or with the bits of other sums, is rejected', async () => {
  const { bits } = computeRange(defaultFixedPoint, base.dimension)
  const proofs: readonly [string, readonly (readonly [k: number, value: bigint])[]][] = [
    [
      'values other than bits with the correct sum',
      [
        [0, 2n],
        [1, -1n],
      ],
    ],
    ['bits of another sum', [[bits - 1, 1n]]],
    ['2^63', [[5, 1n << 63n]]],
  ]
  for (const [name, changes] of proofs) {
    const wrap = changing(attacker, 'check/rest', (words) => {
      for (const [k, value] of changes) add(words, k, value)
    })
    const { reports } = await runTwoServer({ ...base, wrap })
    assert.deepEqual(reports[base.n]?.[0]?.refused, [memberName(attacker)], name)
  }
})

test('a worker with a missing share is left out after the deadline', async () => {
  for (const name of ['share/seed', 'share/rest', 'check/seed', 'check/rest']) {
    const { reports, models } = await runTwoServer({ ...base, wrap: withholding(attacker, name) })
    const report = reports[base.n]?.[0]
    assert.deepEqual(
      report?.received,
      [1, 2, 3, 4, 5].map((i) => memberName(i)),
      name,
    )
    assert.ok((report?.times.exchangeMs ?? 0) > 200, name)
    assert.ok(distanceOf(models[1] ?? [], expectedStep([1, 2, 3, 4, 5], base.f - 1)) < 1e-4, name)
  }
})

seeded(
  'honest vectors of the largest norm pass, whether in one coordinate or in all',
  async ({ seed, onTrace }) => {
    const long = (k: number) => new Float32Array(base.dimension).fill(clipNorm, k, k + 1)
    const even = new Float32Array(base.dimension).fill(-clipNorm / Math.sqrt(base.dimension))
    const gradients = [long(0), even, long(3), even, long(7), even].map((vector) => () => vector)
    const { reports } = await runTwoServer({ ...base, seed, gradients, onTrace })
    assert.deepEqual(reports[base.n]?.[0]?.refused, [])
  },
  { seeds: seedsUpTo(5) },
)

test('vectors longer than the accepted norm do not pass', () => {
  const d = 200
  const { bits, acceptedNorm } = computeRange(defaultFixedPoint, d)
  const maxNorm = acceptedNorm * 2 ** fractionBits
  const shapes: readonly [string, (k: number) => number][] = [
    ['one coordinate', (k) => (k === 7 ? 1.1 * maxNorm : 0)],
    ['all coordinates', () => (1.1 * maxNorm) / Math.sqrt(d)],
    ['alternating signs', (k) => ((k % 2 === 0 ? 1.1 : -1.1) * maxNorm) / Math.sqrt(d)],
  ]
  for (const [name, at] of shapes)
    for (let seed = 0; seed < 20; seed++)
      assert.equal(
        passes(
          encodeFixedPoint(
            Float64Array.from({ length: d }, (_, k) => at(k)),
            0,
          ),
          bits,
          seed,
        ),
        false,
        name,
      )
  // Honest vectors are clipped to a much smaller norm.
  const honest = Float64Array.from({ length: d }, () => (clipNorm * 2 ** fractionBits) / Math.sqrt(d))
  for (let seed = 0; seed < 20; seed++) assert.ok(passes(encodeFixedPoint(honest, 0), bits, seed))
})

/** Whether `vector` passes with the best proof that its worker can give. */
function passes(vector: Words, bits: number, seed: number): boolean {
  const random = seededRandom(seed, 'passes')
  const challenge = random.bytes(32)
  const proof = proveRange(ring, vector, challenge, bits)
  const draw = (length: number) => ring.expand(random.bytes(32), 0, length)
  const length = proof.length / 2
  const [x, p, v, c] = [draw(vector.length / 2), draw(length), draw(length), draw(length)]
  const mask = draw(length)
  const opened = ring.subtract(proof, mask)
  const shareOf = (vector: Words, proof: Words, mask: Words, squares: Words) => {
    const [sums = new Uint32Array()] = ring.project(challenge, signedSumCount, [vector])
    return { sums, proof, mask, squares, opened }
  }
  const first = shareOf(x, p, v, c)
  const squares = ring.subtract(ring.multiply(mask, mask), c)
  const second = shareOf(ring.subtract(vector, x), ring.subtract(proof, p), ring.subtract(mask, v), squares)
  const digests = [
    hashResidual(ring, rangeResidual(ring, first, bits, true), true),
    hashResidual(ring, rangeResidual(ring, second, bits, false), false),
  ]
  return digests[0]?.every((byte, k) => byte === digests[1]?.[k]) ?? false
}

test('settings that could overflow 64 bits are rejected, and the error names the largest norm', () => {
  for (const [norm, bits] of [
    [64, 19],
    [2000, 16],
    [1, 30],
    [Number.NaN, 16],
    [0, 16],
  ] as const)
    assert.throws(
      () => computeRange({ clipNorm: norm, fractionBits: bits }, 1000),
      (error) => isCodedError(error, 'AGREEMENT_TWO_SERVER_OVERFLOW'),
      `${norm}, ${bits}`,
    )
  const pattern = /Clip to at most ([\d.]+)/
  try {
    computeRange({ clipNorm: 2000, fractionBits: 16 }, 1000)
  } catch (error) {
    const [, largest] = pattern.exec(String(error)) ?? []
    assert.equal(largest, '341')
    computeRange({ clipNorm: Number(largest), fractionBits: 16 }, 1000)
  }
})

test('squared distances of accepted vectors stay below 2^63', () => {
  for (const fixedPoint of [
    defaultFixedPoint,
    { clipNorm: 341, fractionBits: 16 },
    { clipNorm: 5, fractionBits: 20 },
  ]) {
    const { acceptedNorm } = computeRange(fixedPoint, 79_510)
    const integers = 2 * acceptedNorm * 2 ** fixedPoint.fractionBits
    assert.ok(integers * integers < 2 ** 63)
    assert.ok(acceptedNorm < 70 * fixedPoint.clipNorm, 'and not much longer than honest ones')
  }
})

test('a longer vector is scaled to the norm, and a shorter one is unchanged', () => {
  const short = Float32Array.of(3, 4)
  assert.equal(clipToNorm(short, 5), short)
  assert.deepEqual(clipToNorm(Float32Array.of(30, 40), 5), short)
})
