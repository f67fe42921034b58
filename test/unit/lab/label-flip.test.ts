/** Data poisoning with the real model and data. This attack violates no rule of the protocol. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseAttack } from '../../../src/attack/parse-attack.ts'
import { parseRule } from '../../../src/gar/pipeline.ts'
import { runSimulatedSwarm } from '../../../src/lab/runs/simulated-swarm.ts'
import { createLearner } from '../../../src/model/create/create-learner.ts'
import type { LocalLearner } from '../../../src/model/learner-options.ts'

const n = 5
const average = parseRule('average')

/**
 * Trains five members for 40 steps with plain averaging, two of them possibly with flipped labels. Returns the
 * accuracy of an honest one.
 */
async function accuracy(attack: string | undefined): Promise<number> {
  const attacks = new Map(attack === undefined ? [] : [3, 4].map((i) => [i, parseAttack(attack)] as const))
  const learners: readonly LocalLearner[] = await Promise.all(
    Array.from({ length: n }, (_, index) =>
      createLearner({
        model: 'mlp',
        backend: 'cpu',
        seed: 1,
        data: {
          source: 'mnist',
          split: { kind: 'iid' },
          members: n,
          index,
          poison: attacks.get(index)?.poison,
        },
        batch: 32,
        schedule: { kind: 'constant', rate: 1 },
        momentum: 0.9,
      }),
    ),
  )
  await runSimulatedSwarm({
    seed: 1,
    n,
    f: 0,
    steps: 40,
    rule: average,
    modelRule: average,
    learner: (i) => learners[i] as LocalLearner,
    attacks,
  })
  const { accuracy } = await (learners[0] as LocalLearner).evaluate({ samples: 2000 })
  for (const learner of learners) await learner.close()
  return accuracy
}

test('two of five members with flipped labels cost plain averaging at least three percentage points of accuracy', async () => {
  const [clean, poisoned] = [await accuracy(undefined), await accuracy('label-flip')]
  assert.ok(clean > 0.85, `${clean} without the attack`)
  assert.ok(poisoned < clean - 0.03, `${poisoned} with it, ${clean} without`)
})
