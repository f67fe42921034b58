/** Whole daemons end a run early by a vote, and continue it. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import type { SwarmInput } from '../../src/settings/swarm-file/swarm-schema.ts'
import type { Machine } from '../virtual/machine.ts'
import { returningSwarms, type SwarmName, swarmNames } from '../virtual/schedule.ts'
import { simulateDaemons, type VirtualSwarm } from '../virtual/swarm.ts'
import { shortOrFull } from './length.ts'

const play = (scenario: (swarm: VirtualSwarm) => Promise<void>, seed = 1) => simulateDaemons(seed, scenario)

async function gather(swarm: VirtualSwarm, settings: SwarmInput = {}, attack?: string) {
  const machines = await swarm.gather(settings, attack)
  for (const machine of machines) machine.gradientMs = 1000
  await swarm.until(() => swarm.honest.every(({ status }) => (status?.step ?? 0) >= 3))
  return machines as [Machine, Machine, Machine, Machine]
}

/** Returns the last step, and the first weight. */
async function assertOneEnd(machines: readonly Machine[], tolerance = 1e-6) {
  const ends = machines.map(({ status }) => status?.ending?.step ?? 0)
  const weights = await Promise.all(
    machines.map(async ({ life }) => (await life.learner.parameters())[0] ?? 0),
  )
  assert.ok(new Set(ends).size === 1 && Math.min(...ends) > 0, `${ends}`)
  assert.ok(Math.max(...weights) - Math.min(...weights) <= tolerance, `${weights}`)
  return { step: ends[0] ?? 0, weight: weights[0] ?? 0 }
}

test('a majority ends the run with the current round, and fewer members do not', () =>
  play(async (swarm) => {
    // Without momentum, the weight shows how many rounds have trained.
    const [a, b, c, d] = await gather(swarm, { agreement: { serverOptimiser: 'none' } })
    assert.match(
      await a.members('end'),
      /^the end of the run has 1 of the 3 votes that it needs; run at 2 more: .*members end$/m,
    )
    await b.members('end')
    await swarm.learnTogether(swarm.machines)
    assert.match(await d.members(), /has 2 of the 3 votes/)
    await b.members('withdraw', 'end')
    await c.members('end')
    for (let i = 0; i < 3; i++) await swarm.learnTogether(swarm.machines)
    await setTimeout(300)
    const current = a.step + 1
    assert.match(await d.members('end'), /it ends after the current round/)
    await swarm.finish()
    const { step, weight } = await assertOneEnd(swarm.machines)
    assert.equal(step, current)
    // The step that closes the run neither trains nor rounds the model.
    assert.ok(Math.abs(weight - (1 - 0.9 ** step)) < 0.005, `${weight}`)
    for (const { status, life } of swarm.machines) {
      assert.deepEqual([status?.step, status?.swarm.steps, status?.evaluation?.step], [step, step, step])
      assert.equal(status?.record?.signers.length, 4)
      assert.deepEqual(
        status?.members.map(({ history }) => history?.counted),
        Array(4).fill(step),
      )
      assert.doesNotMatch(life.log, / warn |DAEMON_RETURNED/)
    }
    const model = a.disk.backUp().get('model.safetensors')
    a.start()
    await swarm.finish([a])
    assert.deepEqual([a.life.signed, a.disk.backUp().get('model.safetensors')], [[], model])
  }))

test('a silent attacker cannot prevent the end, and a vote survives a restart', () =>
  play(async (swarm) => {
    const [a, b, c] = await gather(swarm, {}, 'silent')
    await a.members('end')
    a.cutPower()
    a.start()
    await swarm.learnTogether(swarm.honest)
    for (const machine of [b, c]) await machine.members('end')
    await swarm.finish()
    await assertOneEnd(swarm.honest)
  }))

test('a member that was away at the end learns on its return what to check', () =>
  play(async (swarm) => {
    const [a, b, c, d] = await gather(swarm)
    d.kill()
    for (const machine of [a, b, c]) await machine.members('end')
    await swarm.finish([a, b, c])
    d.start()
    await swarm.until(() => /the run may have ended without this member/.test(d.life.log))
  }))

test('a change of the roster starts no measurement, for which a script would be too busy', () =>
  play(async (swarm) => {
    const [a, b, c, d] = await gather(swarm, { f: 0, evaluation: { everySteps: 1000 } })
    for (const machine of [a, b, c]) await machine.members('remove', d.id)
    await swarm.until(() => a.status?.members.length === 3)
    await swarm.learnTogether([a, b, c])
    assert.equal(a.status?.evaluation?.step, 0)
  }))

test('learners that ask for the end cast their votes', () =>
  play(async (swarm) => {
    const machines = await gather(swarm)
    const { promise: wantsToEnd, resolve } = Promise.withResolvers<void>()
    for (const machine of machines.slice(1)) {
      machine.optionsFor = (learner) => ({ learner: { ...learner, wantsToEnd } })
      machine.kill()
      machine.start()
    }
    await swarm.learnTogether(machines)
    const { step: before } = machines[0]
    resolve()
    await swarm.finish()
    assert.ok((await assertOneEnd(machines)).step <= before + 2)
  }))

test('members that lose power between the decision and the closing still close', () =>
  play(async (swarm) => {
    // Their models differ, so only the closing makes them equal.
    swarm.noise = 0.1
    const [a, b, c, d] = await gather(swarm, {}, 'equivocate')
    for (const machine of [a, b, c]) await machine.members('end')
    await swarm.until(() => /end the run early/.test(a.life.log))
    for (const machine of [a, b, c, d]) machine.cutPower()
    for (const machine of [a, b, c]) machine.start()
    await swarm.finish()
    await assertOneEnd(swarm.honest)
    assert.ok(a.life.signed.some(({ phase }) => phase === 'model'))
  }))

test('a protocol without returns refuses the vote', () =>
  play(async (swarm) => {
    const [a] = await gather(swarm, { n: 2, f: 0, agreement: { protocol: 'allreduce' } })
    assert.match(await a.members('end'), /^exit \d: DAEMON_CANNOT_END: .*allreduce.* takes all its rounds/)
  }))

for (const name of shortOrFull<SwarmName[]>(['rpel', 'ps-average'], swarmNames))
  test(`a run of ${name} ends early`, () =>
    play(async (swarm) => {
      if (name === 'draco') swarm.noise = 0
      for (const machine of await gather(swarm, returningSwarms[name])) await machine.members('end')
      await swarm.finish()
      const { step, weight } = await assertOneEnd(swarm.machines, 0.05)
      assert.ok(step < 10 && weight > 0.2, `${weight} after ${step} steps`)
    }))
