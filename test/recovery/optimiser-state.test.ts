/** The state of the server optimiser survives what the model survives. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { quadraticLearner } from '../../src/model/quadratic-learner.ts'
import type { SwarmInput } from '../../src/settings/swarm-file/swarm-schema.ts'
import type { Machine } from '../virtual/machine.ts'
import { replace } from '../virtual/schedule.ts'
import { dimension, simulateDaemons, type VirtualSwarm } from '../virtual/swarm.ts'

type Script = (swarm: VirtualSwarm) => Promise<void>

const center = Float32Array.from({ length: dimension }, (_, k) => k + 1)

async function gather(swarm: VirtualSwarm, serverOptimiser: string, settings: SwarmInput = {}) {
  swarm.createLearner = () => quadraticLearner({ center, schedule: { kind: 'constant', rate: 0.02 } })
  const machines = await swarm.gather({ agreement: { serverOptimiser }, saveEverySteps: 1, ...settings })
  for (const machine of machines) machine.gradientMs = 1_500
  return machines
}

const untilTraining = (swarm: VirtualSwarm, machines: readonly Machine[], round: number) =>
  swarm.until(() => machines.every(({ life }) => Number(life.gradients.at(-1)?.step) >= round))

const modelsOf = ({ lives }: Machine) => lives.flatMap(({ gradients }) => gradients.map(({ model }) => model))

/** Returns the different models from which the first member trains up to round 14. */
async function trainedModels(optimiser: string, disturb: Script): Promise<string[]> {
  let models: string[] = []
  await simulateDaemons(1, async (swarm) => {
    await untilTraining(swarm, await gather(swarm, optimiser), 7)
    await disturb(swarm)
    await untilTraining(swarm, [swarm.at(0)], 14)
    models = [...new Set(modelsOf(swarm.at(0)).map(String))]
  })
  return models
}

const cutPowerOfAll: Script = async ({ machines }) => {
  for (const machine of machines) machine.cutPower()
  for (const machine of machines) machine.start()
}

/** All members train alike, so only a lost state can change a model. Nesterov's warm-up ends before round 7. */
test('after a power cut of all, Nesterov momentum gives the models of an undisturbed run', async () => {
  const resumed = await trainedModels('nesterov', cutPowerOfAll)
  assert.ok(resumed.length > 10)
  assert.deepEqual(resumed, (await trainedModels('nesterov', async () => {})).slice(0, resumed.length))
})

/** A restart skips round numbers, on which the bias correction depends. With beta2=0 and beta1=0.1, it is 1 by then. */
test('after a power cut of all, FedAdam gives the models of an undisturbed run', async () => {
  const optimiser = 'adam:beta1=0.1,beta2=0'
  const resumed = await trainedModels(optimiser, cutPowerOfAll)
  assert.ok(resumed.length > 10)
  assert.deepEqual(resumed, (await trainedModels(optimiser, async () => {})).slice(0, resumed.length))
})

function assertSameModels(returned: Machine, stayed: Machine): void {
  assert.ok(returned.life.gradients.length >= 3)
  for (const { step, model } of returned.life.gradients)
    assert.deepEqual(model, stayed.life.gradients.find((one) => one.step === step)?.model, `round ${step}`)
}

for (const optimiser of ['nesterov', 'adam']) {
  test(`a member that has lost its checkpoint gets the state of ${optimiser} with the model`, () =>
    simulateDaemons(1, async (swarm) => {
      const machines = await gather(swarm, optimiser, { saveEverySteps: 100 })
      await untilTraining(swarm, machines, 7)
      const returned = swarm.at(3)
      returned.kill()
      returned.start()
      await swarm.until(() => returned.life.gradients.length === 3)
      await swarm.learnTogether(machines)
      assertSameModels(returned, swarm.at(0))
    }))

  test(`after a change of the roster, old and new members go on with the state of ${optimiser}`, () =>
    simulateDaemons(1, async (swarm) => {
      const machines = await gather(swarm, optimiser)
      await untilTraining(swarm, machines, 7)
      const members = await replace(swarm, swarm.at(3), machines)
      await swarm.until(() => swarm.at(4).life.gradients.length === 3)
      await swarm.learnTogether(members)
      assertSameModels(swarm.at(4), swarm.at(0))
      const weights = [...new Set(modelsOf(swarm.at(0)).map(([first = 0]) => first))]
      const moves = weights.slice(1).map((weight, i) => weight - Number(weights[i]))
      // A lost state would shorten a move by over a third.
      for (const [i, move] of moves.slice(1).entries()) assert.ok(move > 0.9 * Number(moves[i]), `${moves}`)
    }))

  test(`an early end under ${optimiser} keeps the model that was evaluated last`, () =>
    simulateDaemons(1, async (swarm) => {
      const machines = await gather(swarm, optimiser, { evaluation: { everySteps: 1 } })
      await untilTraining(swarm, machines, 7)
      for (const machine of machines) await machine.members('end')
      await swarm.until(() => swarm.at(0).status?.step === 7)
      const { learner } = swarm.at(0).life
      const evaluated = await learner.parameters()
      await swarm.finish()
      assert.equal(swarm.at(0).status?.ending?.step, 7)
      for (const { life } of machines) assert.deepEqual(await life.learner.parameters(), evaluated)
    }))

  test(`a member that was away at the end gets the final model of ${optimiser}`, () =>
    simulateDaemons(1, async (swarm) => {
      const machines = await gather(swarm, optimiser, { training: { steps: 9 } })
      const [holder, away] = [swarm.at(0), swarm.at(3)]
      await untilTraining(swarm, machines, 5)
      away.kill()
      await swarm.finish(machines.slice(0, 3))
      const final = await holder.life.learner.parameters()
      for (const machine of [away, holder]) machine.start()
      await swarm.finish([away])
      assert.deepEqual(await away.life.learner.parameters(), final)
    }))
}

test('a member whose state transfer takes several rounds names the round in which it joins', () =>
  simulateDaemons(1, async (swarm) => {
    const machines = await gather(swarm, 'adam')
    for (const machine of machines) machine.gradientMs = 500
    await untilTraining(swarm, machines, 3)
    const returned = swarm.at(3)
    returned.kill()
    await untilTraining(swarm, [swarm.at(0)], 6)
    returned.start()
    // An overloaded machine pauses after it has chosen its round.
    while (!/waiting for round/.test(returned.status?.doing ?? '')) await setTimeout(1)
    await setTimeout(1)
    returned.life.process.sleep()
    await setTimeout(3000)
    returned.life.process.wake()
    await swarm.until(() => returned.life.gradients.length > 0)
    const named = Number(/DAEMON_RETURNED.* round (\d+)/.exec(returned.life.log)?.[1])
    // It may skip the training of that round, because the others have begun it.
    assert.ok(named >= Number(returned.life.gradients[0]?.step) - 1, `${named}`)
  }))
