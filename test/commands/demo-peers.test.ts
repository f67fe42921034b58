import assert from 'node:assert/strict'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { createPeers, firstStatus, startPeer } from '../../src/commands/demo-peers.ts'

test('the demo reports a peer that a signal kills while it starts', async (t) => {
  const root = await mkdtemp(join(tmpdir(), 'medoid-demo-'))
  t.after(() => rm(root, { recursive: true }))
  const [peer] = await createPeers(root, 1, [])
  assert.ok(peer)
  const started = startPeer({ peer, origin: [], colluders: [], backend: 'wasm' })
  started.child.kill('SIGKILL')
  await assert.rejects(firstStatus(started, AbortSignal.timeout(60_000)), { code: 'COMMAND_PEER_FAILED' })
})
