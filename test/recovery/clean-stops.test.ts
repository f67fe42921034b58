/** All members get SIGTERM, and start again later. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { permutation } from '../../src/util/prng.ts'
import type { Machine } from '../virtual/machine.ts'
import { simulateDaemons, type VirtualSwarm } from '../virtual/swarm.ts'
import { shortOrFull } from './length.ts'

const protocols = {
  'the default protocol': {},
  LEARN: { agreement: { protocol: 'learn' }, synchrony: { timetable: false } },
  'LEARN with a timetable': { agreement: { protocol: 'learn' }, synchrony: { timetable: true } },
} as const

/** The training times of four members. Short rounds are not saved as they go, and LEARN reserves them in blocks. */
const paces = { short: [5, 5, 20, 20], long: [300, 300, 3_000, 3_000] }

const stops = new WeakMap<Machine, AbortController>()

/** Lets `stop` end each process of the machines that `swarm` adds from now on. */
function prepareStops(swarm: VirtualSwarm, trainingMs: readonly number[]): void {
  const add = swarm.add.bind(swarm)
  swarm.add = async () => {
    const machine = await add()
    machine.gradientMs = Number(trainingMs[swarm.machines.length - 1])
    machine.optionsFor = (learner) => {
      const stop = new AbortController()
      stops.set(machine, stop)
      return { learner, signal: stop.signal }
    }
    return machine
  }
}

const shuffled = (swarm: VirtualSwarm): Machine[] =>
  Array.from(permutation(swarm.machines.length, swarm.random), (position) => swarm.at(position))

async function stopAll(swarm: VirtualSwarm, gapMs: number): Promise<void> {
  for (const machine of shuffled(swarm)) {
    stops.get(machine)?.abort()
    await setTimeout(gapMs * swarm.random.uniform())
  }
  await swarm.until(() => swarm.machines.every(({ life }) => life.outcome !== undefined))
}

/** Starts `machines`, and waits until they have completed a round that nobody had begun. */
async function trainOn(swarm: VirtualSwarm, machines: readonly Machine[], gapMs: number): Promise<void> {
  const last = Math.max(...swarm.machines.map(({ step }) => step))
  for (const machine of machines) {
    await setTimeout(gapMs * swarm.random.uniform())
    machine.start()
  }
  await swarm.until(() => machines.every(({ step }) => step > last + 1))
}

function assertNoLoss({ machines }: VirtualSwarm): void {
  const lives = machines.flatMap((machine) => machine.lives)
  for (const { log } of lives) assert.doesNotMatch(log, /DAEMON_(ROUNDS_LOST|OLD_STATE)/)
  for (let step = 1; step < Math.max(...machines.map((machine) => machine.step)); step++)
    assert.ok(
      lives.some(({ log }) => log.includes(`complete step=${step}`)),
      `nobody completes round ${step}`,
    )
}

for (const [protocol, settings] of Object.entries(protocols))
  for (const [pace, trainingMs] of Object.entries(paces))
    for (const order of ['together', 'in turn'])
      test(`under ${protocol}, members that stop ${order} in ${pace} rounds lose none`, async () => {
        const roundMs = Math.max(...trainingMs)
        for (let seed = 1; seed <= shortOrFull(1, 8); seed++)
          await simulateDaemons(seed, async (swarm) => {
            prepareStops(swarm, trainingMs)
            await swarm.gather(settings)
            await swarm.until(() => swarm.at(0).step >= 5)
            await setTimeout(roundMs * swarm.random.uniform())
            await stopAll(swarm, order === 'together' ? 2 : 2 * roundMs)
            // A quorum is enough, even if its members start a minute apart.
            if (order === 'together') await trainOn(swarm, shuffled(swarm), 200)
            else await trainOn(swarm, shuffled(swarm).slice(1), 60_000)
            assertNoLoss(swarm)
          })
      })

test('a member that is stopping does not warn of the others that have left', () =>
  simulateDaemons(1, async (swarm) => {
    prepareStops(swarm, paces.long)
    await swarm.gather(protocols['LEARN with a timetable'])
    await swarm.until(() => swarm.at(0).step === 3)
    await stopAll(swarm, 0)
    for (const { life } of swarm.machines) assert.doesNotMatch(life.log, /DAEMON_TOO_FEW_PRESENT/)
  }))

/** Stops all members in round 3 of LEARN, when only the two fast ones have sent their gradients. */
async function stopInRoundThree(swarm: VirtualSwarm): Promise<void> {
  prepareStops(swarm, paces.long)
  await swarm.gather(protocols['LEARN with a timetable'])
  await swarm.until(() => swarm.at(0).step === 3 && swarm.at(1).step === 3)
  await stopAll(swarm, 0)
}

async function restartUntilSent(swarm: VirtualSwarm): Promise<void> {
  for (const machine of swarm.machines) machine.start()
  await swarm.until(() => swarm.at(0).step === 3 && swarm.at(1).step === 3)
}

test('under LEARN, a member trains no round again whose gradient it has sent, however often it stops', () =>
  simulateDaemons(1, async (swarm) => {
    await stopInRoundThree(swarm)
    await restartUntilSent(swarm)
    await stopAll(swarm, 0)
    await trainOn(swarm, swarm.machines, 0)

    assertNoLoss(swarm)
    const trained = swarm.at(0).lives.flatMap(({ gradients }) => gradients.map(({ step }) => step))
    assert.deepEqual(trained.slice(0, 5), [1, 2, 3, 4, 5])
  }))

test('under LEARN, members that crash in the round of an earlier stop skip it', () =>
  simulateDaemons(1, async (swarm) => {
    await stopInRoundThree(swarm)
    await restartUntilSent(swarm)
    const hasSentModel = ({ life }: Machine) => life.signed.some(({ phase }) => phase === 'model')
    await swarm.until(() => hasSentModel(swarm.at(0)))
    for (const machine of swarm.machines) machine.cutPower()
    await trainOn(swarm, swarm.machines, 0)
    assert.ok(swarm.at(0).life.signed.every(({ step }) => step > 3))
  }))
