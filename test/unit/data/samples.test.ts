import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type BatchTensor, castTensor, memoryDataset, subsetOf } from '../../../src/data/samples.ts'

const pairs: BatchTensor = {
  name: 'x',
  type: 'float32',
  shape: [3, 2],
  data: Float32Array.of(1, 2, 3, 4, 5, 6),
}
const labels: BatchTensor = { name: 'y', type: 'int32', shape: [3], data: Int32Array.of(0, 1, 2) }
const dataset = memoryDataset({ inputs: [pairs], target: { ...labels, classes: ['a', 'b', 'c'] } })

test('a data set returns the requested samples in the requested order, repetitions included', async () => {
  const { size, inputs, target } = await dataset.read([2, 0, 2])
  assert.equal(size, 3)
  assert.deepEqual(inputs, [{ ...pairs, data: Float32Array.of(5, 6, 1, 2, 5, 6) }])
  assert.deepEqual(target, { ...labels, data: Int32Array.of(2, 0, 2) })
  assert.deepEqual(dataset.inputs, [{ name: 'x', type: 'float32', shape: [2] }])
  assert.deepEqual(dataset.target, { name: 'y', type: 'int32', shape: [], classes: ['a', 'b', 'c'] })
})

test('writing to samples that were read does not change the data set', async () => {
  const [first] = (await dataset.read([0])).inputs
  first?.data.fill(9 as never)
  assert.deepEqual((await dataset.read([0])).inputs[0]?.data, Float32Array.of(1, 2))
})

test('a subset counts its own samples from 0, also a subset of a subset', async () => {
  const subset = subsetOf(subsetOf(dataset, Uint32Array.of(2, 1)), Uint32Array.of(1))
  assert.equal(subset.size, 1)
  assert.deepEqual((await subset.read([0])).inputs[0]?.data, Float32Array.of(3, 4))
  assert.deepEqual((await subset.readTargets([0]))?.data, Int32Array.of(1))
})

test('a data set without a target has none in its samples', async () => {
  const samples = await memoryDataset({ inputs: [pairs] }).read([1])
  assert.equal('target' in samples, false)
})

test('tensors are cast to the type that a model takes', () => {
  assert.deepEqual(castTensor(labels, 'int64').data, BigInt64Array.of(0n, 1n, 2n))
  assert.deepEqual(castTensor(castTensor(labels, 'int64'), 'float32').data, Float32Array.of(0, 1, 2))
  assert.equal(castTensor(labels, 'int32'), labels)
})
