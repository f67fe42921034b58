import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { protocolTable } from '../../src/protocols/protocol-table.ts'
import { canReturn } from '../../src/protocols/recovery-method.ts'
import { resolveSwarm } from '../../src/settings/swarm-file/resolve-swarm.ts'
import { playSchedule, returningSwarms, swarmNames, swarmOfSeed, swarmTurns } from '../virtual/schedule.ts'
import { simulateDaemons } from '../virtual/swarm.ts'
import { shortOrFull } from './length.ts'

test('every protocol under which members can return has a swarm for the tests of recovery', () => {
  for (const protocol of Object.keys(protocolTable))
    if (canReturn(resolveSwarm({ defaults: 'plain', agreement: { protocol } })))
      assert.ok(protocol in returningSwarms, `add ${protocol} to returningSwarms in test/virtual/schedule.ts`)
})

test('half of the schedules play a consortium, and every swarm gets both kinds of deadline', () => {
  const names = Array.from({ length: 4 * swarmTurns.length }, (_, seed) => swarmOfSeed(seed))
  assert.equal(names.filter((name) => name === 'consortium').length, names.length / 2)
  for (const parity of [0, 1])
    assert.deepEqual(
      new Set(names.filter((_, seed) => seed % 2 === parity)),
      new Set([...swarmNames, 'consortium']),
    )
})

/** Other tests, or a variant with the same code, cover these. */
const covered = shortOrFull(['default', 'learn-reliable', 'local-steps', 'cs-plus', 'gts', 'guanyu'], [])

for (const name of swarmNames.filter((name) => !covered.includes(name)))
  test(`under ${name}, the first and the last member return after a restart, and all finish`, () =>
    simulateDaemons(1, async (swarm) => {
      if (name === 'draco') swarm.noise = 0
      const machines = await swarm.gather({
        ...returningSwarms[name],
        training: { steps: 29 },
        saveEverySteps: 2,
      })
      for (const machine of machines) machine.gradientMs = 1_000
      await swarm.until(() => swarm.at(0).step >= 3)
      for (const machine of [swarm.at(0), swarm.at(-1)]) {
        machine.kill()
        // Only a single server depends on its checkpoint.
        if (machine === swarm.at(-1))
          machine.disk.restore([...machine.disk.backUp()].filter(([file]) => !file.endsWith('.safetensors')))
        machine.start()
        await swarm.learnTogether(machines)
      }
      // A member that catches up publishes before it has trained.
      await swarm.until(() => swarm.at(-1).life.gradients.length > 0)
      // A worker of Kardam starts with whichever model of the server arrives first, also that of step 2, which is at 0.1.
      const least = name === 'kardam' ? 0.05 : 0.15
      assert.ok(Number(swarm.at(-1).life.gradients[0]?.model[0]) > least, 'it has the model of the others')

      // After a restart in the last block, only the trained model is left to get.
      await swarm.until(() => swarm.at(-1).step >= 25)
      swarm.at(-1).kill()
      swarm.at(-1).start()
      await swarm.finish()
      const [own = 0] = await swarm.at(-1).life.learner.parameters()
      const [theirs = 1] = await swarm.at(0).life.learner.parameters()
      assert.ok(Math.abs(own - theirs) < 0.01, `${own} and ${theirs}`)
    }))

test('under a protocol without a quorum, a member that is left alone waits for the others', () =>
  simulateDaemons(1, async (swarm) => {
    const machines = await swarm.gather(returningSwarms['local-sgd'])
    await swarm.learnTogether(machines)
    for (const machine of machines.slice(1)) machine.kill()
    await setTimeout(10_000)
    assert.ok(swarm.at(0).status?.stalled && swarm.at(0).step === 5)
    for (const machine of machines.slice(1)) machine.start()
    await swarm.learnTogether(machines)
  }))

test('a seed replays a schedule of failures, packet by packet, with real and with cheap cryptography', async () => {
  assert.deepEqual(await playSchedule(3, 'default'), await playSchedule(3, 'default', { cheapCrypto: false }))
})
