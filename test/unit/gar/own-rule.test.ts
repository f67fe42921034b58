import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ownRule } from '../../../src/gar/own-rule.ts'
import { parseRule } from '../../../src/gar/pipeline.ts'
import { coordinateWise } from '../../../src/gar/rules/coordinate-wise.ts'

const vectors = [
  [1, 0],
  [2, 1],
  [3, 8],
  [4, 2],
  [90, 3],
].map((vector) => Float32Array.from(vector))

const trimmed = coordinateWise(({ n, f }) => ({ kind: 'rank-mean', from: f, to: n - f }))

test('an own rule that repeats a built-in rule gives the same bits, with and without pre-aggregators', () => {
  for (const after of [undefined, 'nnm']) {
    const own = ownRule({ name: 'mine', run: trimmed, ...(after === undefined ? {} : { after }) })
    const table = parseRule(after === undefined ? 'trmean' : `${after}>trmean`)
    assert.deepEqual(own.aggregate(vectors, 1), table.aggregate(vectors, 1))
    assert.equal(own.text, after === undefined ? 'mine' : 'nnm>mine')
  }
})

/** The coordinate-wise median of an odd number of vectors, by sorting. */
const byFunction = (vectors: readonly Float32Array[]) =>
  Float32Array.from(vectors[0] ?? [], (_, k) => {
    const column = vectors.map((vector) => vector[k] ?? 0).sort((a, b) => a - b)
    return column[(column.length - 1) / 2] ?? 0
  })

test('a plain function gives the same result as the equivalent built-in rule, with and without pre-aggregators', () => {
  for (const after of [undefined, 'nnm', 'clipping:c=3>nnm']) {
    const own = ownRule({ name: 'mine', aggregate: byFunction, ...(after === undefined ? {} : { after }) })
    const table = parseRule(after === undefined ? 'median' : `${after}>median`)
    assert.deepEqual(own.aggregate(vectors, 1), table.aggregate(vectors, 1))
    assert.equal(own.text, after === undefined ? 'mine' : `${after}>mine`)
  }
})

test('a plain function may overwrite and return its vectors without changing the inputs', () => {
  const before = vectors.map((vector) => vector.slice())
  const own = ownRule({ name: 'writing', aggregate: ([first = new Float32Array()]) => first.fill(7) })
  assert.deepEqual(own.aggregate(vectors, 1), Float32Array.of(7, 7))
  assert.deepEqual(vectors, before)
})

test('inputs and results of a plain function are checked', () => {
  const first = ownRule({ name: 'first', aggregate: ([vector]) => vector ?? new Float32Array() })
  assert.throws(() => first.aggregate(vectors, 3), { code: 'GAR_TOO_FEW_VECTORS' })
  assert.throws(() => first.aggregate([...vectors, Float32Array.of(Number.NaN, 0)], 1), {
    code: 'GAR_NOT_FINITE',
  })
  const wrong = ownRule({ name: 'wrong', aggregate: () => new Float32Array(3) })
  assert.throws(() => wrong.aggregate(vectors, 1), { code: 'GAR_BAD_OWN_RESULT' })
})

test('an error in an own rule gets a code, names the rule, and keeps its cause', () => {
  const cause = new Error('no luck')
  const fail = () => {
    throw cause
  }
  for (const own of [ownRule({ name: 'mine', aggregate: fail }), ownRule({ name: 'mine', run: fail })])
    assert.throws(() => own.aggregate(vectors, 1), {
      code: 'GAR_OWN_RULE_FAILED',
      message: /rule mine threw an error: no luck/,
      cause,
    })
})

test('the minimum n of an own rule is enforced', () => {
  const own = ownRule({ name: 'mine', needs: { slope: 4, offset: 2 }, run: trimmed })
  assert.equal(own.bound, 'n >= 4f+2')
  assert.equal(own.minimum(1), 6)
  assert.throws(() => own.aggregate(vectors, 1), { code: 'GAR_TOO_FEW_VECTORS' })
})

test('only pre-aggregators may come before an own rule', () => {
  assert.throws(() => ownRule({ name: 'mine', after: 'krum', run: trimmed }), { code: 'GAR_WRONG_PLACE' })
})

test('an infinite result is an error, unless the clamp makes it finite', () => {
  const options = { name: 'huge', aggregate: () => Float32Array.of(0, Number.POSITIVE_INFINITY) }
  assert.throws(() => ownRule(options).aggregate(vectors, 1), { code: 'GAR_OWN_RULE_NOT_FINITE' })
  const clamped = ownRule({ ...options, clamp: true }).aggregate(vectors, 1)
  assert.ok(clamped.every(Number.isFinite))
})

test('a generator whose weights are NaN is named', () => {
  const own = ownRule({
    name: 'mine',
    *run() {
      yield { kind: 'squared-distances' }
      return { kind: 'weighted', weights: new Float64Array(vectors.length).fill(Number.NaN) }
    },
  })
  assert.throws(() => own.aggregate(vectors, 1), /GAR_OWN_RULE_NOT_FINITE: The rule mine/)
})
