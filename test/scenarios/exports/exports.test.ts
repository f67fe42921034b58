/** Models that PyTorch 2.10 exported in three ways. make_files.py wrote them, with PyTorch's gradients and outputs. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { stateDictOf } from '../../../src/model/files/state-dict.ts'
import { parametersOf, separateMerged } from '../../../src/model/graph/parameters.ts'
import { openModel } from '../../../src/model/training/open-model.ts'
import { warningsOfFile } from '../../../src/model/use/export-warnings.ts'
import { relativeDistance } from '../../unit/model/helpers.ts'
import { networkOf } from './batch.ts'

import { open, pathOf } from './exported-files.ts'

const warningsOf = async (name: string) =>
  warningsOfFile(await openModel(pathOf(`${name}.onnx`), { seed: 1 })).join('\n')

/** For each file, the module's parameters that are not trained, and the other tensors that are. */
const differences = {
  'pictures-recipe': { lost: [], extra: [] },
  'pictures-older': { lost: [], extra: ['mean'] },
  'pictures-defaults': { lost: ['bn.bias', 'bn.weight'], extra: [] },
  'tokens-recipe': { lost: [], extra: [] },
  'tokens-older': { lost: ['temperature'], extra: [] },
  'tokens-defaults': { lost: ['token'], extra: [] },
}

for (const [name, expected] of Object.entries(differences))
  test(`${name}: gradient and output are PyTorch's, for another batch size than the export's`, async (t) => {
    const { model, samples, gradients, output } = await open(name)
    const network = networkOf(model, { dropout: false })
    t.after(() => network.close())
    const start = network.initialParameters()
    const trained = parametersOf(separateMerged(model)).flatMap((one) =>
      one.trained ? one.originalName : [],
    )
    const lost = Object.keys(gradients).filter((one) => !trained.includes(one))
    assert.deepEqual({ lost: lost.sort(), extra: trained.filter((one) => !(one in gradients)) }, expected)

    const gradient = await network.gradient(start, samples)
    const { tensors } = stateDictOf(network.modelWith(gradient, network.storedStatistics))
    const shared = tensors.filter((one) => trained.includes(one.name) && one.name in gradients)
    assert.equal(shared.length, Object.keys(gradients).length - lost.length)
    const ours = Float32Array.from(shared.flatMap(({ values }) => [...values]))
    assert.ok(
      relativeDistance(ours, Float32Array.from(shared.flatMap((one) => gradients[one.name] ?? []))) < 1e-3,
    )
    const { outputs } = await network.predict(start, samples)
    assert.ok(relativeDistance(outputs, Float32Array.from(output)) < 1e-3)
  })

test('the saved state_dict has buffers of any type, but no constants', async () => {
  const names = stateDictOf((await open('tokens-recipe')).model).tensors.map(({ name }) => name)
  const parameters = ['embedding.weight', 'qkv.bias', 'qkv.weight', 'temperature', 'token']
  assert.deepEqual(names.sort(), [...parameters, 'causal', 'order'].sort())
})

test('each loss of an export is reported, and the recipe gives no warning', async () => {
  assert.match(await warningsOf('pictures-defaults'), /merged batch normalisation .*\(bn\)/)
  assert.match(await warningsOf('tokens-defaults'), /merged these tensors .*: token\b/)
  assert.match(await warningsOf('pictures-older'), /will be trained: mean\./)
  assert.match(await warningsOf('tokens-older'), /will not be trained: temperature\./)
  assert.equal((await warningsOf('pictures-recipe')) + (await warningsOf('tokens-recipe')), '')
})
