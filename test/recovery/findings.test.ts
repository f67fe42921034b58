import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { wrapLearner } from '../../src/model/learner.ts'
import { founding, simulateDaemons } from '../virtual/swarm.ts'

test('with f = 0, the others hear a finding only if it is published, and restarts keep it', () =>
  simulateDaemons(1, async (swarm) => {
    const origin = founding({ n: 3, f: 0, training: { steps: 10 }, evaluation: { everySteps: 1 } })
    const [sound, open, silent] = [await swarm.add(), await swarm.add(), await swarm.add()]
    for (const machine of swarm.machines) {
      const lossNow = () => (machine !== sound && machine.step > 1 ? 3 : 1)
      machine.optionsFor = (learner) => ({
        publishMetrics: machine !== silent,
        learner: wrapLearner(learner, {
          evaluate: async () => ({ loss: lossNow(), accuracy: 0.1, samples: 99 }),
        }),
      })
      machine.start(machine === sound ? origin : sound.invitation)
      await setTimeout(100)
    }
    await swarm.finish()
    assert.match(silent.life.log, /FINDING_WORSE .* loss 3 here/)
    assert.match(sound.life.log, new RegExp(`FINDING_REPORTED The member ${open.id}`))
    sound.start()
    await swarm.finish([sound])
    assert.deepEqual(
      sound.life.readStatus?.().warnings?.map(({ about }) => about),
      [open.id],
    )
    // The model card takes its findings from here.
    for (const { disk } of swarm.machines) {
      const { reported } = JSON.parse(`${Buffer.from(disk.backUp().get('journal.json') ?? [])}`)
      assert.deepEqual(reported, { [sound.id]: [], [open.id]: ['FINDING_WORSE'] })
    }
  }))
