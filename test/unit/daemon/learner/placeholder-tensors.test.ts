import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  fillStatisticsTensors,
  findStatisticsTensors,
} from '../../../../src/daemon/learner/placeholder-tensors.ts'

/** Returns the tensor of the swarm's first model, after a member whose two starts had `before` and `after` has filled it. */
function filled(before: number[], after: number[], first = before): number[] {
  const layout = [{ name: 'w', shape: [before.length], start: 0, end: before.length }]
  const model = Float32Array.from(first)
  fillStatisticsTensors(
    layout,
    model,
    findStatisticsTensors(layout, Float32Array.from(before), Float32Array.from(after)),
  )
  return [...model]
}

test('means, deviations, their inverses and a stack of both replace their placeholders', () => {
  assert.deepEqual(filled([0, 0], [50, 3]), [50, 3])
  assert.deepEqual(filled([1 / (1 + 1e-6)], [0.125]), [0.125])
  assert.deepEqual(filled([255, 255], [9, 2]), [9, 2])
  assert.deepEqual(filled([0, 0, 1, 1], [50, 3, 9, 1]), [50, 3, 9, 1])
})

test("random weights, a random mask and trained weights keep the swarm's values", () => {
  assert.deepEqual(filled([3, 4], [5, 6]), [3, 4])
  assert.deepEqual(filled([3], [5]), [3])
  assert.deepEqual(filled([0, 1, 1], [1, 0, 1]), [0, 1, 1])
  assert.deepEqual(filled([0, 0], [50, 3], [49, 2]), [49, 2])
})
