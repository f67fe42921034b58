import assert from 'node:assert/strict'
import { test } from 'node:test'
import { aggregate, ownRule } from '../../../src/index.ts'
import { defineScenario, runArm } from '../../../src/lab.ts'

/** Counts the aggregations that lack an update. One site is six times slower, and the attacker answers early. */
async function incomplete(waitForSlow: boolean, commitReveal: boolean): Promise<number> {
  let count = 0
  const counting = (updates: readonly Float32Array[], f: number) => {
    if (updates.length < 4) count += 1
    return aggregate(updates, { rule: 'median', f })
  }
  const { arms } = defineScenario({
    defaults: 'plain',
    ...{ name: 'early', n: 4, f: 1, attack: 'delay:ms=0' },
    task: { data: 'quadratic', dimension: 16 },
    training: { steps: 10, learningRate: { rate: 0.02 } },
    agreement: {
      protocol: 'local-steps',
      commitReveal,
      rule: ownRule({ name: 'counting', aggregate: counting }),
    },
    synchrony: { late: 0, deadlineMs: 'auto', waitForSlow },
    workMs: 6000,
    slow: [{ members: [2], workMs: 36_000 }],
  })
  const { outcome } = await runArm({ ...(arms[0] ?? assert.fail()).settings, seed: 1 })
  assert.equal(outcome, 'done')
  return count
}

test('in a scenario with waitForSlow, an attacker that answers early shuts out no slow site', async () => {
  for (const commitReveal of [false, true]) {
    assert.ok((await incomplete(false, commitReveal)) > 10)
    assert.equal(await incomplete(true, commitReveal), 0)
  }
})
