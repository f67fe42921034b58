import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { ownRule, readModel } from '../../../src/index.ts'
import { readTensorFile } from '../../../src/model/files/model-file.ts'
import { layoutOf } from '../../../src/model/flatten.ts'
import { formatSwarmDescription, readSwarmFile } from '../../../src/swarm-file/swarm-file.ts'
import { folderOf } from '../releases.ts'

const storedPath = (name: string) => folderOf('f7370257', 'stored', name)

test('its swarm file gives the settings that it signed, so the swarm keeps its id', async () => {
  const { settings } = await readSwarmFile(storedPath('swarm.yaml'))
  const signed = JSON.parse(
    JSON.parse(readFileSync(storedPath('stopped/1/swarm.json'), 'utf8')).document.description,
  )
  // The founder adds what its script says.
  const { model, firstModel } = signed
  const agreement = { ...settings.agreement, protocol: 'local-steps:local=1' }
  assert.deepEqual(JSON.parse(formatSwarmDescription({ ...settings, model, firstModel, agreement })), signed)
})

test('a rule of your own may be an instance of a class', () => {
  class Pick {
    readonly name = 'pick'
    readonly #place = 1
    aggregate(vectors: readonly Float32Array[]) {
      return vectors[this.#place] ?? assert.fail()
    }
  }
  const vectors = [1, 7, 3].map((x) => Float32Array.of(x))
  assert.deepEqual(ownRule(new Pick()).aggregate(vectors, 1), Float32Array.of(7))
})

test('readModel names the tensors of its files that the layout lacks', async (t) => {
  const warnings = t.mock.method(process, 'emitWarning', () => {}).mock
  for (const [release, skipped, count] of [
    ['f7370257', 0, 0],
    ['c2db4067', 1, 0],
    ['f7370257', 1, 1],
  ] as const) {
    const path = folderOf(release, 'stored/finished/model.safetensors')
    const layout = layoutOf((await readTensorFile(path)).tensors.slice(skipped))
    await readModel(path, { name: 'table', layout, dimension: layout.at(-1)?.end ?? 0 })
    assert.equal(warnings.callCount(), count)
  }
  const [first] = (await readTensorFile(storedPath('finished/model.safetensors'))).tensors
  assert.ok(`${warnings.calls[0]?.arguments[0]}`.includes(`also has ${first?.name}, which`))
})
