/** The result on shares equals the rule on the vectors themselves. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseRule } from '../../../../../src/gar/pipeline.ts'
import { ruleTable } from '../../../../../src/gar/rule-table.ts'
import { reduceVectors } from '../../../../../src/gar/run.ts'
import { referenceRing } from '../../../../../src/protocols/papers/two-server/ring/reference-ring.ts'
import { integerWeights, selectWeights } from '../../../../../src/protocols/papers/two-server/selection.ts'
import { isCodedError } from '../../../../../src/util/coded-error.ts'
import { seededRandom } from '../../../../../src/util/prng.ts'
import { seeded, seedsUpTo } from '../../../lab/simulator/seeded.ts'
import { runTwoServer } from './swarm.ts'

const dimension = 24
const selectingRules = [
  'krum',
  'multikrum',
  'mda',
  'mva',
  'smea',
  'nnm>multikrum',
  'nnm>mda',
  'bucketing:s=1>krum',
]
const weightingRules = ['caf', 'bucketing:s=1>caf', 'krum:distance=euclidean']
const distanceRules = [...selectingRules, ...weightingRules, 'average', 'geomed:init=mean', 'monna:idx=3']

/** Random vectors, the first f of them from attackers. The seed also selects the attack and the length of the vectors. */
function drawVectors(n: number, f: number, seed: number): Float32Array[] {
  const random = seededRandom(seed, 'vectors')
  const scale = 10 ** (3 * random.uniform() - 2)
  const honest = Array.from({ length: n - f }, () => {
    return Float32Array.from({ length: dimension }, (_, k) => scale * (random.normal() + Math.sin(k)))
  })
  const mean = Float32Array.from({ length: dimension }, (_, k) =>
    honest.reduce((sum, vector) => sum + (vector[k] ?? 0) / honest.length, 0),
  )
  const attacks: readonly ((k: number) => number)[] = [
    (k) => -4 * (mean[k] ?? 0),
    (k) => (mean[k] ?? 0) + 0.3 * scale,
    () => 1e30,
    () => 0,
  ]
  const forge = attacks[random.below(attacks.length)] ?? (() => 0)
  const attackers = Array.from({ length: f }, () => Float32Array.from(mean, (_, k) => forge(k)))
  return [...attackers, ...honest]
}

/** Clips like a worker does. */
function clip(vector: Float32Array): Float32Array {
  const norm = Math.hypot(...vector)
  return norm <= 64 ? vector : vector.map((x) => (x * 64) / norm)
}

function distanceOf(a: Float32Array | undefined, b: Float32Array | undefined): number {
  assert.ok(a && b)
  return Math.hypot(...a.map((x, k) => x - (b[k] ?? Number.NaN)))
}

for (const rule of [...selectingRules, ...weightingRules])
  seeded(
    `the result equals that of ${rule} to 1e-4`,
    async ({ seed, onTrace }) => {
      const [n, f] = [7 + (seed % 3), 2]
      const vectors = drawVectors(n, f, seed).map(clip)
      const { models } = await runTwoServer({
        ...{ n, f, seed, rule, dimension, onTrace },
        gradients: vectors.map((vector) => () => vector),
      })
      // The model was zero before this step, and the learning rate is 0.2.
      const result = models[0]?.map((x) => x / -0.2)
      const expected = parseRule(rule).aggregate(vectors, f)
      const size = Math.max(1, Math.hypot(...expected))
      assert.ok(distanceOf(result, expected) <= 1e-4 * size, `${distanceOf(result, expected)} of ${size}`)
      for (const model of models.slice(1, n + 1)) assert.deepEqual(model, models[0])
    },
    { seeds: seedsUpTo(8) },
  )

test('the weights computed from distances give the result of the rule', () => {
  for (const text of distanceRules)
    for (let seed = 1; seed <= 20; seed++) {
      const vectors = drawVectors(9, 2, seed).map(clip)
      const rule = parseRule(text)
      const f = text === 'average' ? 0 : 2
      const weights = selectWeights(reduceVectors({ kind: 'squared-distances' }, { vectors }), { rule, f })
      const sum = Float32Array.from({ length: dimension }, (_, k) =>
        vectors.reduce((sum, vector, i) => sum + (weights[i] ?? 0) * (vector[k] ?? 0), 0),
      )
      const expected = rule.aggregate(vectors, f)
      assert.ok(
        distanceOf(sum, expected) <= 1e-4 * Math.max(1, Math.hypot(...expected)),
        `${text} SEED=${seed}`,
      )
    }
})

/** The squared distances between seven points on a line. */
const distances = Float64Array.from({ length: 49 }, (_, at) => (Math.floor(at / 7) - (at % 7)) ** 2)

test('every rule is either compared above or rejected', () => {
  const compared = new Set(distanceRules.flatMap((text) => parseRule(text).stages.map(({ name }) => name)))
  // The result of this rule depends on random directions.
  compared.add('smea-power1')
  for (const [name, { kind }] of ruleTable)
    if (!compared.has(name))
      assert.throws(
        () => selectWeights(distances, { rule: parseRule(kind === 'rule' ? name : `${name}>krum`), f: 1 }),
        { code: 'AGREEMENT_TWO_SERVER_COORDINATES' },
        `two servers can run ${name}: add it to \`distanceRules\` in this file`,
      )
})

test('rules that need ranks, norms or medians are rejected, and the error names what they need', () => {
  for (const [text, asked] of [
    ['trmean', 'ranks'],
    ['median', 'ranks'],
    ['nnm>trmean', 'ranks'],
    ['bulyan', 'ranks'],
    ['cge', 'norms'],
    ['arc>krum', 'norms'],
    ['aksel', 'medians'],
    ['geomed', 'medians'],
  ] as const)
    assert.throws(
      () => selectWeights(distances, { rule: parseRule(text), f: 1 }),
      (error) =>
        isCodedError(error, 'AGREEMENT_TWO_SERVER_COORDINATES') &&
        error.message.includes(text) &&
        error.message.includes(asked),
      text,
    )
})

test('equal weights have their number as divisor, others are rounded to 24 bits', () => {
  const third = integerWeights(Float64Array.of(0, 1 / 3, 1 / 3, 0, 1 / 3))
  assert.deepEqual(third, { numerators: Float64Array.of(0, 1, 1, 0, 1), divisor: 3 })
  const uneven = integerWeights(Float64Array.of(0.5, 0.3, 0.2))
  assert.equal(uneven.divisor, 2 ** 24)
  for (const [i, weight] of [0.5, 0.3, 0.2].entries())
    assert.ok(Math.abs((uneven.numerators[i] ?? 0) / uneven.divisor - weight) <= 2 ** -25)
})

test('a whole run with the reference ring has the same messages and models as with WebAssembly', async () => {
  const options = { n: 5, f: 1, seed: 9, steps: 2 }
  const [fast, slow] = [await runTwoServer(options), await runTwoServer({ ...options, ring: referenceRing })]
  assert.deepEqual(slow.models, fast.models)
  assert.equal(slow.world.trace.hash, fast.world.trace.hash)
})
