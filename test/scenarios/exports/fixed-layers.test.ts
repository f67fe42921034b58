/** Layers that act differently in training, as both exporters of PyTorch write them. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { onnxruntimeEngine } from '../../../src/model/engines/onnxruntime.ts'
import { forInference } from '../../../src/model/files/trained-model.ts'
import { GraphNetwork } from '../../../src/model/training/graph-network.ts'
import { relativeDistance } from '../../unit/model/helpers.ts'
import { networkOf, type StoredBatch, samplesOf } from './batch.ts'

import { open } from './exported-files.ts'

for (const name of ['pictures-recipe', 'pictures-older']) {
  test(`${name}: stochastic depth acts in training, and is not in the saved model`, async (t) => {
    const { model, samples } = await open(name)
    const [plain, random] = [networkOf(model, { dropout: false }), networkOf(model, { dropout: true })]
    t.after(() => Promise.all([plain.close(), random.close()]))
    const start = plain.initialParameters()
    assert.ok(
      relativeDistance(await random.gradient(start, samples), await plain.gradient(start, samples)) > 0.01,
    )
    assert.deepEqual(await random.predict(start, samples), await plain.predict(start, samples))
    assert.ok(!forInference(model).nodes.some(({ operation }) => operation.startsWith('Random')))
  })

  test(`${name}: a frozen batch normalisation uses and keeps its stored statistics`, async (t) => {
    const { model, samples } = await open(name)
    const freezing = (selection: { train?: string[]; freeze?: string[] }) =>
      new GraphNetwork({
        model,
        engine: onnxruntimeEngine(),
        loss: { kind: 'mse' },
        dropout: false,
        seed: 1,
        selection,
      })
    for (const selection of [{}, { freeze: ['bn.weight'] }, { freeze: ['conv.*'] }, { train: ['*.bias'] }])
      assert.ok(freezing(selection).estimatesStatistics)
    for (const selection of [{ freeze: ['bn.*'] }, { freeze: ['*.running_*'] }, { train: ['head.*'] }])
      assert.ok(!freezing(selection).estimatesStatistics)

    // With stored statistics, the gradient of a batch is the mean of its samples' gradients.
    const network = freezing({ freeze: ['bn.*'] })
    t.after(() => network.close())
    const start = network.initialParameters()
    const mean = new Float32Array(start.length)
    const { inputs, target } = await open(name)
    for (let row = 0; row < samples.size; row++) {
      const rowOf = ({ shape, data }: StoredBatch['target']) => {
        const length = data.length / samples.size
        return { shape: shape.with(0, 1), data: data.slice(row * length, (row + 1) * length) }
      }
      const one = await network.gradient(
        start,
        samplesOf({ inputs: inputs.map(rowOf), target: rowOf(target) }, model),
      )
      for (const [i, slope] of one.entries()) mean[i] = Number(mean[i]) + slope / samples.size
    }
    assert.ok(relativeDistance(await network.gradient(start, samples), mean) < 1e-3)
  })
}
