/** An ordinary TensorFlow.js script: three dense layers learn Fashion-MNIST with Adam. A round is one epoch. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { gunzipSync } from 'node:zlib'
import * as tf from '@tensorflow/tfjs-core'
import '@tensorflow/tfjs-backend-cpu'
import * as medoid from '../../../src/client.ts'
import { partition } from '../../../src/data/sampling/partition.ts'
import { registerTfjsGradients } from '../../../src/model/engines/tfjs-gradients.ts'
import { permutation, seededRandom } from '../../../src/util/prng.ts'

const [samples, batch, classes] = [2000, 32, 10]
const { values } = parseArgs({ options: { sites: { type: 'string' } }, allowPositionals: true })

/** Returns the first images at 14 x 14 pixels, and their labels. */
function readClothes(part: string): { images: tf.Tensor; labels: Uint8Array } {
  const read = (name: string, header: number, count: number) => {
    const file = gunzipSync(readFileSync(join(medoid.dataset ?? '.', `${part}-${name}-ubyte.gz`)))
    return Uint8Array.from(file.subarray(header, header + count))
  }
  const images = tf.tidy(() => {
    const pixels = tf.tensor4d(read('images-idx3', 16, samples * 28 * 28), [samples, 28, 28, 1], 'float32')
    return tf.reshape(tf.div(tf.sub(tf.avgPool(pixels, 2, 2, 'valid'), 73), 90), [samples, -1])
  })
  return { images, labels: read('labels-idx1', 8, samples) }
}

await registerTfjsGradients()
const [train, test] = [readClothes('train'), readClothes('t10k')]
const split = { seed: medoid.seed(), members: Number(values.sites), atLeast: batch }
const rows = partition(train.labels, { kind: 'dirichlet', alpha: 0.5 }, split)[medoid.member - 1]
if (rows === undefined) throw new Error(`--sites must be at least ${medoid.member}.`)

const dense = (inputs: number, outputs: number) => ({
  kernel: tf.variable(
    tf.randomNormal([inputs, outputs], 0, inputs ** -0.5, 'float32', medoid.seed() + inputs),
  ),
  bias: tf.variable(tf.zeros([outputs])),
})
const layers = [dense(196, 56), dense(56, 32), dense(32, classes)]
const optimizer = tf.train.adam(0.003)

function predict(images: tf.Tensor): tf.Tensor {
  return layers.reduce(
    (features, { kernel, bias }, i) =>
      tf.add(tf.matMul(i === 0 ? features : tf.relu(features), kernel), bias),
    images,
  )
}

function evaluate() {
  const predicted = tf.tidy(() => tf.argMax(predict(test.images), 1).dataSync())
  return { samples, accuracy: test.labels.filter((label, i) => label === predicted[i]).length / samples }
}

function trainOn(chosen: number[]): void {
  optimizer.minimize(() => {
    const labels = tf.oneHot(
      chosen.map((row) => Number(train.labels[row])),
      classes,
    )
    return tf.losses.softmaxCrossEntropy(labels, predict(tf.gather(train.images, chosen)))
  })
}

const swarm = await medoid.join(
  layers.flatMap(({ kernel, bias }) => [kernel, bias]),
  { evaluate },
)
while (await swarm.receive()) {
  const random = seededRandom(medoid.seed(), 'order', medoid.member, swarm.round)
  const order = Array.from(permutation(rows.length, random), (i) => Number(rows[i]))
  for (let from = 0; from < order.length; from += batch) trainOn(order.slice(from, from + batch))
  await swarm.send({ samples: rows.length })
}
