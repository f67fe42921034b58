import assert from 'node:assert/strict'
import { once } from 'node:events'
import { test } from 'node:test'
import type { Connection } from '@libp2p/interface'
import { decode, encode } from 'it-length-prefixed'
import { hashPayload, payloadDigest } from '../../../src/gossip/chunks.ts'
import { decodeAnswer, encodeRequest } from '../../../src/gossip/pull-frames.ts'
import { bytes } from '../../../src/messaging/codec.ts'
import type { DescribeTag, Tag } from '../../../src/messaging/mesh.ts'
import { createHost, type Host } from '../../../src/peer/host/host.ts'
import { createLibp2pMesh, type Libp2pMesh } from '../../../src/peer/libp2p-mesh.ts'
import type { PayloadMemory } from '../../../src/peer/pull/payload.ts'
import { HostilePeer } from '../../harness/hostile-peer.ts'
import { meshContract } from '../../harness/mesh-contract.ts'
import {
  connect,
  connectAll,
  disconnect,
  eventually,
  type Key,
  type Node,
  newKeys,
  reaches,
  roomyLimits,
  rosterOf,
  startNode,
  stop,
} from './loopback.ts'

for (const datagrams of [false, true])
  meshContract(
    datagrams ? 'libp2p, with datagrams, places for payloads used again' : 'libp2p',
    async ({ n, describe, limits }) => {
      const keys = await newKeys(n)
      const roster = rosterOf(keys)
      const nodes = await Promise.all(
        keys.map((key, member) =>
          startNode(key, roster, {
            describe: describe(member),
            limits,
            datagrams,
            ...(datagrams && { memory: spoiling() }),
          }),
        ),
      )
      await connectAll(nodes.map(({ host }) => host))
      if (datagrams) await Promise.all(nodes.map((node) => reaches(node, n - 1)))
      const host = (member: number) => {
        const node = nodes[member]
        if (node === undefined) throw new Error(`there is no member ${member}`)
        return node.host
      }
      return {
        meshes: nodes.map(({ mesh }) => mesh),
        run: (body) => body(),
        disconnect: (a, b) => disconnect(host(a), host(b)),
        connect: (a, b) => connect(host(a), host(b)),
        faults: (member) => nodes[member]?.faults ?? [],
        sentBytes: () => nodes.reduce((sum, { mesh }) => sum + mesh.traffic().bytesOut, 0),
        lastEquivocationOf: (member, peer) => nodes[member]?.mesh.lastEquivocationOf(peer),
        close: () => stop(nodes),
      }
    },
  )

/** Overwrites released memory and reuses it at once, so that reading it too late gives wrong data. */
function spoiling(): PayloadMemory {
  const free = new Map<number, Uint8Array[]>()
  return {
    allocate: (byteLength) =>
      free.get(byteLength)?.pop() ?? new Uint8Array(new SharedArrayBuffer(byteLength)),
    release(place) {
      place.fill(0xff)
      free.set(place.byteLength, [...(free.get(place.byteLength) ?? []), place])
    },
  }
}

test('pulled payloads are stored in the given memory, and served from there until their step is forgotten', async () => {
  const keys = await newKeys(3)
  const roster = rosterOf(keys)
  const taken: Uint8Array[] = []
  const released: Uint8Array[] = []
  const memory: PayloadMemory = {
    allocate(byteLength) {
      const place = new Uint8Array(new SharedArrayBuffer(byteLength))
      taken.push(place)
      return place
    },
    release: (place) => void released.push(place.fill(0xff)),
  }
  const limits = { ...roomyLimits, window: 1 }
  const nodes = await Promise.all(
    keys.map((key, i) => startNode(key, roster, { describe, limits, ...(i === 1 && { memory }) })),
  )
  const [origin, relay, late] = nodes as [Node, Node, Node]
  try {
    await connect(origin.host, relay.host)
    const payload = new Uint8Array(300_000).map((_, i) => i & 0xff)
    await origin.mesh.publish(note(1), payload)
    const signal = AbortSignal.timeout(20_000)
    for await (const { payload: received } of relay.mesh.listen(note(1), { signal })) {
      assert.equal(received, taken[0])
      assert.deepEqual(new Uint8Array(received), payload)
      break
    }
    await stop([origin])
    await connect(relay.host, late.host)
    for await (const { payload: received } of late.mesh.listen(note(1), { signal })) {
      assert.deepEqual(received, payload)
      break
    }
    relay.mesh.advance(2)
    assert.deepEqual(released, [])
    relay.mesh.advance(3)
    assert.deepEqual(released, taken)
  } finally {
    await stop([relay, late])
  }
})

const describe: DescribeTag = () => ({ maxBytes: 1 << 20, codec: bytes, audience: 'all' })
const note = (step: number, round = 0): Tag => ({ step, phase: 'note', kind: 'value', round })

const privately: DescribeTag = () => ({ maxBytes: 1 << 20, codec: bytes, audience: 'recipients' })

function hasGossip({ status, streams }: Connection): boolean {
  return (
    status === 'open' &&
    streams.some(({ direction, protocol }) => direction === 'outbound' && protocol.startsWith('/meshsub/'))
  )
}

/** Resolves when `count` other peers are subscribed to the topic. */
async function inGossip({ node }: Host, count: number): Promise<void> {
  const { gossip } = node.services
  while (gossip.getSubscribers(gossip.getTopics()[0] ?? '').length < count)
    await new Promise((resolve) => gossip.addEventListener('subscription-change', resolve, { once: true }))
}

async function received(mesh: Libp2pMesh, tag: Tag, count = 1): Promise<readonly Uint8Array[]> {
  const payloads: Uint8Array[] = []
  for await (const { payload } of mesh.listen(tag, { signal: new AbortController().signal }))
    if (payloads.push(payload) === count) break
  return payloads
}

test('members that connected before they opened their meshes reach each other by gossip', async () => {
  const keys = (await newKeys(2)) as [Key, Key]
  const roster = rosterOf(keys)
  const hosts = (await Promise.all(
    keys.map(({ key }) => createHost({ key, listen: ['/ip4/127.0.0.1/tcp/0'] })),
  )) as [Host, Host]
  await connect(hosts[0], hosts[1])
  const open = async (host: Host) => {
    host.setMembers((peer) => keys.some((key) => key.peer === peer))
    return createLibp2pMesh({ host, roster, describe, limits: roomyLimits, f: () => 0 })
  }
  // One mesh opens earlier, while the other host still refuses its streams.
  const early = await open(hosts[0])
  await early.publish(note(1), Uint8Array.of(1))
  const late = await open(hosts[1])
  await late.publish(note(1), Uint8Array.of(2))
  await Promise.all([early, late].map((mesh) => received(mesh, note(1), 2)))
  await Promise.all(hosts.map((host) => inGossip(host, 1)))
  for (const mesh of [early, late]) await mesh.close()
  for (const host of hosts) await host.close()
})

test('gossip works again after each of many short disconnections', async () => {
  const keys = await newKeys(2)
  const nodes = (await Promise.all(keys.map((key) => startNode(key, rosterOf(keys), { describe })))) as [
    Node,
    Node,
  ]
  const [alice, bob] = nodes
  for (let i = 0; i < 10; i++) {
    await connect(alice.host, bob.host)
    if (i % 2 === 0) await Promise.all(nodes.map(({ host }) => inGossip(host, 1)))
    await disconnect(alice.host, bob.host)
  }
  await connect(alice.host, bob.host)
  await Promise.all(nodes.map(({ host }) => inGossip(host, 1)))
  await stop(nodes)
})

test('gossip moves to another connection when its own breaks', async () => {
  const keys = await newKeys(2)
  const roster = rosterOf(keys)
  // So long that only the closed connection can trigger the repair.
  const hostLimits = { gossipTimeoutMs: 600_000 }
  const nodes = (await Promise.all(keys.map((key) => startNode(key, roster, { describe, hostLimits })))) as [
    Node,
    Node,
  ]
  const [alice, bob] = nodes
  await connect(alice.host, bob.host)
  await Promise.all(nodes.map(({ host }) => inGossip(host, 1)))
  // gossipsub may open a stream only while identify runs. Afterwards it ignores the second connection.
  const identified = nodes.map(({ host }) => once(host.node, 'peer:identify'))
  await bob.host.node.dial(alice.host.node.getMultiaddrs(), { force: true })
  await Promise.all(identified)
  const carrying = () => alice.host.node.getConnections().filter(hasGossip)
  assert.equal(carrying().length, 1)
  await carrying()[0]?.close()
  while (carrying().length === 0) await alice.mesh.clock.sleep(5)
  await stop(nodes)
})

test('gossip stays on its stream beside a second connection, and recovers from a reset and a lost subscription', async (t) => {
  const keys = await newKeys(2)
  const options = { describe, hostLimits: { gossipTimeoutMs: 50 } }
  const nodes = await Promise.all(keys.map((key) => startNode(key, rosterOf(keys), options)))
  t.after(() => stop(nodes))
  const [alice, bob] = nodes as [Node, Node]
  const stream = () =>
    alice.host.node
      .getConnections()
      .flatMap(({ streams }) => streams)
      .find(({ direction, protocol }) => direction === 'outbound' && protocol.startsWith('/meshsub/'))
  await connect(alice.host, bob.host)
  await Promise.all(nodes.map(({ host }) => inGossip(host, 1)))
  // A setup that was slower than the checks may still be repeated. So wait for a stream that outlasts several checks.
  const lastingStream = async () => {
    for (;;) {
      const found = stream()
      await alice.mesh.clock.sleep(500)
      if (found !== undefined && found === stream()) return found
    }
  }
  const first = await lastingStream()
  const identified = nodes.map(({ host }) => once(host.node, 'peer:identify'))
  await bob.host.node.dial(alice.host.node.getMultiaddrs(), { force: true })
  await Promise.all(identified)
  assert.equal(await lastingStream(), first)

  first.abort(new Error('the stream breaks'))
  assert.notEqual(await lastingStream(), first)
  await Promise.all(nodes.map(({ host }) => inGossip(host, 1)))

  // What gossipsub does when a stream of an old connection fails, and identify then runs on the new connection.
  const { gossip } = bob.host.node.services
  const { peerId } = alice.host.node
  Reflect.get(gossip, 'onPeerDisconnected').call(gossip, peerId)
  Reflect.get(gossip, 'onPeerConnected').call(gossip, peerId, bob.host.node.getConnections()[0])
  await inGossip(bob.host, 1)
})

test('a private payload cannot be pulled by other members that know its digest', async () => {
  const keys = (await newKeys(3)) as [Key, Key, Key]
  const roster = rosterOf(keys)
  const alice = await startNode(keys[0], roster, { describe: privately })
  const payload = Uint8Array.of(1, 2, 3)
  await alice.mesh.publish(note(0), payload, { to: [keys[1].peer] })
  const digest = payloadDigest(hashPayload(payload), payload.byteLength)
  const request = encodeRequest({ kind: 'pull', origin: keys[0].peer, tag: note(0), digest, firstChunk: 0 })
  const answers = []
  for (const { key } of [keys[1], keys[2]]) {
    const asker = await HostilePeer.connect({
      key,
      rosterDigest: roster.digest,
      victim: alice.host.addresses(),
    })
    const stream = await asker.open('pull')
    stream.send(encode.single(request))
    for await (const frame of decode(stream)) {
      answers.push(decodeAnswer(frame.subarray())?.status)
      break
    }
    await asker.close()
  }
  assert.deepEqual(answers, ['here', 'absent'])
  await stop([alice])
})

test('two hundred private messages in a burst share a few streams', async (t) => {
  const keys = await newKeys(2)
  const options = { describe: privately }
  const nodes = await Promise.all(keys.map((key) => startNode(key, rosterOf(keys), options)))
  const [alice, bob] = nodes as [Node, Node]
  await connect(alice.host, bob.host)
  for (const { mesh } of nodes) mesh.advance(1)
  const opened = t.mock.method(alice.host.node.getConnections()[0] ?? assert.fail(), 'newStream').mock
  for (let round = 0; round < 200; round++)
    await alice.mesh.publish(note(1, round), Uint8Array.of(round), { to: [bob.mesh.self] })
  const payloads: number[] = []
  const signal = AbortSignal.timeout(30_000)
  for await (const { payload } of bob.mesh.listen({ phase: 'note' }, { signal }))
    if (payloads.push(payload[0] ?? -1) === 200) break
  assert.equal(new Set(payloads).size, 200)
  assert.deepEqual(bob.faults, [])
  assert.ok(opened.callCount() > 0 && opened.callCount() < 50, `${opened.callCount()} streams`)
  await stop(nodes)
})

test('a message that an attacker sent to one member only reaches a member that was away then', async () => {
  const keys = (await newKeys(3)) as [Key, Key, Key]
  const nodes = (await Promise.all(keys.map((key) => startNode(key, rosterOf(keys), { describe })))) as [
    Node,
    Node,
    Node,
  ]
  const [attacker, listener, absent] = nodes
  for (const { mesh } of nodes) mesh.advance(1)
  await connect(attacker.host, listener.host)
  const large = new Uint8Array(200_000).fill(4)
  await attacker.mesh.publish(note(1), large, { to: [listener.mesh.self] })
  await received(listener.mesh, note(1))
  await disconnect(attacker.host, listener.host)
  await connect(listener.host, absent.host)
  const [payload] = await received(absent.mesh, note(1))
  assert.ok(payload !== undefined && Buffer.compare(payload, large) === 0)
  await stop(nodes)
})

test('onTooFarBehind is called once, when more than f members are beyond the window', async () => {
  const keys = await newKeys(4)
  const noticed: number[] = []
  const options = { describe, f: 1, onTooFarBehind: (step: number) => noticed.push(step) }
  const nodes = await Promise.all(keys.map((key) => startNode(key, rosterOf(keys), options)))
  await connectAll(nodes.map(({ host }) => host))
  const [slow, ...fast] = nodes as [Node, ...Node[]]
  slow.mesh.advance(1)
  for (const { mesh } of fast) mesh.advance(9)
  for (const { mesh } of fast) await mesh.publish(note(9), Uint8Array.of(9))
  while (slow.dropped.filter(({ kind }) => kind === 'MESH_TOO_FAR_AHEAD').length < fast.length)
    await slow.mesh.clock.sleep(5)
  assert.deepEqual(noticed, [9])
  assert.deepEqual(slow.faults, [])
  await stop(nodes)
})

test('traffic counts the bytes on the sockets of both peers and the time of pulls', async () => {
  const keys = await newKeys(2)
  const nodes = (await Promise.all(keys.map((key) => startNode(key, rosterOf(keys), { describe })))) as [
    Node,
    Node,
  ]
  const [alice, bob] = nodes
  await connect(alice.host, bob.host)
  for (const { mesh } of nodes) mesh.advance(1)
  const before = bob.mesh.traffic()
  await alice.mesh.publish(note(1), new Uint8Array(1 << 20))
  await received(bob.mesh, note(1))
  const after = bob.mesh.traffic()
  const taken = after.bytesIn - before.bytesIn
  assert.ok(taken >= 1 << 20 && taken < 1.05 * (1 << 20), `${taken} bytes came in`)
  assert.ok(alice.mesh.traffic().bytesOut >= 1 << 20)
  assert.ok(after.transferMs > before.transferMs)
  await bob.host.node.hangUp(alice.host.node.peerId)
  await eventually(bob.host, () => bob.host.node.getConnections().length === 0)
  assert.ok(bob.mesh.traffic().bytesIn >= after.bytesIn, 'a closed connection is still counted')
  await stop(nodes)
})
