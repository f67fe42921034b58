import assert from 'node:assert/strict'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { gzipSync } from 'node:zlib'
import { parseDataSettings } from '../../../src/data/data-settings.ts'
import { openLocalData } from '../../../src/data/open-data.ts'
import { combineSummaries, emptySummary } from '../../../src/data/shared-facts.ts'
import { openNewData } from '../../../src/data/unlabelled-data.ts'
import { openFilesIn } from './open-files.ts'
import { type Files, save } from './saved-files.ts'

/** An IDX file of zeros. All sizes are below 256. */
function idx(shape: readonly number[]): Buffer {
  const header = Buffer.from([0, 0, 8, shape.length, ...shape.flatMap((size) => [0, 0, 0, size])])
  return Buffer.concat([header, Buffer.alloc(shape.reduce((a, b) => a * b))])
}

for (const [separator, ending] of [
  ['-', '.gz'],
  ['.', ''],
])
  test(`MNIST is read as it is downloaded: train-images${separator}idx3-ubyte${ending}`, async (t) => {
    const folder = await mkdtemp(join(tmpdir(), 'medoid-idx-'))
    t.after(() => rm(folder, { recursive: true }))
    for (const [part, count] of Object.entries({ train: 5, t10k: 3 }))
      for (const [kind, shape] of Object.entries({ images: [count, 28, 28], labels: [count] })) {
        const name = `${part}-${kind}${separator}idx${shape.length}-ubyte${ending}`
        await writeFile(join(folder, name), ending ? gzipSync(idx(shape)) : idx(shape))
      }
    const data = await openLocalData(parseDataSettings(), folder)
    const sets = await data.open(combineSummaries([data.summary], 0))
    assert.deepEqual([sets.train.size, sets.test?.size], [5, 3])
    await data.close()
  })

const digits = {
  'train-images-idx3-ubyte': idx([5, 28, 28]),
  'train-labels-idx1-ubyte': idx([5]),
  't10k-images-idx3-ubyte': idx([3, 28, 28]),
  't10k-labels-idx1-ubyte': idx([3]),
}

test('a file beside the .gz from which it was unpacked counts once, as in the folders of torchvision', async () => {
  const packed = Object.entries(digits).map(([name, bytes]) => [`${name}.gz`, gzipSync(bytes)])
  const folder = await save({ ...digits, ...Object.fromEntries(packed) })
  for (const reading of [1, 2] as const) {
    const settings = parseDataSettings({ reading })
    const data = await openLocalData(settings, folder)
    await data.close()
    assert.deepEqual([data.train.samples, data.test?.samples], [5, 3])
    const sizes: number[] = []
    for await (const { samples } of openNewData({ settings, facts: data.summary }, folder, assert.fail)) {
      sizes.push(samples.size)
      await samples.close()
    }
    assert.deepEqual(sizes, [5, 3])
  }
})

test('refused arrays of pictures leave no file open', async () => {
  const settings = parseDataSettings()
  const cases: readonly (readonly [string, Files])[] = [
    ['DATA_BAD_ARRAYS', { 'train-labels-idx1-ubyte': idx([4]) }],
    ['DATA_BAD_PICTURES', { 'train-images-idx3-ubyte': idx([5, 28]) }],
    ['DATA_BAD_PICTURES', { 't10k-images-idx3-ubyte': idx([3, 28]) }],
  ]
  for (const [code, files] of cases) {
    const folder = await save({ ...digits, ...files })
    await assert.rejects(openLocalData(settings, folder), { code })
    assert.deepEqual(openFilesIn(folder), [])
  }
  const folder = await save({ ...digits, 'train-images-idx3-ubyte': idx([5, 28]) })
  const parts = openNewData({ settings, facts: emptySummary }, folder, assert.fail)
  await assert.rejects(parts.next(), { code: 'DATA_BAD_PICTURES' })
  assert.deepEqual(openFilesIn(folder), [])
})
