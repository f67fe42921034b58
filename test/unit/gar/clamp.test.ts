import assert from 'node:assert/strict'
import { test } from 'node:test'
import fc from 'fast-check'
import { combineStored } from '../../../src/agreement/combine-stored.ts'
import { parseAgreementRule } from '../../../src/agreement/rule.ts'
import { aggregate, parseRuleOptions } from '../../../src/gar/aggregate.ts'
import { explain } from '../../../src/gar/explain.ts'
import { referenceKernels } from '../../../src/gar/kernels/reference.ts'
import { ownRule } from '../../../src/gar/own-rule.ts'
import { parseRule } from '../../../src/gar/pipeline.ts'
import { ruleTable } from '../../../src/gar/rule-table.ts'
import { selectWeights } from '../../../src/protocols/papers/two-server/selection.ts'
import { seededRandom } from '../../../src/util/prng.ts'
import { bits, everythingFor, normalVectors, numbers, scenesOf, vectorsOf } from './helpers.ts'
import {
  assertCombines,
  awkward,
  combinationsOf,
  countAfter,
  inShared,
  mixesOf,
  simd,
} from './kernels/simd-helpers.ts'

/** The formula of src/gar/README.md, with the language's own sort. */
function clampedByFormula(result: Float32Array, vectors: readonly Float32Array[], f: number): number[] {
  return Array.from(result, (value, k) => {
    const sorted = vectors.map((vector) => vector[k] as number).sort((a, b) => a - b)
    return Math.min(sorted.at(-f - 1) as number, Math.max(sorted[f] as number, value)) + 0
  })
}

const wholeRules = [...ruleTable]
  .map(([name, { kind }]) => (kind === 'rule' ? name : `${name}>trmean`))
  .filter((text) => parseRule(text).takes !== 'holes')

for (const text of [...wholeRules, 'arc>caf', 'clipping:c=0.001>centeredclipping:tau=0.001', 'midpoint'])
  test(`${text}>clamp limits the result to the (f+1)-th extremes of the original inputs`, () => {
    const [rule, clamped] = [parseAgreementRule(text), parseAgreementRule(`${text}>clamp`)]
    assert.equal(clamped.text, `${rule.text}>clamp`)
    assert.equal(clamped.isInHonestRange, true)
    const mostF = Number.isFinite(clamped.minimum(1)) ? 2 : 0
    fc.assert(
      fc.property(scenesOf(clamped.minimum, 3, mostF), ({ vectors, f }) => {
        const result = rule.aggregate(vectors, f, everythingFor(vectors))
        const expected = clampedByFormula(result, vectors, f)
        assert.deepEqual([...clamped.aggregate(vectors, f, everythingFor(vectors))], expected)
        if (rule.isInHonestRange) assert.deepEqual(numbers(result), expected)
      }),
      { numRuns: 40 },
    )
  })

test('one forged coordinate passes arc>caf, and does not pass the clamp', () => {
  const honest = normalVectors(1, 3, 2000).map((vector, i) => vector.fill(0.01 * (i + 1), 0, 1))
  const forged = aggregate(honest, { rule: 'average', f: 0 }).fill(-5, 0, 1)
  const vectors = [...honest, forged]
  assert.ok((aggregate(vectors, { rule: 'arc>caf', f: 1 })[0] as number) < -1)
  assert.equal(aggregate(vectors, { rule: 'arc>caf>clamp', f: 1 })[0], Math.fround(0.01))
})

test('only rules that stay between honest values say so', () => {
  const inRange = [...wholeRules, 'midpoint'].filter((text) => parseAgreementRule(text).isInHonestRange)
  assert.deepEqual(inRange, ['average', 'median', 'trmean', 'midpoint'])
})

test('the SIMD kernels clamp with the bits of the reference, after every combination and mix', () => {
  const random = seededRandom(1, 'clamp')
  const kernels = simd()
  for (const n of [1, 2, 3, 4, 7, 24, 33, 70])
    for (const d of n > 7 ? [531] : [1, 16, 531, 9001]) {
      const vectors = awkward(random, n, d)
      const shared = inShared(vectors)
      const sharedKernels = simd(shared.memory)
      for (const mixes of mixesOf(n, random))
        for (const combination of combinationsOf(countAfter(mixes, n), random)) {
          const clamped = { kind: 'clamped', combination, n, f: random.below(Math.ceil(n / 2)) } as const
          if (random.below(2) === 0) assertCombines(kernels, clamped, { vectors, mixes })
          else assertCombines(sharedKernels, clamped, { vectors: shared.vectors, mixes }, shared.result)
        }
    }
})

test('an input that is not finite is refused, although the clamp would hide it', () => {
  const first = ownRule({ name: 'first', aggregate: ([one]) => one as Float32Array, clamp: true })
  for (const value of [Number.NaN, Number.POSITIVE_INFINITY]) {
    const vectors = vectorsOf([
      [1, 2],
      [3, 4],
      [5, value],
    ])
    const expected = { code: 'GAR_NOT_FINITE', message: /Vector 2 is .* at coordinate 1/ }
    for (const text of ['arc>caf>clamp', 'trmean>clamp', 'bucketing:s=1>median>clamp'])
      for (const kernels of [referenceKernels, simd()])
        assert.throws(() => parseRule(text).withKernels(kernels)(vectors, 1), expected)
    for (const rule of [first, parseAgreementRule('midpoint>clamp')])
      assert.throws(() => rule.aggregate(vectors, 1), expected)
  }
})

test("a user's own rule is clamped, whatever it returns", async () => {
  const vectors = vectorsOf([
    [1, 1, 1, 1],
    [2, 2, 2, 2],
    [3, 3, 3, 3],
    [9, 9, 9, 9],
  ])
  const options = { name: 'wild', clamp: true, after: 'clipping', needs: { slope: 0, offset: 1 } }
  const plain = ownRule({ ...options, aggregate: () => Float32Array.of(-7, 2.5, 1 / 0, Number.NaN) })
  assert.deepEqual(
    [plain.text, plain.bound, plain.isInHonestRange],
    ['clipping>wild>clamp', 'n >= 2f+1', true],
  )
  assert.deepEqual([...plain.aggregate(vectors, 1)], [2, 2.5, 3, 2])
  assert.deepEqual([...(await combineStored(plain, vectors, 1))], [2, 2.5, 3, 2])
  assert.throws(() => plain.aggregate(vectors, 2), { code: 'GAR_TOO_FEW_VECTORS' })
  const last = ownRule({
    name: 'last',
    clamp: true,
    *run({ n }) {
      yield { kind: 'squared-distances' }
      return { kind: 'copy', position: n - 1 }
    },
  })
  assert.deepEqual([...last.aggregate(vectors, 1)], [3, 3, 3, 3])
})

test('the clamp stands last, once, without parameters, and not after a rule for absent values', () => {
  assert.equal(parseRule(' arc > caf > clamp ').text, 'arc>caf>clamp')
  for (const text of [
    'clamp',
    'clamp>caf',
    'arc>clamp',
    'caf>clamp>clamp',
    'caf>clamp>caf',
    'median-nan>clamp',
  ])
    assert.throws(() => parseRule(text), { code: 'GAR_WRONG_PLACE' }, text)
  assert.throws(() => parseRule('caf>clamp:f=1'), { code: 'GAR_UNKNOWN_PARAMETER' })
})

test('parameters belong to the rule before the clamp', () => {
  assert.equal(
    parseRuleOptions({ rule: 'nnm>geomed>clamp', f: 1, params: { T: 3 } }).text,
    'nnm>geomed:T=3>clamp',
  )
})

test("a rule's theorems are kept only if the clamp changes nothing", () => {
  assert.deepEqual(parseRule('trmean>clamp').proofs, parseRule('trmean').proofs)
  for (const text of ['mda>clamp', 'krum>clamp', 'nnm>trmean>clamp'])
    assert.deepEqual(parseRule(text).proofs, { boundedInfluence: true })
})

test('explain gives the weights of the rule, and counts the coordinates that the clamp changed', () => {
  const vectors = normalVectors(2, 7, 300)
  const before = explain(vectors, { rule: 'arc>caf', f: 2 })
  const after = explain(vectors, { rule: 'arc>caf>clamp', f: 2 })
  assert.deepEqual(bits(after.result), bits(aggregate(vectors, { rule: 'arc>caf>clamp', f: 2 })))
  assert.equal(after.weights?.length, 7)
  assert.deepEqual(after.weights, before.weights)
  const expected = clampedByFormula(before.result, vectors, 2)
  const changed = expected.filter((value, k) => value !== before.result[k]).length
  assert.ok(changed > 0)
  assert.deepEqual([before.clamped, after.clamped], [undefined, changed])
})

test('servers that hold secret shares refuse the clamp', () => {
  const distances = Float64Array.of(0, 1, 4, 1, 0, 1, 4, 1, 0)
  assert.equal(selectWeights(distances, { rule: parseRule('mda'), f: 1 }).length, 3)
  assert.throws(() => selectWeights(distances, { rule: parseRule('mda>clamp'), f: 1 }), {
    code: 'AGREEMENT_TWO_SERVER_COORDINATES',
  })
})
