/** Attacks on the UDP socket, and on the streams for agreeing on keys. */
import assert from 'node:assert/strict'
import { createSocket, type Socket } from 'node:dgram'
import { once } from 'node:events'
import { after, before, type TestContext, test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { type DatagramContent, decodeDatagramHeader } from '../../../src/gossip/datagram.ts'
import type { FaultKind } from '../../../src/messaging/fault.ts'
import type { InboxLimits } from '../../../src/messaging/inbox.ts'
import type { Fault } from '../../../src/messaging/mesh.ts'
import type { DropReason } from '../../../src/peer/datagrams/datagrams.ts'
import { maxDatagramFaults } from '../../../src/peer/limits/datagrams.ts'
import { seededRandom } from '../../../src/util/prng.ts'
import { DatagramPeer, sendBytesTo } from './datagram-peer.ts'
import { blob, chunk, describe, dropped, pair, payloadOf, received, swarm, until } from './datagram-swarm.ts'
import {
  disconnect,
  type Key,
  type Node,
  type NodeOptions,
  newKeys,
  reaches,
  rosterOf,
  startNode,
  stop,
} from './loopback.ts'

/** Starts a victim and an attacking member. */
async function attacked(t: TestContext, options: Partial<NodeOptions> = {}, answer?: Uint8Array) {
  const { nodes, keys } = await swarm(t, 1, () => options)
  const [victim] = nodes as [Node]
  const hostile = await DatagramPeer.connect(keys[1] as Key, victim.host, answer)
  t.after(() => hostile.close())
  return { victim, hostile }
}

/** The next unused part. */
let fresh = 0
/** The victim and the attacker of most tests. */
let victim: Node
let hostile: DatagramPeer

before(async () => {
  const keys = (await newKeys(2)) as [Key, Key]
  victim = await startNode(keys[0], rosterOf(keys), { describe, datagrams: true })
  victim.mesh.advance(1)
  hostile = await DatagramPeer.connect(keys[1], victim.host)
})

after(async () => {
  await hostile.close()
  await stop([victim])
})

/** Runs `attack`, checks that the victim still receives from the attacker, and returns the faults. */
async function attackVictim(attack: () => Promise<void>): Promise<readonly Fault[]> {
  victim.faults.length = 0
  await attack()
  const tag = chunk(fresh++)
  await hostile.send({ tag, payload: payloadOf(1) })
  const signal = AbortSignal.timeout(20_000)
  for await (const { from } of victim.mesh.listen(tag, { signal })) {
    assert.equal(from, hostile.host.self)
    return victim.faults
  }
  assert.fail(`it is not received: ${JSON.stringify(victim.mesh.datagrams())}`)
}

/** Invalid datagrams, made from a valid one, and why each is dropped. */
const thrown: readonly [string, DropReason, (good: Uint8Array) => Uint8Array][] = [
  ['no bytes', 'strange', () => new Uint8Array(0)],
  ['random bytes', 'strange', () => seededRandom(1, 'datagram').bytes(500)],
  ['random bytes of the largest size', 'strange', () => seededRandom(2, 'datagram').bytes(65_507)],
  ['only a header', 'strange', (good) => good.subarray(0, 16)],
  ['a datagram without its last byte of the shortest size', 'strange', (good) => good.subarray(0, 31)],
  ['a datagram under another key id', 'strange', (good) => flip(good, 7)],
  ['a datagram under another counter', 'forged', (good) => flip(good, 9)],
  ['a datagram with a flipped bit in its tag', 'forged', (good) => flip(good, 20)],
  ['a datagram with a flipped bit in its payload', 'forged', (good) => flip(good, 90)],
  [
    'a datagram with a flipped bit in its authentication tag',
    'forged',
    (good) => flip(good, good.byteLength - 1),
  ],
  ['a truncated datagram', 'forged', (good) => good.subarray(0, good.byteLength - 1)],
  ['a datagram with an extra byte', 'forged', (good) => Buffer.concat([good, Buffer.of(0)])],
  [
    'a datagram extended to the largest size',
    'forged',
    (good) => Buffer.concat([good, Buffer.alloc(65_507 - good.byteLength)]),
  ],
  ['a counter above 2^53', 'strange', (good) => Uint8Array.from(good).fill(0xff, 8, 16)],
]
for (const [title, why, forge] of thrown)
  test(`${title}: it is dropped as ${why} without blame, and the next datagram arrives`, async () => {
    const faults = await attackVictim(async () => {
      const good = await hostile.sealed({ tag: chunk(fresh++), payload: payloadOf(0) })
      const before = dropped(victim, why)
      await hostile.sendBytes(forge(good))
      await until(victim.mesh, () => dropped(victim, why) === before + 1)
    })
    assert.deepEqual(faults, [])
  })

test('a valid datagram from an unknown address is accepted', async (t) => {
  const stranger = createSocket('udp4')
  t.after(() => void stranger.close())
  const faults = await attackVictim(async () => {
    const taken = victim.mesh.datagrams()?.taken ?? 0
    const good = await hostile.sealed({ tag: chunk(fresh++), payload: payloadOf(0) })
    await sendBytesTo(stranger, (await hostile.invited()).ports.ip4, good)
    await until(victim.mesh, () => victim.mesh.datagrams()?.taken === taken + 1)
  })
  assert.deepEqual(faults, [])
})

test('a repeated datagram is accepted once, also after its step is forgotten', async (t) => {
  const { victim, hostile } = await attacked(t)
  const good = await hostile.sealed({ tag: chunk(0), payload: payloadOf(0) })
  for (const _ of [1, 2, 3]) await hostile.sendBytes(good)
  await until(victim.mesh, () => dropped(victim, 'replayed') === 2)
  victim.mesh.advance(20)
  await hostile.sendBytes(good)
  await until(victim.mesh, () => dropped(victim, 'replayed') === 3)
  assert.equal(victim.mesh.datagrams()?.taken, 1)
  assert.deepEqual([...victim.faults, ...victim.dropped], [])
})

/** Invalid contents of datagrams, and the fault of each. */
const sealedFaults: readonly [string, FaultKind, (content: DatagramContent) => readonly DatagramContent[]][] =
  [
    ['an unknown tag', 'MESH_UNKNOWN_TAG', (content) => [under(content, 'rumour')]],
    ['a tag for all members', 'GOSSIP_BAD_ENVELOPE', (content) => [under(content, 'news')]],
    ['bytes that are not a tag', 'GOSSIP_BAD_ENVELOPE', (content) => [under(content, 'NO TAG')]],
    ['a payload that is too long', 'MESH_TOO_LARGE', ({ tag }) => [{ tag, payload: new Uint8Array(101) }]],
    [
      'a payload of the largest size',
      'MESH_TOO_LARGE',
      ({ tag }) => [{ tag, payload: new Uint8Array(65_400) }],
    ],
    [
      'a payload that is too short',
      'CODEC_WRONG_LENGTH',
      ({ tag }) => [{ tag, payload: new Uint8Array(99) }],
    ],
    [
      'two payloads under one tag',
      'MESH_EQUIVOCATION',
      (content) => [content, { tag: content.tag, payload: payloadOf(9) }],
    ],
  ]
for (const [title, kind, sealing] of sealedFaults)
  test(`${title}: ${kind}, and its sender is blamed`, async () => {
    const faults = await attackVictim(async () => {
      for (const content of sealing({ tag: chunk(fresh++), payload: payloadOf(0) }))
        await hostile.send(content)
      await until(victim.mesh, () => victim.faults.length > 0)
    })
    assert.deepEqual(
      faults.map((fault) => [fault.peer, fault.kind]),
      [[hostile.host.self, kind]],
    )
    assert.deepEqual(victim.mesh.evidence(), [], 'unsigned messages are not evidence')
  })

test('repeated datagrams and those outside the window are dropped without blame', async (t) => {
  const { victim, hostile } = await attacked(t)
  victim.mesh.advance(10)
  await hostile.send({ tag: chunk(0, 1), payload: payloadOf(0) })
  await hostile.send({ tag: chunk(0, 15), payload: payloadOf(0) })
  for (const _ of [1, 2]) await hostile.send({ tag: chunk(0, 10), payload: payloadOf(0) })
  await until(victim.mesh, () => victim.dropped.length === 3)
  assert.deepEqual(victim.dropped.map(({ kind }) => kind).sort(), [
    'MESH_REPLAY',
    'MESH_STALE',
    'MESH_TOO_FAR_AHEAD',
  ])
  assert.deepEqual(victim.faults, [])
})

test('a datagram key is ignored after too many faults', async (t) => {
  const { victim, hostile } = await attacked(t)
  for (let i = 0; i < maxDatagramFaults + 10; i++)
    await hostile.send({ tag: { ...chunk(i), phase: 'rumour' }, payload: payloadOf(0) })
  await until(victim.mesh, () => dropped(victim, 'strange') === 10)
  assert.equal(victim.faults.length, maxDatagramFaults)
})

test('a member cannot send more by datagram than one member may send', async (t) => {
  const limits: InboxLimits = { window: 4, maxPendingPerPeer: 5, maxPendingBytesPerPeer: 1 << 20 }
  const { victim, hostile } = await attacked(t, { limits })
  for (let part = 0; part < 8; part++) await hostile.send({ tag: chunk(part), payload: payloadOf(part) })
  await until(victim.mesh, () => victim.faults.length === 3)
  assert.equal((await received(victim.mesh, 'chunk', 5)).length, 5)
  assert.deepEqual(new Set(victim.faults.map(({ kind }) => kind)), new Set(['MESH_TOO_MANY_PENDING']))
})

test('a datagram key is no longer valid after its connection closed', async (t) => {
  const { victim, hostile } = await attacked(t)
  const kept = await hostile.sealed({ tag: chunk(0), payload: payloadOf(0) })
  await disconnect(hostile.host, victim.host)
  await hostile.sendBytes(kept)
  await until(victim.mesh, () => dropped(victim, 'strange') === 1)
  assert.deepEqual(victim.faults, [])
})

/** Opens a socket that sends to `node`. It reports ECONNREFUSED while no socket there receives from it. */
async function socketTo(t: TestContext, node: Node): Promise<Socket> {
  const socket = createSocket({ type: 'udp4', lookup: (address, _, found) => found(null, address, 4) })
  t.after(() => void socket.close())
  socket.on('error', () => {})
  socket.connect(node.mesh.datagrams()?.ports.ip4 ?? 0, '127.0.0.1')
  await once(socket, 'connect')
  return socket
}

/** Sends datagrams until the receiver's operating system refuses one. */
async function floodUntilRefused(socket: Socket, next: () => Promise<Uint8Array>): Promise<void> {
  let isRefused = false
  socket.once('error', () => {
    isRefused = true
  })
  for (let sent = 0; !isRefused; sent++, await setImmediate()) {
    assert.ok(sent < 50_000, 'the victim still reads the flood')
    socket.send(await next())
  }
}

test("a stranger's flood crowds out no datagram of a member, and is not read to its end", async (t) => {
  const { alice, bob } = await pair(t)
  const stranger = await socketTo(t, bob)
  const send = (part: number) =>
    alice.mesh.publish(chunk(part), payloadOf(0), { to: [bob.mesh.self], lossy: true })
  // Bob cannot read in between, so these fill the receive buffer to its last byte.
  for (const length of [65_000, 1]) for (let i = 0; i < 300; i++) stranger.send(new Uint8Array(length))
  await send(0)
  await floodUntilRefused(stranger, async () => new Uint8Array(65_000))
  await send(1)
  await received(bob.mesh, 'chunk', 2)
  assert.equal(bob.mesh.datagrams()?.taken, 2)
})

test("a stranger's flood does not crowd out a member that sends from a port that it has not announced", async (t) => {
  const { victim, hostile: member } = await attacked(t)
  await member.send({ tag: chunk(0), payload: payloadOf(0) })
  await received(victim.mesh, 'chunk', 1)
  await floodUntilRefused(await socketTo(t, victim), async () => new Uint8Array(65_000))
  await member.send({ tag: chunk(1), payload: payloadOf(1) })
  await received(victim.mesh, 'chunk', 2)
})

test("a member's flood of outdated datagrams closes its socket, which opens again later", async (t) => {
  const { victim, hostile } = await attacked(t)
  const socket = await socketTo(t, victim)
  const stream = await hostile.invite({ ports: { ip4: socket.address().port, ip6: 0 } })
  await stream.close()
  await reaches(victim, 1)
  victim.mesh.advance(10)
  await floodUntilRefused(socket, () => hostile.sealed({ tag: blob(0, 1), payload: new Uint8Array(60_000) }))
  await until(victim.mesh, () => victim.mesh.datagrams()?.reached.length === 1)
  socket.send(await hostile.sealed({ tag: chunk(0, 10), payload: payloadOf(0) }))
  await received(victim.mesh, 'chunk', 1)
  assert.deepEqual(victim.faults, [])
})

/** Attacks on the streams for agreeing on keys, and the fault of each. */
const frames: readonly [string, FaultKind, (hostile: DatagramPeer) => Promise<unknown>][] = [
  ['a random frame', 'GOSSIP_BAD_ENVELOPE', (h) => h.write(Uint8Array.of(5, 1, 2, 3, 4, 5))],
  ['a frame that is too long', 'GOSSIP_BAD_ENVELOPE', (h) => h.write(Uint8Array.of(0x80, 0x80, 0x80, 4))],
  [
    'an invitation for another roster',
    'GOSSIP_WRONG_ROSTER',
    (h) => h.invite({ rosterDigest: new Uint8Array(32) }),
  ],
  ['an invitation without a port', 'GOSSIP_BAD_ENVELOPE', (h) => h.invite({ ports: { ip4: 0, ip6: 0 } })],
  [
    'two invitations on one stream',
    'GOSSIP_BAD_ENVELOPE',
    async (h) => {
      const stream = await h.invite()
      stream.send(Uint8Array.of(5, 1, 2, 3, 4, 5))
    },
  ],
]
for (const [title, kind, attack] of frames)
  test(`${title}: ${kind}, and no key is agreed on`, async () => {
    const faults = await attackVictim(async () => {
      await attack(hostile)
      await until(victim.mesh, () => victim.faults.length > 0)
    })
    assert.deepEqual(faults, [{ peer: hostile.host.self, kind }])
    assert.deepEqual(victim.mesh.datagrams()?.reached, [])
  })

test('a member that answers an invitation with an invalid key is blamed', async (t) => {
  const { victim, hostile } = await attacked(t, {}, new Uint8Array(31))
  await until(victim.mesh, () => victim.faults.length > 0)
  assert.deepEqual(victim.faults, [{ peer: hostile.host.self, kind: 'GOSSIP_BAD_ENVELOPE' }])
})

test('after several invitations on one connection, only the last key is used', async (t) => {
  const { victim, hostile } = await attacked(t)
  const socket = createSocket('udp4')
  socket.bind(0, '127.0.0.1')
  await once(socket, 'listening')
  t.after(() => void socket.close())
  const { port } = socket.address()
  for (let i = 0; i < 5; i++) {
    const keyId = new Uint8Array(8).fill(i)
    const stream = await hostile.invite({ keyId, ports: { ip4: port, ip6: 0 } })
    await once(stream, 'message')
    await stream.close()
  }
  await reaches(victim, 1)
  const came = once(socket, 'message')
  await victim.mesh.publish(chunk(0), payloadOf(0), { to: [hostile.host.self], lossy: true })
  const [datagram] = (await came) as [Uint8Array]
  assert.equal(decodeDatagramHeader(datagram)?.counter, 0)
})

function under({ tag, payload }: DatagramContent, phase: string): DatagramContent {
  return { tag: { ...tag, phase }, payload }
}

function flip(bytes: Uint8Array, index: number): Uint8Array {
  const changed = Uint8Array.from(bytes)
  changed[index] = (changed[index] ?? 0) ^ 1
  return changed
}
