// Builds one network in several ways, and then one whose custom layer hides a layer.
import * as tf from '@tensorflow/tfjs'
import * as medoid from 'medoid/client'

const dense = (name) => tf.layers.dense({ units: 1, inputShape: [1], useBias: false, name })
const sequential = (...layers) => tf.sequential({ layers })
const inputs = tf.input({ shape: [1] })
const functional = tf.model({ inputs, outputs: dense().apply(dense().apply(inputs)) })
const loaded = await tf.models.modelFromJSON(functional.toJSON(null, false))
for (const model of [
  sequential(dense(), dense()),
  sequential(sequential(dense()), dense()),
  functional,
  loaded,
]) {
  await medoid.loadWeights(model, 'stable.safetensors')
  await medoid.join(model, { stableNames: true, local: ['w1.kernel'] })
  console.log(`${model.getWeights().map((weight) => weight.dataSync())}`)
}

class Block extends tf.layers.Layer {
  static className = 'Block'

  constructor(inner) {
    super({ inputShape: [1] })
    this.inner = inner
    inner.apply(inputs)
  }

  call(x) {
    return this.inner.apply(x)
  }
}

const extra = dense('joined')
const model = sequential(new Block(extra), new Block(dense('forgotten')), dense())
model.compile({ optimizer: 'sgd', loss: 'meanSquaredError' })
const swarm = await medoid.join({ model, extra })
while (await swarm.receive()) {
  await model.fit(tf.ones([2, 1]), tf.ones([2, 1]), { verbose: 0 })
  await swarm.send()
}
