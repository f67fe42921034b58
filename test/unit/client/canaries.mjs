// A private script whose records are the canaries of src/lab/audit/canaries.ts. Its argument is a file that lists them.
import { readFileSync } from 'node:fs'
import '@tensorflow/tfjs-backend-cpu'
import * as tf from '@tensorflow/tfjs-core'
import * as medoid from '../../../src/client.ts'

const { canaries, inside } = JSON.parse(readFileSync(process.argv[2], 'utf8'))
const weights = tf.variable(tf.zeros([canaries]))
const optimizer = tf.train.sgd(1)

/** The loss is 100 times one weight. The plain backend's gradient of `tf.gather` would take a second for each record. */
function lossOfRecord(record) {
  const gradFunc = () => {
    const gradient = new Float32Array(canaries)
    gradient[inside[record]] = 100
    return tf.tensor1d(gradient)
  }
  return tf.customGrad((all) => ({ value: tf.scalar(100 * all.dataSync()[inside[record]]), gradFunc }))(
    weights,
  )
}

const swarm = await medoid.join({ weights }, { privateRecords: inside.length })
while (await swarm.receive()) {
  await swarm.privateStep(optimizer, lossOfRecord)
  await swarm.send()
}
