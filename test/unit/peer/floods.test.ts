/** Floods by peers that have no key of the swarm. They are stopped before they cost more than a few milliseconds. */
import assert from 'node:assert/strict'
import type { Socket } from 'node:net'
import { after, before, test } from 'node:test'
import type { MultiaddrConnection } from '@libp2p/interface'
import { multiaddr } from '@multiformats/multiaddr'
import { bytes } from '../../../src/messaging/codec.ts'
import { FrameCheck, GreetingCheck } from '../../../src/peer/base/frame-check.ts'
import { componentsOf } from '../../../src/peer/base/internals.ts'
import type { ConnectionRefusal } from '../../../src/peer/errors.ts'
import { FrameUsage } from '../../../src/peer/host/connection-guard.ts'
import {
  allStrangersAllowance,
  maxConnectionsPerMember,
  maxPendingHandshakes,
  maxStrangers,
  strangerAllowance,
} from '../../../src/peer/limits/connections.ts'
import { maxLengthBytes, maxProposals } from '../../../src/peer/limits/streams.ts'
import { HostilePeer, openSocket, yamuxHeader } from '../../harness/hostile-peer.ts'
import { type Key, type Node, newKey, newKeys, rosterOf, startNode, stop } from './loopback.ts'

const kibibyte = 1024
const describe = () => ({ maxBytes: 16, codec: bytes, audience: 'all' }) as const
const [open, reset] = [1, 8]
const [windowUpdate, ping] = [1, 2]

let keys: readonly Key[]
let node: Node
const sockets: Socket[] = []
const visitors: HostilePeer[] = []

before(async () => {
  keys = await newKeys(2)
  // No timeout ends any of these attacks.
  const hostLimits = { handshakeTimeoutMs: 600_000, strangerIdleMs: 600_000, strangerGraceMs: 0 }
  node = await startNode(keys[0] as Key, rosterOf(keys), { describe, hostLimits })
})
after(async () => {
  for (const socket of sockets) socket.destroy()
  await Promise.all(visitors.map((visitor) => visitor.close()))
  await stop([node])
})

async function visit({ key }: Key, { host } = node): Promise<HostilePeer> {
  const victim = host.addresses()
  const visitor = await HostilePeer.connect({ key, rosterDigest: rosterOf(keys).digest, victim })
  visitors.push(visitor)
  return visitor
}

function dial(localAddress?: string): Socket {
  const socket = openSocket(node.host.addresses()[0], localAddress)
  sockets.push(socket)
  return socket
}

function closed(socket: Socket): Promise<void> {
  return new Promise((resolve) => socket.once('close', () => resolve()))
}

async function refused(
  code: ConnectionRefusal['code'],
  { refusals, mesh } = node,
): Promise<ConnectionRefusal> {
  for (;;) {
    const refusal = refusals.find((refusal) => refusal.code === code)
    if (refusal !== undefined) return refusal
    await mesh.clock.sleep(5)
  }
}

test('a socket that sends anything but the greeting of a peer is closed at once', async () => {
  const socket = dial()
  socket.write(Buffer.alloc(200 * kibibyte, 0xff))
  await closed(socket)
  assert.deepEqual(await refused('PEER_NO_HANDSHAKE'), {
    code: 'PEER_NO_HANDSHAKE',
    address: '/ip4/127.0.0.1',
  })
})

test('a stream that sends a length without an end is closed before the length costs time', async () => {
  const stranger = await visit(await newKey())
  const stream = await stranger.bareStream()
  stream.send(new Uint8Array(maxLengthBytes).fill(0xff))
  // The answer to this stream comes after everything that the node has sent because of the first one.
  await stranger.open('pull')
  assert.equal(stream.status, 'reset')
})

for (const [what, frames] of Object.entries({
  streams: (i: number) => [
    yamuxHeader(windowUpdate, open, 2 * i + 1001),
    yamuxHeader(windowUpdate, reset, 2 * i + 1001),
  ],
  pings: (i: number) => [yamuxHeader(ping, open, 0, i)],
}))
  test(`a stranger that sends too many ${what} is disconnected`, async () => {
    node.refusals.length = 0
    const stranger = await visit(await newKey())
    for (let i = 0; stranger.muxed(Buffer.concat(frames(i))); i++)
      if (i % 16 === 0) await new Promise((resolve) => setImmediate(resolve))
    assert.deepEqual(await refused('PEER_FLOOD'), { code: 'PEER_FLOOD', peer: stranger.self, what })
  })

test('many strangers together open no more streams than a few', async () => {
  const crowded = await startNode(keys[0] as Key, rosterOf(keys), {
    describe,
    hostLimits: { handshakeTimeoutMs: 600_000, strangerIdleMs: 600_000 },
  })
  const opening = (_: unknown, i: number) => yamuxHeader(windowUpdate, open, 2 * i + 1001)
  const most = strangerAllowance.streams.atOnce / 2
  // All connect before the first sends, because the allowance grows again during the handshakes.
  const strangers: HostilePeer[] = []
  while (strangers.length * most < 2 * allStrangersAllowance.atOnce)
    strangers.push(await visit(await newKey(), crowded))
  for (const stranger of strangers) stranger.muxed(Buffer.concat(Array.from({ length: most }, opening)))
  assert.match(JSON.stringify(await refused('PEER_FLOOD', crowded)), /together with other strangers/)
  await stop([crowded])
})

test('a host that keeps all handshakes open keeps out nobody else', async () => {
  const silent = Array.from({ length: maxPendingHandshakes }, () => dial('127.0.0.2'))
  const oneIsClosed = Promise.race(silent.map(closed))
  await Promise.all(silent.map((socket) => new Promise<void>((resolve) => socket.once('connect', resolve))))
  await visit(keys[1] as Key)
  await oneIsClosed
  for (const socket of silent) socket.destroy()
})

test('strangers that stay connected make room for others', async () => {
  const first = await visit(await newKey())
  for (let i = 0; i < maxStrangers; i += maxConnectionsPerMember) {
    const other = await visit(await newKey())
    for (let j = 1; j < maxConnectionsPerMember; j++) await other.dial()
  }
  while (first.muxed(yamuxHeader(ping, open, 0))) await node.mesh.clock.sleep(100)
})

test('the greeting of a peer is recognised in pieces', () => {
  const greeting = Buffer.from('\x13/multistream/1.0.0\n\x07/noise\n', 'latin1')
  const check = new GreetingCheck()
  for (const byte of greeting) assert.ok(!check.isComplete && check.accept(Uint8Array.of(byte)))
  assert.ok(check.isComplete && check.accept(Uint8Array.of(1, 2, 3)), 'the handshake of Noise follows')
  const wrong = new GreetingCheck()
  assert.equal(wrong.accept(Buffer.concat([greeting.subarray(0, 27), Uint8Array.of(0)])), false)
  assert.equal(wrong.isComplete, false)
})

test('frames of any length pass, a length of too many bytes and too many proposals do not', () => {
  const frame = (length: number, last = 1) => {
    const prefix = [(length & 0x7f) | 0x80, (length >> 7) | 0x80, 0]
    return Buffer.concat([
      Uint8Array.from(prefix),
      new Uint8Array(length - 1).fill(0xff),
      Uint8Array.of(last),
    ])
  }
  const check = new FrameCheck()
  for (let i = 0; i < 100; i++) assert.ok(check.accept(frame(10_000 + i)))
  assert.ok(check.accept(new Uint8Array(maxLengthBytes - 1).fill(0xff)))
  assert.ok(!check.accept(Uint8Array.of(0xff)))
  const proposals = new FrameCheck()
  for (let i = 0; i < maxProposals; i++) assert.ok(proposals.accept(frame(5, 0x0a)))
  assert.ok(!proposals.accept(frame(5, 0x0a)))
})

test('the usage of a connection is forgiven over time, and data are not read as headers', () => {
  const { streams } = strangerAllowance
  const usage = new FrameUsage()
  const data = Buffer.concat([yamuxHeader(0, 0, 1, 240), ...Array(20).fill(yamuxHeader(ping, open, 0))])
  const opening = yamuxHeader(windowUpdate, open, 3)
  assert.equal(usage.add(data, strangerAllowance, 0), undefined)
  for (let i = 0; i < streams.atOnce; i++) assert.equal(usage.add(opening, strangerAllowance, 0), undefined)
  assert.equal(usage.add(opening.subarray(0, 5), strangerAllowance, 0), undefined)
  assert.equal(usage.add(opening.subarray(5), strangerAllowance, 0), 'streams')
  assert.equal(usage.add(opening, strangerAllowance, 1_000), undefined)
})

for (const [what, count, frame] of [
  ['streams', 1025, (i: number) => yamuxHeader(windowUpdate, open, 2 * i + 1001)],
  ['pings', 17, (i: number) => yamuxHeader(ping, open, 0, i)],
] as const)
  test(`a member that sends ${count} ${what} at once is disconnected`, async () => {
    node.refusals.length = 0
    const member = await visit(keys[1] as Key)
    member.muxed(Buffer.concat(Array.from({ length: count }, (_, i) => frame(i))))
    assert.deepEqual(await refused('PEER_FLOOD'), { code: 'PEER_FLOOD', peer: member.self, what })
  })

test('a stranger that sends 2 MiB is disconnected', async () => {
  node.refusals.length = 0
  const stranger = await visit(await newKey())
  stranger.muxed(Buffer.concat([yamuxHeader(0, 0, 1001, 4 << 20), Buffer.alloc(2 << 20)]))
  assert.deepEqual(await refused('PEER_FLOOD'), { code: 'PEER_FLOOD', peer: stranger.self, what: 'bytes' })
})

test('one host gets 64 new connections in a second, and another host has its own 64', (t) => {
  t.mock.timers.enable({ apis: ['Date'], now: Date.now() })
  const manager: { acceptIncomingConnection(socket: Pick<MultiaddrConnection, 'remoteAddr'>): boolean } =
    Reflect.get(componentsOf(node.host.node) as object, 'connectionManager')
  const acceptedFrom = (ip: string) =>
    Array.from({ length: 100 }, (_, i) =>
      manager.acceptIncomingConnection({ remoteAddr: multiaddr(`/ip4/${ip}/tcp/${1024 + i}`) }),
    ).filter(Boolean).length
  assert.deepEqual(['127.0.0.8', '127.0.0.8', '127.0.0.9'].map(acceptedFrom), [64, 0, 64])
  t.mock.timers.tick(1000)
  assert.equal(acceptedFrom('127.0.0.8'), 64)
})
