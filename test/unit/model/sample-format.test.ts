import assert from 'node:assert/strict'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { openSamples } from '../../../src/model/training/open-training.ts'
import { canonicalJson } from '../../../src/util/digest.ts'
import { makeTemporaryDirectory } from '../../../src/util/temporary-directory.ts'

test("a founder's model states the same format as a joiner's, in whatever order its file names the columns", async () => {
  await using folder = await makeTemporaryDirectory('medoid-test-')
  const source = join(folder.path, 'table.csv')
  await writeFile(source, `pulse,age,ward,sex,y\n${'70,50,a,f,0\n80,60,b,m,1\n90,70,a,m,2\n'.repeat(9)}`)
  const settings = {
    kind: 'table',
    target: 'y',
    classes: ['well', 'ill'],
    merge: { well: ['0'], ill: ['1', '2'] },
    scales: { pulse: [80, 10], age: [60, 10] },
    levels: { ward: ['a', 'b'], sex: ['f', 'm'] },
  }
  const formatOf = async (text: string) => {
    const { format, close } = await openSamples({ source, samples: JSON.parse(text) })
    await close()
    return format
  }
  assert.equal(await formatOf(JSON.stringify(settings)), await formatOf(canonicalJson(settings)))
})
