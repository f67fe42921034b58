import assert from 'node:assert/strict'
import { test } from 'node:test'
import { combineBuffersApart } from '../../src/agreement/combine-buffers.ts'
import { combineOnThisThread, parseAgreementRule } from '../../src/agreement/rule.ts'
import { storeBytes, storedVector } from '../../src/util/stored-data.ts'
import { bytesOf } from '../../src/util/typed-array.ts'
import { scratchFor } from '../scratch.ts'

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
