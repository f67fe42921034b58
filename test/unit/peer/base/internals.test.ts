/** Fails if an update of libp2p moves one of the private fields that medoid uses. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Connection, Stream } from '@libp2p/interface'
import * as internals from '../../../../src/peer/base/internals.ts'
import { createHost } from '../../../../src/peer/host/host.ts'
import { connect, newKey } from '../loopback.ts'

test('every private field is where internals.ts expects it', async (t) => {
  const start = async () => {
    // Starting and connecting call wrapCiphers, inspectFirstBytes, interceptListedIds, openStreamsInParallel and
    // replaceSendData.
    const host = await createHost({ key: (await newKey()).key, listen: ['/ip4/127.0.0.1/tcp/0'] })
    t.after(() => host.close())
    host.setMembers(() => true)
    return host
  }
  const [a, b] = [await start(), await start()]
  await b.node.handle('/test/1', () => {})
  await connect(a, b)
  const [connection] = a.node.getConnections()
  assert.ok(connection)

  const { upgrader, transportManager, addressManager, logger } = internals.componentsOf(a.node)
  assert.ok(upgrader && transportManager && addressManager && logger)
  assert.equal(internals.socketOf(internals.transportOf(connection))?.remoteAddress, '127.0.0.1')
  assert.equal(internals.sendQueueOf(connection), internals.socketOf(internals.transportOf(connection)))
  const { gossip } = a.node.services
  await gossip.publish('topic', Uint8Array.of(7))
  assert.deepEqual(
    internals.cachedMessagesOf(gossip).map(({ data }) => data),
    [Uint8Array.of(7)],
  )
  internals.gossipToOne(gossip, b.self, 'topic', Uint8Array.of(8))
  internals.cacheForListing(gossip, 'topic', Uint8Array.of(9), Uint8Array.of(1), 'listed')
  assert.deepEqual(internals.cachedMessagesOf(gossip).at(-1)?.data, Uint8Array.of(9))
  internals.markSeen(gossip, 'id')
  assert.ok(internals.hasSeen(gossip, 'id'))
  internals.forgetSeen(gossip, 'id')
  assert.ok(!internals.hasSeen(gossip, 'id'))
  await internals.ping(connection)
  const stream = await connection.newStream('/test/1')
  internals.limitWindow(stream, 1 << 20)
  internals.exemptFromStreamLimit(connection, stream)

  internals.replaceSendData(connection, () => ({ sentBytes: 0, canSendMore: false }))
  stream.send(new Uint8Array(100_000))
  assert.ok(internals.unsentBytes(connection) >= 100_000, 'bytes that the socket refuses count as unsent')
  connection.abort(new Error('the test is over'))
})

test('a missing field is an error, and never a default value', () => {
  const moved = { maConn: { writeBufferLength: 0 }, muxer: {} } as unknown as Connection
  assert.throws(() => internals.unsentBytes(moved), /no field muxer\.maConn\.writeBufferLength/)
  assert.throws(
    () => internals.replaceSendData(moved, () => ({ sentBytes: 0, canSendMore: true })),
    /no field sendData/,
  )
  assert.throws(() => internals.limitWindow({} as Stream, 1), /no field maxStreamWindowSize/)
})
