/** Whole daemons at the end of a run: when the model is saved, and what members say if they have not ended together. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { RoundStop } from '../../src/daemon/recovery/round-stop.ts'
import { type Learner, wrapLearner } from '../../src/model/learner.ts'
import type { SwarmInput } from '../../src/settings/swarm-file/swarm-schema.ts'
import { recordOf } from '../virtual/listed-swarm.ts'
import type { Machine } from '../virtual/machine.ts'
import { returningSwarms } from '../virtual/schedule.ts'
import { fixedDeadline, simulateDaemons, type VirtualSwarm } from '../virtual/swarm.ts'

const minute = 60_000
const steps = 3
const timed = {
  agreement: { protocol: 'learn', rule: 'median' },
  synchrony: { timetable: true, waitForSlow: true },
  training: { steps },
} satisfies SwarmInput

const warningsOf = ({ status }: Machine) => status?.warnings?.map(({ code }) => code) ?? []
const trains = (swarm: VirtualSwarm, machine: Machine, round: number) =>
  swarm.until(() => machine.life.gradients.some(({ step }) => step >= round))

function hasSavedLastStep({ disk }: Machine): boolean {
  const files = ['checkpoint.safetensors', 'model.safetensors'].map((name) => `${disk.backUp().get(name)}`)
  return files.some((text) => text.includes(`"step":"${steps}"`))
}

/** Lets each machine that is added from now on change its learner. */
function changeLearners(swarm: VirtualSwarm, changeFor: (machine: Machine) => Machine['optionsFor']): void {
  const add = swarm.add.bind(swarm)
  swarm.add = async () => {
    const machine = await add()
    machine.optionsFor = changeFor(machine)
    return machine
  }
}

const kinds = {
  default: returningSwarms.default,
  learn: returningSwarms.learn,
  'gossip-average': returningSwarms['gossip-average'],
  aggregathor: returningSwarms.aggregathor,
  'allreduce, which has no checkpoint': {
    n: 2,
    f: 0,
    agreement: { protocol: 'allreduce' },
    ...fixedDeadline,
  },
} satisfies Record<string, SwarmInput>

for (const [name, settings] of Object.entries(kinds))
  test(`the final model is on disk before it is evaluated: ${name}`, () =>
    simulateDaemons(1, async (swarm) => {
      const wasSaved = new Map<Machine, boolean>()
      changeLearners(swarm, (machine) => (learner) => ({
        learner: wrapLearner(learner, {
          evaluate(options) {
            wasSaved.set(machine, hasSavedLastStep(machine))
            return learner.evaluate(options)
          },
        }),
      }))
      const machines = await swarm.gather({ ...settings, training: { steps }, saveEverySteps: 0 })
      await swarm.finish()
      assert.deepEqual(
        machines.map((machine) => wasSaved.get(machine)),
        machines.map(() => true),
      )
    }))

test('an undisturbed run of LEARN ends without a download or a warning', () =>
  simulateDaemons(1, async (swarm) => {
    const machines = await swarm.gather(timed)
    await swarm.finish()
    for (const machine of machines) {
      assert.match(
        machine.life.log,
        /keeps its final model, because \d of 4 members hold it, which is a quorum/,
      )
      assert.doesNotMatch(machine.life.log, /common one/)
      assert.deepEqual(warningsOf(machine), [])
    }
  }))

test('if one member saves other weights, every member says so, and so does the record', () =>
  simulateDaemons(1, async (swarm) => {
    changeLearners(swarm, (machine) => (learner) => {
      const isOdd = () => machine === swarm.machines[3] && machine.status?.phase === 'done'
      const parameters = async () => (await learner.parameters()).map((x) => x + Number(isOdd()))
      return { learner: wrapLearner(learner, { parameters }) }
    })
    const machines = await swarm.gather(timed)
    await swarm.finish()

    const majority = machines.slice(0, 3).map(({ id }) => id)
    for (const machine of machines) {
      assert.deepEqual(warningsOf(machine), ['DAEMON_FINAL_MODELS_DIFFER'])
      const [, advised = ''] = /All members should use the model of (.*?)\./.exec(machine.life.log) ?? []
      assert.deepEqual(advised.split(', ').sort(), majority.sort())
      assert.equal((await recordOf(machine)).isSplit, true)
    }
  }))

test('a member that is cut off before anybody has signed says that its model is unconfirmed', () =>
  simulateDaemons(1, async (swarm) => {
    changeLearners(swarm, (machine) => (learner) => ({
      learner: wrapLearner(learner, {
        async evaluate(options) {
          if (machine.status?.phase === 'done') {
            await setTimeout(1_000)
            if (machine === swarm.at(3)) swarm.partition([machine])
            await setTimeout(1_000)
          }
          return learner.evaluate(options)
        },
      }),
    }))
    const machines = await swarm.gather({ ...returningSwarms.learn, training: { steps } })
    await swarm.finish()
    assert.deepEqual(machines.map(warningsOf), [[], [], [], ['DAEMON_MODEL_UNCONFIRMED']])
  }))

test('a member that crashes after it has signed completes its record when another one starts again', () =>
  simulateDaemons(1, async (swarm) => {
    changeLearners(swarm, (machine) => (learner) => ({
      learner: wrapLearner(learner, {
        async evaluate(options) {
          if (machine.status?.phase === 'done' && machine !== swarm.at(3)) await setTimeout(10_000)
          return learner.evaluate(options)
        },
      }),
    }))
    const machines = await swarm.gather({ ...returningSwarms.default, training: { steps } })
    const [first, crashed] = [swarm.at(0), swarm.at(3)]
    await swarm.until(() => crashed.life.signed.some(({ phase }) => phase === 'done'))
    await setTimeout(1_000)
    crashed.kill()
    await swarm.finish(machines.slice(0, 3))

    crashed.start()
    await swarm.finish([crashed])
    assert.equal(crashed.status?.record?.signers.length, 1)

    crashed.start()
    first.start()
    await swarm.finish([crashed, first])
    assert.ok(Number(crashed.status?.record?.signers.length) >= Number(crashed.status?.record?.needed))
  }))

/** Kills a site while it trains the last round. */
async function killInLastRound(swarm: VirtualSwarm, settings: SwarmInput) {
  const machines = await swarm.gather(settings)
  for (const machine of machines) machine.gradientMs = 1_500
  const late = swarm.at(3)
  await trains(swarm, late, steps)
  late.kill()
  return { late, others: machines.slice(0, 3) }
}

test('a site that sees the others finish while it loads ends with an error, whose remedy works', () =>
  simulateDaemons(1, async (swarm) => {
    const synchrony = { ...timed.synchrony, roundLimitMs: 10_000 }
    const { late, others } = await killInLastRound(swarm, { ...timed, synchrony })
    late.optionsFor = (learner) => ({ learnerFor: () => setTimeout(2 * minute, learner) })
    late.start()
    await swarm.finish(others)
    await swarm.until(() => late.life.outcome)
    assert.equal(late.life.outcome, 'DAEMON_MISSED_END')

    late.optionsFor = (learner) => ({ learner })
    late.start()
    await setTimeout(minute)
    swarm.at(1).start()
    await swarm.finish([late, swarm.at(1)])
    assert.deepEqual(await late.life.learner.parameters(), await swarm.at(1).life.learner.parameters())
  }))

/** Ends the first process of `machine` in its final evaluation: as by SIGTERM if `isStopped`, and otherwise by a kill. */
function endInFinalEvaluation(machine: Machine, isStopped: boolean): Machine['optionsFor'] {
  return (learner) => {
    if (machine.lives.length > 1) return { learner }
    const stop = new AbortController()
    const evaluate: Learner['evaluate'] = async (options) => {
      if (machine.status?.phase !== 'done') return learner.evaluate(options)
      await setTimeout(10_000)
      if (isStopped) stop.abort()
      else machine.kill()
      throw stop.signal.reason
    }
    return { learner: wrapLearner(learner, { evaluate }), signal: stop.signal }
  }
}

for (const [name, settings] of Object.entries({
  LEARN: timed,
  'the default protocol': { training: { steps } },
}))
  for (const stopped of [1, 2, 4])
    test(`after ${stopped} of five members are stopped in the final evaluation and the others killed, nobody is missed: ${name}`, () =>
      simulateDaemons(1, async (swarm) => {
        changeLearners(swarm, (machine) => endInFinalEvaluation(machine, swarm.machines.length <= stopped))
        const machines = await swarm.gather({ ...settings, n: 5, limits: { lingerMs: 60 * minute } })
        await swarm.until(() => machines.every(({ life }) => life.outcome))

        for (const machine of machines) machine.start()
        // A member that lingers outlasts this wait.
        await swarm.finish()
        for (const machine of machines) {
          assert.doesNotMatch(machine.life.log, /DAEMON_MEMBERS_MISSING/)
          assert.equal(machine.status?.record?.signers.length, 5)
        }
      }))

test('a member that is stopped right after its last round has no final model yet', () =>
  simulateDaemons(1, async (swarm) => {
    changeLearners(swarm, (machine) => (learner) => {
      if (machine !== swarm.at(0) || machine.lives.length > 1) return { learner }
      const request = new AbortController()
      const roundStop = new RoundStop(request.signal, () => {})
      roundStop.endRound = (isLast) => void (isLast && request.abort())
      return { learner, roundStop, signal: roundStop.signal }
    })
    const [stopped = assert.fail()] = await swarm.gather({ ...timed, saveEverySteps: 0 })
    await swarm.until(() => stopped.life.outcome)
    assert.ok(hasSavedLastStep(stopped) && !stopped.disk.backUp().has('model.safetensors'))

    stopped.start()
    await swarm.finish()
  }))

test('with a timetable, a restart costs at most one round, however short the rounds are', () =>
  simulateDaemons(1, async (swarm) => {
    const [first, , , restarted] = await swarm.gather({ ...timed, training: { steps: 20 } })
    assert.ok(first && restarted)
    await trains(swarm, restarted, 10)
    restarted.kill()
    restarted.optionsFor = (learner) => ({ learnerFor: () => setTimeout(12_000, learner) })
    restarted.start()
    await swarm.finish()
    const { missed } = first.status?.members.find(({ peer }) => peer === restarted.id) ?? {}
    assert.ok(Number(missed) <= 1, `the site has missed ${missed} rounds`)
  }))
