// train.ts: trains alone, or in a swarm if a daemon starts it.
import * as medoid from 'medoid/client'
import { testDigits, trainingDigits } from './digits.ts'
import { Classifier } from './model.ts'

const training = trainingDigits(medoid.member, medoid.members)
const test = testDigits()
const model = new Classifier()

const swarm = await medoid.join({ parameters: model.weights }, { evaluate: () => model.evaluate(test) })
while (await swarm.receive()) {
  model.train(training)
  await swarm.send({ samples: training.length })
}
console.log(`final accuracy ${model.evaluate(test).accuracy}`)
