import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { wrapLearner } from '../../src/model/learner.ts'
import { pool, sitesIn } from '../../src/results/dashboard/site-results.ts'
import { founding, simulateDaemons } from '../virtual/swarm.ts'

test('all pool the same results, although one publishes none and two meet only after the last step', () =>
  simulateDaemons(1, async (swarm) => {
    const origin = founding({ n: 4, f: 1, training: { steps: 3 }, evaluation: { everySteps: 0 } })
    for (let i = 0; i < 4; i++) await swarm.add()
    const [founder, silent, early, late] = [swarm.at(0), swarm.at(1), swarm.at(2), swarm.at(3)]
    const hasReturned = () => late.lives.length > 1
    for (const [i, machine] of swarm.machines.entries()) {
      const evaluate = async () => {
        if (machine.step >= 3) await swarm.until(() => hasReturned() && late.status?.phase === 'done')
        if (machine === late && hasReturned()) await setTimeout(1_000)
        return { loss: i, accuracy: 0.5, samples: 10 }
      }
      machine.optionsFor = (learner) => ({
        publishMetrics: machine !== silent,
        learner: wrapLearner(learner, { evaluate }),
      })
      machine.start(machine === founder ? origin : founder.invitation)
      await setTimeout(100)
    }
    await swarm.until(() => late.status?.phase === 'done')
    late.kill()
    // These two now need a relay, which takes some seconds.
    swarm.network.reaches = (...ends) => !(ends.includes(early) && ends.includes(late))
    await setTimeout(100)
    late.start()
    await swarm.finish()
    for (const { life } of swarm.machines) {
      const pooled = pool(sitesIn(life.readStatus?.() ?? assert.fail()), 3)
      assert.deepEqual([pooled?.members, pooled?.metrics.loss?.toFixed(2)], [3, '1.67'])
      assert.doesNotMatch(life.log, /going on without them|not known as a member/)
    }
  }))

test('metrics on nine samples stay at a member, unless it has lowered its minimum', () =>
  simulateDaemons(1, async (swarm) => {
    const origin = founding({ n: 3, f: 0, training: { steps: 3 }, evaluation: { everySteps: 0 } })
    for (const [samples, minCount] of [[10], [9], [8, 8]] as const) {
      const machine = await swarm.add()
      const evaluate = async () => ({ loss: 1, accuracy: 0.5, samples })
      machine.optionsFor = (learner) => ({
        publishMetrics: true,
        minCount,
        learner: wrapLearner(learner, { evaluate }),
      })
      machine.start(machine === swarm.at(0) ? origin : swarm.at(0).invitation)
      await setTimeout(100)
    }
    await swarm.finish()
    const { members } = swarm.at(0).life.readStatus?.() ?? assert.fail()
    const others = members.filter(({ self }) => !self)
    assert.deepEqual(
      others.flatMap(({ published }) => published?.samples ?? []),
      [8],
    )
    assert.match(swarm.at(1).life.log, /withholds .* its metrics on 9 samples/)
  }))
