/** The thresholds are those that the comments in src/daemon/status/errors.ts state. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { judgeModel } from '../../../../src/daemon/status/judge-model.ts'

const samples = 100
const unknown = { fit: undefined, leastSpread: undefined, mostSpread: undefined }

/** @param othersAuc absent if the other members publish nothing */
function findingOf({ auc = 0.9, error = 0.01, spread = 1 }, othersAuc?: number): string | undefined {
  const figures = { auc, error, spread }
  const worst = { ...figures, classes: ['a', 'b'] as const, records: samples }
  const labelChecks = [{ records: samples, pairs: { ...figures, count: 1, worst } }]
  const others = othersAuc === undefined ? unknown : { fit: othersAuc, leastSpread: 1, mostSpread: 1 }
  return judgeModel({ loss: 1, accuracy: 0.5, samples, labelChecks }, others)?.code
}

test('labels look swapped from 3 standard errors below an AUC of 0.5', () => {
  assert.equal(findingOf({ auc: 0.19, error: 0.1 }), 'FINDING_EXCHANGED')
  assert.equal(findingOf({ auc: 0.21, error: 0.1 }), 'FINDING_CHANCE')
})

test("labels do not fit below an AUC of 0.65, if the others' is above 0.75 and 3 standard errors higher", () => {
  assert.equal(findingOf({ auc: 0.64 }, 0.76), 'FINDING_UNFIT')
  assert.equal(findingOf({ auc: 0.66 }, 0.76), undefined)
  assert.equal(findingOf({ auc: 0.64 }, 0.74), undefined)
  assert.equal(findingOf({ auc: 0.64, error: 0.05 }, 0.76), undefined)
})

test('a model is no better than chance below an AUC of 0.55, and 3 standard errors below 0.75', () => {
  assert.equal(findingOf({ auc: 0.54 }), 'FINDING_CHANCE')
  assert.equal(findingOf({ auc: 0.56 }), undefined)
  assert.equal(findingOf({ auc: 0.54, error: 0.08 }), undefined)
})

test("scores have another scale beyond ten times or a tenth of the others'", () => {
  const findings = [0.09, 0.11, 9, 11].map((spread) => findingOf({ spread }, 0.9))
  assert.deepEqual(findings, ['FINDING_SCALE', undefined, undefined, 'FINDING_SCALE'])
})

test('without labels, a loss must rise 1.5-fold, or 1.1-fold at an accuracy below 1/3', () => {
  const isWorse = (loss: number, accuracy: number) =>
    judgeModel({ loss, accuracy, samples }, unknown, 1) !== undefined
  assert.deepEqual([isWorse(1.4, 0.4), isWorse(1.6, 0.4), isWorse(1.6, 0.6)], [false, true, false])
  assert.deepEqual([isWorse(1.05, 0.3), isWorse(1.15, 0.3)], [false, true])
})
