import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseAgreementRule } from '../../../src/agreement/rule.ts'
import { memoizeRule } from '../../../src/lab/runs/memoized-rule.ts'

const vectors = [1, 2, 4, 8, 16].map((x) => Float32Array.of(x, -x))

function counted(text: string) {
  let calls = 0
  const rule = parseAgreementRule(text)
  const remembered = memoizeRule({
    ...rule,
    aggregate: (...call) => {
      calls++
      return rule.aggregate(...call)
    },
  })
  return { rule, remembered, calls: () => calls }
}

test('the result is cached for the same vectors in memory and the same f, and computed again otherwise', () => {
  const { rule, remembered, calls } = counted('nnm>trmean')
  const first = remembered.aggregate(vectors, 1)
  assert.deepEqual(first, rule.aggregate(vectors, 1))
  assert.deepEqual(remembered.aggregate([...vectors], 1, { own: 2 }), first)
  assert.deepEqual(
    remembered.aggregate(
      vectors.map((one) => one.subarray()),
      1,
    ),
    first,
  )
  assert.equal(calls(), 1)
  assert.deepEqual(
    remembered.aggregate(
      vectors.map((one) => one.slice()),
      1,
    ),
    first,
  )
  assert.equal(calls(), 2)
  assert.deepEqual(remembered.aggregate(vectors, 2), rule.aggregate(vectors, 2))
  assert.deepEqual(remembered.aggregate(vectors.slice(1), 1), rule.aggregate(vectors.slice(1), 1))
  assert.equal(calls(), 4)
})

test('writing to a result does not change the cached one', () => {
  const { remembered } = counted('median')
  const mine = remembered.aggregate(vectors, 1)
  const before = mine.slice()
  mine.fill(7)
  assert.deepEqual(remembered.aggregate(vectors, 1), before)
})

test("results of a rule that depends on the caller's own vector are not cached", () => {
  const { remembered } = counted('monna')
  const [a, b] = [0, 4].map((own) => remembered.aggregate(vectors, 2, { own }))
  assert.notDeepEqual(a, b)
})
