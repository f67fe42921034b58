/** Datagrams between honest members, over real sockets. */
import assert from 'node:assert/strict'
import { createSocket, Socket } from 'node:dgram'
import dns from 'node:dns'
import { once } from 'node:events'
import { syncBuiltinESMExports } from 'node:module'
import { networkInterfaces } from 'node:os'
import { test } from 'node:test'
import { multiaddr } from '@multiformats/multiaddr'
import { decodeDatagramHeader } from '../../../../src/gossip/datagram.ts'
import type { InboxLimits } from '../../../../src/messaging/inbox.ts'
import { createHost } from '../../../../src/peer/host/host.ts'
import { createLibp2pMesh } from '../../../../src/peer/libp2p-mesh.ts'
import { isCodedError } from '../../../../src/util/coded-error.ts'
import { seededRandom } from '../../../../src/util/prng.ts'
import {
  blob,
  chunk,
  describe,
  dropped,
  pair,
  partsOf,
  payloadOf,
  received,
  receivedSoFar,
  swarm,
  until,
} from '../datagram-swarm.ts'
import {
  connect,
  disconnect,
  type Key,
  type Node,
  newKeys,
  reaches,
  roomyLimits,
  rosterOf,
  startNode,
  stop,
} from '../loopback.ts'

test('each lossy message travels as one datagram, and traffic counts its bytes', async (t) => {
  const { alice, bob } = await pair(t)
  const before = alice.mesh.traffic().bytesOut
  for (let part = 0; part < 50; part++)
    await alice.mesh.publish(chunk(part), payloadOf(part), { to: [bob.mesh.self], lossy: true })
  for (const { from, tag, payload } of await received(bob.mesh, 'chunk', 50)) {
    assert.equal(from, alice.mesh.self)
    assert.deepEqual(payload, payloadOf(tag.part ?? -1))
  }
  const [sent, taken] = [alice, bob].map(({ mesh }) => mesh.datagrams())
  assert.deepEqual([sent?.sent, taken?.taken], [50, 50])
  // 8 key id, 8 counter, 1 + 17 or 18 tag, 100 payload, 16 authentication tag, 50 times.
  assert.ok(alice.mesh.traffic().bytesOut - before >= 50 * (8 + 8 + 1 + 17 + 100 + 16))
  assert.deepEqual([...alice.faults, ...bob.faults], [])
})

test('lossy messages that the network drops are missing, and are never sent again', async (t) => {
  const seed = 5
  const random = seededRandom(seed, 'loss')
  const relay = createSocket('udp4')
  relay.bind(0, '127.0.0.1')
  await once(relay, 'listening')
  t.after(() => void relay.close())
  const passed: number[] = []
  let lost = 0
  let receiver = 0
  relay.on('message', (datagram) => {
    // Alice sends nothing else, so the counter of a datagram is the number of its part.
    const part = decodeDatagramHeader(datagram)?.counter ?? -1
    if (random.uniform() < 0.1) lost += 1
    else {
      passed.push(part)
      relay.send(datagram, receiver, '127.0.0.1')
    }
  })
  const announcePort = relay.address().port
  const { alice, bob } = await pair(t, () => ({ datagrams: { announcePort } }))
  receiver = bob.mesh.datagrams()?.ports.ip4 ?? 0
  const count = 120
  for (let part = 0; part < count; part++)
    await alice.mesh.publish(chunk(part), payloadOf(part), { to: [bob.mesh.self], lossy: true })
  await until(alice.mesh, () => passed.length + lost === count)
  const deliveries = await received(bob.mesh, 'chunk', passed.length)
  assert.deepEqual(
    partsOf(deliveries),
    [...passed].sort((a, b) => a - b),
    `fixed seed ${seed}`,
  )
  assert.ok(
    lost >= 4 && lost <= 24,
    `fixed seed ${seed}: ${lost} of ${count} lost, 12 expected, deviation 3.3`,
  )

  // A lost message does not arrive after a reconnection, and cannot be asked for.
  const missing = Array.from({ length: count }, (_, part) => part).find((part) => !passed.includes(part)) ?? 0
  await disconnect(alice.host, bob.host)
  await connect(alice.host, bob.host)
  const news = { ...chunk(0), phase: 'news' }
  const asking = new AbortController()
  const asked = Promise.allSettled([bob.mesh.ask(alice.mesh.self, chunk(missing), { signal: asking.signal })])
  await alice.mesh.publish(news, Uint8Array.of(1))
  await bob.mesh.ask(alice.mesh.self, news, { signal: AbortSignal.timeout(20_000) })
  asking.abort(new Error('given up'))
  assert.equal((await asked)[0]?.status, 'rejected')
  assert.equal((await receivedSoFar(bob.mesh, 'chunk')).length, passed.length)
})

test('payloads that are too large, and messages to members without a key, travel over streams', async (t) => {
  const { nodes } = await swarm(t, 3, (member) => ({ datagrams: member < 2 }))
  const [alice, bob, carol] = nodes as [Node, Node, Node]
  await connect(alice.host, bob.host)
  await connect(alice.host, carol.host)
  await Promise.all([alice, bob].map((node) => reaches(node, 1)))
  const large = new Uint8Array(200_000).fill(7)
  const to = [bob.mesh.self, carol.mesh.self]
  await alice.mesh.publish(blob(0), large, { to, lossy: true })
  await alice.mesh.publish(blob(1), Uint8Array.of(1), { to, lossy: true })
  await carol.mesh.publish(blob(2), Uint8Array.of(2), { to: [alice.mesh.self], lossy: true })
  for (const { mesh } of [bob, carol]) {
    const deliveries = await received(mesh, 'blob', 2)
    assert.deepEqual(partsOf(deliveries), [0, 1])
    assert.deepEqual(deliveries.find(({ tag }) => tag.part === 0)?.payload, large)
  }
  await received(alice.mesh, 'blob', 1)
  assert.deepEqual(
    [alice, bob, carol].map(({ mesh }) => [mesh.datagrams()?.sent, mesh.datagrams()?.taken]),
    [
      [1, 0],
      [0, 1],
      [undefined, undefined],
    ],
  )
})

test('a member that was away does not get the lossy messages it missed, and agrees on new keys', async (t) => {
  const { alice, bob } = await pair(t)
  await alice.mesh.publish(chunk(0), payloadOf(0), { to: [bob.mesh.self], lossy: true })
  await received(bob.mesh, 'chunk', 1)
  await disconnect(alice.host, bob.host)
  assert.deepEqual(alice.mesh.datagrams()?.reached, [])
  await alice.mesh.publish(chunk(1), payloadOf(1), { to: [bob.mesh.self], lossy: true })
  assert.equal(dropped(alice, 'away'), 1)
  await connect(alice.host, bob.host)
  await Promise.all([alice, bob].map((node) => reaches(node, 1)))
  await alice.mesh.publish(chunk(2), payloadOf(2), { to: [bob.mesh.self], lossy: true })
  assert.deepEqual(partsOf(await received(bob.mesh, 'chunk', 2)), [0, 2])
})

test('datagrams for a member with a full queue are dropped and counted', async (t) => {
  const limits: InboxLimits = { window: 4, maxPendingPerPeer: 4, maxPendingBytesPerPeer: 1 << 20 }
  const { alice, bob } = await pair(t, () => ({ limits }))
  const to = [bob.mesh.self]
  const published = Array.from({ length: 20 }, (_, part) =>
    alice.mesh.publish(blob(part), new Uint8Array(60_000), { to, lossy: true }),
  )
  await Promise.all(published)
  // One was sent at once and four are queued. No timer can have run meanwhile.
  assert.equal(dropped(alice, 'crowded'), 15)
  await received(bob.mesh, 'blob', 4)
  alice.mesh.advance(9)
})

test('queued datagrams are dropped when their step is forgotten', async (t) => {
  const { alice, bob } = await pair(t)
  const to = [bob.mesh.self]
  const published = Array.from({ length: 10 }, (_, part) =>
    alice.mesh.publish(blob(part), new Uint8Array(60_000), { to, lossy: true }),
  )
  alice.mesh.advance(6)
  await Promise.all(published)
  assert.deepEqual([dropped(alice, 'late'), alice.mesh.datagrams()?.sent], [9, 1])
})

test('a closed mesh frees its UDP port', async (t) => {
  const { alice, bob } = await pair(t)
  const port = bob.mesh.datagrams()?.ports.ip4 ?? 0
  await bob.mesh.close()
  const socket = createSocket('udp4')
  socket.bind(port, '127.0.0.1')
  await once(socket, 'listening')
  socket.close()
  assert.deepEqual(alice.faults, [])
})

test('the error for a UDP port in use names the address', async (t) => {
  const taken = createSocket('udp4')
  taken.bind(0, '127.0.0.1')
  await once(taken, 'listening')
  t.after(() => void taken.close())
  const { port } = taken.address()
  const [key] = (await newKeys(1)) as [Key]
  const host = await createHost({ key: key.key, listen: [`/ip4/127.0.0.1/tcp/${port}`] })
  t.after(() => host.close())
  const roster = rosterOf([key])
  const opening = createLibp2pMesh({
    host,
    roster,
    describe,
    limits: roomyLimits,
    f: () => 0,
    datagrams: true,
  })
  await assert.rejects(
    opening,
    (error) => isCodedError(error, 'PEER_CANNOT_LISTEN') && /\/udp\//.test(error.message),
  )
})

// A machine without IPv6 has no second family to try.
const hasIp6 = Object.values(networkInterfaces())
  .flat()
  .some((one) => one?.address === '::1')
const families = ['/ip4/127.0.0.1/tcp/0', ...(hasIp6 ? ['/ip6/::1/tcp/0'] : [])]
for (const listen of families)
  test(`datagrams travel between members that listen on ${listen}`, async (t) => {
    const { alice, bob } = await pair(t, () => ({ listen }))
    for (const [from, to] of [
      [alice, bob],
      [bob, alice],
    ] as const) {
      await from.mesh.publish(chunk(1), payloadOf(1), { to: [to.mesh.self], lossy: true })
      await received(to.mesh, 'chunk', 1)
    }
    assert.deepEqual(
      [alice, bob].map(({ mesh }) => [mesh.datagrams()?.sent, mesh.datagrams()?.taken]),
      [
        [1, 1],
        [1, 1],
      ],
    )
  })

test('datagrams go to the address of the TCP connection, and a DNS name is resolved only once', async (t) => {
  const keys = await newKeys(2)
  const start = (key: Key) => startNode(key, rosterOf(keys), { describe, datagrams: true })
  const [alice, bob] = [await start(keys[0] as Key), await start(keys[1] as Key)]
  t.after(() => stop([alice, bob]))
  const lookups = [t.mock.method(dns, 'lookup'), t.mock.method(dns.promises, 'lookup')]
  syncBuiltinESMExports()
  await alice.host.node.dial(
    multiaddr(`${bob.host.addresses()[0]}`.replace('/ip4/127.0.0.1', '/dns4/localhost')),
  )
  await reaches(alice, 1)
  await alice.mesh.publish(chunk(1), payloadOf(1), { to: [bob.mesh.self], lossy: true })
  await received(bob.mesh, 'chunk', 1)
  assert.equal(bob.mesh.datagrams()?.taken, 1)
  const names = lookups.flatMap(({ mock }) => mock.calls.map(({ arguments: [name] }) => name))
  assert.equal(names.filter((name) => name === 'localhost').length, 1)
})

if (hasIp6)
  test('members without a common address family for UDP use streams', async (t) => {
    const { nodes } = await swarm(t, 2, (member) => ({
      listen: member === 0 ? '/ip4/127.0.0.1/tcp/0' : '/ip6/::1/tcp/0',
    }))
    const [four, six] = nodes as [Node, Node]
    await connect(four.host, six.host)
    await four.mesh.publish(chunk(0), payloadOf(0), { to: [six.mesh.self], lossy: true })
    await six.mesh.publish(chunk(0), payloadOf(0), { to: [four.mesh.self], lossy: true })
    for (const { mesh } of nodes) {
      await received(mesh, 'chunk', 1)
      assert.deepEqual([mesh.datagrams()?.reached, mesh.datagrams()?.sent], [[], 0])
    }
    assert.deepEqual([...four.faults, ...six.faults], [])
  })

test('a peer asks for a receive buffer of 4 MiB', async (t) => {
  const { mock } = t.mock.method(Socket.prototype, 'setRecvBufferSize')
  await pair(t)
  assert.deepEqual(new Set(mock.calls.map(({ arguments: [bytes] }) => bytes)), new Set([4 << 20]))
})
