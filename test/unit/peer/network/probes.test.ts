import assert from 'node:assert/strict'
import { syncBuiltinESMExports } from 'node:module'
import os from 'node:os'
import { test } from 'node:test'
import { muxerOf, ping } from '../../../../src/peer/base/internals.ts'
import { stretchFactor } from '../../../../src/peer/base/stretch-factor.ts'
import { connect } from '../loopback.ts'
import { startMembers, tcp, until } from './members.ts'

test('the intervals of periodic work grow with the connections, up to tenfold', () => {
  assert.deepEqual([0, 8, 9, 70, 255].map(stretchFactor), [1, 1, 2, 9, 10])
})

test('a peer with nine connections pings each in every second interval', async (t) => {
  const [hub, ...others] = await startMembers(t, tcp, tcp, tcp, tcp, tcp, tcp, tcp, tcp, tcp, tcp)
  for (const other of others) await connect(hub, other)
  await until(t, () => others.every(({ self }) => hub.links.to(self)?.roundTripMs !== undefined))
  await until(t, () => others.every(({ self }) => hub.links.addressesOf(self).length > 0))
  hub.links.close()
  // This also awaits a ping that the timer has sent.
  await Promise.all(hub.node.getConnections().map(ping))
  const pings = hub.node
    .getConnections()
    .map((connection) =>
      t.mock.method(muxerOf(connection) as unknown as { ping(): unknown }, 'ping', () => 0),
    )
  for (let interval = 0; interval < 6; interval++) {
    hub.links.probe()
    // The answer of a mocked ping takes some microtasks, and no timer runs between them.
    for (let i = 0; i < 10; i++) await Promise.resolve()
  }
  assert.deepEqual(
    pings.map(({ mock }) => mock.callCount()),
    others.map(() => 3),
  )
})

test('the next probe closes a connection whose local address the machine has lost', async (t) => {
  const [a, b] = await startMembers(t, tcp, tcp)
  await connect(a, b)
  const [connection = assert.fail()] = a.node.getConnections()
  a.links.probe()
  const before = connection.status
  const { mock } = t.mock.method(os, 'networkInterfaces', () => ({}))
  syncBuiltinESMExports()
  a.links.probe()
  mock.restore()
  syncBuiltinESMExports()
  assert.deepEqual([before, connection.status], ['open', 'aborted'])
})
