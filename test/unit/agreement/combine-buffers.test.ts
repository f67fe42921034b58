import assert from 'node:assert/strict'
import { test } from 'node:test'
import { combineBuffersApart } from '../../../src/agreement/combine-buffers.ts'
import { combineOnThisThread, parseAgreementRule } from '../../../src/agreement/rule.ts'
import { storeBytes, storedVector } from '../../../src/util/stored-data.ts'
import { bytesOf } from '../../../src/util/typed-array.ts'
import { scratchFor } from '../../harness/scratch.ts'

const parameters = [
  [1, 2],
  [1.5, 2],
  [1, 3],
  [1.2, 2.4],
]
/** The last member forges the first buffer. The second buffer would make the first member an outlier. */
const buffers = [
  [0.25, 1e6, 0.1],
  [0.75, 3, 0.1],
  [1, 1, 0.1],
  [-1e30, 2, 0.1],
]
const vectors = parameters.map((values, i) => Float32Array.from([...values, ...(buffers[i] ?? [])]))
const combine = combineBuffersApart(combineOnThisThread, { dimension: 5, buffers: 3 })

for (const text of ['arc>caf', 'centeredclipping', 'midpoint'])
  test(`${text} sees only the parameters, and buffers become their trimmed mean, in memory and in files`, async (t) => {
    const rule = parseAgreementRule(text)
    const alone = rule.aggregate(
      parameters.map((values) => Float32Array.from(values)),
      1,
      { start: new Float32Array(2) },
    )
    const expected = Float32Array.from([...alone, 0.5, 2.5, 0.1])
    const extra = { start: new Float32Array(5) }
    assert.deepEqual(await combine(rule, vectors, 1, extra), expected)
    const scratch = scratchFor(t)
    const stored = vectors.map((vector) => storedVector(storeBytes(scratch, bytesOf(vector))))
    assert.deepEqual(await combine.stored?.(rule, stored, 1, extra), expected)
  })

test('a model that has only buffers needs no rule', async () => {
  const all = combineBuffersApart(combineOnThisThread, { dimension: 3, buffers: 3 })
  const result = await all(
    parseAgreementRule('krum'),
    buffers.map((values) => Float32Array.from(values)),
    1,
  )
  assert.deepEqual(result, Float32Array.of(0.5, 2.5, 0.1))
})

test('exact tensors are averaged by size, and an attacker cannot take them out of the honest range', async (t) => {
  const rule = parseAgreementRule('lenient>clamp')
  // The exact tensor spans several blocks, and a buffer follows it.
  const length = 40_000
  const all = combineBuffersApart(combineOnThisThread, {
    dimension: length + 1,
    buffers: length + 1,
    exact: length,
  })
  const repeated = (values: number[]) =>
    Float32Array.from({ length: length + 1 }, (_, k) => Number(values[k % 4]))
  const honest = [1, 2, 9].map((first) => repeated([first, 0, 1e-30, 0.1]))
  const attacked = [...honest, repeated([1e30, -5, -1, 1e30])]
  const scratch = scratchFor(t)
  for (const [inputs, f, sizes, mean, buffer] of [
    [honest, 0, [6, 1, 1], 17 / 8, 4],
    // The claimed size buys a third of the weight, for the largest honest value.
    [attacked, 1, [1, 1, 1, 1e9], (2 / 9) * (2 + 2 + 9) + 9 / 3, 5.5],
    [attacked, 1, undefined, 5.5, 5.5],
  ] as const) {
    const expected = repeated([mean, 0, 1e-30, 0.1]).fill(buffer, length)
    assert.deepEqual(await all(rule, inputs, f, { sizes }), expected)
    const stored = inputs.map((vector) => storedVector(storeBytes(scratch, bytesOf(vector))))
    assert.deepEqual(await all.stored?.(rule, stored, f, { sizes }), expected)
  }
})
