/** Failures before the swarm is complete. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { readMembership } from '../../src/daemon/state/state-directory.ts'
import { founding, simulateDaemons, type VirtualSwarm } from '../virtual/swarm.ts'

/** Adds a founder that does not run yet, and starts its joiners. */
async function startJoiners(swarm: VirtualSwarm, count: number) {
  const founder = await swarm.add()
  for (let i = 0; i < count; i++) (await swarm.add()).start(founder.invitation)
  return founder
}

test('joiners wait for a founder that starts a minute late, and is killed while two of them are seated', () =>
  simulateDaemons(18, async (swarm) => {
    const origin = founding({ training: { steps: 2 } })
    const founder = await startJoiners(swarm, 3)
    await setTimeout(60_000)
    const heal = swarm.partition([swarm.at(3)])
    founder.start(origin)
    await swarm.until(() => founder.status?.doing.includes('3 of 4'))
    founder.kill()
    heal()
    founder.start(origin)
    await swarm.finish()
  }))

test('a founder signs one roster, even if it is killed before it hands it out, and later loses all but its key', () =>
  simulateDaemons(19, async (swarm) => {
    const origin = founding({ training: { steps: 14 } })
    const founder = await startJoiners(swarm, 3)
    const onlyKey = founder.disk.backUp()
    const runs = () =>
      Promise.all(
        swarm.disks.map(async ({ directory }) => (await readMembership(directory))?.signed.roster.run),
      )
    founder.disk.beforeOperation = (operation, name) =>
      operation === 'rm' && name.startsWith('swarm.json') && founder.kill()
    founder.start(origin)
    await swarm.until(() => founder.life.outcome)
    const [run, ...handedOut] = await runs()
    assert.ok(run !== undefined && handedOut.every((one) => one === undefined))

    founder.disk.beforeOperation = () => {}
    for (const machine of swarm.machines) machine.gradientMs = 1_000
    founder.start(origin)
    await swarm.learnTogether(swarm.machines)
    founder.kill()
    founder.disk.restore(onlyKey)
    founder.start(origin)
    await swarm.learnTogether(swarm.machines)
    assert.deepEqual(await runs(), [run, run, run, run])

    for (const machine of swarm.machines.slice(0, 3)) machine.kill()
    founder.disk.restore(onlyKey)
    founder.start(origin)
    await setTimeout(20_000)
    assert.equal((await runs())[0], undefined, 'one member alone cannot bring a run back')
    for (const machine of swarm.machines.slice(1, 3)) machine.start()
    await swarm.finish()
  }))

test('a second process with the key of a joiner is refused, unless the first one has lost its power', () =>
  simulateDaemons(20, async (swarm) => {
    const founder = await startJoiners(swarm, 1)
    const [first, second] = [swarm.at(1), await swarm.add()]
    const isSeated = () => founder.status?.doing.includes('2 of 3')
    second.disk.restore(first.disk.backUp())
    founder.start(founding({ n: 3, f: 0, training: { steps: 2 } }))
    await swarm.until(isSeated)
    second.start(founder.invitation)
    await swarm.until(() => second.life.outcome)
    await setTimeout(10_000)
    assert.deepEqual(
      [first.life.outcome, second.life.outcome, isSeated()],
      [undefined, 'PEER_KEY_IN_USE', true],
    )

    first.cutPower()
    second.start(founder.invitation)
    await setTimeout(6_000)
    const last = await swarm.add()
    last.start(founder.invitation)
    await swarm.finish([founder, second, last])
  }))

test('a founder that loses power just after it has handed out the roster continues the same run', () =>
  simulateDaemons(1, async (swarm) => {
    const origin = founding({ n: 2, f: 0, training: { steps: 2 } })
    const founder = await startJoiners(swarm, 1)
    swarm.at(1).disk.beforeOperation = (_, name) =>
      name.startsWith('swarm.json') && founder.lives.length === 1 && founder.isPowered && founder.cutPower()
    founder.start(origin)
    await swarm.until(() => founder.life.outcome)
    assert.ok(await readMembership(founder.disk.directory), 'the roster was not on disk')
    founder.start(origin)
    await swarm.finish()
  }))

test('forty joiners that start at the same moment all get a place', () =>
  simulateDaemons(1, async (swarm) => {
    const founder = await swarm.add()
    founder.start(founding({ n: 42 }))
    await swarm.until(() => founder.status)
    while (swarm.machines.length <= 40) await swarm.add()
    for (const joiner of swarm.machines.slice(1)) joiner.start(founder.invitation)
    await swarm.until(() => founder.status?.doing.includes('41 of 42'), 30_000)
  }))
