/** Probes of a model with layers that `model.fit` trains, on the native binding. */
import assert from 'node:assert/strict'
import { createRequire } from 'node:module'
import { test } from 'node:test'
import { findPackage } from '../../../src/model/engines/added-engines.ts'
import { restoreUtilities } from '../../../src/model/engines/restore-utilities.ts'
import { recordRound, smoothedError } from '../../unit/client/replay-check.ts'

// A script gets this from its import of the client.
restoreUtilities()
const tf = createRequire(import.meta.url)(findPackage('tensorflow') ?? '@tensorflow/tfjs-node-gpu')

const images = tf.randomNormal([12, 3, 3, 1], 0, 1, 'float32', 1)
const classes = tf.tensor1d([0, 0, 0, 0, 0, 0, 0, 0, 1, 1, 1, 2])
const labels = tf.oneHot(classes.toInt(), 3).toFloat()

async function fitted(loss: string, rate: number, batchSize: number) {
  const layers = [
    tf.layers.conv2d({ inputShape: [3, 3, 1], filters: 2, kernelSize: 2 }),
    tf.layers.batchNormalization(),
    tf.layers.activation({ activation: 'tanh' }),
    tf.layers.flatten(),
    tf.layers.dropout({ rate }),
    tf.layers.dense({ units: 3, activation: 'softmax', kernelRegularizer: tf.regularizers.l2({ l2: 0.01 }) }),
  ]
  const model = tf.sequential({ layers })
  model.compile({ optimizer: 'adam', loss, metrics: ['accuracy'] })

  const targets = loss.startsWith('sparse') ? classes : labels
  const recorded = await recordRound(tf, model, () => model.fit(images, targets, { batchSize, verbose: 0 }))
  return { ...recorded, model, logits: (training: boolean) => model.apply(images, { training }).log() }
}

for (const loss of ['categoricalCrossentropy', 'sparseCategoricalCrossentropy'])
  test(`${loss}: a probe has the loss and margin of its model, in both modes`, async () => {
    const { check, model, logits } = await fitted(loss, 0, 12)
    const penalty = () => model.layers.at(-1).getWeights()[0].square().sum().mul(0.01)

    for (const mode of ['eval', 'train'] as const) {
      check({ mode }, () => tf.losses.softmaxCrossEntropy(labels, logits(mode === 'train')).add(penalty()))
      check({ mode, objective: 'margin' }, () => smoothedError(tf, labels, logits(mode === 'train')))
    }
  })

test('Dropout is off in eval mode, and follows the draw in train mode', async () => {
  const { check, probe, logits } = await fitted('categoricalCrossentropy', 0.5, 5)
  check({ objective: 'margin' }, () => smoothedError(tf, labels, logits(false)))

  const [first, other, again] = [1, 2, 1].map((draw) => probe({ mode: 'train', draw }))
  assert.deepEqual(again, first)
  assert.notDeepEqual(other, first)
})
