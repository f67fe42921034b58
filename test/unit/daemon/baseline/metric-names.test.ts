/** Every option that names a metric finds it under a script's spelling. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { choosingMetric } from '../../../../src/daemon/baseline/contest.ts'
import { decidingMetric } from '../../../../src/daemon/baseline/deciding-metric.ts'
import { parseBestMetric } from '../../../../src/daemon/state/best-round.ts'

test('auc finds roc_auc, and the other way round', () => {
  for (const [asked, name] of [
    ['auc', 'roc_auc'],
    ['AUROC', 'auc'],
  ] as const) {
    const metric = parseBestMetric(asked)
    assert.deepEqual(choosingMetric(['loss', name], metric), { name, sign: 1 })
    assert.deepEqual(decidingMetric(['loss', name], undefined, metric), { name, sign: 1, reason: 'named' })
  }
})

test('the same spelling wins, and another metric is not taken for it', () => {
  assert.equal(choosingMetric(['auc', 'roc_auc'], parseBestMetric('roc_auc'))?.name, 'roc_auc')
  assert.equal(choosingMetric(['loss', 'pr_auc'], parseBestMetric('auc'))?.name, 'loss')
})
