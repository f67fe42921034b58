/** A staged attack must go on after an interruption. Otherwise the rule looks more robust than it is. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { SwarmInput } from '../../src/settings/swarm-file/swarm-schema.ts'
import { countingLearner, encodings } from '../virtual/counting-learner.ts'
import type { Machine } from '../virtual/machine.ts'
import { simulateDaemons, type VirtualSwarm } from '../virtual/swarm.ts'

function restart(machines: readonly Machine[]): void {
  for (const machine of machines) machine.kill()
  for (const machine of machines) machine.start()
}

/** Only a quantised update depends on its base, which changes with a restart. */
function gatherQuantised(swarm: VirtualSwarm, settings: SwarmInput, attack: string): Promise<Machine[]> {
  const { createLearner, random } = swarm
  swarm.createLearner = () => countingLearner(createLearner(), encodings.quantised, () => random.uniform())
  return swarm.gather({ ...settings, model: encodings.quantised }, attack)
}

const interruptions: Record<string, (swarm: VirtualSwarm) => Promise<void> | void> = {
  'a restart of the attacker': (swarm) => restart([swarm.at(-1)]),
  'a restart of all': (swarm) => restart(swarm.machines),
  'a change of the roster': async (swarm) => {
    const removed = swarm.at(1)
    const others = swarm.machines.filter((machine) => machine !== removed)
    const before = swarm.at(0).status?.roster?.digest
    for (const machine of others) await machine.members('remove', removed.id)
    await swarm.until(() => others.every(({ status }) => status?.roster?.digest !== before))
  },
}

for (const [name, interrupt] of Object.entries(interruptions))
  test(`after ${name}, an attack sees the honest updates, and its forged ones count`, () =>
    simulateDaemons(1, async (swarm) => {
      const n = name.includes('roster') ? 5 : 4
      await gatherQuantised(swarm, { n }, 'alie')
      const attacker = swarm.at(-1)
      const countsAfter = async (rounds: number) => {
        const { step } = swarm.at(0)
        await swarm.until(() => attacker.step >= step + rounds)
        return attacker.status?.attackCounts ?? assert.fail('no counts')
      }
      // By then, the mesh has dropped the first updates, from which positions could be rebuilt.
      await countsAfter(11)
      await interrupt(swarm)
      await swarm.learnTogether([swarm.at(0), attacker])
      const before = await countsAfter(2)
      const logged = swarm.at(0).life.log.length
      const after = await countsAfter(4)
      const forged = after.forged - before.forged
      assert.ok(forged >= 3, JSON.stringify({ before, after }))
      assert.equal(after.honestSeen - before.honestSeen, 3 * forged)
      // An attacker that returns alone may have to send before it has downloaded the others' positions.
      const isAlone = attacker.life.gradients[0]?.step !== swarm.at(0).life.gradients[0]?.step
      assert.ok(after.blind <= Number(isAlone))
      assert.doesNotMatch(swarm.at(0).life.log.slice(logged), /step complete.*missing/)
    }))

test('after a restart of all, an attacker starts from the global model', () =>
  simulateDaemons(1, async (swarm) => {
    const machines = await swarm.gather({ saveEverySteps: 4 }, 'alie:view=swarm')
    await swarm.until(() => machines.every(({ step }) => step >= 6))
    restart(machines)
    await swarm.until(() => machines.every(({ life }) => life.gradients.length > 0))
    assert.deepEqual(swarm.at(-1).life.gradients[0]?.model, swarm.at(0).life.gradients[0]?.model)
  }))

test('without commitments, an attacker forges its very first update after a restart of all, and sees those of the others', () =>
  simulateDaemons(1, async (swarm) => {
    const machines = await gatherQuantised(swarm, { agreement: { commitReveal: false } }, 'alie')
    await swarm.until(() => machines.every(({ step }) => step >= 6))
    restart(machines)
    await swarm.until(() => machines.every(({ life }) => life.gradients.length === 2))
    const { forged, honestSeen, blind } = swarm.at(-1).status?.attackCounts ?? assert.fail('no counts')
    assert.deepEqual({ forged, honestSeen, blind }, { forged: 1, honestSeen: 3, blind: 0 })
  }))

test('without commitments, an attacker waits for slow members, unless `rush` limits its wait', async () => {
  for (const [attack, seenInRound] of [
    ['ipm', 3],
    ['ipm:rush=1000', 0],
  ] as const)
    await simulateDaemons(1, async (swarm) => {
      await swarm.gather({ agreement: { commitReveal: false } }, attack)
      for (const machine of swarm.honest) machine.gradientMs = 2_500
      const countsAfter = async (updates: number) => {
        await swarm.until(() => swarm.at(-1).status?.attackCounts?.updates === updates)
        return swarm.at(-1).status?.attackCounts ?? assert.fail('no counts')
      }
      const [before, after] = [await countsAfter(2), await countsAfter(4)]
      assert.equal(after.honestSeen - before.honestSeen, 2 * seenInRound, attack)
    })
})
