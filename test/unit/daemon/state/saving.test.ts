import assert from 'node:assert/strict'
import { link, readdir, readFile, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { readCheckpoint, writeCheckpoint } from '../../../../src/daemon/state/checkpoint.ts'
import { largeModelParameters, ModelFilePace } from '../../../../src/daemon/state/model-file-pace.ts'
import { replaceThroughSpare, spareBytes } from '../../../../src/daemon/state/spare-file.ts'
import { makeTemporaryDirectory } from '../../../../src/util/temporary-directory.ts'

test('a spare file is reused, unless a backup links to it, and a failed write keeps the last version', async () => {
  await using folder = await makeTemporaryDirectory('medoid-test-')
  const [path, backup] = [join(folder.path, 'file'), join(folder.path, 'backup')]
  const write = async (text: string) => {
    await replaceThroughSpare(path, [Buffer.from(text)])
    assert.equal(await readFile(path, 'utf8'), text)
    return (await stat(path)).ino
  }
  const [first, second] = [await write('the first version'), await write('second')]
  assert.notEqual(second, first)
  assert.equal(await write('third'), first)

  await link(path, backup)
  for (const text of ['fourth', 'fifth']) await write(text)
  assert.equal(await readFile(backup, 'utf8'), 'third')

  function* failing() {
    yield Buffer.from('six')
    throw new Error('ENOSPC')
  }
  await assert.rejects(replaceThroughSpare(path, failing()), /ENOSPC/)
  assert.equal(await readFile(path, 'utf8'), 'fifth')
  assert.deepEqual((await readdir(folder.path)).sort(), ['backup', 'file'])
})

test('a spare file counts as free space, unless a backup links to it', async () => {
  await using folder = await makeTemporaryDirectory('medoid-test-')
  const path = join(folder.path, 'file')
  const spareAfter = async (bytes: number) => {
    await replaceThroughSpare(path, [new Uint8Array(bytes)])
    return spareBytes(path)
  }
  assert.deepEqual([await spareAfter(10), await spareAfter(20)], [0, 10])
  await link(path, join(folder.path, 'backup'))
  assert.deepEqual([await spareAfter(30), await spareAfter(40)], [0, 30])
})

test('the last checkpoint of a large model leaves no spare file', async () => {
  await using folder = await makeTemporaryDirectory('medoid-test-')
  const parameters = new Float32Array(largeModelParameters)
  for (const step of [1, 2, 3])
    await writeCheckpoint(folder.path, { step, parameters: parameters.fill(step) }, { run: 'a', steps: 3 })
  const saved = await readCheckpoint(folder.path, 'a', new Float32Array(largeModelParameters))
  assert.deepEqual(saved, { parameters, step: 3, steps: 3 })
  assert.deepEqual(await readdir(folder.path), ['checkpoint.safetensors'])
})

test('a large model is written with the first checkpoint and then once a minute, and a small one always', () => {
  const writtenAt = (dimension: number) => {
    let now = 0
    const pace = new ModelFilePace(dimension, { now: () => now })
    return [0, 30, 60, 90].filter((seconds) => {
      now = 1000 * seconds
      const { isDue } = pace
      if (isDue) pace.noteWritten()
      return isDue
    })
  }
  assert.deepEqual(writtenAt(largeModelParameters), [0, 60])
  assert.deepEqual(writtenAt(largeModelParameters - 1), [0, 30, 60, 90])
})
