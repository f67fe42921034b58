/** What an attacker's counts say about its gradients, its models and its recipients. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { describeCounts } from '../../../src/attack/attack-log.ts'
import { ownAdversary, ownAttack } from '../../../src/attack/own-attack.ts'
import type { Attack } from '../../../src/attack/parse-attack.ts'
import { parseRule } from '../../../src/gar/pipeline.ts'
import type { AttackerResult } from '../../../src/lab/results.ts'
import { runSimulatedSwarm } from '../../../src/lab/runs/simulated-swarm.ts'
import { quadraticLearner } from '../../../src/model/quadratic-learner.ts'
import { parseProtocol } from '../../../src/protocols/protocol-table.ts'

async function countsOf(attack: Attack, protocol = 'learn'): Promise<AttackerResult> {
  const { attackers: [attacker] = [] } = await runSimulatedSwarm({
    seed: 1,
    n: 5,
    f: 1,
    steps: 4,
    protocol: parseProtocol(protocol),
    rule: parseRule('median'),
    modelRule: parseRule('trmean'),
    learner: (position) =>
      quadraticLearner({ center: Float32Array.of(1, position), schedule: { kind: 'constant', rate: 0.2 } }),
    attacks: new Map([[4, attack]]),
  })
  assert.ok(attacker)
  return attacker
}

function reversing(phases: readonly string[]): Attack {
  return ownAttack({
    name: 'reversing',
    create: () => (view) => (phases.includes(view.phase) ? view.own.map((x) => -10 * x) : view.own),
  })
}

for (const [phases, forgedUpdates, forgedModels] of [
  [['gradient'], 4, 0],
  [['model'], 0, 4],
  [['gradient', 'model'], 4, 4],
] as const)
  test(`under LEARN, a forged ${phases.join(' and ')} is counted as such`, async () => {
    const counts = await countsOf(reversing(phases))

    assert.partialDeepStrictEqual(counts, { updates: 4, forged: 4, forgedUpdates, forgedModels })
    assert.ok(
      describeCounts(counts).startsWith(
        `forged ${forgedUpdates} of 4 updates and ${forgedModels} of 4 models`,
      ),
    )
    assert.equal(counts.selective, undefined)
  })

for (const protocol of ['local-steps', 'rpel:pulls=3'])
  test(`${protocol} has one vector in a round, and so one count`, async () => {
    const counts = await countsOf(reversing(['gradient', 'model']), protocol)

    assert.match(describeCounts(counts), /^forged 4 of 4 updates, and saw/)
  })

const selectiveSenders = {
  'leaves one member out': ownAdversary('selective', async ({ honest, intents }) => {
    for await (const { attacker, tag, payload, follow } of intents())
      if (tag.step < 3) await follow()
      else await attacker.publish(tag, payload, { to: honest.slice(1) })
  }),
  'sends to one member later': ownAdversary('selective', async ({ honest, intents, clock }) => {
    for await (const { attacker, tag, payload, follow } of intents()) {
      if (tag.step < 3) await follow()
      else {
        await attacker.publish(tag, payload, { to: honest.slice(1) })
        await clock.sleep(1)
        await attacker.publish(tag, payload, { to: honest.slice(0, 1) })
      }
    }
  }),
  'sends its model, but no gradient': ownAdversary('selective', async ({ intents }) => {
    for await (const { tag, follow } of intents()) if (tag.step < 3 || tag.phase === 'model') await follow()
  }),
}

for (const [behaviour, attack] of Object.entries(selectiveSenders))
  test(`an attacker that ${behaviour} is active`, async () => {
    const counts = await countsOf(attack)

    assert.partialDeepStrictEqual(counts, { forged: 0, withheld: 0, selective: 2 })
    assert.deepEqual(counts.warnings, [])
    assert.match(describeCounts(counts), /, sent selectively in 2 rounds, /)
  })

test('a script that sends everything to everybody has done nothing', async () => {
  const { warnings } = await countsOf(
    ownAdversary('honest', async ({ honest, intents }) => {
      for await (const { attacker, tag, payload } of intents())
        await attacker.publish(tag, payload, { to: honest.toReversed() })
    }),
  )

  assert.match(`${warnings}`, /^ATTACK_DID_NOTHING/)
})
