/** Learning rates, computed by hand. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type LearningRateSchedule, learningRate } from '../../../src/model/schedule.ts'

function rates(schedule: LearningRateSchedule, steps: number[]): number[] {
  return steps.map((step) => learningRate(schedule, step))
}

test('constant: the rate never changes', () => {
  assert.deepEqual(rates({ kind: 'constant', rate: 0.5 }, [1, 2, 1000]), [0.5, 0.5, 0.5])
})

test('step: the rate is multiplied by the factor after each period', () => {
  const schedule: LearningRateSchedule = { kind: 'step', rate: 0.8, factor: 0.5, every: 10 }
  assert.deepEqual(rates(schedule, [1, 10, 11, 20, 21]), [0.8, 0.8, 0.4, 0.4, 0.2])
})

test('inverse: the rate decreases as 1 / (1 + decay * completed steps)', () => {
  const schedule: LearningRateSchedule = { kind: 'inverse', rate: 1, decay: 0.5 }
  assert.deepEqual(rates(schedule, [1, 3, 7]), [1, 0.5, 0.25])
})

test("cosine has the rates of PyTorch's CosineAnnealingLR(T_max=8), and stays at 0 afterwards", () => {
  const found = rates({ kind: 'cosine', rate: 0.8, steps: 8 }, [1, 2, 3, 5, 8, 9, 20])
  const expected = [0.8, 0.769551813, 0.6828427125, 0.4, 0.030448187, 0, 0]
  for (const [i, rate] of found.entries()) assert.ok(Math.abs(rate - (expected[i] ?? 0)) < 1e-9, `${found}`)
})

test('a warm-up rises to the full rate, where the decay starts', () => {
  assert.deepEqual(rates({ kind: 'constant', rate: 1, warmUp: 4 }, [1, 2, 4, 5]), [0.25, 0.5, 1, 1])
  assert.deepEqual(rates({ kind: 'inverse', rate: 1, decay: 1, warmUp: 2 }, [1, 2, 3]), [0.5, 1, 0.5])
  const cosine = rates({ kind: 'cosine', rate: 1, steps: 5, warmUp: 2 }, [1, 2, 4, 6])
  assert.deepEqual(
    cosine.map((rate) => Math.round(rate * 1e9) / 1e9),
    [0.5, 1, 0.5, 0],
  )
})
