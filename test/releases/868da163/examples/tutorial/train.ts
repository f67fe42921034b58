// train.ts
import * as tf from '@tensorflow/tfjs'
import * as medoid from 'medoid/client'
import { testDigits, trainingDigits } from './digits.ts'
import { buildModel } from './model.ts'

const training = trainingDigits(medoid.member, medoid.members)
const test = testDigits()
const model = buildModel()
console.log(`Training on the backend ${tf.getBackend()}`)

function evaluate() {
  const [loss, accuracy] = model.evaluate(test.images, test.labels, { batchSize: 250 }) as tf.Scalar[]
  return { samples: test.count, loss, accuracy }
}

const swarm = await medoid.join(model, { evaluate })
while (await swarm.receive()) {
  await model.fit(training.images, training.labels, { batchSize: 50, verbose: 0 })
  await swarm.send({ samples: training.count })
}
const accuracy = await evaluate().accuracy?.array()
console.log(`Final accuracy ${accuracy?.toFixed(3)}`)
