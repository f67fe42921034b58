/** Gossip among more members than one member gossips to: few copies, and no way to leave a member out. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { after, test } from 'node:test'
import { topicOf } from '../../../../src/gossip/wire.ts'
import { bytes } from '../../../../src/messaging/codec.ts'
import type { DescribeTag, Tag } from '../../../../src/messaging/mesh.ts'
import { gossipHeartbeats, gossipTargets } from '../../../../src/messaging/relay-times.ts'
import { cachedMessagesOf } from '../../../../src/peer/base/internals.ts'
import { maxCachedGossipBytes } from '../../../../src/peer/limits/gossip.ts'
import { connect, connectAll, type Node, newKeys, rosterOf, startNode, stop } from '../loopback.ts'

const size = 60_000
const describe: DescribeTag = () => ({ maxBytes: size, codec: bytes, audience: 'all' })
const note = (round: number): Tag => ({ step: 1, phase: 'test', kind: 'note', round })
const payload = (round: number) => new Uint8Array(size).fill(round)

// `sender` is connected only to `confidant`, and so withholds its messages from the other members.
const keys = await newKeys(gossipTargets + 3)
const roster = rosterOf(keys)
const all = await Promise.all(keys.map((key) => startNode(key, roster, { describe })))
const [sender, ...members] = all as [Node, Node, ...Node[]]
const [confidant] = members
after(() => stop(all))
await Promise.all([connectAll(members.map(({ host }) => host)), connect(sender.host, confidant.host)])
for (const node of all) {
  const { gossip } = node.host.node.services
  const neighbours = node.host.node.getPeers().length
  while (gossip.getSubscribers(topicOf(roster.digest)).length < neighbours) await node.mesh.clock.sleep(10)
}
// A member that subscribes gets all earlier messages directly, which would hide a fault of gossip.
await heartbeats(2)

async function heartbeats(count: number): Promise<void> {
  for (let i = 0; i < count; i++)
    await Promise.all(all.map(({ host }) => once(host.node.services.gossip, 'gossipsub:heartbeat')))
}

async function receive({ mesh }: Node, tag: Tag, count = 1): Promise<Uint8Array[]> {
  const payloads: Uint8Array[] = []
  for await (const delivery of mesh.listen(tag, { signal: AbortSignal.timeout(60_000) }))
    if (payloads.push(delivery.payload) === count) break
  return payloads
}

test('a member receives each payload of the others about once', async () => {
  const bytesIn = () => members.reduce((sum, { mesh }) => sum + mesh.traffic().bytesIn, 0)
  const before = bytesIn()
  await Promise.all(members.map(({ mesh }) => mesh.publish(note(0), payload(0))))
  for (const member of members)
    assert.equal((await receive(member, note(0), members.length)).length, members.length)
  await heartbeats(gossipHeartbeats)
  const copies = (bytesIn() - before) / (members.length * (members.length - 1) * size)
  assert.ok(copies >= 1 && copies < 2, `${copies} copies`)
})

test('messages that a sender withholds from all members but one reach all, also without their cached payloads', async () => {
  const rounds = Array.from({ length: Math.ceil(maxCachedGossipBytes / size) + 4 }, (_, i) => i + 1)
  for (const round of rounds) await sender.mesh.publish(note(round), payload(round))
  for (const member of members)
    for (const round of rounds) assert.deepEqual(await receive(member, note(round)), [payload(round)])
  await heartbeats(1)
  const cached = cachedMessagesOf(confidant.host.node.services.gossip).filter(
    ({ data }) => data.length > size,
  )
  assert.ok(cached.length > 0 && cached.length * size <= maxCachedGossipBytes, `${cached.length} payloads`)
  assert.deepEqual(
    all.flatMap(({ faults }) => faults),
    [],
  )
})
