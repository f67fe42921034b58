// train.ts
import * as tf from '@tensorflow/tfjs'
import * as medoid from 'medoid/client'
import { type Digits, testDigits, trainingDigits, validationDigits } from './digits.ts'
import { buildModel } from './model.ts'

const training = trainingDigits(medoid.partition, medoid.members)
const validation = validationDigits(medoid.partition, medoid.members)
const test = testDigits(medoid.partition, medoid.members)
const model = buildModel()
console.log(`Training on partition ${medoid.partition}, with the backend ${tf.getBackend()}`)

function measure({ images, labels, count }: Digits) {
  const [loss, accuracy] = model.evaluate(images, labels, { batchSize: 250 }) as tf.Scalar[]
  return { samples: count, loss, accuracy, labels, scores: model.predict(images) }
}

const swarm = await medoid.join(model, { evaluate: () => measure(test), validate: () => measure(validation) })
while (await swarm.receive()) {
  await model.fit(training.images, training.labels, { batchSize: 50, verbose: 0 })
  await swarm.send({ samples: training.count })
}
const accuracy = await measure(test).accuracy?.array()
console.log(`Final accuracy ${accuracy?.toFixed(3)}`)
