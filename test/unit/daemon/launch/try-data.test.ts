/** `medoid data --swarm` refuses data on which the swarm's model cannot train. */
import assert from 'node:assert/strict'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { data } from '../../../../src/cli/models/data.ts'
import { arrayFolder, layerFile, newFolder } from '../../cli/trained-models.ts'
import { normals } from '../../model/helpers.ts'

async function checked(model: string, labels: number[], settings = {}) {
  const n = labels.length
  const path = await arrayFolder({ x: [[n, 3], normals(3 * n)], label: [[n], Int32Array.from(labels)] })
  const swarm = join(await newFolder(), 'swarm.yaml')
  const base = { model, task: { data: 'own' }, data: { kind: 'arrays', holdout: 0 }, training: { batch: 4 } }
  await writeFile(swarm, JSON.stringify({ ...base, ...settings }))
  const lines: string[] = []
  const code = await data({ path, swarm, set: [], json: false }, (line) => lines.push(line)).catch(
    (error) => error.code,
  )
  return { code, text: lines.join('\n') }
}

test('a model that does not fit the data is refused, and one that fits is accepted', async () => {
  assert.match((await checked(await layerFile([3], 2), [0, 1, 0, 1])).text, /No problems were found/)
  const wide = await checked(await layerFile([5], 2), [0, 1, 0, 1])
  assert.equal(wide.code, 'DAEMON_UNFIT_DATA')
  assert.match(wide.text, /error: MODEL_SHAPE_MISMATCH/)
  assert.match(
    (await checked(await layerFile([3], 2), [0, 1, 2, 1])).text,
    /error: .*The data have 3 classes/,
  )
})

test('too few samples for a share of divided data are refused', async () => {
  const { code, text } = await checked('mlp', [0, 1, 0], { task: { data: 'own', split: 'iid' } })
  assert.equal(code, 'DAEMON_UNFIT_DATA')
  assert.match(text, /fewer than a batch of 4/)
})

test('a joiner without the model file, or with one class, is warned and not refused', async () => {
  const absent = await checked('absent.onnx', [0, 1, 0, 1])
  const single = await checked('mlp', [1, 1, 1, 1])
  assert.deepEqual([absent.code, single.code], [undefined, undefined])
  assert.match(absent.text, /was not tried/)
  assert.match(single.text, /can join the swarm but not found it/)
})
