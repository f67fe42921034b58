import assert from 'node:assert/strict'
import { mkdtemp, readFile, rm, stat, truncate, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { fixedOptimiserState } from '../../../../src/agreement/step-report.ts'
import { readCheckpoint, writeCheckpoint } from '../../../../src/daemon/state/checkpoint.ts'
import { ScratchFiles } from '../../../../src/daemon/state/scratch-files.ts'
import { checkpointPath } from '../../../../src/daemon/state/state-directory.ts'
import { modelShape, writeModel } from '../../../../src/model/files/model-file.ts'
import { decodeSafetensors, encodeSafetensors } from '../../../../src/model/files/safetensors.ts'
import { loadBytes, storedPieceBytes } from '../../../../src/util/stored-data.ts'
import { bytesOf } from '../../../../src/util/typed-array.ts'

const earlierFile = (values: Float32Array, metadata: Record<string, string>) =>
  encodeSafetensors({ tensors: [{ name: 'parameters', shape: [values.length], values }], metadata })

test('a checkpoint is read in place, and one of another run, size or length is left aside', async (t) => {
  const data = await mkdtemp(join(tmpdir(), 'medoid-test-'))
  t.after(() => rm(data, { recursive: true }))
  const [path, parameters, into] = [checkpointPath(data), Float32Array.of(1, 2, 3), new Float32Array(3)]
  assert.equal(await readCheckpoint(data, 'a', into), undefined)

  // A header of this length takes the other way.
  await writeModel(path, modelShape(3), parameters, {
    run: 'a',
    step: '6',
    steps: '9',
    note: 'x'.repeat(5000),
  })
  assert.deepEqual(await readCheckpoint(data, 'a', into), { parameters, step: 6, steps: 9 })
  await writeFile(path, earlierFile(parameters, { run: 'a', step: '7' }))
  assert.equal((await readCheckpoint(data, 'a', into))?.parameters, into)
  assert.deepEqual(into, parameters)

  assert.equal(await readCheckpoint(data, 'b', into), undefined)
  assert.equal(await readCheckpoint(data, 'a', new Float32Array(2)), undefined)
  await truncate(path, (await stat(path)).size - 1)
  assert.equal(await readCheckpoint(data, 'a', into), undefined)
})

test('a checkpoint without an optimiser differs from those of earlier releases only in its metadata', async (t) => {
  const data = await mkdtemp(join(tmpdir(), 'medoid-test-'))
  t.after(() => rm(data, { recursive: true }))
  const parameters = Float32Array.of(1, 2, 3)
  await writeCheckpoint(data, { step: 6, parameters }, { run: 'a', steps: 9 })
  const file = await readFile(checkpointPath(data))
  const { gmac = '' } = decodeSafetensors(file).metadata
  assert.deepEqual(file, earlierFile(parameters, { run: 'a', step: '6', steps: '9', gmac }))
})

test("the optimiser's state returns to memory or to files, and weights never return without it", async (t) => {
  const data = await mkdtemp(join(tmpdir(), 'medoid-test-'))
  const scratch = new ScratchFiles(data, assert.ifError)
  t.after(() => scratch.close().then(() => rm(data, { recursive: true })))
  const length = storedPieceBytes / 4 + 3
  const vectorOf = (offset: number) => new Float32Array(length).map((_, k) => k + offset)
  const [parameters, state] = [vectorOf(0), [0.25, 0.5].map((offset) => bytesOf(vectorOf(offset)))]
  const optimiserState = fixedOptimiserState(state)
  await writeCheckpoint(data, { step: 6, parameters, optimiserState }, { run: 'a', steps: 9 })
  for (const place of [undefined, scratch]) {
    const saved = await readCheckpoint(data, 'a', new Float32Array(length), place)
    assert.deepEqual([saved?.parameters, saved?.optimiserState?.vectors.map(loadBytes)], [parameters, state])
  }
  assert.equal(scratch.count, 2)

  const metadata = { run: 'a', step: '6', steps: '9', optimiserVectors: '1' }
  await writeModel(checkpointPath(data), modelShape(length), parameters, metadata)
  assert.equal(await readCheckpoint(data, 'a', new Float32Array(length)), undefined)
})
