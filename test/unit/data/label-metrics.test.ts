import assert from 'node:assert/strict'
import { test } from 'node:test'
import { logitMetrics } from '../../../src/data/label-metrics.ts'
import { type LogitShape, logitLayout } from '../../../src/data/logit-layout.ts'

function figuresOf(shape: Omit<LogitShape, 'names'>, logits: number[], targets: number[]) {
  const metrics = logitMetrics(logitLayout({ ...shape, names: [] }))
  const data = Int32Array.from(targets)
  metrics.add(Float32Array.from(logits), { name: 'label', type: 'int32', shape: [data.length], data })
  return metrics.figures
}

const softplus = (x: number) => Math.log1p(Math.exp(x))

test('Dice is 2 |A and B| / (|A| + |B|) without the background, and skips pixels of -100', () => {
  const shape = { isExclusive: true, output: [1, 2, 2, 3], inputRank: 4, classAxis: 1 }
  const { dice, count, accuracy, loss } = figuresOf(
    shape,
    [0, 0, 0, 0, 0, 0, 1, 1, -1, -1, -1, 1],
    [1, 0, 1, 1, 0, -100],
  )
  assert.deepEqual([dice, count, accuracy], [(2 * 1) / (3 + 2), 5, 2 / 5])
  assert.ok(Math.abs(loss - (2 * softplus(-1) + 3 * softplus(1)) / 5) < 1e-12)
})

test('each label has its own recall, precision and AUC', () => {
  const shape = { isExclusive: false, output: [3, 2], inputRank: 2 }
  const { byClass, accuracy } = figuresOf(shape, [2, 1, -1, 2, -2, -1], [1, 1, 1, 0, 0, 0])
  assert.deepEqual(byClass, [
    { name: 'label1', samples: 2, recall: 0.5, precision: 1, f1: 2 / 3, auc: 1 },
    { name: 'label2', samples: 1, recall: 1, precision: 0.5, f1: 2 / 3, auc: 0.5 },
  ])
  assert.equal(accuracy, 4 / 6)
})

test('the axis of classes is found in the usual shapes', () => {
  const found = (output: number[], inputRank: number, isExclusive: boolean) => {
    const { names, mask } = logitLayout({ output, inputRank, isExclusive, names: [] })
    return [names.length, mask]
  }
  assert.deepEqual(found([4, 3, 8, 8], 4, true), [3, [8, 8]])
  assert.deepEqual(found([4, 8, 8, 3], 4, true), [3, [8, 8]])
  assert.deepEqual(found([4, 2, 8, 8, 8], 5, false), [2, [8, 8, 8]])
  assert.deepEqual(found([4, 8, 8], 4, false), [1, [8, 8]])
  assert.deepEqual(found([4, 10, 1, 1], 4, true), [10, []])
  assert.deepEqual(found([4, 16, 100], 2, true), [100, [16]])
  assert.deepEqual(found([4], 2, false), [1, []])
})

test('binary labels of -100 are not measured', () => {
  const shape = { isExclusive: false, output: [2, 2], inputRank: 2 }
  const { count, accuracy, loss } = figuresOf(shape, [1, -5, 5, -1], [1, -100, -100, 0])
  assert.deepEqual([count, accuracy], [2, 1])
  assert.ok(Math.abs(loss - softplus(-1)) < 1e-12)
})
