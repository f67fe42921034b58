/** A member without a quorum cannot tell the end of the run from an outage. It says so, and outlasts either. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { formatStatus } from '../../src/cli/swarm/status.ts'
import type { SwarmInput } from '../../src/settings/swarm-file/swarm-schema.ts'
import type { Machine } from '../virtual/machine.ts'
import { returningSwarms } from '../virtual/schedule.ts'
import { simulateDaemons, type VirtualSwarm } from '../virtual/swarm.ts'

const minute = 60_000
const steps = 5
const timed = {
  agreement: { protocol: 'learn', rule: 'median' },
  synchrony: { timetable: true, waitForSlow: true, roundLimitMs: 10_000 },
} satisfies SwarmInput

const remedy = /If medoid status says "finished" at another member, start that member again/
const weightsOf = ({ life }: Machine) => life.learner.parameters()

/** Resolves while the last member trains for `round`. */
async function trainUntil(swarm: VirtualSwarm, settings: SwarmInput, round: number) {
  swarm.idleTime.isCheap = true
  const machines = await swarm.gather({ ...settings, training: { steps } })
  for (const machine of machines) machine.gradientMs = 1_500
  const late = swarm.at(-1)
  await swarm.until(() => late.life.gradients.some(({ step }) => step >= round))
  return { late, others: machines.slice(0, -1) }
}

/** Each begins an absence, and returns the function that ends it. */
const absences = {
  frozen(_, { life }) {
    life.process.sleep()
    return () => life.process.wake()
  },
  'cut off': (swarm, machine) => swarm.partition([machine]),
  killed(_, machine) {
    machine.kill()
    return () => machine.start()
  },
} satisfies Record<string, (swarm: VirtualSwarm, machine: Machine) => () => void>

const swarms = {
  'the default protocol': { n: 5 },
  'LEARN with a timetable': timed,
  'LEARN without a timetable, as for a built-in model': { agreement: timed.agreement },
} satisfies Record<string, SwarmInput>

interface Case {
  readonly name: string
  readonly settings: SwarmInput
  readonly absence: keyof typeof absences
  readonly round: number
  readonly endsEarly?: boolean
}

const cases: readonly Case[] = [
  ...Object.entries(swarms).flatMap(([name, settings]): Case[] => [
    { name, settings, absence: 'frozen', round: steps },
    { name, settings, absence: 'frozen', round: 2, endsEarly: true },
    { name, settings, absence: 'cut off', round: 2 },
    { name, settings, absence: 'killed', round: 3 },
  ]),
  { name: 'a protocol with a server', settings: returningSwarms.aggregathor, absence: 'cut off', round: 2 },
]

for (const { name, settings, absence, round, endsEarly } of cases)
  test(`a site that is ${absence} in round ${round} until ${endsEarly ? 'an early' : 'the'} end is told the remedy first: ${name}`, () =>
    simulateDaemons(1, async (swarm) => {
      const { late, others } = await trainUntil(swarm, settings, round)
      const endAbsence = absences[absence](swarm, late)
      if (endsEarly) for (const machine of others) await machine.members('end')
      await swarm.finish(others, 30 * minute)
      endAbsence()

      await swarm.until(() => late.status?.stallAdvice)
      assert.match(late.status?.stallAdvice ?? '', remedy)
      await swarm.until(() => remedy.test(late.life.log))
      const shown = formatStatus('', late.status ?? assert.fail()).join('\n')
      for (const text of [late.life.log, shown]) assert.match(text.split('To go on without')[0] ?? '', remedy)

      swarm.at(0).start()
      await swarm.finish([late, swarm.at(0)])
      assert.deepEqual(await weightsOf(late), await weightsOf(swarm.at(0)))
    }))

test('a protocol that lets nobody return promises no final model', () =>
  simulateDaemons(1, async (swarm) => {
    const settings = { n: 5, agreement: { protocol: 'learn', profile: 'single' } } satisfies SwarmInput
    const { late, others } = await trainUntil(swarm, settings, 2)
    for (const machine of others) machine.kill()
    await swarm.until(() => late.status?.stalled)
    await setTimeout(10_000)
    assert.doesNotMatch(`${late.life.log} ${late.status?.stallAdvice}`, remedy)
  }))

test('members that lose three of five in the last round wait for hours, and then finish with them', () =>
  simulateDaemons(1, async (swarm) => {
    await trainUntil(swarm, { ...timed, n: 5 }, steps)
    const [staying, lost] = [swarm.machines.slice(0, 2), swarm.machines.slice(2)]
    for (const machine of lost) machine.cutPower()
    await setTimeout(90 * minute)
    assert.deepEqual(
      staying.map(({ life }) => life.outcome),
      [undefined, undefined],
    )

    for (const machine of lost) machine.start()
    await swarm.finish()
  }))

test('a site that returns to the last round after the others have left gets the model hours later', () =>
  simulateDaemons(1, async (swarm) => {
    const { late, others } = await trainUntil(swarm, timed, steps)
    late.kill()
    await swarm.finish(others)
    late.start()
    await setTimeout(90 * minute)

    swarm.at(0).start()
    await swarm.finish([late])
  }))
