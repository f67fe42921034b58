/** The model that a returning member takes after a restart of all, or if the others offer too few. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { maxExactParameters } from '../../src/gar/kernels/quantisation.ts'
import { quadraticLearner } from '../../src/model/quadratic-learner.ts'
import { returningSwarms } from '../virtual/schedule.ts'
import { simulateDaemons } from '../virtual/swarm.ts'

/** With 4 bits, 0.5 is rounded by 1/14. */
const center = Float32Array.from({ length: maxExactParameters + 1 }, (_, k) => (k % 8 === 0 ? 1 : 0.5))
const errorOf = (model: Float32Array) => Math.max(...model.map((x, i) => Math.abs(x - Number(center[i]))))

for (const hasCheckpoint of [true, false])
  test(`a member that is late after a restart of all gets a precise model, ${hasCheckpoint ? 'with' : 'without'} a checkpoint`, () =>
    simulateDaemons(1, async (swarm) => {
      swarm.createLearner = () => quadraticLearner({ center, schedule: { kind: 'constant', rate: 0.5 } })
      const machines = await swarm.gather({ model: center.length })
      for (const { disk } of machines) disk.savesRounds = false
      const [early, late] = [machines.slice(0, 3), swarm.at(3)]
      for (const machine of machines) machine.gradientMs = 1_000
      await swarm.until(() => machines.every(({ step }) => step >= 12))
      for (const machine of machines) machine.kill()
      if (!hasCheckpoint)
        late.disk.restore([...late.disk.backUp()].filter(([file]) => !file.endsWith('.safetensors')))
      for (const machine of early) machine.gradientMs = 5_000
      for (const machine of early) machine.start()
      await swarm.learnTogether(early)
      // One member forwards the updates of this round before the others have sent their hellos.
      await setTimeout(100)
      for (const { life } of early.slice(1)) life.process.sleep()
      late.start()
      await swarm.until(() => late.status?.step === swarm.at(1).step)
      for (const { life } of early.slice(1)) life.process.wake()
      await swarm.until(() => late.life.gradients.length > 2)
      assert.equal(late.life.gradients[0]?.step, Number(swarm.at(0).life.gradients[0]?.step) + 1)
      const errors = late.life.gradients.map(({ model }) => errorOf(model))
      assert.ok(Math.max(...errors) < 0.01, `${errors}`)
    }))

test('with n = 3f + 1, a member that was away in the last block finishes although another one withholds its model', () =>
  simulateDaemons(1, async (swarm) => {
    const machines = await swarm.gather({ ...returningSwarms['clipped-gossip'], training: { steps: 7 } })
    const [away, withholding] = [swarm.at(2), swarm.at(3)]
    for (const machine of machines) machine.gradientMs = 500
    await swarm.until(() => away.step >= 2)
    away.kill()
    away.start()
    await swarm.until(() => withholding.life.gradients.at(-1)?.step === 7)
    withholding.life.process.sleep()
    await swarm.finish(machines.slice(0, 3))
    const [own = 0] = await away.life.learner.parameters()
    const [theirs = 1] = await swarm.at(0).life.learner.parameters()
    assert.ok(Math.abs(own - theirs) < 0.01, `${own} and ${theirs}`)
    assert.match(away.life.log, /DAEMON_FEW_FINAL_MODELS/)
  }))
