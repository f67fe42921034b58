/** One data set made of several. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { joinDatasets } from '../../../src/data/join-datasets.ts'
import { type Dataset, memoryDataset } from '../../../src/data/samples.ts'

function datasetOf(numbers: readonly number[]): Dataset {
  const data = Float32Array.from(numbers.flatMap((number) => [number, -number]))
  return memoryDataset({
    inputs: [{ name: 'x', type: 'float32', shape: [numbers.length, 2], data }],
    target: { name: 'y', type: 'int32', shape: [numbers.length], data: Int32Array.from(numbers) },
  })
}

test('each index reads its own sample, in the requested order, also beside an empty part', async () => {
  const joined = joinDatasets(datasetOf([10, 11]), [datasetOf([]), datasetOf([12, 13, 14])])
  assert.equal(joined.size, 5)
  const indices = [4, 0, 2, 1, 4]
  const expected = datasetOf(indices.map((index) => 10 + index))
  assert.deepEqual(await joined.read(indices), await expected.read([0, 1, 2, 3, 4]))
  assert.deepEqual(await joined.readTargets(indices), await expected.readTargets([0, 1, 2, 3, 4]))
  assert.deepEqual(await joined.read([]), await expected.read([]))
})
