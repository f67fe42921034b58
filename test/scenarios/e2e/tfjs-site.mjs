// A TensorFlow.js script that fits a line. Its argument says how many times as long as a fast site it takes for a round.
import '@tensorflow/tfjs-backend-cpu'
import { setTimeout } from 'node:timers/promises'
import * as tf from '@tensorflow/tfjs-core'
import * as medoid from '../../../src/client.ts'
import { registerTfjsGradients } from '../../../src/model/engines/tfjs-gradients.ts'

await registerTfjsGradients()

const slowness = Number(process.argv[2])
const slope = tf.variable(tf.scalar(0))
const [xs, ys] = [tf.tensor1d([1, 3]), tf.tensor1d([2, 6])]
const optimizer = tf.train.sgd(0.05)

const swarm = await medoid.join([slope])
while (await swarm.receive()) {
  optimizer.minimize(() => tf.mean(tf.square(tf.sub(tf.mul(slope, xs), ys))))
  // The long first round uses up the reserve that an adaptive deadline would give a slow site.
  await setTimeout(slowness * (swarm.round === 1 ? 5_000 : 3_000))
  await swarm.send({ samples: 2 })
}
