// Fits the same models with the balanced loss on each backend, and prints their losses, weights and probabilities.
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import * as tf from '@tensorflow/tfjs'
import { balancedLoss } from 'medoid/client'

// Otherwise the CPU computes small tensors.
tf.env().set('WEBGPU_CPU_FORWARD', false)

async function fit(counts, units) {
  const labels = counts.flatMap((count, label) => Array(count).fill(label))
  const xs = tf.tensor(labels.map((label, i) => [label - 1, Math.sin(i)]))
  const ys = units === 1 ? tf.tensor(labels, [labels.length, 1]) : tf.oneHot(labels, units).toFloat()
  const loss = balancedLoss(counts)
  const model = tf.sequential({
    layers: [tf.layers.dense({ inputShape: [2], units, kernelInitializer: 'ones' })],
  })
  model.compile({ optimizer: tf.train.sgd(0.5), loss })

  const { history } = await model.fit(xs, ys, { epochs: 3, batchSize: 8, shuffle: false, verbose: 0 })
  const logits = model.predict(xs)
  const results = [
    ...model.getWeights(),
    loss.probabilities(logits),
    loss(tf.tensor1d(labels, 'int32'), logits),
  ]
  const values = await Promise.all(results.map((tensor) => tensor.data()))
  return [...history.loss, ...values.flatMap((some) => [...some])]
}

const fitBoth = async () => [...(await fit([10, 4, 2], 3)), ...(await fit([13, 3], 1))]

const webgpu = await fitBoth()

const misused = balancedLoss([2, 2])
const [labels, probabilities] = [tf.tensor([0, 1, 0, 1]), tf.softmax(tf.ones([4, 2]))]
await assert.rejects(async () => {
  for (let call = 0; call < 100; call++) await sleep(call, misused(labels, probabilities))
}, /Remove the last layer's softmax/)

await tf.setBackend('cpu')
console.log(JSON.stringify({ webgpu, cpu: await fitBoth() }))
