/** Messages that attackers withhold, or send too early, over real sockets. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { type TestContext, test } from 'node:test'
import { parseAttack } from '../../../../src/attack/parse-attack.ts'
import { topicOf } from '../../../../src/gossip/wire.ts'
import { bytes } from '../../../../src/messaging/codec.ts'
import { maxEarlyMessages } from '../../../../src/messaging/early-messages.ts'
import { exchange, synchronousWait } from '../../../../src/messaging/exchange.ts'
import type { DescribeTag, Mesh, Tag } from '../../../../src/messaging/mesh.ts'
import {
  connectAll,
  type Node,
  type NodeOptions,
  newKeys,
  roomyLimits,
  rosterOf,
  startNode,
  stop,
} from '../loopback.ts'

const describe: DescribeTag = () => ({ maxBytes: 8, codec: bytes, audience: 'all' })
const value = (step: number, round = 0): Tag => ({ step, phase: 'gradient', kind: 'value', round })
const gossipOf = ({ host }: Node) => host.node.services.gossip
const options = { timeout: 120_000 }

async function start(t: TestContext, n: number, nodeOptions: Partial<NodeOptions> = {}) {
  const keys = await newKeys(n)
  const roster = rosterOf(keys)
  const nodes = await Promise.all(keys.map((key) => startNode(key, roster, { describe, ...nodeOptions })))
  t.after(() => stop(nodes))
  await connectAll(nodes.map(({ host }) => host))
  const topic = topicOf(roster.digest)
  for (const node of nodes) await until(node, () => gossipOf(node).getSubscribers(topic).length === n - 1)
  // A member that subscribes gets all earlier messages directly.
  for (let i = 0; i < 2; i++)
    await Promise.all(nodes.map((node) => once(gossipOf(node), 'gossipsub:heartbeat')))
  return { nodes: nodes as [Node, Node, Node, ...Node[]], topic }
}

async function until({ mesh }: Node, condition: () => boolean): Promise<void> {
  while (!condition()) await mesh.clock.sleep(10)
}

async function has({ mesh }: Node, tag: Tag): Promise<boolean> {
  for await (const _ of mesh.listen(tag, { signal: AbortSignal.timeout(30_000) })) return true
  return false
}

test('attackers that withhold by gossip make no honest member miss an honest value', options, async (t) => {
  const [n, f, steps] = [7, 2, 40]
  const { nodes } = await start(t, n, { f })
  const [victim] = nodes
  const [honest, attackers] = [nodes.slice(0, n - f), nodes.slice(n - f)]
  const colluders = new Set(attackers.map(({ host }) => host.self))
  const end = new AbortController()
  const missed = new Set<string>()
  let hasVictimMissedAttacker = false
  const learn = async (mesh: Mesh) => {
    const wait = synchronousWait({ deadlineMs: 'auto', missLimit: 2 }, { f, canAdapt: true })
    const waiting = { codec: bytes, wait, quorum: n - f, maySkip: true, signal: end.signal }
    for (let step = 1; step <= steps; step++) {
      mesh.advance(step)
      await mesh.clock.sleep(20)
      const { missing } = await exchange(mesh, value(step), Uint8Array.of(1), waiting)
      if (colluders.has(mesh.self)) continue
      for (const peer of missing)
        if (colluders.has(peer)) hasVictimMissedAttacker ||= mesh === victim.mesh
        else missed.add(`step ${step}`)
    }
  }
  const context = { colluders, rushMs: 0, aggregateOf: () => assert.fail() }
  for (const { mesh } of attackers)
    learn(parseAttack('withhold-gossip').wrapMesh(mesh, context)).catch(() => {})
  await Promise.all(honest.map(({ mesh }) => learn(mesh))).finally(() => end.abort())
  assert.deepEqual([...missed], [])
  assert.ok(hasVictimMissedAttacker, 'the attack has withheld nothing')
})

test(
  'gossip brings a message again that was dropped as too early, and had to make room',
  options,
  async (t) => {
    const { nodes } = await start(t, 3)
    const [sender, confidant, victim] = nodes
    const sendTo = ({ host }: Node, tag: Tag) =>
      sender.mesh.publish(tag, Uint8Array.of(1), { to: [host.self], byGossip: true })
    await sendTo(victim, value(8))
    for (let round = 0; round < maxEarlyMessages; round++) {
      await sendTo(victim, value(99, round))
      // The victim verifies only so many early messages a second.
      if (round % 32 === 31) await victim.mesh.clock.sleep(200)
    }
    await until(victim, () => victim.dropped.filter(({ tag }) => tag !== undefined).length > maxEarlyMessages)
    for (const { mesh } of [confidant, victim]) mesh.advance(8)
    await sendTo(confidant, value(8))
    assert.ok(await has(victim, value(8)))
  },
)

test('gossip brings a message again for which its sender had no room', options, async (t) => {
  const { nodes } = await start(t, 3, { limits: { ...roomyLimits, maxPendingPerPeer: 1 } })
  const [sender, confidant, victim] = nodes
  const sendTo = ({ host }: Node, tag: Tag) =>
    sender.mesh.publish(tag, Uint8Array.of(1), { to: [host.self], byGossip: true })
  for (const step of [0, 4]) await sendTo(victim, value(step))
  await until(victim, () => victim.faults.some(({ kind }) => kind === 'MESH_TOO_MANY_PENDING'))
  for (const { mesh } of [confidant, victim]) mesh.advance(5)
  await sendTo(confidant, value(4))
  assert.ok(await has(victim, value(4)))
})

test(
  'a withheld message passes to and from a member that gossips under another topic',
  options,
  async (t) => {
    const { nodes, topic } = await start(t, 3)
    const [sender, newer, older] = nodes
    for (const { mesh } of nodes) mesh.greeter.greetAll(1)
    // The older member gets this message by gossip, and leaves the topic before it lists the message to anybody.
    await once(gossipOf(older), 'gossipsub:heartbeat')
    await sender.mesh.publish(value(1), Uint8Array.of(1), { to: [older.host.self], byGossip: true })
    assert.ok(await has(older, value(1)))
    gossipOf(older).unsubscribe(topic)
    await until(newer, () => gossipOf(newer).getSubscribers(topic).length === 1)
    await sender.mesh.publish(value(2), Uint8Array.of(1), { to: [newer.host.self], byGossip: true })
    assert.deepEqual(await Promise.all([has(newer, value(1)), has(older, value(2))]), [true, true])
  },
)
