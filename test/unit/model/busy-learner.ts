/** Ends a learner's thread while ONNX Runtime computes in it: by `close`, or by `exit`, which is the argument. */
import { setTimeout } from 'node:timers/promises'
import { startLearner } from '../../../src/model/thread/worker-learner.ts'

const learner = await startLearner({
  model: 'cnn',
  backend: 'cpu',
  seed: 1,
  data: { source: 'mnist' },
  batch: 1024,
  schedule: { kind: 'constant', rate: 0.1 },
  optimiser: { kind: 'sgd', momentum: 0, weightDecay: 0 },
  momentum: 0,
})

// The first gradient compiles the graph. The second shows how long one takes.
await learner.gradient({ step: 1 })
const startedAt = performance.now()
await learner.gradient({ step: 2 })
const gradientMs = performance.now() - startedAt

void Promise.allSettled(Array.from({ length: 100 }, (_, i) => learner.gradient({ step: 3 + i })))
await setTimeout(gradientMs / 2)

if (process.argv[2] === 'exit') process.exit(130)
await learner.close()
