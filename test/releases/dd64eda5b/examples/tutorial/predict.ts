// predict.ts
import type * as tf from '@tensorflow/tfjs'
import { loadWeights, saveModel } from 'medoid/client'
import { testDigits } from './digits.ts'
import { buildModel } from './model.ts'

const model = buildModel()
await loadWeights(model, '.medoid/founder/own.safetensors')
await saveModel(model, 'web')

const { images, labels, count } = testDigits(1, 5)
const predicted = (model.predict(images) as tf.Tensor).argMax(1)
const correct = await predicted.equal(labels.argMax(1)).sum().array()
console.log(`The first images show ${(await predicted.data()).slice(0, 5).join(' ')}`)
console.log(`${correct} of ${count} predictions are right`)
