/** Model files are written completely or not at all. */
import assert from 'node:assert/strict'
import { mkdir, mkdtemp, readdir, readFile, rm, truncate, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { modelShape, readModel, writeModel } from '../../../src/model/files/model-file.ts'
import { isCodedError } from '../../../src/util/coded-error.ts'

let directory: string
const mlp = modelShape('mlp')
const parameters = Float32Array.from({ length: mlp.dimension }, (_, i) => i / 7)

before(async () => {
  directory = await mkdtemp(join(tmpdir(), 'medoid-model-'))
})

after(() => rm(directory, { recursive: true }))

test('a written model can be read with its metadata, and no other file remains', async () => {
  const folder = join(directory, 'whole')
  await mkdir(folder)
  const path = join(folder, 'model.safetensors')
  await writeModel(path, mlp, parameters, { step: '7' })
  assert.deepEqual(await readModel(path, mlp), { parameters, metadata: { step: '7' } })
  assert.deepEqual(await readdir(folder), ['model.safetensors'])
})

test('writing again replaces the file', async () => {
  const path = join(directory, 'again.safetensors')
  await writeModel(path, mlp, parameters, { step: '1' })
  await writeModel(path, mlp, parameters, { step: '2' })
  assert.equal((await readModel(path, mlp)).metadata.step, '2')
})

test('a failed write leaves the old file unchanged, and no temporary file', async () => {
  const folder = join(directory, 'taken')
  const path = join(folder, 'model.safetensors')
  // A directory has the name of the file, so renaming the finished temporary file fails.
  await mkdir(join(path, 'occupied'), { recursive: true })
  await assert.rejects(writeModel(path, mlp, parameters, {}), (error) =>
    isCodedError(error, 'MODEL_FILE_FAILED'),
  )
  assert.deepEqual(await readdir(folder), ['model.safetensors'])
})

test('an error for a missing directory names it', async () => {
  const path = join(directory, 'absent', 'model.safetensors')
  await assert.rejects(
    writeModel(path, mlp, parameters, {}),
    (error) => isCodedError(error, 'MODEL_FILE_FAILED') && error.message.includes(path),
  )
})

test('a model of another architecture is rejected', async () => {
  const path = join(directory, 'mlp.safetensors')
  await writeModel(path, mlp, parameters, {})
  await assert.rejects(readModel(path, modelShape('cnn')), (error) =>
    isCodedError(error, 'MODEL_SAFETENSORS_BAD_TENSOR'),
  )
})

test('a truncated file is rejected', async () => {
  const path = join(directory, 'short.safetensors')
  await writeModel(path, mlp, parameters, {})
  await truncate(path, (await readFile(path)).length - 4)
  await assert.rejects(readModel(path, mlp), (error) => isCodedError(error, 'MODEL_SAFETENSORS_BAD_TENSOR'))
})

test('a file far larger than the expected model is rejected without reading it', async () => {
  const path = join(directory, 'large.safetensors')
  await writeFile(path, '')
  await truncate(path, 2 ** 34)
  await assert.rejects(readModel(path, mlp), (error) => isCodedError(error, 'MODEL_FILE_FAILED'))
})
