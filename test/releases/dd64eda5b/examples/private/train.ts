// train.ts
import { hash } from 'node:crypto'
import * as tf from '@tensorflow/tfjs'
import * as medoid from 'medoid/client'
import { type Patients, readPatients } from './patients.ts'

// Only a patient's own id decides. A split by position would let one patient change which others train.
const isHeldOut = (id: string) => hash('sha256', id, 'buffer').readUInt32BE() % 5 === 0
const file = medoid.dataset ?? `site-${medoid.member}.csv`
const { count, xs, ys } = readPatients(file, (id) => !isHeldOut(id))
const heldOut = readPatients(file, isHeldOut)
const test = readPatients('test.csv')

// A private swarm sends no initial model, so all members must build the same one.
const seeded = (layer: number) => tf.initializers.glorotUniform({ seed: medoid.seed() + layer })
const model = tf.sequential()
model.add(tf.layers.dense({ inputShape: [6], units: 8, activation: 'tanh', kernelInitializer: seeded(0) }))
model.add(tf.layers.dense({ units: 2, kernelInitializer: seeded(1) }))
const optimizer = tf.train.sgd(0.2)

function lossOfRecord(record: number) {
  const logits = model.apply(xs.slice(record, 1), { training: true }) as tf.Tensor
  return tf.losses.softmaxCrossEntropy(ys.slice(record, 1), logits)
}

function measure(patients: Patients) {
  return tf.tidy(() => {
    const logits = model.apply(patients.xs) as tf.Tensor
    const accuracy = tf.metrics.categoricalAccuracy(patients.ys, logits).mean()
    return { samples: patients.count, loss: tf.losses.softmaxCrossEntropy(patients.ys, logits), accuracy }
  })
}

const swarm = await medoid.join(model, {
  evaluate: () => measure(test),
  validate: () => measure(heldOut),
  privateRecords: count,
})
while (await swarm.receive()) {
  await swarm.privateStep(optimizer, lossOfRecord)
  await swarm.send()
}
