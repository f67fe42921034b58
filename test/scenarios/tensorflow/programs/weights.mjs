// Trains a model with BatchNorm. Its argument says what it joins: a list of weights, or a model with a frozen base.
import * as tf from '@tensorflow/tfjs'
import * as medoid from 'medoid/client'

const [joined] = process.argv.slice(2)
const base = tf.sequential({
  layers: [tf.layers.dense({ inputShape: [2], units: 2 }), tf.layers.batchNormalization({ name: 'norm' })],
})
if (joined === 'frozenBase') base.trainable = false
const model = tf.sequential({ layers: [base, tf.layers.dense({ units: 1 })] })
model.compile({ optimizer: 'sgd', loss: 'meanSquaredError' })

const swarm = await medoid.join(joined === 'frozenBase' ? model : model[joined])
while (await swarm.receive()) {
  await model.fit(tf.randomNormal([8, 2]), tf.randomNormal([8, 1]), { verbose: 0 })
  await swarm.send({ samples: 8 })
}
