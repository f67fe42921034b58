// Trains a small CNN on MNIST with TensorFlow's native binding. docs/start/typescript.md says how to run it.
import * as tf from '@tensorflow/tfjs-node-gpu'
import * as medoid from 'medoid/client'
import { loadDigits } from './digits.mjs'

const { train, test } = loadDigits(medoid.partition, medoid.members)

const model = tf.sequential({
  layers: [
    tf.layers.conv2d({ inputShape: [28, 28, 1], filters: 8, kernelSize: 5, strides: 2 }),
    tf.layers.batchNormalization({ momentum: 0.9 }),
    tf.layers.reLU(),
    tf.layers.maxPooling2d({ poolSize: 2 }),
    tf.layers.flatten(),
    tf.layers.dense({ units: 10, activation: 'softmax' }),
  ],
})
model.compile({
  optimizer: tf.train.sgd(medoid.config.get('lr', 0.1)),
  loss: 'categoricalCrossentropy',
  metrics: ['accuracy'],
})

function evaluate() {
  const [loss, accuracy] = model.evaluate(test.images, test.labels, { batchSize: 250 })
  return { samples: test.count, loss, accuracy }
}

const swarm = await medoid.join(model, { evaluate })
while (await swarm.receive()) {
  const { history } = await model.fit(train.images, train.labels, { batchSize: 50, verbose: 0 })
  await swarm.send({ samples: train.count, loss: history.loss.at(-1) })
}
await medoid.saveModel(model, `${medoid.stateDirectory}/digits-model`)
