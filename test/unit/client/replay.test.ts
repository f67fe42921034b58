/** Probes of scripts with plain variables. test/scenarios/tensorflow/replay.ts has those with layers. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import '@tensorflow/tfjs-backend-cpu'
import * as tf from '@tensorflow/tfjs-core'
import { balancedLoss } from '../../../src/client/balanced-loss.ts'
import { registerTfjsGradients } from '../../../src/model/engines/tfjs-gradients.ts'
import { startTrainer } from '../../../src/model/trainer/trainer.ts'
import { silentLog } from '../../../src/util/log.ts'
import { recordRound, smoothedError } from './replay-check.ts'
import { quoted } from './scripts.ts'

await registerTfjsGradients()

type Loss = (labels: tf.Tensor, logits: tf.Tensor) => tf.Tensor

const classes = [0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 1, 2]
const features = tf.randomNormal([3, 4], 0, 1, 'float32', 1)
const oneHot = (labels: number[], width = 3) => tf.cast(tf.oneHot(labels, width), 'float32')

/** Trains two batches, and frees them. All samples of a class are equal. */
async function trained(loss: (labels: number[], logits: tf.Tensor) => tf.Tensor, width = 3) {
  const kernel = tf.variable(tf.randomNormal([4, width], 0, 1, 'float32', 2))
  // A fused operation is a custom gradient that ignores its arguments.
  const logitsOf = (labels: number[]) =>
    tf.fused.matMul({ a: tf.matMul(tf.gather(features, labels), kernel), b: tf.eye(width) })
  const optimiser = tf.train.sgd(0.1)
  const train = () => {
    for (const batch of [classes.slice(0, 6), classes.slice(6)])
      optimiser.minimize(() => loss(batch, logitsOf(batch)) as tf.Scalar, false, [kernel])
  }
  return { logitsOf, ...(await recordRound(tf, { kernel }, train)) }
}

const losses: Record<string, Loss> = {
  softmaxCrossEntropy: tf.losses.softmaxCrossEntropy,
  balancedLoss: balancedLoss([9, 2, 1]),
  logSoftmax: (labels, logits) => tf.neg(tf.mean(tf.mul(labels, tf.logSoftmax(logits)))),
  softmax: (labels, logits) => tf.neg(tf.mean(tf.mul(tf.log(tf.softmax(logits)), labels))),
}

for (const [name, loss] of Object.entries(losses))
  test(`${name}: a probe has the loss and margin of its model, and draws classes equally often`, async () => {
    const { check, logitsOf } = await trained((labels, logits) => loss(oneHot(labels), logits))
    check({}, () => loss(oneHot(classes), logitsOf(classes)))
    check({ objective: 'margin' }, () => smoothedError(tf, oneHot(classes), logitsOf(classes)))
    check({ samples: 12 }, () => loss(oneHot([0, 1, 2]), logitsOf([0, 1, 2])))
  })

test('one logit counts as two classes', async () => {
  const column = (labels: number[]) => tf.tensor2d(labels.map(Math.sign), [labels.length, 1])
  for (const loss of [tf.losses.sigmoidCrossEntropy, balancedLoss([9, 3])] as Loss[]) {
    const { check, logitsOf } = await trained((labels, logits) => loss(column(labels), logits), 1)
    const both = () => tf.mul(logitsOf(classes), [0, 1])
    check({ objective: 'margin' }, () => smoothedError(tf, oneHot(classes.map(Math.sign), 2), both()))
  }
})

test('tf.dropout acts only in train mode', async () => {
  const { check, probe, logitsOf } = await trained((_, logits) => tf.mean(tf.square(tf.dropout(logits, 0.3))))
  check({}, () => tf.mean(tf.square(logitsOf(classes))))
  assert.notEqual(probe({ mode: 'train' }).loss, probe({}).loss)
})

test('statistics without a layer have no eval mode, and the script says so', async () => {
  const model = { kernel: tf.variable(tf.ones([1])), moving_mean: tf.variable(tf.ones([1])) }
  const { report } = await recordRound(tf, model, () => {})
  assert.match(report.noReplay ?? '', /without their layers/)
})

test("probes queue with a trainer's other calls, and leave its model alone", async (t) => {
  const command = [process.execPath, join(import.meta.dirname, 'variables.mjs')].map(quoted).join(' ')
  const trainer = await startTrainer({ command, log: silentLog })
  t.after(() => trainer.abort())
  trainer.recordGradients()
  const probe = (slope: number) => trainer.probe({ model: Float32Array.of(slope), objective: 'loss' })
  const expected = (slope: number) => ({
    loss: 5 * (slope - 2) ** 2,
    gradient: Float32Array.of(10 * (slope - 2)),
  })

  // Each round quarters the distance to 2.
  await trainer.load(Float32Array.of(18))
  const [, ...found] = await Promise.all([trainer.descend({ step: 1 }, () => false), probe(-5), probe(3)])
  assert.deepEqual(found, [expected(-5), expected(3)])

  await Promise.all([probe(7), trainer.descend({ step: 2 }, () => false)])
  const [broken, { loss }] = await Promise.all([probe(Number.NaN), trainer.evaluate()])
  assert.equal(loss, 5)
  assert.ok(Number.isNaN(broken?.gradient[0]))

  const [, failure] = await Promise.all([probe(1), trainer.finish()])
  assert.deepEqual([failure, trainer.warnings.all], [undefined, []])
})
