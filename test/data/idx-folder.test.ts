import assert from 'node:assert/strict'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { gzipSync } from 'node:zlib'
import { parseDataSettings } from '../../src/data/data-settings.ts'
import { openLocalData } from '../../src/data/open-data.ts'
import { combineSummaries } from '../../src/data/shared-facts.ts'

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
