// A script that fits a line with tf.Variables. Its argument names a mistake that it makes.
import '@tensorflow/tfjs-backend-cpu'
import * as tf from '@tensorflow/tfjs-core'
import * as medoid from '../../../src/client.ts'
import { registerTfjsGradients } from '../../../src/model/engines/tfjs-gradients.ts'

await registerTfjsGradients()

const [mistake] = process.argv.slice(2)
const tell = (event, ...values) => console.log(event, JSON.stringify(values))
const [slope, offset] = [tf.variable(tf.tensor1d([0])), tf.variable(tf.scalar(1), false)]
const [xs, ys] = [tf.tensor1d([1, 3]), tf.tensor1d([3, 7])]
const loss = () => tf.mean(tf.square(tf.sub(tf.add(tf.mul(slope, xs), offset), ys)))
const optimizer = tf.train.sgd(0.05)

async function main() {
  const swarm = await medoid.join([slope, offset], { evaluate: async () => ({ loss: tf.tidy(loss) }) })
  let first
  while (await swarm.receive()) {
    first ??= tf.clone(slope)
    tell('tensors', tf.memory().numTensors, tf.memory().numDataBuffers)
    if (mistake === 'break') break
    if (mistake === 'crash') throw new RangeError('the data are gone')
    if (mistake === 'thaw') offset.assign(tf.scalar(swarm.round))
    for (let step = 0; step < 2; step++) optimizer.minimize(loss)
    const sending = swarm.send({ samples: mistake === 'samples' ? -1 : 2, slope })
    if (mistake !== 'haste') await sending
  }
  tell('first', ...first.dataSync())
  slope.dispose()
}

await main().catch(console.error)
