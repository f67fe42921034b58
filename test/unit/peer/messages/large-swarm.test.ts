/** The traffic of swarms that only offer the messages of third members, and their guarantees under attack. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { type TestContext, test } from 'node:test'
import { peerIdFromString } from '@libp2p/peer-id'
import { protocolId, topicOf } from '../../../../src/gossip/wire.ts'
import { bytes } from '../../../../src/messaging/codec.ts'
import type { DescribeTag, Tag } from '../../../../src/messaging/mesh.ts'
import { gossipHeartbeats } from '../../../../src/messaging/relay-times.ts'
import { formatTag } from '../../../../src/messaging/tag.ts'
import { sendFrame } from '../../../../src/peer/base/stream-io.ts'
import { answerOf, call } from '../../../../src/peer/membership/json-call.ts'
import { inventoryProtocol } from '../../../../src/peer/messages/inventory.ts'
import { toHex } from '../../../../src/util/digest.ts'
import {
  connect,
  connectAll,
  disconnect,
  type Node,
  newKeys,
  roomyLimits,
  rosterOf,
  startNode,
  stop,
} from '../loopback.ts'

const describe: DescribeTag = () => ({ maxBytes: 8, codec: bytes, audience: 'all' })
const value = (step: number, round = 0): Tag => ({ step, phase: 'gradient', kind: 'value', round })
const gossipOf = ({ host }: Node) => host.node.services.gossip
/** All hosts share one thread, and perhaps a busy machine. */
const hostLimits = { handshakeTimeoutMs: 60_000 }
const options = { timeout: 280_000 }

/** Starts `started` of n members, without connections. */
async function start(t: TestContext, n: number, started = n) {
  const keys = await newKeys(n)
  const roster = rosterOf(keys)
  const nodes = await Promise.all(
    keys.slice(0, started).map((key) => startNode(key, roster, { describe, hostLimits })),
  )
  t.after(() => stop(nodes))
  for (const { mesh } of nodes) mesh.greeter.greetAll(1)
  return { nodes: nodes as [Node, Node, Node, Node, ...Node[]], roster }
}

async function until({ mesh }: Node, condition: () => boolean): Promise<void> {
  while (!condition()) await mesh.clock.sleep(10)
}

async function heartbeats(node: Node, count: number): Promise<void> {
  for (let i = 0; i < count; i++) await once(gossipOf(node), 'gossipsub:heartbeat')
}

/** Resolves when the members have stopped catching up, and gossip lists nothing more. */
async function quiet(nodes: readonly [Node, ...Node[]]): Promise<void> {
  const isBusy = ({ host }: Node) =>
    host.node
      .getConnections()
      .some(({ streams }) => streams.some(({ protocol }) => !protocol.startsWith('/meshsub/')))
  for (let idle = 0; idle <= gossipHeartbeats; idle = nodes.some(isBusy) ? 0 : idle + 1)
    await heartbeats(nodes[0], 1)
}

/** Resolves when `count` members' messages under `tag` have arrived. */
async function receive({ mesh }: Node, tag: Tag, count = 1): Promise<void> {
  let received = 0
  for await (const _ of mesh.listen(tag, { signal: AbortSignal.timeout(120_000) }))
    if (++received === count) return
  assert.fail(`${received} of ${count} messages under ${formatTag(tag)} have arrived`)
}

const sendOnlyTo = (sender: Node, { host }: Node, tag: Tag, byte = 1) =>
  sender.mesh.publish(tag, Uint8Array.of(byte), { to: [host.self] })

/**
 * Returns the mean bytes that a member receives when nobody uses gossip, and when all reconnect. Also returns how many
 * needless copies of each message a member receives when it has lagged.
 */
async function traffic(t: TestContext, n: number) {
  const { nodes } = await start(t, n)
  const [lagging, ...others] = nodes
  const hosts = nodes.map(({ host }) => host)
  const receivedDuring = async (members: readonly Node[], action: () => Promise<unknown>) => {
    const total = () => members.reduce((sum, { host }) => sum + host.bytes().bytesIn, 0)
    const before = total()
    await action()
    await quiet(nodes)
    return (total() - before) / members.length
  }
  const step = 10 * roomyLimits.window
  const tags = Array.from({ length: 6 }, (_, round) => value(step, round))
  for (const { mesh } of others) mesh.advance(step)
  const connectInTurn = async () => {
    for (const [i, a] of hosts.entries()) for (const b of hosts.slice(i + 1)) await connect(a, b)
  }
  await connectInTurn()
  await quiet(nodes)
  const to = hosts.map(({ self }) => self)
  const withoutGossip = await receivedDuring(others, async () => {
    for (const tag of tags) for (const { mesh } of others) await mesh.publish(tag, Uint8Array.of(1), { to })
  })
  lagging.mesh.advance(step)
  lagging.mesh.greeter.greetAll(step, { again: true })
  for (const tag of tags) await receive(lagging, tag, n - 1)
  await quiet(nodes)
  const repeated = lagging.dropped.filter(({ kind }) => kind === 'MESH_REPLAY')
  const copiesAfterLag = repeated.length / (tags.length * others.length)
  for (const [i, a] of hosts.entries()) await Promise.all(hosts.slice(i + 1).map((b) => disconnect(a, b)))
  const afterOutage = await receivedDuring(nodes, connectInTurn)
  await stop(nodes)
  return { withoutGossip, copiesAfterLag, afterOutage }
}

test(
  'the bytes from each other member do not grow with n, when members relay, lag or reconnect',
  options,
  async (t) => {
    const [small, large] = [await traffic(t, 10), await traffic(t, 16)]
    t.diagnostic(JSON.stringify({ small, large }))
    // If every holder resent every message, there would be at least n - 2.
    for (const { copiesAfterLag } of [small, large]) assert.ok(copiesAfterLag < 6, `${copiesAfterLag} copies`)
    // If every member sent the messages of third members unasked, these ratios would be 1.2 and 2.1.
    for (const [key, maxRatio] of [
      ['withoutGossip', 1.15],
      ['afterOutage', 1.4],
    ] as const)
      assert.ok(
        large[key] / 15 < (maxRatio * small[key]) / 9,
        `${key}: ${small[key]} and ${large[key]} bytes`,
      )
  },
)

test(
  'a message that was sent to one member reaches the others, also after its origin has gone',
  options,
  async (t) => {
    const { nodes, roster } = await start(t, 10, 4)
    const [attacker, confidant, connected, returning] = nodes
    await connectAll([attacker.host, confidant.host, connected.host])
    await until(confidant, () => gossipOf(confidant).getSubscribers(topicOf(roster.digest)).length === 2)
    await quiet(nodes)
    await sendOnlyTo(attacker, confidant, value(1))
    await receive(confidant, value(1))
    await stop([attacker])
    await receive(connected, value(1))
    await quiet([confidant, connected])
    await connect(returning.host, connected.host)
    await receive(returning, value(1))
  },
)

test(
  'members that meet get the evidence of an equivocation, also beside a lacking message',
  options,
  async (t) => {
    const { nodes } = await start(t, 10, 4)
    const [attacker, other, holder, returning] = nodes
    await Promise.all([connect(attacker.host, holder.host), connect(other.host, holder.host)])
    await connect(attacker.host, returning.host)
    // The attackers pass nothing on.
    for (const node of [attacker, other]) gossipOf(node).topicValidators.clear()
    for (const { host } of [attacker, other]) await host.node.unhandle(protocolId('inventory'))
    for (const { host } of [attacker, other]) await host.node.unhandle(protocolId('direct'))
    await sendOnlyTo(attacker, holder, value(1), 1)
    await sendOnlyTo(attacker, returning, value(1), 2)
    await sendOnlyTo(other, holder, value(1))
    await Promise.all([receive(holder, value(1), 2), receive(returning, value(1))])
    await stop([attacker, other])
    await heartbeats(holder, 4)
    assert.deepEqual(returning.mesh.evidence(), [])
    await connect(returning.host, holder.host)
    for (const node of [holder, returning]) {
      await until(node, () => node.mesh.evidence().length > 0)
      assert.equal(node.mesh.evidence()[0]?.peer, attacker.host.self)
    }
  },
)

test(
  'a proven equivocator does not make members that meet repeat the messages of others',
  options,
  async (t) => {
    const { nodes } = await start(t, 10, 4)
    const [attacker, honest, holder, returning] = nodes
    await connectAll(nodes.map(({ host }) => host))
    await quiet(nodes)
    await honest.mesh.publish(value(1), Uint8Array.of(1))
    await sendOnlyTo(attacker, holder, value(1), 1)
    await sendOnlyTo(attacker, returning, value(1), 2)
    for (const node of [holder, returning]) await until(node, () => node.mesh.evidence().length > 0)
    await quiet(nodes)
    await disconnect(holder.host, returning.host)
    const copies = () => returning.dropped.filter(({ kind }) => kind === 'MESH_REPLAY').length
    const before = copies()
    await connect(holder.host, returning.host)
    await quiet(nodes)
    assert.equal(copies(), before)
  },
)

/** Returns a holder whose only message is from a member that has gone, and which gossip no longer lists. */
async function holderOfOrphan(t: TestContext, step: number, started = 4) {
  const { nodes, roster } = await start(t, 10, started)
  const [origin, holder, victim, ...attackers] = nodes
  for (const { mesh } of [origin, holder]) mesh.advance(step)
  await connect(origin.host, holder.host)
  await sendOnlyTo(origin, holder, value(step))
  await receive(holder, value(step))
  await stop([origin])
  await heartbeats(holder, 4)
  return { holder, victim, attackers, roster }
}

test(
  'attackers that offer everything and send nothing do not keep a member from catching up',
  options,
  async (t) => {
    const { holder, victim, attackers, roster } = await holderOfOrphan(t, 1, 6)
    const inventory = { roster: toHex(roster.digest), tags: [[formatTag(value(1)), '//8=', '']] }
    let turns = 0
    let isOver = false
    const hog = async ({ host }: Node) => {
      while (!isOver) {
        const stream = await host.node.dialProtocol(
          peerIdFromString(victim.host.self),
          protocolId('inventory'),
        )
        sendFrame(stream, Buffer.from(JSON.stringify(inventory)))
        // The attacker never ends a call that is answered.
        const [{ type }] = await Promise.race([once(stream, 'message'), once(stream, 'close')])
        if (type === 'message') turns += 1
        else await victim.mesh.clock.sleep(50)
      }
    }
    for (const attacker of attackers) await connect(attacker.host, victim.host)
    for (const attacker of [...attackers, ...attackers]) hog(attacker).catch(() => {})
    await until(victim, () => turns >= attackers.length)
    await connect(victim.host, holder.host)
    await receive(victim, value(1)).finally(() => {
      isOver = true
    })
  },
)

test('a message beyond the window is offered again when the window reaches it', options, async (t) => {
  const { holder, victim } = await holderOfOrphan(t, roomyLimits.window + 1)
  await connect(victim.host, holder.host)
  await quiet([victim, holder])
  victim.mesh.advance(1)
  await receive(victim, value(roomyLimits.window + 1))
})

test(
  'a member asks for the overdue messages that it lacks, and not for those that have arrived',
  options,
  async (t) => {
    const { nodes } = await start(t, 10, 2)
    const [slow, waiting] = nodes
    await connect(slow.host, waiting.host)
    const tags = Array.from({ length: 10 }, (_, round) => value(1, round))
    const asking = { isResultUnused: true, signal: t.signal }
    for (const tag of tags.slice(0, 2)) slow.mesh.offer(tag, Uint8Array.of(1))
    for (const tag of tags.slice(2)) await slow.mesh.publish(tag, Uint8Array.of(1))
    for (const tag of tags.slice(2)) await receive(waiting, tag)
    const answers = await Promise.all(tags.map((tag) => waiting.mesh.ask(slow.host.self, tag, asking)))
    assert.deepEqual(
      answers.map(({ length }) => length),
      [1, 1, 0, 0, 0, 0, 0, 0, 0, 0],
    )
  },
)

test('an inventory with invalid tags, or of another roster, gets no request', options, async (t) => {
  const { nodes, roster } = await start(t, 10, 2)
  const [holder, receiver] = nodes
  await connect(holder.host, receiver.host)
  const connection = holder.host.links.connection(receiver.host.self) ?? assert.fail()
  const offer = async (digest: string, tag: string) =>
    answerOf(await call(connection, inventoryProtocol, { roster: digest, tags: [[tag, 'BAA=', '']] }))?.wanted
  assert.deepEqual(await offer(toHex(roster.digest), formatTag(value(1))), [[0, 'BAA=']])
  assert.deepEqual(await offer(toHex(roster.digest), 'no tag'), [])
  assert.deepEqual(await offer('0'.repeat(64), formatTag(value(1))), [])
})
