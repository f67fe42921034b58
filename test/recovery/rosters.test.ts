/** Changes of the roster. */

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import type { SwarmInput } from '../../src/settings/swarm-file/swarm-schema.ts'
import type { Machine } from '../virtual/machine.ts'
import { replace, returningSwarms } from '../virtual/schedule.ts'
import {
  deadlineMs,
  fixedDeadline,
  simulateDaemons,
  underLearn,
  type VirtualSwarm,
} from '../virtual/swarm.ts'

const digestsOf = (machines: readonly Machine[]) =>
  new Set(machines.map(({ status }) => status?.roster?.digest))

/** Runs the same command at one machine after another. Returns the last output. */
async function vote(machines: readonly Machine[], ...words: string[]): Promise<string> {
  let output = ''
  for (const machine of machines) output = await setTimeout(100).then(() => machine.members(...words))
  return output
}

/** Starts a swarm with slow steps, so that waiting costs little CPU. */
async function gatherSlow(swarm: VirtualSwarm, settings: SwarmInput): Promise<Machine[]> {
  const machines = await swarm.gather(settings)
  await swarm.learnTogether(machines)
  for (const machine of machines) machine.gradientMs = 1_000
  return machines
}

async function startCandidate(swarm: VirtualSwarm, through: Machine): Promise<Machine> {
  const candidate = await swarm.add()
  candidate.start(through.invitation)
  await swarm.until(() => candidate.life.log.includes('PEER_NOT_A_MEMBER_YET'))
  return candidate
}

test('under learn, six members lose their founder and another member, stall, and replace both', () =>
  simulateDaemons(7, async (swarm) => {
    const members = await gatherSlow(swarm, { ...underLearn, n: 6, training: { steps: 19 } })
    await swarm.learnTogether(members)
    const lost = members.splice(0, 2)
    for (const machine of lost) machine.kill()
    await swarm.until(() => members.every(({ status }) => status?.stalled))
    for (const { id } of lost) assert.match(swarm.at(2).life.log, new RegExp(`DAEMON_STALLED .*${id}`))
    for (const { id } of lost) {
      const successor = await startCandidate(swarm, swarm.at(2))
      assert.match(await vote(members.slice(0, 3), 'replace', id, successor.id), /3 of 4 members want this/)
      assert.match(await vote(members.slice(3, 4), 'replace', id, successor.id), /^decided/m)
      members.push(successor)
      // The successor must first reach all members. These then give up their step after two deadlines.
      await swarm.learnTogether(members, members.length === 5 ? 5 * deadlineMs : undefined)
      const { step, model } = successor.life.gradients[0] ?? assert.fail()
      const theirs = swarm.at(2).life.gradients.findLast((one) => one.step === step)?.model
      assert.ok(Number(model[0]) > 0.05, 'it does not bring the first model')
      assert.ok(Math.abs(Number(model[0]) - Number(theirs?.[0])) < 0.001, 'it has the model of the others')
    }
    await swarm.finish(members)
  }))

test('neither half of a severed swarm learns, and afterwards both have the change that one of them decided', () =>
  simulateDaemons(8, async (swarm) => {
    const members = await gatherSlow(swarm, { ...fixedDeadline, training: { steps: 8 } })
    const { id } = await swarm.add()
    await vote(members.slice(2), 'add', id)
    await setTimeout(100)
    const heal = swarm.partition(members.slice(0, 2))
    assert.match(await vote([swarm.at(0)], 'add', id), /^decided/m)
    await setTimeout(deadlineMs)
    const steps = () => members.map(({ status }) => status?.step)
    const before = steps()
    await setTimeout(4 * deadlineMs)
    assert.deepEqual([steps(), digestsOf(members).size], [before, 2])
    heal()
    await swarm.learnTogether(members, 2 * deadlineMs)
    assert.equal(digestsOf(members).size, 1)
    await swarm.finish(members)
  }))

test('two replacements of one member that are decided at once let both successors in', () =>
  simulateDaemons(9, async (swarm) => {
    const members = (await gatherSlow(swarm, { training: { steps: 7 } })).slice(0, 3)
    const successors = [await startCandidate(swarm, swarm.at(0)), await startCandidate(swarm, swarm.at(1))]
    const out = swarm.at(3).id
    for (const [i, { id }] of successors.entries()) await vote(members.toSpliced(i, 1), 'replace', out, id)
    await Promise.all(successors.map(({ id }, i) => vote([swarm.at(i)], 'replace', out, id)))
    await swarm.learnTogether([...members, ...successors])
    assert.equal(digestsOf([...members, ...successors]).size, 1)
    await swarm.finish([...members, ...successors])
  }))

test('among five, one operator removes an equivocator and f stays, but cannot remove an honest member', () =>
  simulateDaemons(10, async (swarm) => {
    await swarm.gather({ n: 5, training: { steps: 8 } }, 'equivocate')
    for (const machine of swarm.machines) machine.gradientMs = 1_000
    const findWitness = () => swarm.honest.find(({ status }) => status?.roster?.equivocators.length)
    await swarm.until(findWitness)
    assert.match(await swarm.at(0).members('remove', swarm.at(1).id), /1 of 4 members want this/)
    assert.match(`${await findWitness()?.members('remove', swarm.at(4).id)}`, /^decided/m)
    await swarm.until(() => swarm.at(4).life.outcome)
    assert.equal(swarm.at(4).life.outcome, 'DAEMON_REMOVED')
    await swarm.learnTogether(swarm.honest)
    for (const { status } of swarm.honest) assert.deepEqual([status?.swarm.n, status?.swarm.f], [4, 1])
    await swarm.finish()
  }))

for (const protocol of ['default', 'learn', 'local-steps-every'] as const) {
  test(`under ${protocol}, a change of the roster skips no step, and a restart afterwards repeats none`, () =>
    simulateDaemons(1, async (swarm) => {
      const first = await swarm.gather(returningSwarms[protocol])
      await swarm.until(() => swarm.at(0).step === 3)
      for (const machine of first) machine.gradientMs = 1_000
      const members = await replace(swarm, swarm.at(3), first)
      await swarm.until(() => swarm.at(0).step > 9)
      // A member that the change has interrupted takes that step's model from those that have completed it.
      const logs = first.slice(0, 3).map(({ life }) => life.log)
      const trained = new Set(
        logs
          .join()
          .match(/(?<=step complete +step=)\d+/g)
          ?.map(Number),
      )
      assert.equal(
        [...trained]
          .sort((a, b) => a - b)
          .slice(0, 9)
          .join(),
        '1,2,3,4,5,6,7,8,9',
      )
      for (const machine of members) machine.cutPower()
      for (const machine of members) machine.start()
      await swarm.learnTogether(members)
    }))

  test(`under ${protocol}, all members finish if an attacker is removed after some have finished`, () =>
    simulateDaemons(1, async (swarm) => {
      // Under local steps, an equivocator's updates may be unusable. So the others must be enough without it.
      const size = protocol === 'learn' ? { n: 4, f: 1 } : { n: 7, f: 2 }
      const settings = {
        ...returningSwarms[protocol],
        ...size,
        synchrony: { deadlineMs },
        training: { steps: 3 },
      }
      await swarm.gather(settings, 'equivocate')
      const findWitness = () => swarm.honest.find(({ status }) => status?.roster?.equivocators.length)
      await swarm.until(findWitness)
      const slow = findWitness() ?? assert.fail()
      slow.gradientMs = 15_000
      await swarm.until(() => swarm.honest.every((one) => one === slow || one.status?.phase === 'done'))
      assert.equal(slow.status?.phase, 'learning')
      const { learner } = swarm.honest.find((one) => one !== slow)?.life ?? assert.fail()
      const trained = await learner.parameters()
      slow.gradientMs = 80
      assert.match(await slow.members('remove', swarm.at(-1).id), /^decided/m)
      await swarm.finish()
      assert.deepEqual(await learner.parameters(), trained)
    }))
}

test('a member that has finished leaves if nobody follows it to the next roster', () =>
  simulateDaemons(1, async (swarm) => {
    await swarm.learnTogether(await swarm.gather({ training: { steps: 3 } }))
    const finished = swarm.machines.slice(0, 3)
    // The others stay for a member that never ends its last evaluation.
    swarm.at(3).life.learner.evaluate = () => new Promise(() => {})
    await swarm.until(() => finished.every(({ status }) => status?.phase === 'done'))
    swarm.at(3).life.process.sleep()
    const absent = await swarm.add()
    assert.match(await vote(finished, 'add', absent.id), /^decided/m)
    await swarm.finish(finished)
  }))

test('a worker can be replaced, and a server cannot', () =>
  simulateDaemons(1, async (swarm) => {
    const members = await swarm.gather(returningSwarms['ps-average'])
    await swarm.learnTogether(members)
    const [server, worker] = [swarm.at(0), swarm.at(2)]
    assert.match(await worker.members('remove', server.id), /^exit 2: .* is a server/)
    const shares = () => server.status?.roster?.shares ?? {}
    const share = shares()[worker.id]
    await swarm.learnTogether(await replace(swarm, worker, members))
    assert.deepEqual([shares()[swarm.at(-1).id], Object.values(shares()).sort()], [share, [0, 1]])
  }))
