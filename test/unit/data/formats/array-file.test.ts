import assert from 'node:assert/strict'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { gzipSync } from 'node:zlib'
import { type ArrayFile, openArrays } from '../../../../src/data/formats/array-file.ts'
import { float32Of, textsOf } from '../../../../src/data/formats/elements.ts'
import { arrayPattern } from '../../../../src/data/parts/find-files.ts'

const fileOf = (name: string) => fileURLToPath(new URL(`../../../fixtures/data/${name}`, import.meta.url))
const directory = await mkdtemp(join(tmpdir(), 'medoid-arrays-'))
after(() => rm(directory, { recursive: true }))

const numbersOf = async (array: ArrayFile | undefined, rows: number[]) =>
  array && [...float32Of(await array.readRows(rows), array.format)]

test('rows are read by index, in every order, also where the file has columns', async () => {
  for (const name of ['grid-f4-big.npy', 'grid-fortran.npy', 'grid-u2.npy']) {
    const [grid] = await openArrays(fileOf(name))
    assert.deepEqual(grid?.shape, [2, 3])
    assert.deepEqual(await numbersOf(grid, [1, 0, 1]), [3, 4, 5, 0, 1, 2, 3, 4, 5], name)
    await grid?.close()
  }
})

test('an array of three axes in column order has its rows in row order', async () => {
  const [cube] = await openArrays(fileOf('cube-fortran.npy'))
  assert.deepEqual(
    await numbersOf(cube, [1]),
    Array.from({ length: 12 }, (_, i) => 12 + i),
  )
  await cube?.close()
})

test('an .npz has its arrays under their names, packed or not, numbers and texts', async () => {
  const [x, label] = await openArrays(fileOf('pairs.npz'))
  assert.deepEqual([x?.name, label?.name], ['x', 'label'])
  assert.deepEqual(await numbersOf(x, [1]), [3, 4, 5])
  assert.deepEqual(await numbersOf(label, [0, 1]), [1, 0])
  await x?.close()
  assert.deepEqual(await numbersOf(label, [0]), [1], 'one array closed the archive of another')
  await label?.close()
  const [packed, names] = await openArrays(fileOf('pairs-compressed.npz'))
  assert.deepEqual(await numbersOf(packed, [0]), [0, 1, 2])
  assert.deepEqual(names && textsOf(await names.readRows([0, 1]), names.format), ['cat', 'dog'])
})

/** [2][2] bytes as an IDX file. */
const idx = Uint8Array.of(0, 0, 8, 2, 0, 0, 0, 2, 0, 0, 0, 2, 1, 2, 3, 4)

test('IDX files are read packed and unpacked, under all of their usual names', async () => {
  for (const name of [
    'train-images-idx3-ubyte',
    'train-images.idx3-ubyte',
    't10k-labels-idx1-ubyte.gz',
    'x.idx',
  ]) {
    assert.match(name, arrayPattern)
    const file = join(directory, name)
    await writeFile(file, name.endsWith('.gz') ? gzipSync(idx) : idx)
    const [array] = await openArrays(file)
    assert.deepEqual(array?.shape, [2, 2])
    assert.deepEqual(await numbersOf(array, [1, 0]), [3, 4, 1, 2])
    await array?.close()
  }
})

test('a file that is cut short, too long or of another kind is refused', async () => {
  const file = join(directory, 'bad')
  const refused: [Uint8Array, string][] = [
    [idx.subarray(0, 15), 'DATA_IDX_TRUNCATED'],
    [idx.subarray(0, 6), 'DATA_IDX_TRUNCATED'],
    [Buffer.concat([idx, idx]), 'DATA_IDX_TOO_LONG'],
    [Buffer.from('label,x\n1,2'), 'DATA_NO_ARRAY'],
    [new Uint8Array(), 'DATA_NO_ARRAY'],
    [Buffer.from('PK\x03\x04 and no archive'), 'DATA_UNREADABLE'],
  ]
  for (const [bytes, code] of refused) {
    await writeFile(file, bytes)
    await assert.rejects(openArrays(file), { code })
  }
})
