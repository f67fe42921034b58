/** Whole daemons under LEARN with long rounds: whom they wait for, and what an absence costs. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { formatStatus } from '../../src/cli/swarm/status.ts'
import { writeReservation } from '../../src/daemon/state/state-directory.ts'
import { wrapLearner } from '../../src/model/learner.ts'
import type { SwarmInput } from '../../src/settings/swarm-file/swarm-schema.ts'
import type { Machine } from '../virtual/machine.ts'
import { founding, simulateDaemons, type VirtualSwarm } from '../virtual/swarm.ts'

const play = (scenario: (swarm: VirtualSwarm) => Promise<void>) => simulateDaemons(1, scenario)
const limited = { synchrony: { roundLimitMs: 60_000 } }

/** Starts a member for each training time. */
async function gather(
  swarm: VirtualSwarm,
  trainingsMs: readonly number[],
  settings: SwarmInput,
  prepare = () => {},
) {
  for (const ms of trainingsMs) (await swarm.add()).gradientMs = ms
  prepare()
  const origin = founding({
    n: trainingsMs.length,
    agreement: { protocol: 'learn', rule: 'trmean' },
    ...settings,
  })
  for (const [i, machine] of swarm.machines.entries()) {
    machine.start(i === 0 ? origin : swarm.at(0).invitation)
    await setTimeout(100)
  }
  return swarm.machines as [Machine, Machine, Machine, Machine]
}

const missedOf = (member: Machine, observer: Machine) =>
  observer.status?.members.find(({ peer }) => peer === member.id)?.missed
const trains = (swarm: VirtualSwarm, machine: Machine, round: number, limitMs?: number) =>
  swarm.until(() => machine.life.gradients.some(({ step }) => step >= round), limitMs)
const storedReservation = ({ disk }: Machine) => JSON.parse(`${disk.backUp().get('floor.json')}`)
const trainedSteps = ({ life }: Machine) => life.gradients.map(({ step }) => step)

test('a site that keeps within the limit counts from the first round on, however early the others answer', () =>
  play(async (swarm) => {
    const settings = { ...limited, training: { steps: 2 } }
    const [first, second, slow] = await gather(swarm, [10, 10, 59_000, 1], settings)
    await trains(swarm, slow, 2)
    await setTimeout(5_000)
    const status = first.status ?? assert.fail()
    assert.deepEqual(status.waitingFor, [slow.id])
    assert.match(formatStatus('', status).join('\n'), /^limit .* 60 s in a round, as agreed$/m)
    await swarm.finish()
    for (const observer of [first, second]) assert.equal(missedOf(slow, observer), 0)
  }))

test('a site that dies costs one wait', () =>
  play(async (swarm) => {
    const [first, , , last] = await gather(swarm, Array(4).fill(5_000), limited)
    await trains(swarm, last, 3)
    await setTimeout(4_000)
    last.kill()
    await trains(swarm, first, 6)
    const starts = first.life.gradients.map(({ atMs }) => atMs)
    const lengths = [3, 4, 5].map((round) => Number(starts[round]) - Number(starts[round - 1]))
    assert.deepEqual(
      lengths.map((ms) => Math.round(ms / 5_000)),
      [3, 1, 1],
    )
  }))

test('a training that hangs costs the limit once, and counts again when it has ended', () =>
  play(async (swarm) => {
    const [first, , , hung] = await gather(swarm, Array(4).fill(3_000), limited)
    await trains(swarm, hung, 1)
    hung.gradientMs = 100_000
    await trains(swarm, hung, 2)
    hung.gradientMs = 3_000
    await setTimeout(59_000)
    assert.equal(first.status?.step, 1)
    await trains(swarm, first, 8, 35_000)
    await trains(swarm, first, 17)
    const missed = missedOf(hung, first)
    await trains(swarm, first, 19)
    assert.equal(missedOf(hung, first), missed)
  }))

/** Kills a site in round 3, and returns once two others have closed that round. The third needs 3 s more. */
async function closeWithoutOne(swarm: VirtualSwarm, steps: number) {
  const delayClosing = () => {
    swarm.at(1).optionsFor = (learner) => ({
      learner: wrapLearner(learner, {
        apply: (direction, step) =>
          setTimeout(step === 3 ? 3_000 : 0).then(() => learner.apply(direction, step)),
      }),
    })
  }
  const settings = { ...limited, training: { steps } }
  const [first, , , away] = await gather(swarm, Array(4).fill(6_000), settings, delayClosing)
  await trains(swarm, away, 3)
  away.kill()
  await swarm.until(() => first.life.signed.some(({ step, phase }) => step === 3 && phase === 'model'))
  return { first, away }
}

for (const [name, scriptStartMs] of Object.entries({ 'at once': 0, 'with a slow script': 12_000 }))
  test(`nobody waits for a site that returns ${name} in a round that is closed`, () =>
    play(async (swarm) => {
      const { first, away } = await closeWithoutOne(swarm, 5)
      away.optionsFor = (learner) => ({ learnerFor: () => setTimeout(scriptStartMs, learner) })
      away.start()
      await setTimeout(4_000)
      assert.equal(trainedSteps(first).at(-1), 4)
      await swarm.finish()
      assert.deepEqual(trainedSteps(away), [4, 5])
      assert.equal(missedOf(away, first), 1)
      assert.deepEqual(away.life.log.match(/(?<=DAEMON_RETURNED .*)round \d+/g), ['round 4'])
    }))

test('a site that returns in a closed last round takes the final model without training', () =>
  play(async (swarm) => {
    const { first, away } = await closeWithoutOne(swarm, 3)
    away.start()
    await swarm.finish()
    assert.deepEqual(trainedSteps(away), [])
    assert.deepEqual(await away.life.learner.parameters(), await first.life.learner.parameters())
  }))

test('a site whose start hangs costs the limit once', () =>
  play(async (swarm) => {
    const [first, , , hung] = await gather(swarm, Array(4).fill(3_000), limited)
    await trains(swarm, hung, 3)
    hung.kill()
    hung.optionsFor = (learner) => ({ learner: wrapLearner(learner, { load: () => new Promise(() => {}) }) })
    hung.start()
    await setTimeout(55_000)
    assert.equal(first.status?.step, 2)
    await trains(swarm, first, 6, 30_000)
  }))

test('votes change the limit', () =>
  play(async (swarm) => {
    const settings = { synchrony: { roundLimitMs: 5_000 }, training: { steps: 2 } }
    const [first, second, , slow] = await gather(swarm, Array(4).fill(2_000), settings)
    await trains(swarm, slow, 1)
    slow.gradientMs = 60_000
    for (const voter of [first, second]) await voter.members('round-limit', '2min')
    await swarm.finish()
    assert.equal(missedOf(slow, first), 0)
  }))

test('without a limit, members measure their training for the suggestion of one, and refuse a vote', () =>
  play(async (swarm) => {
    const [first, , , slow] = await gather(swarm, [1_000, 1_000, 1_000, 3_000], {})
    await trains(swarm, first, 3)
    const seconds = [first, slow].map(({ status }) => Math.round(Number(status?.longestTrainingMs) / 1_000))
    assert.deepEqual(seconds, [1, 3])
    assert.match(await first.members('round-limit', '1h'), /^exit \d: DAEMON_NO_ROUND_LIMIT/)
  }))

for (const [name, settings] of Object.entries({ 'with a limit': limited, 'without a limit': {} }))
  test(`a swarm that needs a restarted member gives up only the round in which it has sent (${name})`, () =>
    play(async (swarm) => {
      const [first, , restarted, dead] = await gather(swarm, [3_000, 3_000, 1_000, 1_000], settings)
      await trains(swarm, dead, 2)
      dead.kill()
      await swarm.until(() => restarted.step === 3)
      restarted.kill()
      restarted.start()
      for (const machine of [first, restarted]) await trains(swarm, machine, 5)
      assert.deepEqual(
        [first, restarted].map(trainedSteps).map((steps) => steps.slice(-2)),
        [
          [4, 5],
          [4, 5],
        ],
      )
    }))

test('a swarm follows a needed member that has reserved a whole block, as earlier releases do', () =>
  play(async (swarm) => {
    const [first, , restarted, dead] = await gather(swarm, Array(4).fill(1_000), {})
    await trains(swarm, first, 3)
    for (const machine of [dead, restarted]) machine.kill()
    await writeReservation(restarted.disk.directory, { ...storedReservation(restarted), floor: 8 })
    restarted.start()
    await trains(swarm, restarted, 10)
    assert.deepEqual(trainedSteps(restarted), [9, 10])
  }))

test('after a long absence, a member trains in the next round', () =>
  play(async (swarm) => {
    const [first, , , away] = await gather(swarm, Array(4).fill(2_000), {})
    await trains(swarm, away, 2)
    away.kill()
    await trains(swarm, first, 18)
    away.start()
    await swarm.until(() => away.life.gradients.length > 0)
    assert.ok(Number(trainedSteps(away)[0]) <= 19, `${trainedSteps(away)}`)
  }))

test('short steps are reserved in blocks, and get no checkpoints of their own', () =>
  play(async (swarm) => {
    const [first] = await gather(swarm, Array(4).fill(10), { saveEverySteps: 100 })
    await trains(swarm, first, 10)
    const renamed: string[] = []
    first.disk.beforeOperation = (operation, name) => operation === 'rename' && renamed.push(name)
    await trains(swarm, first, 29)
    assert.deepEqual(
      renamed.filter((name) => /floor|checkpoint/.test(name)),
      ['floor.json', 'floor.json'],
    )
    assert.equal(storedReservation(first).floor, 32)
  }))
