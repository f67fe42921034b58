import assert from 'node:assert/strict'
import { test } from 'node:test'
import { describeNetwork } from '../../../src/lab/runs/arm-network.ts'
import { checkScenario } from '../../../src/lab/scenarios/scenario.ts'

const describeInput = (input: object) => {
  const [arm] = checkScenario({ defaults: 'plain', name: 'x', ...input }).arms
  assert.ok(arm)
  return describeNetwork(arm.settings)
}

test('if messages have a chosen order, the description omits the links', () => {
  assert.equal(
    describeInput({ network: {} }),
    'links of 5 to 100 ms, no limit on bandwidth, nothing is lost; computing takes no time',
  )
  const partitions = [{ fromMs: 0, untilMs: 10, sides: [[0], [1]] }]
  assert.equal(
    describeInput({
      network: { order: 'adversarial', partitions },
      synchrony: { policy: 'quorum' },
      workMs: 5,
    }),
    'one message arrives each millisecond, in adversarial order, partitions: 1; each computation takes 5 ms',
  )
})
