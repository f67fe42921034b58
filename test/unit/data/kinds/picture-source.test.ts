import assert from 'node:assert/strict'
import { readdirSync, readlinkSync, realpathSync, statSync } from 'node:fs'
import files from 'node:fs/promises'
import { syncBuiltinESMExports } from 'node:module'
import { join } from 'node:path'
import { test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import type { CacheOptions } from '../../../../src/data/kinds/picture-cache.ts'
import { decodedPictures } from '../../../../src/data/kinds/picture-source.ts'
import { save } from '../saved-files.ts'

const size = { height: 2, width: 2, channels: 1 } as const
const pixelsOf = (indices: readonly number[]) => indices.flatMap((index) => new Array(4).fill(index))

/** Picture i has the pixels i, and the picture 5 has them as floats. */
function counted(options: CacheOptions) {
  const decoded: number[] = []
  const decode = async (index: number) => {
    decoded.push(index)
    await setImmediate()
    if (index === 9) throw new Error('the file is gone')
    return (index === 5 ? new Float32Array(4) : new Uint8Array(4)).fill(index)
  }
  const source = decodedPictures(10, size, decode, options)
  const read = async (indices: number[]) =>
    assert.deepEqual([...(await source.read(indices))], pixelsOf(indices))
  return { source, decoded, read }
}

/** Returns the descriptors of this process's open files in `folder`. */
function openIn(folder: string): string[] {
  const links = readdirSync('/proc/self/fd').map((name) => `/proc/self/fd/${name}`)
  return links.filter(
    (link) =>
      statSync(link, { throwIfNoEntry: false }) && readlinkSync(link).startsWith(realpathSync(folder)),
  )
}

const onLinux = { skip: process.platform !== 'linux' }

test('pictures beyond the memory are decoded once, into a private file without a name', onLinux, async () => {
  const scratch = await save({})
  const { source, decoded, read } = counted({ memoryBytes: 8, diskBytes: 1000, scratch })
  await read([0, 1, 2, 3, 3, 4, 5])
  await read([5, 4, 3, 2, 1, 0])
  assert.deepEqual(decoded, [0, 1, 2, 3, 4, 5])
  const files = openIn(scratch).map((link) => statSync(link))
  assert.deepEqual(
    files.map(({ mode, size, nlink }) => [mode & 0o777, size, nlink]),
    [[0o600, 3 * 4 + 16, 0]],
  )
  await source.close()
  assert.deepEqual([openIn(scratch), readdirSync(scratch)], [[], []])
})

test('pictures for which the disk has no room, or which it fails to take, are decoded again', async () => {
  const scratch = await save({})
  for (const [options, again] of [
    [{ diskBytes: 9, scratch }, [3, 4]],
    [{ scratch: join(scratch, 'absent') }, [1, 2, 3, 4]],
  ] as const) {
    const { source, decoded, read } = counted({ memoryBytes: 4, ...options })
    for (const index of [0, 1, 2, 3, 4, 0, 1, 2, 3, 4]) await read([index])
    assert.deepEqual(decoded.slice(5), again)
    await source.close()
  }
})

test('the file of pictures leaves the reserved space free', async (t) => {
  const scratch = await save({})
  const reservedBytes = 5e10
  t.mock.method(files, 'statfs', async () => ({ type: 0, bavail: reservedBytes + 2 ** 32 + 9, bsize: 1 }))
  syncBuiltinESMExports()
  t.after(() => {
    t.mock.restoreAll()
    syncBuiltinESMExports()
  })
  const { source, decoded, read } = counted({ memoryBytes: 0, reservedBytes, scratch })
  for (const index of [0, 1, 2, 3, 0, 1, 2, 3]) await read([index])
  assert.deepEqual(decoded.slice(4), [2, 3])
  await source.close()
})

test('a prefetched batch is under way before the event loop turns, and needs no cache', async () => {
  const { source, decoded, read } = counted({ memoryBytes: 0, diskBytes: 0 })
  source.prefetch([3, 1, 3, 2])
  await new Promise((resolve) => queueMicrotask(() => process.nextTick(resolve)))
  assert.deepEqual(decoded, [3, 1, 2])
  source.prefetch([2, 7])
  await read([3, 1, 3, 2])
  source.prefetch([4])
  await read([2, 7])
  assert.deepEqual(decoded, [3, 1, 2, 7, 4])
  await read([3])
  assert.equal(decoded.length, 6)
  await source.close()
})

test('a picture that fails ahead of its use fails only the read that needs it', async () => {
  const { source, read } = counted({})
  source.prefetch([9, 1])
  await read([1])
  await assert.rejects(read([9]), /gone/)
  await source.close()
})
