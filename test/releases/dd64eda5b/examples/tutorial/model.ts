// model.ts
import * as tf from '@tensorflow/tfjs'

export function buildModel(): tf.LayersModel {
  const model = tf.sequential()
  model.add(tf.layers.dense({ inputShape: [14 * 14], units: 32, activation: 'relu' }))
  model.add(tf.layers.dense({ units: 10, activation: 'softmax' }))
  model.compile({ optimizer: tf.train.sgd(0.5), loss: 'categoricalCrossentropy', metrics: ['accuracy'] })
  return model
}
