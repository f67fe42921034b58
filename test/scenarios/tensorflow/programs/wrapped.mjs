// Wraps a model with two equal branches. The argument `loaded` rebuilds it, which creates its weights in another order.
import * as tf from '@tensorflow/tfjs'
import * as medoid from 'medoid/client'

const inputs = tf.input({ shape: [1] })
const branch = () => tf.layers.dense({ units: 1, useBias: false }).apply(inputs)
const layer = tf.model({ inputs, outputs: tf.layers.concatenate().apply([branch(), branch()].reverse()) })
const built = tf.sequential({ layers: [tf.layers.timeDistributed({ layer, inputShape: [1, 1] })] })
const [origin, file] = process.argv.slice(2)
const model = origin === 'loaded' ? await tf.models.modelFromJSON(built.toJSON(null, false)) : built
if (file) await medoid.loadWeights(model, file)
const swarm = await medoid.join(model)
while (await swarm.receive()) {
  const [left, right] = model.predict(tf.ones([1, 1, 1])).dataSync()
  await swarm.send({ left, right })
}
