import assert from 'node:assert/strict'
import { test } from 'node:test'
import { measuringStepOf } from '../../../src/agreement/measuring-round.ts'
import { parseAttack } from '../../../src/attack/parse-attack.ts'
import { runSimulatedSwarm } from '../../../src/lab/runs/simulated-swarm.ts'
import { simulationOptions } from '../../../src/lab/runs/simulation-options.ts'
import { layoutOf } from '../../../src/model/flatten.ts'
import type { Learner } from '../../../src/model/learner.ts'
import { withMomentum } from '../../../src/model/training/momentum.ts'
import { resolvePlan } from '../../../src/settings/agreement.ts'
import { newSwarm, withFlagDefaults } from '../../../src/settings/init/new-swarm.ts'

const layoutWith = (buffer: string) =>
  layoutOf(['norm.weight', 'norm.bias', buffer].map((name) => ({ name, shape: [1] })))
const learnSettings = withFlagDefaults([], { learn: 'mda', script: true })
const defaultSettings = ['n=5', 'agreement.measuringRound=true']

/** It measures the variance 10 times its number, from 1. Its weights move even then, as those of a careless script do. */
function site(position: number): Learner {
  let model: Float32Array = Float32Array.of(1, 0, 1)
  return {
    dimension: 3,
    gradient: async ({ isMeasuring }) =>
      Float32Array.of(-0.1, 0.1 * position, isMeasuring ? (model[2] as number) - 10 * (position + 1) : 0),
    async apply(direction) {
      model = model.map((value, i) => value - (direction[i] as number))
    },
    parameters: async () => model.slice(),
    async load(parameters) {
      model = parameters.slice()
    },
    evaluate: async () => ({ loss: 0, accuracy: 0, samples: 0 }),
    async close() {},
  }
}

/** Returns the first member's models after the last two rounds. */
async function lastModels(settings: readonly string[], { attack = '', buffer = 'norm.running_var' } = {}) {
  const sites = [0, 1, 2, 3, 4].map((position) => withMomentum(site(position), 0.5, 1))
  const models: number[][] = []
  await runSimulatedSwarm({
    ...simulationOptions(newSwarm([...settings, 'training.steps=5'])),
    buffers: 1,
    layout: layoutWith(buffer),
    learner: (position) => sites[position] as Learner,
    attacks: new Map(attack ? [[4, parseAttack(attack)]] : []),
    async onStep(position) {
      if (position === 0) models.push([...(await (sites[0] as Learner).parameters())])
    },
  })
  return models.slice(-2) as [number[], number[]]
}

for (const [protocol, settings] of Object.entries({ LEARN: learnSettings, 'local steps': defaultSettings })) {
  test(`under ${protocol}, the last round keeps the weights, and an attacker can only push the statistics`, async () => {
    // The trimmed means of 10, 20, 30 and 40, with 50 or with the attacker's 0.
    const variances = { '': 30, 'margin:buffers=low': 20, 'best-response:buffers=low': 20 }

    for (const [attack, variance] of Object.entries(variances)) {
      const [[weight, bias], final] = await lastModels(settings, { attack })
      assert.deepEqual(final, [weight, bias, variance], attack)
    }
  })

  test(`under ${protocol}, the setting changes no bit of a model without running statistics`, async () => {
    const buffer = 'scaler.var'
    const without = await lastModels([...settings, 'agreement.measuringRound=false'], { buffer })

    assert.deepEqual(await lastModels(settings, { buffer }), without)
  })
}

test('a short run and a single added round keep all their training', () => {
  const plan = { dimension: 3, buffers: 1, measuringRound: true }
  const stepOf = (steps: number, continuesAfter = 0) =>
    measuringStepOf(plan, { layout: layoutWith('1.moving_variance'), steps, continuesAfter })

  assert.deepEqual([stepOf(4), stepOf(5), stepOf(9, 8), stepOf(10, 8)], [undefined, 5, undefined, 10])
})

test('frozen statistics get no measuring round', () => {
  const swarm = newSwarm(learnSettings)
  const scriptModel = { buffers: 1, facts: { 'medoid.freeze_batch_norm': {} } }

  assert.equal(resolvePlan({ ...swarm.settings, scriptModel }, 3).measuringRound, undefined)
})
