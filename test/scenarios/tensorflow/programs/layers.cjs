// A CommonJS script whose model has every kind of weight. Its argument has the options of `join`.
// It loads the client before the binding, and the example does the opposite.
const medoid = require('medoid/client')
const tf = require('@tensorflow/tfjs-node-gpu')

const tell = (event, ...values) => console.log(event, JSON.stringify(values))

// The automatic names of the later layers then differ between the members.
for (let i = 0; i < medoid.member; i++)
  tf.sequential({ layers: [tf.layers.dense({ inputShape: [1], units: 1 })] })

const base = tf.sequential({
  layers: [
    tf.layers.dense({
      inputShape: [4],
      units: 3,
      kernelInitializer: tf.initializers.glorotNormal({ seed: 1 }),
    }),
    tf.layers.batchNormalization(),
  ],
})
base.trainable = false
const shared = tf.layers.dense({ units: 3, kernelConstraint: tf.constraints.maxNorm({ maxValue: 0.01 }) })
const layers = [
  tf.layers.embedding({ inputDim: 5, outputDim: 2 }),
  tf.layers.bidirectional({ layer: tf.layers.simpleRNN({ units: 2, useBias: false }), mergeMode: 'concat' }),
  base,
  shared,
  shared,
  tf.layers.dense({ units: 1, name: 'head' }),
]
const input = tf.input({ shape: [2] })
const model = tf.model({ inputs: input, outputs: layers.reduce((x, layer) => layer.apply(x), input) })
model.compile({ optimizer: 'adam', loss: 'meanSquaredError' })
const [xs, ys] = [tf.tensor2d([0, 1, 1, 2, 2, 3], [3, 2]), tf.tensor2d([1, 2, 3], [3, 1])]

async function main() {
  const evaluate = () => ({ loss: model.evaluate(xs, ys) })
  const swarm = await medoid.join(model, { evaluate, ...JSON.parse(process.argv[2]) })
  while (await swarm.receive()) {
    tell('memory', tf.memory().numTensors, tf.memory().numBytes, tf.backend().getNumOfTFTensors())
    const { history } = await model.fit(xs, ys, { verbose: 0 })
    await swarm.send({ samples: 3, loss: history.loss })
  }
  tell('constrained', ...shared.getWeights()[0].dataSync())
}

main().catch(console.error)
