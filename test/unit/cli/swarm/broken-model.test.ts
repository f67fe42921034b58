import assert from 'node:assert/strict'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { init } from '../../../../src/cli/swarm/init.ts'
import { modelPath } from '../../../../src/daemon/state/state-directory.ts'
import { readTensorFile, writeModelFile } from '../../../../src/model/files/model-file.ts'
import { safetensorsParts } from '../../../../src/model/files/safetensors.ts'
import { restoreDirectory } from '../../../releases/releases.ts'
import { temporaryFolder } from './dry-up.ts'

/** Returns the warnings of `init --from` about a finished model that contains `value`. */
async function warningsWith(t: TestContext, value: number): Promise<string[]> {
  const folder = await temporaryFolder(t)
  const from = join(folder, 'earlier')
  await restoreDirectory('b1114abd', 'finished', from)
  const model = await readTensorFile(modelPath(from))
  model.tensors.at(-1)?.values.fill(value, -1)
  await writeModelFile(modelPath(from), safetensorsParts(model))
  const lines: string[] = []
  await init({ file: join(folder, 'next.yaml'), data: join(folder, 'next'), from, set: [] }, (line) =>
    lines.push(line),
  )
  return lines.filter((line) => /^warning .* has diverged/.test(line))
}

test('init --from warns of a model that has diverged, but not of a mask', async (t) => {
  for (const value of [Number.NaN, Number.POSITIVE_INFINITY])
    assert.equal((await warningsWith(t, value)).length, 1, `${value}`)
  for (const value of [1, Number.NEGATIVE_INFINITY]) assert.deepEqual(await warningsWith(t, value), [])
})
