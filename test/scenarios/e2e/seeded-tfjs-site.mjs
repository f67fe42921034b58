// A seeded TensorFlow.js script with Adam. Sites differ in size and initial model, and evaluations draw numbers too.
// With 2^18 weights, daemons and the simulator both take their paths for large models.
import * as tf from '@tensorflow/tfjs-core'
import '@tensorflow/tfjs-backend-cpu'
import * as medoid from '../../../src/client.ts'

import { registerTfjsGradients } from '../../../src/model/engines/tfjs-gradients.ts'

await registerTfjsGradients()

let draws = 1000 * medoid.member + medoid.seed()
const normal = (...shape) => tf.randomNormal(shape, 0, 1, 'float32', draws++)
const model = { first: tf.variable(normal(64, 2048)), second: tf.variable(normal(2048, 64)) }
const optimizer = tf.train.adam(medoid.config.get('lr'))
const samples = 8 * medoid.member

function loss() {
  const x = normal(samples, 64)
  return tf.mean(tf.squaredDifference(tf.matMul(tf.tanh(tf.matMul(x, model.first)), model.second), x))
}

const swarm = await medoid.join(model, { evaluate: () => ({ samples, loss: loss() }) })
while (await swarm.receive()) {
  optimizer.minimize(loss)
  await swarm.send({ samples })
}
