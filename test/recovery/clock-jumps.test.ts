import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { simulateDaemons } from '../virtual/swarm.ts'

test('a member keeps its connections if its calendar clock is set back by two hours', () =>
  simulateDaemons(1, async (swarm) => {
    const machines = await swarm.gather({ n: 2, f: 0 })
    for (const machine of machines) machine.gradientMs = 1_500
    // libp2p pings every 10 s.
    await setTimeout(15_000)
    const { lastPort } = swarm.network
    swarm.at(0).clockOffsetMs -= 7_200_000
    await setTimeout(40_000)
    assert.equal(swarm.network.lastPort - lastPort, 0, 'new connections were opened')
    await swarm.learnTogether(machines)
  }))
