/** The limits that src/daemon/recovery/README.md states for old backups, and their remedy. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import type { Machine } from '../virtual/machine.ts'
import { simulateDaemons, type VirtualSwarm } from '../virtual/swarm.ts'

/** Starts `n` members, backs the founder up, and lets a newcomer in, who replaces the second member if there is one. */
async function outdateBackup(swarm: VirtualSwarm, n: 1 | 2) {
  const members = await swarm.gather({ n, f: 0 })
  const [founder, former] = [swarm.at(0), members[1]]
  const newcomer = await swarm.add()
  for (const machine of swarm.machines) machine.gradientMs = 5_000
  await swarm.learnTogether(members)
  const backup = founder.disk.backUp()

  newcomer.start(founder.invitation)
  const change = former ? ['replace', former.id] : ['add']
  for (const member of members) await member.members(...change, newcomer.id)
  await swarm.learnTogether([founder, newcomer])
  former?.kill()
  return { founder, newcomer, backup }
}

async function restoreAndWait(machine: Machine, backup: Map<string, Buffer>): Promise<void> {
  machine.kill()
  machine.disk.restore(backup)
  machine.start()
  await setTimeout(120_000)
}

async function rejoinWithOnlyKey(swarm: VirtualSwarm, machine: Machine, through: Machine): Promise<void> {
  machine.kill()
  machine.disk.restore([...machine.disk.backUp()].filter(([name]) => name === 'identity.key'))
  machine.start(through.invitation)
  await swarm.learnTogether([machine, through])
}

test("a backup that knows none of today's other members rejoins only with its bare key", () =>
  simulateDaemons(1, async (swarm) => {
    const { founder, newcomer, backup } = await outdateBackup(swarm, 2)
    await restoreAndWait(founder, backup)
    assert.deepEqual(founder.life.signed, [])
    await rejoinWithOnlyKey(swarm, founder, newcomer)
  }))

test('the backup of a sole member trains on alone, and later members pause until it rejoins', () =>
  simulateDaemons(1, async (swarm) => {
    const { founder, newcomer, backup } = await outdateBackup(swarm, 1)
    await restoreAndWait(founder, backup)
    assert.ok(founder.life.gradients.length > 10)
    assert.ok(newcomer.status?.stalled)
    // It repeats rounds of the old roster, in which nobody else could hear it.
    for (const violation of swarm.violations.splice(0)) assert.match(violation, /^equivocation: m0 /)
    await rejoinWithOnlyKey(swarm, founder, newcomer)
  }))
