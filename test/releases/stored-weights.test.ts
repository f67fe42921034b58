import assert from 'node:assert/strict'
import { test } from 'node:test'
import { readModel } from '../../src/index.ts'
import { modelShape, readTensorFile } from '../../src/model/files/model-file.ts'
import { layoutOf } from '../../src/model/flatten.ts'
import { folderOf } from './releases.ts'

const weightsOf = (release: string): string => folderOf(release, 'stored/finished/model.safetensors')

test("readModel converts the preview's weights, which have the input axis first", async () => {
  const path = weightsOf('8ddb182')
  const [first] = (await readTensorFile(path)).tensors
  const { parameters } = await readModel(path, modelShape('mlp'))

  // The weight from input 400 to unit 7.
  assert.deepEqual(first?.shape, [784, 100])
  assert.equal(parameters[7 * 784 + 400], first?.values[400 * 100 + 7])
  await assert.rejects(readModel(path, modelShape('cnn')), { code: 'MODEL_SAFETENSORS_BAD_TENSOR' })
})

test('readModel names the tensors of a model of 0.1.0 that the layout lacks', async (t) => {
  const warnings = t.mock.method(process, 'emitWarning', () => {}).mock
  for (const [release, skipped, count] of [
    ['f7370257', 0, 0],
    ['c2db4067', 1, 0],
    ['f7370257', 1, 1],
  ] as const) {
    const path = weightsOf(release)
    const layout = layoutOf((await readTensorFile(path)).tensors.slice(skipped))
    await readModel(path, { name: 'table', layout, dimension: layout.at(-1)?.end ?? 0 })
    assert.equal(warnings.callCount(), count)
  }
  const [first] = (await readTensorFile(weightsOf('f7370257'))).tensors
  assert.ok(`${warnings.calls[0]?.arguments[0]}`.includes(`also has ${first?.name}, which`))
})
