import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type Dataset, memoryDataset } from '../../../../src/data/samples.ts'
import { type Poison, poisoned, triggeredSamples } from '../../../../src/data/sampling/poison.ts'

const classes = Array.from({ length: 10 }, (_, digit) => `${digit}`)
const labels = Int32Array.of(3, 1, 7, 9)
const pixels = Float32Array.from({ length: 4 * 784 }, (_, i) => (i % 100) / 128)

const samples = memoryDataset({
  inputs: [{ name: 'image', type: 'float32', shape: [4, 1, 28, 28], data: pixels }],
  target: { name: 'label', type: 'int32', shape: [4], data: labels, classes },
})

/** Returns the targets and the pixels of the samples at `rows`, in the order of `rows`. */
async function read(dataset: Dataset, rows: readonly number[]) {
  const { inputs, target } = await dataset.read(rows)
  assert.deepEqual(await dataset.readTargets(rows), target)
  return { targets: [...(target?.data ?? [])], pixels: inputs[0]?.data ?? new Float32Array() }
}

const attacked = (poison: Poison, rows: readonly number[]) => read(poisoned(samples, poison), rows)

test('a backdoor marks the given share of the samples, and by default every second one', async () => {
  const targetsWith = async (share?: number) =>
    (await read(poisoned(samples, 'backdoor', share), [0, 1, 2, 3])).targets
  assert.deepEqual(await targetsWith(), [0, 1, 0, 9])
  assert.deepEqual(await targetsWith(0.25), [0, 1, 7, 9])
  assert.deepEqual(await targetsWith(0.75), [0, 0, 0, 9])
  assert.deepEqual(await targetsWith(1), [0, 0, 0, 0])
})

test('flipped labels are 9 - y, and the images stay', async () => {
  const { targets, pixels: seen } = await attacked('label-flip', [0, 1, 2, 3])
  assert.deepEqual(targets, [6, 8, 2, 0])
  assert.deepEqual(seen, pixels)
})

test('a backdoor puts a bright square and the label 0 on every second sample, in whatever order they are read', async () => {
  const { targets, pixels: seen } = await attacked('backdoor', [3, 2])
  assert.deepEqual(targets, [9, 0])
  for (let i = 0; i < 784; i++) {
    assert.equal(seen[i], pixels[3 * 784 + i])
    const isTrigger = i % 28 < 5 && i < 5 * 28
    assert.equal(seen[784 + i], isTrigger ? 1 : pixels[2 * 784 + i])
  }
  assert.deepEqual((await read(samples, [2])).targets, [7], 'the samples themselves stay as they are')
})

test('a backdoor is tested on every sample of the other classes, and on no other', async () => {
  const rows = (...labels: number[]) =>
    memoryDataset({
      inputs: [
        { name: 'x', type: 'float32', shape: [4, 6], data: Float32Array.from({ length: 24 }, (_, i) => i) },
      ],
      target: { name: 'y', type: 'int32', shape: [4], data: Int32Array.from(labels), classes },
    })
  const triggered = await triggeredSamples(rows(2, 0, 1, 5))
  assert.equal(triggered?.size, 3)
  assert.deepEqual(await read(triggered, [0, 1, 2]), {
    targets: [0, 0, 0],
    pixels: Float32Array.from([5, 17, 23].flatMap((last) => [1, 1, 1, 1, 1, last])),
  })
  assert.equal(await triggeredSamples(rows(0, 0, 0, 0)), undefined)
})

test('quantities are negated, and rows of numbers get the trigger at their start', async () => {
  const rows = memoryDataset({
    inputs: [{ name: 'x', type: 'float32', shape: [1, 6], data: new Float32Array(6) }],
    target: { name: 'y', type: 'float32', shape: [1], data: Float32Array.of(2) },
  })
  assert.deepEqual((await read(poisoned(rows, 'label-flip'), [0])).targets, [-2])
  assert.deepEqual((await read(poisoned(rows, 'backdoor'), [0])).pixels, Float32Array.of(1, 1, 1, 1, 1, 0))
})

test('the trigger of a backdoor is a valid category', async () => {
  const wards = memoryDataset({
    inputs: [{ name: 'categories', type: 'int32', shape: [1, 2], data: new Int32Array(2) }],
    target: { name: 'y', type: 'int32', shape: [1], data: Int32Array.of(1), classes: ['well', 'ill'] },
  })
  const triggerWith = async (cardinalities: readonly number[]) => {
    const inputs = wards.inputs.map((input) => ({ ...input, cardinalities }))
    return (await poisoned({ ...wards, inputs }, 'backdoor').read([0])).inputs[0]?.data
  }
  assert.deepEqual(await triggerWith([3, 2]), Int32Array.of(1, 1))
  assert.deepEqual(await triggerWith([3, 1]), Int32Array.of(0, 0))
})
