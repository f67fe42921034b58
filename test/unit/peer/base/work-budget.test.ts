/** The processor time and the memory that a peer can take without breaking a rule of medoid's own protocols. */
import assert from 'node:assert/strict'
import { EventEmitter, once } from 'node:events'
import { type TestContext, test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { encode } from 'it-length-prefixed'
import { hashPayload, payloadDigest } from '../../../../src/gossip/chunks.ts'
import { encodeRequest } from '../../../../src/gossip/pull-frames.ts'
import { bytes } from '../../../../src/messaging/codec.ts'
import { socketOf, unsentBytes } from '../../../../src/peer/base/internals.ts'
import { WorkAccount, WorkBudget } from '../../../../src/peer/base/work-budget.ts'
import type { HostLimits } from '../../../../src/peer/limits/connections.ts'
import {
  maxWorkCreditMs,
  minCostPerMebibyteMs,
  workPerMebibyteMs,
  workPerSocketMs,
} from '../../../../src/peer/limits/cpu-time.ts'
import { gossipFrameAllowance } from '../../../../src/peer/limits/gossip.ts'
import { maxPayloadBacklogBytes, maxServedRequests, pieceBytes } from '../../../../src/peer/limits/pulls.ts'
import { maxYamuxFrameBytes } from '../../../../src/peer/limits/streams.ts'
import { HostilePeer, openSocket, unlimitedWork, yamuxHeader } from '../../../harness/hostile-peer.ts'
import { eventually, isConnected, type Key, newKeys, rosterOf, startNode, stop } from '../loopback.ts'

const describe = () => ({ maxBytes: 1 << 20, codec: bytes, audience: 'all' }) as const
const tag = { step: 0, phase: 'note', kind: 'value', round: 0 }
/** Accounts do not grow noticeably while a test runs. */
const noIncome = { workPerSecondMs: 1e-9, handshakeTimeoutMs: 600_000 }
/** The payload that is worth a full account. */
const fullBytes = (maxWorkCreditMs / workPerMebibyteMs) * 2 ** 20

async function twoMembers(t: TestContext, hostLimits: Partial<HostLimits> = unlimitedWork) {
  const keys = (await newKeys(2)) as [Key, Key]
  const roster = rosterOf(keys)
  const node = await startNode(keys[0], roster, { describe, hostLimits, wire: { frameTimeoutMs: 600_000 } })
  const member = await HostilePeer.connect({
    key: keys[1].key,
    rosterDigest: roster.digest,
    victim: node.host.addresses(),
  })
  t.after(() => member.vanish().then(() => stop([node])))
  await eventually(node.host, () => isConnected(node.host, member.self))
  const [connection] = node.host.node.getConnections()
  assert.ok(connection)
  return { node, member, connection }
}

test('an account saves up a bounded time, and pays off its debt at its share', () => {
  const account = new WorkAccount(0.25)
  account.add(1e9, 1e6)
  account.add(-maxWorkCreditMs - 100, 2e6)
  assert.deepEqual(
    [0, 300, 400].map((ms) => account.waitMs(2e6 + ms)),
    [400, 100, 0],
  )
})

test('strangers gain nothing from having many addresses', () => {
  const budget = new WorkBudget(noIncome.workPerSecondMs, () => false)
  const most = maxWorkCreditMs / workPerSocketMs + 1
  const admitted = Array.from({ length: 2 * most }, (_, i) => budget.admit(`address ${i}`))
  assert.equal(admitted.filter(Boolean).length, most)
})

test('a new address is served although a flood from eight others has used up the time of strangers', () => {
  const budget = new WorkBudget(noIncome.workPerSecondMs, () => false)
  const flood = Array.from({ length: 4_000 }, (_, i) => budget.admit(`address ${i % 8}`))
  assert.ok(flood.filter(Boolean).length < 2_100)
  for (let socket = 0; socket < 100; socket++) assert.ok(budget.admit('the address of a joiner'))
})

test('a sender pays for its bytes even if no time is measured for them', async (t) => {
  const socket = Object.assign(new EventEmitter(), { destroyed: false, pause: t.mock.fn(), resume() {} })
  new WorkBudget(noIncome.workPerSecondMs, () => true).watch(socket, () => 'member')
  await setTimeout(1)
  assert.equal(socket.pause.mock.callCount(), 0)
  socket.emit('data', { byteLength: (maxWorkCreditMs / minCostPerMebibyteMs + 1) * 2 ** 20 })
  await setTimeout(1)
  socket.destroyed = true
  assert.ok(socket.pause.mock.callCount() > 0)
})

test('when strangers have used up their time, their sockets are refused, but a member connects again', async (t) => {
  const { node, member } = await twoMembers(t, noIncome)
  await member.open('pull')
  for (let i = 0; i <= maxWorkCreditMs / workPerSocketMs; i++) node.host.work.admit(`address ${i}`)
  await once(openSocket(node.host.addresses()[0], '127.0.0.3'), 'close')
  await member.dial()
})

test('a member that wastes time is paused without blame, and is read again when it has earned time', async (t) => {
  const { node, member, connection } = await twoMembers(t, noIncome)
  const socket = socketOf(Reflect.get(connection, 'maConn'))
  await member.open('pull')
  node.host.work.reward(member.self, fullBytes)
  node.host.work.reward(member.self, -0.99 * fullBytes)
  const useless = Buffer.concat(Array(1_000).fill(yamuxHeader(1, 0, 999)))
  while (!socket?.isPaused()) {
    assert.ok(member.muxed(useless))
    await setTimeout(1)
  }
  node.host.work.reward(member.self, fullBytes)
  await member.announce(tag, Uint8Array.of(1))
  for await (const _ of node.mesh.listen(tag, t)) break
  assert.deepEqual(node.faults, [])
})

test('the header of a yamux frame that fits no window closes the connection', async (t) => {
  const { node, member } = await twoMembers(t)
  member.muxed(yamuxHeader(0, 0, 999, 2 * maxYamuxFrameBytes))
  await eventually(node.host, () => !isConnected(node.host, member.self))
  assert.equal(node.refusals.at(-1)?.code, 'PEER_FLOOD')
})

test('too many gossip frames at once close their stream', async (t) => {
  const { member } = await twoMembers(t)
  await member.gossip(member.announcement(tag, Uint8Array.of(1)))
  const stream = await member.connection.newStream('/meshsub/1.1.0')
  stream.send(new Uint8Array(gossipFrameAllowance.atOnce + 1))
  // The answer to this stream comes after the reset of the first one.
  await member.open('pull')
  assert.equal(stream.status, 'reset')
})

test('pulls whose answers are never read leave a bounded backlog', async (t) => {
  const { node, member, connection } = await twoMembers(t)
  const payload = new Uint8Array(1 << 20)
  await node.mesh.publish(tag, payload)
  const digest = payloadDigest(hashPayload(payload), payload.length)
  const request = encodeRequest({ kind: 'pull', origin: node.host.self, tag, digest, firstChunk: 0 })
  const streams = await Promise.all(Array.from({ length: maxServedRequests }, () => member.open('pull')))
  member.stopReading()
  for (const stream of streams) stream.send(encode.single(request))
  // Each update of a window makes yamux pass on more, although the socket is full.
  const updates = Buffer.concat(streams.map(({ id }) => yamuxHeader(1, 0, Number(id), 1 << 20)))
  for (let full = 0; full < 10; full += unsentBytes(connection) > maxPayloadBacklogBytes ? 1 : 0) {
    assert.ok(member.muxed(updates), 'the backlog closed the connection')
    await setTimeout(5)
  }
  assert.ok(unsentBytes(connection) <= maxPayloadBacklogBytes + (streams.length + 1) * pieceBytes)
})

test('an address is served before other strangers only until it has cost 200 ms', () => {
  const budget = new WorkBudget(noIncome.workPerSecondMs, () => false)
  const admitted = (address: string) =>
    Array.from({ length: 3_000 }, () => budget.admit(address)).filter(Boolean).length
  admitted('a flooder')
  const costMs = admitted('a new address') * workPerSocketMs
  assert.ok(costMs >= 200 && costMs < 220, `${costMs} ms`)
})
