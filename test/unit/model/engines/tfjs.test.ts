/** TensorFlow.js runs the same graphs, and its own gradients agree with those that medoid writes. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { fileURLToPath } from 'node:url'
import '@tensorflow/tfjs-backend-cpu'
import { setBackend } from '@tensorflow/tfjs-core'
import type { Engine } from '../../../../src/model/engines/engine.ts'
import { tfjsDifferentiator, tfjsEngine } from '../../../../src/model/engines/tfjs.ts'
import { runGradientCases } from '../../../../src/model/use/gradient-cases.ts'

await setBackend('cpu')
const directory = fileURLToPath(new URL('../../../fixtures/vectors/gradients', import.meta.url))

async function failuresOn(engine: Engine): Promise<string[]> {
  const failed: string[] = []
  let count = 0
  for await (const { name, passed } of runGradientCases(directory, engine)) {
    count++
    if (!passed) failed.push(name)
  }
  assert.equal(count, 88)
  return failed
}

test('all gradient cases pass on TensorFlow.js', async () => {
  assert.deepEqual(await failuresOn(tfjsEngine()), [])
})

test('the gradients of TensorFlow.js itself are those of PyTorch, so the forward pass is right without our rules', async () => {
  // It has no gradient of Einsum, and gives equal maxima the whole slope each.
  assert.deepEqual(await failuresOn(tfjsDifferentiator()), ['einsum', 'reduce-max-ties'])
})
