import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { mkdtemp, rm, truncate } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { test } from 'node:test'
import { recallFlags, rememberFlags } from '../../../src/commands/swarm/remembered-flags.ts'
import { silentLog } from '../../../src/util/log.ts'

const none = { listen: [], announce: [], outsideProof: false }

test('a directory remembers data and network, but no program, and the command line overrides it', async (t) => {
  const data = await mkdtemp(join(tmpdir(), 'medoid-flags-'))
  t.after(() => rm(data, { recursive: true }))
  assert.deepEqual(await recallFlags(data, none), none)
  const kept = { ...none, dialOnly: true, outsideProof: true, publishMetrics: true }
  const first = { ...kept, dataset: 'ward.csv', trainer: 'python train.py' }
  rememberFlags(data, first, silentLog)
  assert.ok(existsSync(join(data, 'options.json')), 'a kill can follow at once')
  assert.deepEqual(await recallFlags(data, none), { ...kept, dataset: resolve('ward.csv') })
  const moved = { ...none, listen: ['/ip4/127.0.0.1/tcp/1'], dataset: 'moved.csv', publishMetrics: false }
  assert.deepEqual(await recallFlags(data, moved), { ...moved, outsideProof: true })
  await truncate(join(data, 'options.json'), 10)
  await assert.rejects(recallFlags(data, none), { code: 'COMMAND_BAD_OPTION', message: /options\.json/ })
})
