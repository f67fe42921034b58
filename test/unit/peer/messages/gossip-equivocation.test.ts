/** A sender that gossips two messages under one tag, each to one member. Nobody forwards such a message unasked. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { test } from 'node:test'
import { topicOf } from '../../../../src/gossip/wire.ts'
import { bytes } from '../../../../src/messaging/codec.ts'
import type { DescribeTag, Tag } from '../../../../src/messaging/mesh.ts'
import { connect, type Node, newKeys, rosterOf, startNode, stop } from '../loopback.ts'

const describe: DescribeTag = () => ({ maxBytes: 1, codec: bytes, audience: 'all' })
const tag: Tag = { step: 1, phase: 'test', kind: 'note', round: 0 }

test('both members get the evidence of an equivocation by gossip', { timeout: 60_000 }, async (t) => {
  const keys = await newKeys(3)
  const roster = rosterOf(keys)
  // The sender's key runs twice.
  const nodes = await Promise.all(
    [...keys, ...keys.slice(2)].map((key) => startNode(key, roster, { describe })),
  )
  t.after(() => stop(nodes))
  const [a, b, sender, twin] = nodes as [Node, Node, Node, Node]
  const until = async (isDone: () => boolean) => {
    while (!isDone() && !t.signal.aborted) await a.mesh.clock.sleep(10)
  }
  await Promise.all([connect(a.host, b.host), connect(sender.host, a.host), connect(twin.host, b.host)])
  for (const { node } of nodes.map(({ host }) => host))
    await until(
      () => node.services.gossip.getSubscribers(topicOf(roster.digest)).length === node.getPeers().length,
    )
  // A member that subscribes gets all earlier messages directly, which would hide a fault of gossip.
  for (let i = 0; i < 2; i++)
    await Promise.all(nodes.map(({ host }) => once(host.node.services.gossip, 'gossipsub:heartbeat')))

  await Promise.all([sender.mesh.publish(tag, Uint8Array.of(1)), twin.mesh.publish(tag, Uint8Array.of(2))])
  await until(() => a.mesh.evidence().length > 0 && b.mesh.evidence().length > 0)
  for (const { faults } of [a, b])
    assert.deepEqual(faults, [{ peer: sender.host.self, kind: 'MESH_EQUIVOCATION', tag }])
})
