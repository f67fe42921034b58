import assert from 'node:assert/strict'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { makeFirstModel } from '../../../src/daemon/learner/first-model.ts'
import { writeGraph } from '../../../src/model/graph/write.ts'
import { openModel } from '../../../src/model/training/open-model.ts'
import { resolveSwarm } from '../../../src/settings/swarm-file/resolve-swarm.ts'

test('a founder is refused if the pictures have another size than the model declares', async (t) => {
  const data = await mkdtemp(join(tmpdir(), 'medoid-size-'))
  t.after(() => rm(data, { recursive: true }))
  const model = join(data, 'cnn.onnx')
  await writeFile(model, writeGraph(await openModel('cnn', { seed: 1 })))
  const swarm = resolveSwarm({ defaults: 'plain', model, task: { data: 'own' }, data: { height: 29 } })
  const dataset = fileURLToPath(new URL('../../fixtures/data/pictures', import.meta.url))
  await assert.rejects(makeFirstModel(swarm, { data, dataset, signal: t.signal }), {
    code: 'SWARM_BAD_VALUE',
    message: /data\.height is 29 and must be 28/,
  })
})
