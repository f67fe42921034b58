/** The harm of the adaptive attacks on a small task with label skew, with and without commitments. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { runArm } from '../../../src/lab/runs/run-arm.ts'
import { defineScenario } from '../../../src/lab/scenarios/scenario.ts'

async function simulateAccuracy(attack: string, commitReveal: boolean): Promise<number> {
  const [arm] = defineScenario({
    defaults: 'plain',
    ...{ name: 'strength', seed: 1, n: 7, f: 2, attack },
    ...{ model: 'mlp:hidden=12', backend: 'cpu', task: { split: 'dirichlet', alpha: 0.1 } },
    training: {
      ...{ steps: 16, batch: 32, batches: 'balanced', momentum: 0.9 },
      learningRate: { kind: 'cosine', rate: 0.3 },
    },
    evaluation: { everySteps: 0 },
    agreement: { protocol: 'local-steps:local=6', rule: 'lenient>clamp', modelRule: 'trmean', commitReveal },
  }).arms
  assert.ok(arm)
  const { final, attackers = [], sentence } = await runArm(arm.settings)
  assert.ok(final?.accuracy, `${attack}: ${sentence}`)
  assert.deepEqual(
    attackers.flatMap(({ warnings }) => warnings),
    [],
  )
  return final.accuracy
}

const accuracies = new Map<string, number>()

async function accuracyUnder(attack: string, commitReveal: boolean): Promise<number> {
  const key = `${attack} ${commitReveal}`
  const accuracy = accuracies.get(key) ?? (await simulateAccuracy(attack, commitReveal))
  accuracies.set(key, accuracy)
  return accuracy
}

const steering = ['oppose:target=all,claim=huge', 'sideways:claim=huge']

for (const commitReveal of [false, true])
  test(`with commitReveal=${commitReveal}, gradients cost 0.1 more accuracy than oppose and sideways`, async () => {
    let least = 1
    for (const attack of steering) least = Math.min(least, await accuracyUnder(attack, commitReveal))
    for (const attack of ['margin:claim=huge', 'ascent:claim=huge']) {
      const accuracy = await accuracyUnder(attack, commitReveal)
      assert.ok(accuracy < least - 0.1, `${attack} leaves ${accuracy}, and the others ${least}`)
    }
  })

test('under commitments, the attacks that need honest updates still cost 0.05 of accuracy', async () => {
  const unharmed = await accuracyUnder('none', true)
  for (const attack of [...steering, 'alie:claim=huge', 'opt-alie:claim=huge', 'mimic:claim=huge']) {
    const accuracy = await accuracyUnder(attack, true)
    assert.ok(accuracy < unharmed - 0.05, `${attack} leaves ${accuracy} of ${unharmed}`)
  }
})
