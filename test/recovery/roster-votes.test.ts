/** Votes on the roster across lost members and restarts. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { gradientFormatOf } from '../../src/agreement/gradients/format.ts'
import { quadraticLearner } from '../../src/model/quadratic-learner.ts'
import type { Machine } from '../virtual/machine.ts'
import { founding, simulateDaemons, type VirtualSwarm } from '../virtual/swarm.ts'

async function startCandidate(swarm: VirtualSwarm, through: Machine): Promise<Machine> {
  const candidate = await swarm.add()
  candidate.start(through.invitation)
  await swarm.until(() => candidate.life.log.includes(`medoid members add ${candidate.id}`))
  return candidate
}

/** Waits until all `machines` have the same roster, and each has combined a new update of each of them. */
async function hearEachOther(swarm: VirtualSwarm, machines: readonly Machine[]): Promise<void> {
  const after = Math.max(...machines.map(({ step }) => step))
  const hasHeardAll = ({ status }: Machine) =>
    machines.every(({ id }) =>
      status?.members.some(({ peer, lastHeardStep }) => peer === id && lastHeardStep > after),
    )
  await swarm.until(() => machines.every(hasHeardAll))
  assert.equal(new Set(machines.map(({ status }) => status?.roster?.digest)).size, 1)
}

/** Long rounds keep the waits cheap. */
async function gather(swarm: VirtualSwarm, n: number, f: number): Promise<Machine[]> {
  const machines = await swarm.gather({ n, f })
  for (const machine of machines) machine.gradientMs = 1_000
  await swarm.until(() => machines.every(({ step }) => step >= 4))
  return machines
}

test('a swarm that has lost its founder and another member learns again when they are replaced', () =>
  simulateDaemons(1, async (swarm) => {
    const [founder, lost, last, ...voters] = await gather(swarm, 6, 1)
    assert.ok(founder && lost && last)
    const trained = Number(last.life.gradients.at(-1)?.model[0])
    for (const machine of [founder, lost]) machine.kill()
    const one = await startCandidate(swarm, swarm.at(3))
    const two = await startCandidate(swarm, last)
    assert.match(one.life.log, new RegExp(`until 4 members vote for it.*: medoid members add ${one.id}`))

    // These votes must count for the next roster too.
    for (const voter of voters) await voter.members('replace', lost.id, two.id)
    for (const voter of voters)
      assert.match(await voter.members('replace', founder.id, one.id), /of 4 members want this/)
    await swarm.until(() => last.status?.roster?.proposals.flatMap(({ signers }) => signers).length === 6)
    assert.match(await last.members('replace', founder.id, one.id), /^decided/m)
    await hearEachOther(swarm, [...voters, last, one])
    await one.members('replace', lost.id, two.id)
    const members = [...voters, last, one, two]
    await hearEachOther(swarm, members)

    assert.match(await last.members('replace', lost.id, two.id), /^decided/m)
    assert.equal(two.status?.roster?.shares[two.id], lost.status?.roster?.shares[lost.id])
    assert.ok(trained > 0.1)
    for (const { step, model } of members.flatMap(({ life }) => life.gradients))
      assert.ok(step <= 4 || Number(model[0]) > 0.9 * trained, 'nobody goes back to the first model')
    founder.start()
    await swarm.until(() => founder.life.outcome === 'DAEMON_REMOVED')
    assert.match(founder.life.log, new RegExp(`replaced this member by ${one.id}`))
  }))

test('a member learns of a change that it has missed, and the roster survives a power cut', () =>
  simulateDaemons(2, async (swarm) => {
    const [away, ...rest] = await gather(swarm, 4, 1)
    away?.kill()
    const added = await startCandidate(swarm, swarm.at(1))
    for (const machine of rest) await machine.members('add', added.id)
    await hearEachOther(swarm, [...rest, added])
    for (const machine of swarm.machines) machine.cutPower()
    for (const machine of swarm.machines) machine.start()
    await hearEachOther(swarm, swarm.machines)
    for (const { status } of swarm.machines) assert.equal(status?.swarm.n, 5)
  }))

test('a vote survives a restart, and a member can cast the last vote for its own removal', () =>
  simulateDaemons(3, async (swarm) => {
    const [stays, leaves] = await gather(swarm, 2, 0)
    assert.ok(stays && leaves)
    await stays.members('remove', leaves.id)
    for (const machine of swarm.machines) machine.kill()
    for (const machine of swarm.machines) machine.start()
    await swarm.until(() => leaves.status?.roster?.proposals.length === 1)
    assert.match(await leaves.members('remove', leaves.id), /^decided/m)
    await swarm.until(() => leaves.life.outcome === 'DAEMON_REMOVED' && stays.status?.swarm.n === 1)
    await hearEachOther(swarm, [stays])
  }))

test('LEARN with quantised gradients goes on after a member is replaced, whose place seeds its rounding', () =>
  simulateDaemons(1, async (swarm) => {
    const dimension = 10_240
    const center = Float32Array.from({ length: dimension }, (_, k) => 1 + Math.sin(k) / 2)
    swarm.createLearner = () => quadraticLearner({ center, schedule: { kind: 'constant', rate: 0.1 } })
    const agreement = { protocol: 'learn', rule: 'median', gradientBits: 1, equalModels: true } as const
    const settings = { model: dimension, agreement }
    assert.ok(gradientFormatOf(founding(settings).swarm.plan), 'the gradients are quantised')
    const [lost, ...voters] = await swarm.gather(settings)
    assert.ok(lost)
    for (const machine of swarm.machines) machine.gradientMs = 1_000
    await swarm.until(() => swarm.machines.every(({ step }) => step >= 4))

    lost.kill()
    const added = await startCandidate(swarm, swarm.at(1))
    for (const voter of voters) await voter.members('replace', lost.id, added.id)
    await hearEachOther(swarm, [...voters, added])

    const { model = [] } = added.life.gradients[0] ?? {}
    assert.ok(Number(model[0]) > 0.3, 'the new member trains from the model of four rounds or more')
  }))
