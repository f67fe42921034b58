// A script with large variables. It keeps their arrays and clones from every round, and trains only the first.
// Scripts for earlier releases restore this function themselves.
process.getBuiltinModule('node:util').isNullOrUndefined ??= (value) => value === null || value === undefined
const tf = require('@tensorflow/tfjs-node-gpu')
const medoid = require('medoid/client')

const length = 20_000
const own = new Float32Array(length).fill(9)
const model = [tf.zeros([length]), tf.zeros([length]), tf.tensor1d(own)].map((x) => tf.variable(x))

async function main() {
  const swarm = await medoid.join(model)
  const [arrays, clones] = [[own], []]
  while (await swarm.receive()) {
    arrays.push(model[0].dataSync(), model[1].dataSync())
    clones.push(model[0].clone(), model[1].clone())
    model[0].assign(model[0].add(1))
    model[2].assign(tf.tensor1d(own))
    await swarm.send({ samples: 1 })
  }
  const kept = [arrays, clones.map((clone) => clone.dataSync())]
  console.log('kept', JSON.stringify(kept.map((list) => list.map((values) => values.at(-1)))))
}

main().catch(console.error)
