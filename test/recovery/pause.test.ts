/** A new swarm pauses during an outage, says how to go on, and the advised commands work. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { formatStatus } from '../../src/cli/swarm/status.ts'
import { progressLine } from '../../src/results/dashboard/progress-line.ts'
import { viewSwarm } from '../../src/results/dashboard/swarm-view.ts'
import type { SwarmInput } from '../../src/settings/swarm-file/swarm-schema.ts'
import type { Machine } from '../virtual/machine.ts'
import { founding, simulateDaemons, type VirtualSwarm } from '../virtual/swarm.ts'

const play = (scenario: (swarm: VirtualSwarm) => Promise<void>) => simulateDaemons(1, scenario)
const steps = 12

/** Resolves when the last member has begun to train for round `round`, which takes it `ms`. */
async function trainUntil(swarm: VirtualSwarm, round: number, settings: SwarmInput, ms = 1000) {
  const machines = await swarm.gather({ f: 0, training: { steps }, ...settings })
  const last = swarm.at(-1)
  await swarm.until(() => last.life.gradients.length === round - 1)
  last.gradientMs = ms
  await swarm.until(() => last.life.gradients.length === round)
  last.gradientMs = 80
  return machines
}

async function assertPaused(
  swarm: VirtualSwarm,
  waiting: readonly Machine[],
  missing: readonly Machine[],
  step = 3,
) {
  await swarm.until(() => waiting.every(({ status }) => status?.stalled))
  await setTimeout(20_000)
  for (const { status } of waiting)
    assert.deepEqual(
      [status?.step, status?.stalled, status?.waitingFor],
      [step, true, missing.map(({ id }) => id).sort()],
    )
}

/** Votes as the status of each member advises. */
async function followAdvice(machines: readonly Machine[]): Promise<void> {
  const votes = machines.map(
    ({ status }) => / members (remove \w+)$/.exec(status?.stallAdvice ?? '')?.[1] ?? '',
  )
  for (const [i, machine] of machines.entries())
    assert.match(await machine.members(...(votes[i] ?? '').split(' ')), /^the change: out/)
}

// A restart skips the rest of a block of two rounds, so both places in a block are tried.
for (const round of [4, 5])
  test(`one of two members pauses in round ${round} until the other returns`, () =>
    play(async (swarm) => {
      await trainUntil(swarm, round, { n: 2 })
      const [stays, away] = [swarm.at(0), swarm.at(1)]
      away.kill()
      await assertPaused(swarm, [stays], [away], round - 1)
      assert.doesNotMatch(stays.life.log, /new swarm/)
      await setTimeout(5 * 60_000)
      const { status = assert.fail(), life } = stays
      const command = `medoid init next.yaml --from DIR --set n=1 --set training.steps=${steps - round + 1}`
      for (const text of [life.log, formatStatus('', status).join()])
        assert.ok(text.includes(command) && text.includes(away.id.slice(-6)), text)
      assert.equal(
        viewSwarm([{ name: 'me', status }])?.summary,
        `Training is paused until enough members answer. The swarm waits for …${away.id.slice(-6)}.`,
      )
      assert.match(progressLine(status), /stalled, waiting for …\w{6} \| medoid status says how to go on/)
      away.start()
      await swarm.finish()
      assert.ok(away.life.gradients.length >= steps - round - 1)
    }))

test('both sides of a partition pause, and nobody misses a round', () =>
  play(async (swarm) => {
    const machines = await trainUntil(swarm, 4, { n: 4 })
    const [left, right] = [machines.slice(0, 2), machines.slice(2)]
    const heal = swarm.partition(left)
    await assertPaused(swarm, left, right)
    await assertPaused(swarm, right, left)
    heal()
    await swarm.finish()
    for (const { life } of machines) assert.equal(life.gradients.length, steps)
  }))

test('two of three members remove the absent founder as advised, and train all remaining rounds', () =>
  play(async (swarm) => {
    const others = (await trainUntil(swarm, 4, { n: 3 })).slice(1)
    swarm.at(0).cutPower()
    await assertPaused(swarm, others, [swarm.at(0)])
    await followAdvice(others)
    await swarm.finish(others)
    for (const { life } of others) assert.equal(new Set(life.gradients.map(({ step }) => step)).size, steps)
  }))

test('a training that hangs pauses the others, whatever their patience', () =>
  play(async (swarm) => {
    await trainUntil(swarm, 4, { n: 2 }, 60_000)
    await swarm.until(() => swarm.at(0).status?.stalled)
    await swarm.at(1).members('patience', '0s')
    assert.match(
      await swarm.at(0).members('patience', '0s'),
      /Waiting longer does not resume paused training/,
    )
    await assertPaused(swarm, [swarm.at(0)], [swarm.at(1)])
    await swarm.finish()
    assert.equal(swarm.at(1).life.gradients.length, steps)
  }))

test('members end a paused run with its last complete round, also by the vote of the one that hangs', () =>
  play(async (swarm) => {
    const machines = await trainUntil(swarm, 4, { n: 2 }, 40_000)
    await swarm.until(() => swarm.at(0).status?.stalled)
    for (const machine of machines) await machine.members('end')
    await swarm.finish()
    for (const { status } of machines) assert.equal(status?.ending?.step, 3)
  }))

test('a run that is ended during an outage closes once the absent member is removed', () =>
  play(async (swarm) => {
    const others = (await trainUntil(swarm, 4, { n: 3 })).slice(0, 2)
    swarm.at(2).kill()
    for (const machine of others) await machine.members('end')
    await swarm.until(() => others.every(({ status }) => status?.ending?.step === 3 && status.stalled))
    await followAdvice(others)
    await swarm.finish(others)
  }))

test('an evaluator does not stand in for a member that trains, and only the end waits for it', () =>
  play(async (swarm) => {
    const [founder, trainer, evaluator] = [await swarm.add(), await swarm.add(), await swarm.add()]
    founder.start(founding({ n: 3, f: 0, training: { steps }, membership: { evaluators: [evaluator.id] } }))
    for (const machine of [trainer, evaluator]) machine.start(founder.invitation)
    await swarm.until(() => trainer.life.gradients.length === 4)
    const heal = swarm.partition([trainer])
    await assertPaused(swarm, [founder, evaluator], [trainer])
    evaluator.kill()
    heal()
    await swarm.until(() => trainer.step > steps)
    await assertPaused(swarm, [founder, trainer], [evaluator], steps - 1)
    await followAdvice([founder, trainer])
    await swarm.finish([founder, trainer])
  }))

test('with f = 1, three of five members pause, and go on when a fourth returns', () =>
  play(async (swarm) => {
    const machines = await trainUntil(swarm, 4, { n: 5, f: 1 })
    for (const machine of machines.slice(3)) machine.kill()
    await assertPaused(swarm, machines.slice(0, 3), machines.slice(3))
    assert.match(swarm.at(0).status?.stallAdvice ?? '', /--set n=3 --set f=0 /)
    swarm.at(3).start()
    await swarm.finish(machines.slice(0, 4))
  }))
