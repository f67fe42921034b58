import assert from 'node:assert/strict'
import { test } from 'node:test'
import { moveModel, replaceByGradient } from '../../../../src/model/trainer/script-update.ts'

const before = Float32Array.from({ length: 200 }, (_, i) => 1 + i / 7)

/** Returns the next model of members whose scripts all set every value to `bound`. */
async function moveTo(bound: number, buffers = 0): Promise<Float32Array> {
  const gradient = new Float32Array(before.length).fill(bound)
  const kept = await replaceByGradient(gradient, before, buffers)
  const model = new Float32Array(before.length)
  await moveModel(model, before, kept, gradient)
  return model
}

test('plain subtraction never passes a bound that all scripts keep, and reaches zero', async () => {
  for (const bound of [1e-30, 0.01, -0.3].map(Math.fround))
    assert.ok((await moveTo(bound)).every((value) => value >= bound && value < bound + 1e-5))
  assert.ok((await moveTo(0)).every((value) => value === 0))
})

test('buffers and exact tensors get the very value on which all scripts agree', async () => {
  assert.deepEqual((await moveTo(1e-30, 3)).slice(-3), new Float32Array(3).fill(1e-30))
})
