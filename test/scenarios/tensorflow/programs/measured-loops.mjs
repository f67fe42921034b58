// The scripts of measuring.ts: `node measured-loops.mjs LOOP ROWS`. None knows of the measuring round.
import assert from 'node:assert/strict'
import * as tf from '@tensorflow/tfjs-node-gpu'
import * as medoid from 'medoid/client'

const [name, rows] = process.argv.slice(2)
const xs = tf.tensor2d(JSON.parse(rows))
const ys = xs.sum(1, true)
const shifted = xs.add(50)
const batches = [0, 32, 64].map((start) => {
  const size = Math.min(32, xs.shape[0] - start)
  return { xs: xs.slice(start, size), ys: ys.slice(start, size) }
})

const first = tf.layers.dense({ inputShape: [2], units: 2, kernelInitializer: 'identity' })
const norm = tf.layers.batchNormalization({ inputShape: [2] })
const base = tf.sequential({ layers: [norm] })
const model = tf.sequential({ layers: [first, base, tf.layers.dense({ units: 1 })] })

const compile = (one) => one.compile({ optimizer: tf.train.adam(0.1), loss: 'meanSquaredError' })
const fit = (x = xs, options = {}, one = model) =>
  one.fit(x, ys, { batchSize: 32, shuffle: false, verbose: 0, ...options })
const forward = (x) => tf.tidy(() => void model.apply(x, { training: true }))
const copyOf = (one) => one.getWeights().map((weight) => weight.clone())
const restore = (one, copy) => {
  one.setWeights(copy)
  tf.dispose(copy)
}
const errorOf = (output, target) => output.sub(target).square().mean()
const variablesOf = (one) => one.trainableWeights.map((weight) => weight.read())

compile(model)

/** Each loop prepares its training, and returns the work of one round. */
const loops = {
  fit: () => () => fit(xs, { epochs: 2, validationData: [shifted, ys] }),

  fitDataset() {
    const dataset = tf.data.array(batches)
    return () => model.fitDataset(dataset, { epochs: 1, verbose: 0 })
  },

  trainOnBatch: () => async () => {
    for (const batch of batches) await model.trainOnBatch(batch.xs, batch.ys)
  },

  compileInEachRound: () => async () => {
    const { optimizer } = model
    compile(model)
    optimizer.dispose()
    await fit()
  },

  minimize() {
    const optimizer = tf.train.momentum(0.01, 0.9)
    return () => {
      for (const batch of batches)
        optimizer.minimize(() => errorOf(model.apply(batch.xs, { training: true }), batch.ys))
    }
  },

  /** TensorFlow.js updates the statistics of a frozen layer too. */
  frozenBase() {
    base.trainable = false
    compile(model)
    return () => fit()
  },

  /** Only the generator joins. The critic must train, and keep its own momentum. */
  gan() {
    const ownNorm = tf.layers.batchNormalization({ inputShape: [1], momentum: 0.5 })
    const critic = tf.sequential({ layers: [ownNorm, tf.layers.dense({ units: 1 })] })
    const [ofGenerator, ofCritic] = [tf.train.adam(0.1), tf.train.adam(0.1)]
    const judge = (x) => critic.apply(x, { training: true })
    const kernel = () => variablesOf(critic).at(-2).dataSync()[0]
    const mean = () => ownNorm.movingMean.read().dataSync()[0]

    return () => {
      const kernelBefore = kernel()
      for (const batch of batches) {
        const fake = () => judge(model.apply(batch.xs, { training: true }))
        ofGenerator.minimize(() => errorOf(fake(), 1), false, variablesOf(model))
        ofCritic.minimize(
          () => errorOf(fake(), 0).add(errorOf(judge(batch.ys), 1)),
          false,
          variablesOf(critic),
        )
      }
      assert.notEqual(kernel(), kernelBefore)

      const expected = (mean() + 100) / 2
      tf.tidy(() => void judge(tf.fill([4, 1], 100)))
      assert.ok(Math.abs(mean() - expected) < 1e-3)
    }
  },

  /** Restores the first epoch. The second had other data. */
  earlyStopping: () => async () => {
    await fit()
    const best = copyOf(model)
    await fit(shifted)
    restore(model, best)
  },

  batchWithMomentumOne: () => async () => {
    await fit()
    norm.momentum = 1
    forward(shifted)
    norm.momentum = 0.99
  },

  batchThatIsUndone: () => async () => {
    for (const batch of batches) {
      await model.trainOnBatch(batch.xs, batch.ys)
      const before = norm.getWeights().map((weight) => weight.arraySync())
      forward(shifted)
      restore(
        norm,
        before.map((values) => tf.tensor(values)),
      )
    }
  },

  resetAndEstimate: () => async () => {
    await fit(shifted)
    tf.tidy(() => {
      norm.movingMean.write(tf.zeros([2]))
      norm.movingVariance.write(tf.ones([2]))
    })
    for (const batch of batches) forward(batch.xs)
  },

  estimateByMomentum: () => async () => {
    await fit(shifted)
    for (const [count, batch] of batches.entries()) {
      norm.momentum = count / (count + 1)
      forward(batch.xs)
    }
    norm.momentum = 0.99
  },

  frozenStatistics() {
    norm.momentum = 1
    return () => fit()
  },

  restoringTheReceivedModel: () => async () => {
    const received = copyOf(model)
    await fit()
    restore(model, received)
  },

  oneSmallBatch() {
    const [x, y] = [xs.slice(0, 8), ys.slice(0, 8)]
    return () => model.trainOnBatch(x, y)
  },

  joiningOnlyTheWeights: () => () => fit(),
}

const work = loops[name]()
const swarm = await medoid.join(name === 'joiningOnlyTheWeights' ? model.weights : model)
while (await swarm.receive()) {
  await work()
  await swarm.send()
  console.log('tensors', JSON.stringify([tf.memory().numTensors]))
}
