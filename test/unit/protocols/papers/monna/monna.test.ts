/** MoNNA in the simulator: up to f attackers, more than f, silent peers, and the guard. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Policy } from '../../../../../src/agreement/contraction.ts'
import { diameter } from '../../../../../src/gar/spread.ts'
import { parseProtocol } from '../../../../../src/protocols/protocol-table.ts'
import { isCodedError } from '../../../../../src/util/coded-error.ts'
import { seeded } from '../../../lab/simulator/seeded.ts'
import { createAttackers } from '../../../protocols/attackers.ts'
import { farthestFrom, type ProtocolSwarm, planOf, runProtocol } from '../../../protocols/protocol-swarm.ts'

const attacks = [
  'ipm:tau=10',
  'sign-flip',
  'constant',
  'random',
  'equivocate',
  'dissensus',
  'alie',
  'mimic',
  'silent',
  'nan',
  'garbage',
  'delay:ms=120',
]
const swarm = { protocol: 'monna', n: 11, f: 1, steps: 25 } satisfies Partial<ProtocolSwarm>

for (const policy of ['synchronous', 'quorum'] as const)
  for (const [i, attack] of attacks.entries())
    seeded(
      `${policy}: honest models stay together and near the optimum with one attacker among eleven peers: ${attack}`,
      async ({ seed, onTrace }) => {
        const position = i % 11
        const attackers = createAttackers(attack, [position])
        const { models, best, world } = await runProtocol({ ...swarm, policy, seed, onTrace, attackers })
        assert.ok(farthestFrom(best, models.values()) < 0.25, `${farthestFrom(best, models.values())}`)
        assert.ok(diameter([...models.values()]) < 0.1, `${diameter([...models.values()])}`)
        assert.ok(world.blames.every(({ peer }) => peer === world.meshes[position]?.self))
      },
      { seeds: [i + 1] },
    )

test('three attackers control the model if only one is declared', async () => {
  for (const attack of ['ipm:tau=10', 'constant', 'equivocate']) {
    const { models, best } = await runProtocol({ ...swarm, attackers: createAttackers(attack, [0, 4, 7]) })
    assert.ok(farthestFrom(best, models.values()) > 1, attack)
  }
})

test('with f = 0 it is plain averaging, and a single attacker controls the model', async () => {
  const { models, best } = await runProtocol({
    ...swarm,
    f: 0,
    attackers: createAttackers('ipm:tau=10', [4]),
  })
  assert.ok(farthestFrom(best, models.values()) > 1)
})

test('a silent peer costs two deadlines in the whole run', async () => {
  const steps = 20
  const latency = () => 10
  const { world } = await runProtocol({ ...swarm, steps, latency, attackers: createAttackers('silent', [5]) })
  assert.ok(world.clock.now() <= 2 * 200 + (steps - 2) * 10 + 1, `${world.clock.now()} ms`)
})

test('with nnm or arc before the averaging, attacks are tolerated as well', async () => {
  for (const pre of ['nnm', 'arc'])
    for (const attack of ['sign-flip', 'alie']) {
      const { models, best } = await runProtocol({
        ...swarm,
        protocol: `monna:pre=${pre}`,
        attackers: createAttackers(attack, [2]),
      })
      assert.ok(farthestFrom(best, models.values()) < 0.25, `${pre}, ${attack}`)
    }
})

test('a swarm is proven if its variance factor is below 1, runs from 3f+1 members, and cannot use reliable broadcast', () => {
  const assess = (n: number, f: number, policy: Policy = 'synchronous', late = 0, text = 'monna') =>
    parseProtocol(text).assess({ ...planOf({ ...swarm, n, f, late }), policy }).standing
  assert.equal(assess(11, 1), 'proven')
  assert.equal(assess(10, 1), 'outside-proof')
  assert.equal(assess(4, 1), 'outside-proof')
  assert.equal(assess(3, 1), 'impossible')
  assert.equal(assess(18, 1, 'quorum'), 'proven')
  assert.equal(assess(17, 1, 'quorum'), 'outside-proof')
  assert.equal(assess(21, 2), 'proven')
  assert.equal(assess(21, 2, 'synchronous', 1), 'outside-proof')
  assert.equal(assess(1, 0), 'proven')
  assert.equal(assess(40, 1, 'synchronous', 0, 'monna:pre=nnm'), 'outside-proof')
  assert.equal(assess(40, 1, 'reliable'), 'impossible')
  assert.match(
    parseProtocol('monna').assess(planOf({ ...swarm, n: 10 })).sentence,
    /needs a variance factor below 1, n = 11 members/,
  )
})

test('bucketing is not a valid pre-aggregator', () => {
  assert.throws(
    () => parseProtocol('monna:pre=bucketing'),
    (error) => isCodedError(error, 'AGREEMENT_BAD_PARAMETER'),
  )
})
