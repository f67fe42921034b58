// A script that knows nothing of the measuring round. Its BatchNormalization lies in a nested model.
import * as tf from '@tensorflow/tfjs'
import * as medoid from 'medoid/client'

const first = tf.layers.dense({ inputShape: [1], units: 1, kernelInitializer: 'ones' })
const inner = tf.sequential({ layers: [tf.layers.batchNormalization({ inputShape: [1] })] })
const model = tf.sequential({ layers: [first, inner] })
model.compile({ optimizer: tf.train.adam(0.1), loss: 'meanSquaredError' })
const xs = tf.tensor2d([0, 2, 0, 2, 5, 9], [6, 1])

const swarm = await medoid.join(model)
while (await swarm.receive()) {
  await model.fit(xs, xs, { batchSize: 4, shuffle: false, verbose: 0 })
  model.predict(xs.add(100))
  await swarm.send({ samples: 6 })
}
