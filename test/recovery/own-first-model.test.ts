/** Programs' own learners that are built with different weights all start from the founder's. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { swarmIdOf } from '../../src/peer/membership/swarm-document.ts'
import { formatSwarmDescription } from '../../src/settings/swarm-file/swarm-file.ts'
import { bytesOf } from '../../src/util/typed-array.ts'
import { listMachines, startFirst } from '../virtual/listed-swarm.ts'
import type { Machine } from '../virtual/machine.ts'
import { dimension, founding, simulateDaemons, underLearn, type VirtualSwarm } from '../virtual/swarm.ts'

const storedName = 'medoid-first-model.bin'

const weights = (value: number) => new Float32Array(dimension).fill(value)

/** The k-th learner is built with all weights k, so the founder's first has 1. */
function leaveUnseeded(swarm: VirtualSwarm): void {
  const { createLearner } = swarm
  let built = 0
  swarm.createLearner = () => {
    const learner = createLearner()
    void learner.load(weights(++built))
    return learner
  }
}

const firstTrained = ({ life }: Machine) => life.gradients[0]?.model
const storedFirst = ({ disk }: Machine) => new Uint8Array(disk.backUp().get(storedName) ?? [])
const isWarned = ({ life }: Machine) => life.log.includes('DAEMON_OTHER_START')

for (const [name, settings] of Object.entries({
  'local steps': {},
  LEARN: underLearn,
}))
  test(`under ${name}, all train from the founder's weights, and the swarm's id does not depend on them`, () =>
    simulateDaemons(1, async (swarm) => {
      leaveUnseeded(swarm)
      const short = { ...settings, training: { steps: 4 } }
      const all = await swarm.gather(short)
      await swarm.finish()
      const description = formatSwarmDescription(founding(short).swarm.settings)
      for (const machine of all) {
        assert.deepEqual(firstTrained(machine), weights(1))
        assert.equal(machine.status?.swarm.id, swarmIdOf({ description, founder: swarm.at(0).id }))
        assert.equal(isWarned(machine), false)
      }
    }))

test('after a restart of all before any checkpoint, they start from the same weights again', () =>
  simulateDaemons(2, async (swarm) => {
    leaveUnseeded(swarm)
    const all = await swarm.gather({ saveEverySteps: 0 })
    await swarm.learnTogether(all)
    for (const machine of all) machine.kill()
    for (const machine of all) machine.start()
    await swarm.until(() => all.every(firstTrained))
    for (const machine of all) assert.deepEqual(firstTrained(machine), weights(1))
  }))

for (const [name, settings] of Object.entries({ 'local steps': {}, LEARN: underLearn }))
  test(`under ${name}, a latecomer gets the weights from the others while the founder is away`, () =>
    simulateDaemons(3, async (swarm) => {
      leaveUnseeded(swarm)
      const present = await startFirst(swarm, await listMachines(swarm, settings), 3)
      await swarm.learnTogether(present)
      swarm.at(0).kill()
      const late = swarm.at(3)
      late.start(swarm.at(1).invitation)
      await swarm.learnTogether([swarm.at(1), swarm.at(2), late], 100_000)
      assert.deepEqual(storedFirst(late), bytesOf(weights(1)))
    }))

for (const way of ['joins', 'founds again'])
  test(`a founder that has kept only its key, and ${way}, does not offer its new weights`, () =>
    simulateDaemons(4, async (swarm) => {
      leaveUnseeded(swarm)
      const all = await swarm.gather()
      await swarm.learnTogether(all)
      const founder = swarm.at(0)
      founder.kill()
      founder.disk.restore([...founder.disk.backUp()].filter(([name]) => name === 'identity.key'))
      founder.start(way === 'joins' ? swarm.at(1).invitation : founding({}))
      await swarm.learnTogether(all, 100_000)
      assert.deepEqual(storedFirst(founder), bytesOf(weights(1)))
      assert.equal(all.some(isWarned), false)
    }))

test('a run that began without a stored initial model goes on at once', () =>
  simulateDaemons(5, async (swarm) => {
    const all = await swarm.gather()
    await swarm.learnTogether(all)
    for (const machine of all) {
      machine.kill()
      machine.disk.restore([...machine.disk.backUp()].filter(([name]) => name !== storedName))
    }
    for (const machine of all) machine.start()
    await swarm.learnTogether(all, 30_000)
  }))

test('members that hold different initial models warn', () =>
  simulateDaemons(6, async (swarm) => {
    const all = await swarm.gather()
    await swarm.learnTogether(all)
    const odd = swarm.at(2)
    odd.kill()
    const unchecked = [...odd.disk.backUp()].filter(([name]) => !name.endsWith('.crc32'))
    odd.disk.restore(new Map(unchecked).set(storedName, Buffer.from(bytesOf(weights(7)))))
    odd.start()
    await swarm.until(() => all.every(isWarned), 30_000)
  }))

test("a program's file first-model.bin is neither changed nor taken for the initial model", () =>
  simulateDaemons(7, async (swarm) => {
    leaveUnseeded(swarm)
    const origin = founding({ saveEverySteps: 0 })
    const usersFile = Buffer.from(bytesOf(weights(99)))
    const all = swarm.machines
    for (let i = 0; i < 4; i++) {
      const machine = await swarm.add()
      machine.disk.restore(new Map(machine.disk.backUp()).set('first-model.bin', usersFile))
      machine.start(i === 0 ? origin : swarm.at(0).invitation)
      await setTimeout(100)
    }
    await swarm.learnTogether(all)
    for (const machine of all) {
      machine.kill()
      assert.deepEqual(machine.disk.backUp().get('first-model.bin'), usersFile)
    }
    for (const machine of all) machine.start()
    await swarm.until(() => all.every(firstTrained))
    for (const machine of all) assert.deepEqual(firstTrained(machine), weights(1))
  }))
