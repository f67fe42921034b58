import assert from 'node:assert/strict'
import { execFileSync, spawnSync } from 'node:child_process'
import { statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { test } from 'node:test'
import { SharedModel } from '../../../../src/model/trainer/shared-model.ts'

const mebibyte = 2 ** 20

test('the shared model takes its space at once', async () => {
  const bytes = 3 * mebibyte + 4
  const model = await SharedModel.create(bytes)
  const { size, blocks } = statSync(model.path)
  await model.close()

  assert.equal(size, bytes)
  // A file system on a disk may compress the zeros.
  assert.ok(512 * blocks >= bytes || !model.path.startsWith('/dev/shm/'))
})

/** Runs the command that follows it with a /dev/shm of its own, of 16 MiB. */
const inSmallMemory = [
  process.getuid?.() === 0 ? '-m' : '-rm',
  ...['sh', '-c', 'mount -t tmpfs -o size=16m tmpfs /dev/shm && exec "$@"', 'sh'],
]
const skip = spawnSync('unshare', [...inSmallMemory, 'true']).status !== 0 && 'this needs a mount namespace'

/** Creates models of these sizes in MiB at the same moment, and returns their folders. */
function foldersFor(...sizes: number[]): string[] {
  const program = `
    import { dirname } from 'node:path'
    import { SharedModel } from '${import.meta.resolve('../../../../src/model/trainer/shared-model.ts')}'
    const models = await Promise.all([${sizes}].map((size) => SharedModel.create(size * ${mebibyte})))
    console.log(JSON.stringify(models.map(({ path }) => dirname(path))))
    for (const model of models) await model.close()`
  const command = [...inSmallMemory, process.execPath, '--input-type=module', '-e', program]
  return JSON.parse(execFileSync('unshare', command, { encoding: 'utf8' }))
}

test('the shared model is in /dev/shm only if twice its size is free there', { skip }, () => {
  assert.deepEqual([...foldersFor(7), ...foldersFor(9)], ['/dev/shm', tmpdir()])
})

test('members that join at the same moment do not count the same free space', { skip }, () => {
  const inMemory = foldersFor(5, 5, 5, 5).filter((folder) => folder === '/dev/shm')
  assert.ok(inMemory.length <= 2, `${inMemory.length} models of 5 MiB`)
})
