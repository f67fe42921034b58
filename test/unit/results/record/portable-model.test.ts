import assert from 'node:assert/strict'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { modelShape, writeModel } from '../../../../src/model/files/model-file.ts'
import { openPortableModel } from '../../../../src/results/record/portable-model.ts'

test('sites serve the same bytes, whether or not their release writes the note format', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'medoid-portable-'))
  t.after(() => rm(directory, { recursive: true }))
  const served = async (notes: Record<string, string>) => {
    const path = join(directory, 'model.safetensors')
    await writeModel(path, modelShape(1), Float32Array.of(7), notes)
    await using model = await openPortableModel(path)
    return await model.read(0, model.bytes)
  }
  assert.deepEqual(await served({ format: 'pt', step: '3' }), await served({ step: '3' }))
})
