// peer.ts: the fourth member of the swarm, inside this program.
import { type Learner, runDaemon } from 'medoid'
import { testDigits, trainingDigits } from './digits.ts'
import { Classifier } from './model.ts'

const [address = ''] = process.argv.slice(2)
const training = trainingDigits(4, 4)
const test = testDigits()
const model = new Classifier()

const learner: Learner = {
  dimension: model.weights.length,
  size: () => training.length,
  gradient: async () => model.updateFor(training),
  apply: async (update) => model.subtract(update),
  parameters: async () => model.weights.slice(),
  load: async (weights) => model.weights.set(weights),
  evaluate: async () => model.evaluate(test),
  close: async () => {},
}

await runDaemon({
  data: '.medoid/embedded',
  origin: { kind: 'join', address },
  listen: ['/ip4/127.0.0.1/tcp/0'],
  learner,
})
console.log(`embedded accuracy ${model.evaluate(test).accuracy}`)
