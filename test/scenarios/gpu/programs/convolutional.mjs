// A convolutional network with BatchNorm in TensorFlow.js, on the tutorial's digits.
import * as tf from '@tensorflow/tfjs'
import * as medoid from 'medoid/client'
import { testDigits, trainingDigits } from './digits.ts'

const training = trainingDigits(medoid.partition, medoid.members)
const test = testDigits(medoid.partition, medoid.members)

const model = tf.sequential({
  layers: [
    tf.layers.reshape({ inputShape: [14 * 14], targetShape: [14, 14, 1] }),
    tf.layers.conv2d({ filters: 8, kernelSize: 3 }),
    tf.layers.batchNormalization({ momentum: 0.9 }),
    tf.layers.reLU(),
    tf.layers.maxPooling2d({ poolSize: 2 }),
    tf.layers.flatten(),
    tf.layers.dense({ units: 10, activation: 'softmax' }),
  ],
})
model.compile({ optimizer: tf.train.sgd(0.1), loss: 'categoricalCrossentropy', metrics: ['accuracy'] })

function evaluate() {
  const [loss, accuracy] = model.evaluate(test.images, test.labels, { batchSize: 250 })
  return { samples: test.count, loss, accuracy }
}

const swarm = await medoid.join(model, { evaluate })
while (await swarm.receive()) {
  await model.fit(training.images, training.labels, { batchSize: 50, verbose: 0 })
  await swarm.send({ samples: training.count })
}
