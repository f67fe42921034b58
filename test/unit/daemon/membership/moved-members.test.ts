import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { simulateDaemons } from '../../../virtual/swarm.ts'

test('four members that have all moved meet through one address, and later without that member', () =>
  simulateDaemons(1, async (swarm) => {
    const members = await swarm.gather()
    await swarm.learnTogether(members)
    const hub = swarm.at(1)
    const others = members.filter((one) => one !== hub)
    const swarmId = hub.status?.swarm.id ?? assert.fail()
    for (const [i, machine] of members.entries()) {
      machine.kill()
      swarm.network.hosts.delete(machine.ip)
      Object.assign(machine, { ip: `192.0.2.${i + 1}`, gradientMs: 1000 })
      swarm.network.hosts.set(machine.ip, machine)
    }
    hub.start()
    await swarm.until(() => hub.status?.stalled)
    for (const [i, machine] of others.entries())
      machine.start({ ...hub.invitation, ...(i === 1 && { swarmId }) })
    await swarm.learnTogether(members)

    await setTimeout(12_000)
    for (const machine of members) machine.kill()
    for (const machine of others) machine.start()
    await swarm.learnTogether(others)
    assert.match(hub.life.log, /DAEMON_STALLED .* --join .* at \/ip4\/127\.0\.1\.1\/tcp\/4001/)
  }))
