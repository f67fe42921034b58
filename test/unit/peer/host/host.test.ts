/** What strangers can do to a host. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:net'
import { after, before, test } from 'node:test'
import { peerIdFromString } from '@libp2p/peer-id'
import { protocolId } from '../../../../src/gossip/wire.ts'
import { bytes } from '../../../../src/messaging/codec.ts'
import type { ConnectionRefusal } from '../../../../src/peer/errors.ts'
import { createHost } from '../../../../src/peer/host/host.ts'
import { createLibp2pMesh } from '../../../../src/peer/libp2p-mesh.ts'
import {
  type HostLimits,
  maxConnectionsPerMember,
  maxStrangers,
} from '../../../../src/peer/limits/connections.ts'
import { isCodedError } from '../../../../src/util/coded-error.ts'
import { HostilePeer } from '../../../harness/hostile-peer.ts'
import { eventually, type Key, type Node, newKey, newKeys, rosterOf, startNode, stop } from '../loopback.ts'

const describe = () => ({ maxBytes: 16, codec: bytes, audience: 'all' }) as const
let keys: readonly Key[]
/** A node with long timeouts for strangers. */
let node: Node
/** A node with short timeouts for strangers. */
let hasty: Node
const nodes: Node[] = []
const visitors: HostilePeer[] = []

before(async () => {
  keys = await newKeys(2)
  const startWith = (hostLimits: Partial<HostLimits>) =>
    startNode(keys[0] as Key, rosterOf(keys), { describe, hostLimits })
  node = await startWith({ strangerIdleMs: 60_000 })
  hasty = await startWith({ strangerIdleMs: 1_000, handshakeTimeoutMs: 2_000 })
  nodes.push(node, hasty)
})
after(async () => {
  await Promise.all(visitors.map((visitor) => visitor.close()))
  await stop(nodes)
})

async function approach({ key }: Key, { host } = node): Promise<HostilePeer> {
  const rosterDigest = rosterOf(keys).digest
  const visitor = await HostilePeer.connect({ key, rosterDigest, victim: host.addresses() })
  visitors.push(visitor)
  return visitor
}

async function refused(code: ConnectionRefusal['code'], { mesh, refusals } = node): Promise<void> {
  for (let i = 0; i < 500; i++) {
    if (refusals.some((refusal) => refusal.code === code)) return
    await mesh.clock.sleep(10)
  }
  assert.fail(`${code} was not seen; refusals: ${JSON.stringify(refusals)}`)
}

for (const protocol of ['pull', 'direct'] as const)
  test(`a stranger that opens a ${protocol} stream is refused: PEER_MEMBERS_ONLY`, async () => {
    node.refusals.length = 0
    const stranger = await approach(await newKey())
    await stranger.randomFrame(protocol, 1)
    await refused('PEER_MEMBERS_ONLY')
    await stranger.close()
    assert.deepEqual(node.faults, [], 'only members are blamed')
  })

test('a stranger neither receives nor sends gossip', async () => {
  node.refusals.length = 0
  const stranger = await approach(await newKey())
  await refused('PEER_MEMBERS_ONLY')
  assert.ok(node.refusals.some((r) => r.code === 'PEER_MEMBERS_ONLY' && r.protocol.startsWith('/meshsub')))
  assert.deepEqual(node.host.node.services.gossip.getPeers(), [])
  await stranger.close()
})

test('a stranger is disconnected unless it waits for admission', async () => {
  await hasty.host.node.handle(protocolId('admission'), () => {})
  const applicant = await approach(await newKey(), hasty)
  const stream = await applicant.open('admission')
  const idle = await approach(await newKey(), hasty)
  await refused('PEER_IDLE_STRANGER', hasty)
  assert.deepEqual(
    hasty.refusals.flatMap((refusal) => (refusal.code === 'PEER_IDLE_STRANGER' ? [refusal.peer] : [])),
    [idle.self],
  )
  assert.equal(stream.status, 'open')
})

test('a stranger that keeps its stream open after the answer is disconnected', async () => {
  hasty.refusals.length = 0
  await hasty.host.node.unhandle(protocolId('admission'))
  await hasty.host.node.handle(protocolId('admission'), (stream) =>
    // The other side may have closed the stream first.
    stream.close().catch(() => {}),
  )
  const answered = await approach(await newKey(), hasty)
  await answered.open('admission')
  await refused('PEER_IDLE_STRANGER', hasty)
  assert.ok(hasty.refusals.some((r) => r.code === 'PEER_IDLE_STRANGER' && r.peer === answered.self))
})

test('an idle peer that the founder expects is not reported', async (t) => {
  hasty.refusals.length = 0
  const listed = await approach(await newKey(), hasty)
  hasty.host.gater.setExpected((peer) => peer === listed.self)
  t.after(() => hasty.host.gater.setExpected(() => false))
  const idle = await approach(await newKey(), hasty)
  await refused('PEER_IDLE_STRANGER', hasty)
  const reported = hasty.refusals.filter(({ code }) => code === 'PEER_IDLE_STRANGER')
  assert.deepEqual(reported, [{ code: 'PEER_IDLE_STRANGER', peer: idle.self }])
})

test('data about a stranger is deleted when it leaves', async () => {
  const { peerStore } = node.host.node
  const key = await newKey()
  const stored = async () => (await peerStore.all()).some(({ id }) => id.toString() === key.peer)
  const known = once(node.host.node, 'peer:identify')
  const stranger = await approach(key)
  await known
  assert.ok(await stored())
  const gone = once(node.host.node, 'peer:disconnect')
  await stranger.close()
  await gone
  for (let i = 0; i < 500 && (await stored()); i++) await node.mesh.clock.sleep(10)
  assert.ok(!(await stored()))
})

test('when too many strangers are connected, the next one is refused, but members can connect', async () => {
  const crowded = await startNode(keys[0] as Key, rosterOf(keys), {
    describe,
    hostLimits: { strangerIdleMs: 600_000, strangerGraceMs: 600_000 },
  })
  nodes.push(crowded)
  for (let i = 0; i < maxStrangers; i += maxConnectionsPerMember) {
    const stranger = await approach(await newKey(), crowded)
    for (let j = 1; j < maxConnectionsPerMember; j++) await stranger.dial()
  }
  await eventually(crowded.host, () => crowded.host.node.getConnections().length === maxStrangers)
  // It is refused after the handshake, so its dial may succeed or fail.
  await approach(await newKey(), crowded).catch(() => {})
  await refused('PEER_TOO_MANY_STRANGERS', crowded)
  const member = await approach(keys[1] as Key, crowded)
  await member.announce({ step: 0, phase: 'note', kind: 'value', round: 0 }, Uint8Array.of(1))
  for await (const { from } of crowded.mesh.listen({ step: 0 }, { signal: new AbortController().signal })) {
    assert.equal(from, keys[1]?.peer)
    break
  }
})

test('when a member has too many connections, its oldest one is closed: PEER_TOO_MANY_CONNECTIONS', async () => {
  node.refusals.length = 0
  const member = await approach(keys[1] as Key)
  const connections = () => node.host.node.getConnections(peerIdFromString(member.self))
  await eventually(node.host, () => connections().length === 1)
  const [oldest] = connections()
  for (let i = 1; i <= maxConnectionsPerMember; i++) await member.dial()
  await refused('PEER_TOO_MANY_CONNECTIONS')
  await eventually(node.host, () => connections().length === maxConnectionsPerMember)
  assert.notEqual(oldest?.status, 'open')
  await member.close()
})

test('a socket without a handshake is closed: PEER_NO_HANDSHAKE', async () => {
  const stranger = await approach(await newKey(), hasty)
  await stranger.silentSocket()
  await refused('PEER_NO_HANDSHAKE', hasty)
  const refusal = hasty.refusals.find(({ code }) => code === 'PEER_NO_HANDSHAKE')
  assert.ok(refusal !== undefined && 'address' in refusal)
  assert.equal(refusal.address, '/ip4/127.0.0.1', 'the address has no port')
})

test('the error for an address in use names it', async () => {
  const taken = createServer().listen(0, '127.0.0.1')
  await once(taken, 'listening')
  const address = taken.address()
  assert.ok(address !== null && typeof address === 'object')
  try {
    for (const transport of ['', '/ws']) {
      const used = `/ip4/127.0.0.1/tcp/${address.port}${transport}`
      await assert.rejects(
        createHost({ key: (await newKey()).key, listen: ['/ip4/127.0.0.1/tcp/0', used] }),
        {
          message: `PEER_CANNOT_LISTEN: Cannot listen on ${used}: the port is already in use. Choose another port with --listen, or stop the program that uses it.`,
        },
      )
    }
  } finally {
    taken.close()
  }
})

test('a mesh cannot be opened by a host that is not in the roster, or with contradicting limits', async () => {
  const host = await createHost({ key: (await newKey()).key, listen: [] })
  const limits = { window: 1, maxPendingPerPeer: 1, maxPendingBytesPerPeer: 1 }
  const open = (roster: ReturnType<typeof rosterOf>, wire = {}) =>
    createLibp2pMesh({ host, roster, describe, limits, f: () => 0, wire })
  await assert.rejects(open(rosterOf(keys)), (error) => isCodedError(error, 'PEER_NOT_IN_ROSTER'))
  const roster = { digest: new Uint8Array(32), members: [{ peer: host.self, role: 'worker' }] }
  for (const wire of [
    { inlineLimit: 1 << 20 },
    { inlineLimit: -1 },
    { stallTimeoutMs: 0 },
    { stallTimeoutMs: 9_000 },
  ])
    await assert.rejects(open(roster, wire), (error) => isCodedError(error, 'PEER_BAD_LIMITS'))
  await host.close()
})

test('a closed mesh rejects calls with MESH_CLOSED', async () => {
  const key = await newKey()
  const closed = await startNode(key, rosterOf([key]), { describe })
  await closed.mesh.close()
  const tag = { step: 0, phase: 'note', kind: 'value', round: 0 }
  await assert.rejects(closed.mesh.publish(tag, new Uint8Array(1)), (error) =>
    isCodedError(error, 'MESH_CLOSED'),
  )
  await stop([closed])
})
