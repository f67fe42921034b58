import assert from 'node:assert/strict'
import { test } from 'node:test'
import { statusWithoutMetrics } from '../../../../src/cli/support/without-metrics.ts'
import { statusOf } from '../../results/dashboard/sample-swarm.ts'

test("a private member's pack says nothing about the choice of its model, which its records have made", () => {
  const choice = { model: 'personalised', reason: 'The auc is 0.8495 for the personalised model.' } as const
  const packed = statusWithoutMetrics({ ...statusOf(0, 180), choice })
  assert.doesNotMatch(JSON.stringify(packed), /personalised|0\.8495/)
})
