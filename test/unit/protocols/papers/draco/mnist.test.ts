/** DRACO on real gradients: a network on MNIST with the wasm backend, which computes identical bits everywhere. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseAgreementRule } from '../../../../../src/agreement/rule.ts'
import { parseAttack } from '../../../../../src/attack/parse-attack.ts'
import { runSimulatedSwarm } from '../../../../../src/lab/runs/simulated-swarm.ts'
import { createLearners } from '../../../../../src/model/create/create-learners.ts'
import { parseProtocol } from '../../../../../src/protocols/protocol-table.ts'

const n = 3
/** The server is at position 0. */
const attackerPosition = n

/** Returns the server's model after three steps. */
async function train(code: string, attack?: string): Promise<Float32Array> {
  const learners = await createLearners({
    model: 'mlp',
    backend: 'wasm',
    seed: 4,
    batch: 16,
    schedule: { kind: 'constant', rate: 0.5 },
    momentum: 0.9,
    momentumAt: 'step',
    data: { source: 'mnist', split: { kind: 'whole' }, members: n },
    servers: 1,
  })
  const trmean = parseAgreementRule('trmean')
  const { models } = await runSimulatedSwarm({
    ...{ seed: 4, n, f: 1, steps: 3, rule: trmean, modelRule: trmean, measure: 'nothing' },
    protocol: parseProtocol(`draco:code=${code}`),
    learner: (position) => {
      const learner = learners[position]
      assert.ok(learner)
      return learner
    },
    attacks: new Map(attack === undefined ? [] : [[attackerPosition, parseAttack(attack)]]),
  })
  const model = models.get(0)
  assert.ok(model)
  return model
}

test('repetition code, MLP on MNIST: under any attack the model equals a run without attack bit for bit', async () => {
  const reference = await train('repetition')
  for (const attack of ['sign-flip:scale=10', 'nan', 'garbage', 'silent', 'replay', 'withhold:hearers=0'])
    assert.deepEqual(await train('repetition', attack), reference, attack)
})

test('cyclic code, MLP on MNIST: under attack the model equals a run without attack up to the rounding of float32', async () => {
  const reference = await train('cyclic')
  for (const attack of ['sign-flip:scale=10', 'garbage']) {
    const model = await train('cyclic', attack)
    const difference = Math.max(...model.map((x, k) => Math.abs(x - (reference[k] ?? Number.NaN))))
    assert.ok(difference < 1e-6, `${attack}: ${difference}`)
  }
})
