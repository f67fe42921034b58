import assert from 'node:assert/strict'
import { test } from 'node:test'
import { combineStored } from '../../../src/agreement/combine-stored.ts'
import { parseAgreementRule } from '../../../src/agreement/rule.ts'
import { type StoredBytes, storedVector } from '../../../src/util/stored-data.ts'
import { bytesOf } from '../../../src/util/typed-array.ts'

const model = Float32Array.from({ length: 101 }, (_, i) => Math.sin(i) * 2 ** (i - 50))
model.set([-0, 0, 1e-45, 3e38])

test('inputs in one place give the bits and distances of separate copies', async () => {
  for (const text of ['mda', 'median', 'trmean', 'krum', 'nnm>mda>clamp'])
    for (let n = 5; n <= 9; n++) {
      const resultOf = async (input: () => Float32Array) => {
        const distances: number[] = []
        const onDistances = (squared: Float64Array) => distances.push(...squared)
        const inputs = Array.from({ length: n }, input)
        return [await combineStored(parseAgreementRule(text), inputs, 1, { onDistances }), distances]
      }
      assert.deepEqual(await resultOf(() => model), await resultOf(() => model.slice()), `${text}, n = ${n}`)
    }
})

test('MDA reads a model that all members have sent only once', async () => {
  let reads = 0
  const file: StoredBytes = {
    byteLength: model.byteLength,
    isFinite: true,
    read(from, into) {
      reads += 1
      into.set(bytesOf(model).subarray(from, from + into.length))
    },
  }
  await combineStored(
    parseAgreementRule('mda'),
    Array.from({ length: 5 }, () => storedVector(file)),
    1,
  )
  assert.equal(reads, 1)
})
