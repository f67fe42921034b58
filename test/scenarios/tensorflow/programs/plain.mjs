// Loads the example's saved model into plain TensorFlow.js, without medoid or a native binding. Prints its weights.
import { readFileSync } from 'node:fs'
import * as tf from '@tensorflow/tfjs'

const read = (name) => readFileSync(`${process.argv[2]}/digits-model/${name}`)
const { modelTopology, weightsManifest } = JSON.parse(read('model.json'))
const [{ paths, weights: weightSpecs }] = weightsManifest
const weightData = new Uint8Array(read(paths[0])).buffer
tf.enableProdMode()
const model = await tf.loadLayersModel(tf.io.fromMemory({ modelTopology, weightSpecs, weightData }))
console.log(JSON.stringify(model.getWeights().flatMap((weight) => [...weight.dataSync()])))
