/** A member restarts just as the others end a run of short rounds, after which they wait for nobody that is disconnected. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { newSwarm, withFlagDefaults } from '../../src/settings/init/new-swarm.ts'
import { restartInTime } from '../virtual/ending.ts'
import type { Machine } from '../virtual/machine.ts'
import { returningSwarms } from '../virtual/schedule.ts'
import { dimension, simulateDaemons, type VirtualSwarm } from '../virtual/swarm.ts'

const steps = 9

/**
 * Kills the member with the greatest id in round 7. After a restart, it waits for the others to dial. Returns when they have
 * begun the last round.
 */
async function missLastRounds(swarm: VirtualSwarm) {
  const members = await swarm.gather({ ...returningSwarms.monna, training: { steps } })
  const [away = assert.fail(), other = assert.fail()] = members.toSorted((a, b) => (a.id < b.id ? 1 : -1))
  const trains = ({ life }: Machine, round: number) => life.gradients.at(-1)?.step === round
  for (const machine of members) machine.gradientMs = 1_500

  await swarm.until(() => trains(away, 7))
  away.kill()
  await swarm.until(() => trains(other, steps))
  return { members, other, away }
}

test('a member that is connected before the others finish gets the final model', () =>
  simulateDaemons(114, async (swarm) => {
    const { members, away } = await missLastRounds(swarm)
    assert.equal(await restartInTime(away, members), true)
    await swarm.finish()
  }))

test('a member that is still connecting when the others leave says so, and finishes once one of them starts again', () =>
  simulateDaemons(114, async (swarm) => {
    const { members, other, away } = await missLastRounds(swarm)
    await swarm.until(() => other.status?.step === steps)
    // The others' next dial may come after their end. The partition makes that certain.
    const heal = swarm.partition([away])
    assert.equal(await restartInTime(away, members), false)
    heal()

    await swarm.until(() => away.life.log.includes('the run may have ended without this member'))
    other.start()
    await swarm.finish([away])
  }))

for (const [protocol, flags] of [
  ['LEARN', { learn: 'mda', script: true }],
  ['the default protocol', { script: true }],
] as const)
  test(`under ${protocol}, a member that was cut off in the last round needs no restart to get the final model`, () =>
    simulateDaemons(1, async (swarm) => {
      const set = ['n=5', `model=${dimension}`, `training.steps=${steps}`]
      const [other = assert.fail(), ...rest] = await swarm.gather(
        newSwarm(withFlagDefaults(set, flags)).settings,
      )
      const away = rest.at(-1) ?? assert.fail()
      for (const machine of swarm.machines) machine.gradientMs = 3_000

      await swarm.until(() => away.status?.step === steps - 1, 1_200_000)
      const heal = swarm.partition([away])
      await swarm.finish([other, ...rest.slice(0, -1)], 1_200_000)
      heal()

      other.start()
      await swarm.finish([away])
      assert.match(
        away.life.log,
        /the run has ended without this member, which has now received the final model/,
      )
    }))
