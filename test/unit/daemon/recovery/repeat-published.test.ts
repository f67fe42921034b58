import assert from 'node:assert/strict'
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { repeatPublished } from '../../../../src/daemon/recovery/repeat-published.ts'
import { simulate } from '../../../../src/lab/simulator/world.ts'
import { wrapMesh } from '../../../../src/messaging/wrap-mesh.ts'

test('a restarted peer repeats its earlier message, and publishes nothing that is not on disk', async (t) => {
  const data = await mkdtemp(join(tmpdir(), 'medoid-sent-'))
  t.after(() => rm(data, { recursive: true }))
  const [inner] = simulate({ n: 1, seed: 1, describe: () => () => undefined }).meshes
  assert.ok(inner)
  const published: number[] = []
  const mesh = wrapMesh(inner, { publish: async (_, payload) => void published.push(...payload) })
  const startAndPublish = async (round: number, value: number, file = 'sent') => {
    const repeating = await repeatPublished(mesh, join(data, file))
    await repeating.publish({ step: 0, phase: 'data', kind: 'view', round }, Uint8Array.of(value))
  }
  await startAndPublish(0, 1)
  await startAndPublish(1, 2)
  await startAndPublish(0, 3)
  await assert.rejects(startAndPublish(2, 4, 'missing/sent'), {
    code: 'DAEMON_CANNOT_RECORD',
    message: /^\S+ Cannot write \S+missing\/sent:/,
  })
  await mkdir(join(data, 'unreadable'))
  await assert.rejects(startAndPublish(0, 5, 'unreadable'), {
    code: 'DAEMON_LOST_MESSAGES',
    message: /EISDIR/,
  })
  for (const damaged of ['', '{"0/data/view/0":"AQ', '[]', '{"0/data/view/0":"A?=="}']) {
    await writeFile(join(data, 'sent'), damaged)
    await assert.rejects(startAndPublish(0, 6), { code: 'DAEMON_LOST_MESSAGES', message: /damaged/ })
  }
  assert.deepEqual(published, [1, 2, 1])
})
