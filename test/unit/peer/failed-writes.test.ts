import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { generateKeyPair } from '@libp2p/crypto/keys'
import { createHost } from '../../../src/peer/host/host.ts'

test('a stream that opens while its connection breaks fails, without an uncaught exception', async (t) => {
  const start = async () => {
    const host = await createHost({ key: await generateKeyPair('Ed25519'), listen: ['/ip4/127.0.0.1/tcp/0'] })
    t.after(() => host.close())
    host.setMembers(() => true)
    return host.node
  }
  const [a, b] = [await start(), await start()]
  const connection = await a.dial(b.getMultiaddrs())
  // libp2p has no public way to hold a connection in this state.
  const { muxer } = connection as unknown as { muxer: { maConn: { writeStatus: string } } }
  muxer.maConn.writeStatus = 'closed'
  await assert.rejects(connection.newStream('/any/1'))
  await setImmediate()
})
