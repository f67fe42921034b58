/**
 * A private member's note is the same before and after its first evaluation. Another member that calls during the
 * evaluation is told "I measure", and waits until it hears otherwise.
 */
import { test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { wrapLearner } from '../../src/model/learner.ts'
import type { PrivateLearner } from '../../src/model/private/own-learner.ts'
import { founding, simulateDaemons, type VirtualSwarm } from '../virtual/swarm.ts'
import { shortOrFull } from './length.ts'

/** Adds a member whose loading ends at about the time of the first notes, and whose evaluation ends before the next. */
async function addMember(swarm: VirtualSwarm) {
  const machine = await swarm.add()
  const loadingMs = 800 + swarm.random.below(300)
  const evaluationMs = 100 + swarm.random.below(800)

  machine.optionsFor = (learner) => {
    const evaluate = () => setTimeout(evaluationMs).then(() => learner.evaluate())
    const startPrivate: PrivateLearner['startPrivate'] = () => setTimeout(loadingMs, [1])
    return {
      learner: Object.assign(wrapLearner(learner, { evaluate }), { startPrivate }),
      epsilon: 1,
      ledger: `${machine.disk.directory}/ledger`,
    }
  }
  return machine
}

test('nobody waits for an evaluation that has ended', async () => {
  for (let seed = 1; seed <= shortOrFull(7, 40); seed++)
    await simulateDaemons(seed, async (swarm) => {
      const origin = founding({
        n: 4,
        training: { steps: 2 },
        evaluation: { everySteps: 1 },
        privacy: { epsilon: 3 },
      })
      for (let i = 0; i < 4; i++) {
        const machine = await addMember(swarm)
        machine.start(i === 0 ? origin : swarm.at(0).invitation)
        await setTimeout(100)
      }

      // The members work for at most 5 virtual seconds, and the shortest needless wait adds 8.
      await swarm.finish(swarm.honest, 8_000)
    })
})
