/** Three steps of each optimiser match PyTorch 1.13 (`torch.optim`, float32). */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { initialState, type Optimiser, takeStep } from '../../../src/model/optimisers.ts'

const gradients = [
  [0.5, -1, 0],
  [0.25, 2, 1e-3],
  [-1.5, 0.125, 4],
]

/** The parameters after each step, from [1, -2, 0.5] with a learning rate of 0.1. */
function trajectory(optimiser: Optimiser): number[][] {
  const parameters = Float32Array.of(1, -2, 0.5)
  let state = initialState(optimiser, parameters.length)
  return gradients.map((gradient) => {
    state = takeStep(optimiser, state, { parameters, direction: Float32Array.from(gradient), rate: 0.1 })
    return [...parameters]
  })
}

function assertClose(found: readonly number[][], expected: readonly number[][]): void {
  const largest = Math.max(
    ...found.flat().map((value, i) => Math.abs(value - (expected.flat()[i] ?? Number.NaN))),
  )
  assert.ok(largest < 1e-6, `${JSON.stringify(found)} instead of ${JSON.stringify(expected)}`)
}

test('SGD without momentum and weight decay subtracts the gradient times the learning rate', () => {
  assertClose(trajectory({ kind: 'sgd', momentum: 0, weightDecay: 0 }), [
    [0.95, -1.9, 0.5],
    [0.925, -2.1, 0.4999],
    [1.075, -2.1125, 0.0999],
  ])
})

test('SGD(momentum=0.9, weight_decay=0.01)', () => {
  assertClose(trajectory({ kind: 'sgd', momentum: 0.9, weightDecay: 0.01 }), [
    [0.949, -1.898, 0.4995],
    [0.877151, -2.004302, 0.4984505],
    [0.9616098, -2.11047, 0.09700751],
  ])
})

const betas = { beta1: 0.9, beta2: 0.99, epsilon: 1e-8 }

test('Adam(betas=(0.9, 0.99), weight_decay=0.01)', () => {
  assertClose(trajectory({ kind: 'adam', ...betas, weightDecay: 0.01 }), [
    [0.9, -1.9, 0.4000002],
    [0.80643, -1.935458, 0.3000004],
    [0.8401291, -1.965928, 0.2362707],
  ])
})

test('AdamW(betas=(0.9, 0.99), weight_decay=0.1)', () => {
  assertClose(trajectory({ kind: 'adamw', ...betas, weightDecay: 0.1 }), [
    [0.89, -1.88, 0.495],
    [0.7877552, -1.897761, 0.4158051],
    [0.8144779, -1.910635, 0.3480387],
  ])
})
