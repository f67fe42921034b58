/**
 * For tables.ts: trains the model `table` in a thread as a daemon does, but without the protocol and its files.
 *
 * Usage: steps.ts TABLE ROUNDS STEPS_PER_ROUND
 */
import { startLearner } from '../../src/model/thread/worker-learner.ts'

const [source = '', rounds, stepsPerRound] = process.argv.slice(2)
const length = Number(stepsPerRound)
const learner = await startLearner({
  model: 'table:ramps=24',
  data: { source, samples: { kind: 'table', target: 'outcome' } },
  backend: 'cpu',
  seed: 1,
  batch: 64,
  batches: 'balanced',
  momentum: 0.9,
  schedule: { kind: 'constant', rate: 0.01 },
})
if (learner.takeSteps === undefined) throw new Error('The learner takes no steps in its thread.')
for (let round = 1; round <= Number(rounds); round++) {
  const batches = Array.from({ length }, (_, i) => ({ step: (round - 1) * length + i + 1 }))
  await learner.takeSteps({ batches, step: round })
}
await learner.close()
