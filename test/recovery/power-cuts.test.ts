/** All members stop at once. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { maxExactParameters } from '../../src/gar/kernels/quantisation.ts'
import { quadraticLearner } from '../../src/model/quadratic-learner.ts'
import { crashInWrite } from '../virtual/schedule.ts'
import { deadlineMs, patienceMs, simulateDaemons, underLearn, type VirtualSwarm } from '../virtual/swarm.ts'
import { classifier, dimension } from './classifier.ts'
import { shortOrFull } from './length.ts'

const { saveEverySteps, savedStep, cutStep, nextStep, steps } = shortOrFull(
  { saveEverySteps: 4, savedStep: 4, cutStep: 7, nextStep: 8, steps: 12 },
  { saveEverySteps: 100, savedStep: 200, cutStep: 255, nextStep: 256, steps: 300 },
)

/** Members go on waiting for an equivocator, which falls behind and so holds up about every fourth round for 4 s. */
const runLimitMs = patienceMs + steps * deadlineMs

async function gather(swarm: VirtualSwarm, lastStep: number, attack?: string): Promise<void> {
  swarm.createLearner = () => classifier(swarm.random.below(2 ** 30))
  await swarm.gather(
    { model: dimension, saveEverySteps, training: { steps: lastStep }, evaluation: { everySteps: 0 } },
    attack,
  )
  for (const { disk } of swarm.machines) disk.savesRounds = false
}

async function killAll(swarm: VirtualSwarm): Promise<void> {
  await swarm.until(() => swarm.honest.every(({ step }) => step >= cutStep), runLimitMs)
  for (const machine of swarm.machines) machine.kill()
}

async function finalAccuracy(swarm: VirtualSwarm): Promise<number> {
  await swarm.finish(swarm.honest, runLimitMs)
  return Math.min(...swarm.honest.map(({ status }) => status?.evaluation?.accuracy ?? 0))
}

for (const attack of [undefined, 'sign-flip', 'equivocate', 'silent'])
  test(`after short rounds, all members go on in the next round with their saved models (${attack ?? 'no attacker'})`, async (t) => {
    let accuracy = 0
    await simulateDaemons(3, async (swarm) => {
      await gather(swarm, steps, attack)
      await killAll(swarm)
      for (const position of [2, 3, 0, 1]) {
        await setTimeout(position === 1 ? 0 : 10_000 * swarm.random.uniform())
        swarm.at(position).start()
      }
      accuracy = await finalAccuracy(swarm)
      const resumed = swarm.honest.filter(({ life }) => life.gradients[0]?.step === nextStep)
      // n - f members do not wait for the last one, which then takes over their model.
      assert.ok(resumed.length >= swarm.honest.length - 1)
      // Equivocation can leave honest members with two models of that step, and f + 1 members can attest either.
      const saved = new Set(swarm.honest.map(({ lives }) => `${lives[0]?.gradients[savedStep]?.model}`))
      assert.ok(saved.size === 1 || attack === 'equivocate')
      for (const { life } of resumed) assert.ok(saved.has(`${life.gradients[0]?.model}`))
    })
    await simulateDaemons(3, async (swarm) => {
      await gather(swarm, steps - (nextStep - savedStep), attack)
      const undisturbed = await finalAccuracy(swarm)
      t.diagnostic(`accuracy ${accuracy}; without the power cut and the lost steps ${undisturbed}`)
      assert.ok(accuracy > undisturbed - shortOrFull(0.05, 0.01))
    })
  })

test('two members wait and skip nothing, three go on, and the fourth returns later', () =>
  simulateDaemons(4, async (swarm) => {
    await gather(swarm, shortOrFull(22, 390))
    await killAll(swarm)
    const three = swarm.machines.slice(0, 3)
    for (const machine of three.slice(0, 2)) machine.start()
    await setTimeout(shortOrFull(30_000, 300_000))
    for (const { id } of swarm.machines.slice(2))
      assert.match(swarm.at(0).life.log, new RegExp(`DAEMON_STALLED .*${id}`))
    swarm.at(2).start()
    await swarm.learnTogether(three, 2 * deadlineMs)
    for (const { life } of three) assert.equal(life.gradients[0]?.step, nextStep)
    await swarm.until(() => swarm.at(0).step >= nextStep + shortOrFull(6, 100))
    for (const machine of swarm.machines) machine.gradientMs = 500
    const { step } = swarm.at(0)
    swarm.at(3).start()
    await swarm.learnTogether(swarm.machines)
    assert.match(swarm.at(3).life.log, /DAEMON_RETURNED .* the model of the others/)
    assert.ok(swarm.at(3).step <= step + 4)
    await swarm.finish()
  }))

test('under learn, with a silent attacker and floors in two blocks, the honest members meet within ten deadlines', async () => {
  // The network's delays decide whether one member enters the next block alone, so the test looks for such a seed.
  let wasAlone = false
  for (let seed = 1; seed <= 40 && !wasAlone; seed++)
    await simulateDaemons(seed, async (swarm) => {
      await swarm.gather({ ...underLearn, training: { steps: 19 } }, 'silent')
      await swarm.until(() => swarm.at(0).step === 8)
      for (const machine of swarm.machines.slice(1)) machine.gradientMs = 1_000
      await swarm.until(() => swarm.honest.some(({ step }) => step === 9))
      wasAlone = swarm.machines.filter(({ step }) => step === 9).length === 1
      if (!wasAlone) return

      for (const machine of swarm.machines) {
        machine.cutPower()
        machine.gradientMs = 80
        machine.start()
      }
      await swarm.until(() => swarm.honest.every(({ step }) => step === 17), 10 * deadlineMs)
      await swarm.learnTogether(swarm.honest)
      await swarm.finish()
    })
  assert.ok(wasAlone, 'no seed has left one member alone in the next block')
})

test('a power cut in the last round does not round the trained model to few bits', () =>
  simulateDaemons(1, async (swarm) => {
    const center = Float32Array.from({ length: maxExactParameters + 1 }, (_, i) => Math.sqrt(i % 8))
    swarm.createLearner = () => quadraticLearner({ center, schedule: { kind: 'constant', rate: 1 } })
    const settings = { n: 2, f: 0, model: center.length, saveEverySteps: 1, training: { steps: 5 } }
    const machines = await swarm.gather(settings)
    await swarm.until(() => swarm.at(0).life.gradients.length === 5)
    for (const machine of machines) machine.cutPower()
    for (const machine of machines) machine.start()
    await swarm.finish()
    const { loss } = await swarm.at(0).life.learner.evaluate()
    // Rounding the whole model to 4 bits gives a loss above 10.
    assert.ok(loss < 0.001, `${loss}`)
  }))

async function cutPowerOften(swarm: VirtualSwarm, cuts: number, syncsDirectory: boolean): Promise<void> {
  const machines = await swarm.gather({ n: 2, f: 0, saveEverySteps: 0 })
  await swarm.learnTogether(machines)
  for (const { disk } of machines) disk.syncsDirectory = syncsDirectory
  for (let cut = 0; cut < cuts; cut++) {
    const victims = machines.slice(swarm.random.below(2))
    await crashInWrite(swarm, swarm.at(1), () => victims.map((machine) => machine.cutPower()))
    for (const machine of victims) machine.start()
    await swarm.learnTogether(machines)
  }
}

test('nobody equivocates after power cuts in the middle of writes', () =>
  simulateDaemons(17, (swarm) => cutPowerOften(swarm, shortOrFull(10, 200), true)))

test('the same power cuts cause equivocation on disks that ignore the sync of a directory', () =>
  assert.rejects(
    simulateDaemons(17, (swarm) => cutPowerOften(swarm, 200, false)),
    /signed two messages/,
  ))
