import assert from 'node:assert/strict'
import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { createGunzip, gzipSync } from 'node:zlib'
import { ByteStore, openFile, openUnpacked, unpack } from '../../../../src/data/formats/byte-source.ts'

const directory = await mkdtemp(join(tmpdir(), 'medoid-bytes-'))
after(() => rm(directory, { recursive: true }))

/** Bytes that differ from place to place. */
const pattern = (length: number, start = 0) =>
  Uint8Array.from({ length }, (_, i) => ((start + i) * 7919) % 251)

test('a store returns what was appended, in memory, beyond it and across the border', async () => {
  const memoryBytes = 2 ** 20
  const store = new ByteStore('x', { memoryBytes, scratch: directory })
  const whole = pattern(3 * memoryBytes + 5)
  for (let from = 0; from < whole.length; from += 300_000)
    await store.append(whole.subarray(from, from + 300_000))
  assert.equal(store.size, whole.length)
  for (const [position, length] of [
    [0, 10],
    [memoryBytes - 3, 7],
    [2 * memoryBytes, 100],
    [whole.length - 1, 1],
    [0, whole.length],
  ] as const)
    assert.deepEqual(await store.read(position, length), whole.slice(position, position + length))
  assert.deepEqual(await readdir(directory), [], 'the temporary file has a name')
  await store.close()
})

test('a store says which directory is full or missing', async () => {
  const store = new ByteStore('x', { memoryBytes: 0, scratch: join(directory, 'absent') })
  await assert.rejects(store.append(pattern(1)), { code: 'DATA_NO_SPACE', message: /absent/ })
})

test('a file compressed with gzip is read unpacked, and one that is not as it is', async () => {
  const bytes = pattern(3_000_000)
  for (const [name, content] of [
    ['plain', bytes],
    ['packed.csv', gzipSync(bytes)],
  ] as const) {
    const file = join(directory, name)
    await writeFile(file, content)
    const source = await openUnpacked(file)
    assert.equal(source.size, bytes.length)
    assert.deepEqual(await source.read(2_999_000, 1000), bytes.slice(2_999_000))
    await source.close()
    await rm(file)
  }
})

test('a compressed file that is cut short, or unpacks to more than is allowed, is refused', async () => {
  const file = join(directory, 'bomb')
  const packed = gzipSync(new Uint8Array(5_000_000))
  await writeFile(file, packed)
  const source = await openFile(file)
  await assert.rejects(unpack(source, createGunzip(), { maxBytes: 1_000_000 }), { code: 'DATA_TOO_LARGE' })
  await source.close()
  await writeFile(file, packed.subarray(0, 1000))
  await assert.rejects(openUnpacked(file), { code: 'DATA_UNREADABLE', message: /unpacking failed/ })
  await rm(file)
})

test('a directory and a missing file are refused', async () => {
  await assert.rejects(openFile(directory), { code: 'DATA_UNREADABLE', message: /not a regular file/ })
  await assert.rejects(openFile(join(directory, 'absent')), { code: 'DATA_UNREADABLE', message: /ENOENT/ })
})
