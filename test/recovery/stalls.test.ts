/** Situations in which a swarm could stand still. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { returningSwarms } from '../virtual/schedule.ts'
import { deadlineMs, simulateDaemons, type VirtualSwarm } from '../virtual/swarm.ts'

const play = (scenario: (swarm: VirtualSwarm) => Promise<void>) => simulateDaemons(1, scenario)

const needed = 4

for (const protocol of ['default', 'learn'] as const)
  test(`under ${protocol}, a stall of five members names the ${needed} that it needs`, () =>
    play(async (swarm) => {
      const members = await swarm.gather({ ...returningSwarms[protocol], n: 5 })
      await swarm.learnTogether(members)
      for (const machine of members.splice(needed)) machine.kill()
      await swarm.learnTogether(members)
      await swarm.learnTogether(members)
      members.pop()?.kill()
      await swarm.until(() => swarm.at(0).status?.stalled)
      assert.match(swarm.at(0).life.log, new RegExp(`DAEMON_STALLED .* fewer than ${needed} members answer`))
    }))

// DRACO has only 2f + 1 workers. Under GuanYu, servers do not see each other's messages to the workers.
for (const name of ['draco', 'guanyu'] as const)
  test(`under ${name} with f silent workers, training goes on after an honest worker restarts`, () =>
    play(async (swarm) => {
      swarm.noise = 0
      await swarm.gather(returningSwarms[name], 'silent')
      await swarm.until(() => swarm.at(-2).step >= 3)
      swarm.at(-2).kill()
      swarm.at(-2).start()
      await swarm.learnTogether(swarm.honest)
    }))

test('under byzsgd with one server lost, training goes on after another server restarts', () =>
  play(async (swarm) => {
    const machines = await swarm.gather({
      ...returningSwarms.byzsgd,
      agreement: { protocol: 'byzsgd:gather=100', rule: 'trmean' },
    })
    await swarm.until(() => swarm.at(1).step >= 3)
    for (const server of machines.slice(0, 2)) server.kill()
    swarm.at(1).start()
    await swarm.learnTogether(machines.slice(1))
  }))

test('under local-steps, a member that returns just before an agreement takes part in it', () =>
  play(async (swarm) => {
    const staying = (await swarm.gather(returningSwarms['local-steps-every'])).slice(0, 3)
    const [returning, lost] = [swarm.at(0), swarm.at(3)]
    for (const machine of staying) machine.gradientMs = 1_000
    await swarm.until(() => returning.step === 3)
    returning.kill()
    returning.start()
    // Round 4 ends with the update of this member, and its agreement needs the returning one.
    await swarm.until(() => lost.step === 4)
    await setTimeout(100)
    lost.kill()
    await swarm.until(() => staying.every(({ step }) => step > 6))
  }))

test('under guanyu, training goes on if the servers give up the last step of a block, which workers have completed', () =>
  play(async (swarm) => {
    await swarm.gather(returningSwarms.guanyu, 'silent')
    await swarm.until(() => swarm.at(-2).step === 7)
    await setTimeout(40)
    swarm.at(-2).kill()
    swarm.at(-2).start()
    await swarm.until(() => swarm.honest.every(({ step }) => step > 9))
  }))

for (const name of ['default', 'local-steps-every'] as const)
  test(`under ${name}, all finish if the closing agreement needs a member that restarted in the last block`, () =>
    play(async (swarm) => {
      const settings = { ...returningSwarms[name], synchrony: { deadlineMs }, training: { steps: 4 } }
      const staying = (await swarm.gather(settings)).slice(0, 3)
      const [returning, lost] = [swarm.at(0), swarm.at(3)]
      for (const machine of staying) machine.gradientMs = 1_000
      await swarm.until(() => returning.step === 3)
      await setTimeout(100)
      returning.kill()
      returning.start()
      await swarm.until(() => lost.step === 4)
      await setTimeout(100)
      lost.kill()
      await swarm.finish(staying)
    }))

test('under reliable broadcast, members leave a step in which no broadcast can end', () =>
  play(async (swarm) => {
    const machines = await swarm.gather(returningSwarms['learn-reliable'])
    for (const machine of machines) machine.gradientMs = 1_000
    await swarm.until(() => machines.every(({ life }) => life.gradients.length === 2))
    for (const machine of machines.slice(2)) machine.kill()
    swarm.at(2).start()
    await swarm.learnTogether(machines.slice(0, 3))
  }))

test('under gts, a fast member that has run ahead during a partition lets the others catch up', () =>
  play(async (swarm) => {
    const machines = await swarm.gather(returningSwarms.gts)
    for (const machine of machines) machine.gradientMs = 800
    swarm.at(0).gradientMs = 200
    await swarm.learnTogether(machines)
    const heal = swarm.partition([swarm.at(0)])
    await swarm.until(() => swarm.at(0).step >= swarm.at(1).step + 3)
    heal()
    await swarm.until(() => swarm.at(1).step >= swarm.at(0).step)
  }))
