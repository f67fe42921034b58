/** What honest members do when they stop, are killed or lose a connection. None of it is a fault. */
import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { decode, encode } from 'it-length-prefixed'
import { decodeAnswer, encodeRequest } from '../../../src/gossip/pull-frames.ts'
import { bytes } from '../../../src/messaging/codec.ts'
import { maxOpenRequests, maxServedRequests } from '../../../src/peer/limits/pulls.ts'
import { HostilePeer, yamuxHeader } from '../../harness/hostile-peer.ts'
import { eventually, isConnected, type Key, newKeys, rosterOf, startNode, stop } from './loopback.ts'

const describe = () => ({ maxBytes: 16, codec: bytes, audience: 'all' }) as const

async function twoMembers(t: TestContext) {
  const keys = (await newKeys(2)) as [Key, Key]
  const roster = rosterOf(keys)
  const node = await startNode(keys[0], roster, { describe, datagrams: true })
  const victim = node.host.addresses()
  const member = await HostilePeer.connect({ key: keys[1].key, rosterDigest: roster.digest, victim })
  t.after(() => Promise.all([member.close(), stop([node])]))
  const ask = (step: number) => {
    const tag = { step, phase: 'note', kind: 'value', round: 0 }
    return encode.single(encodeRequest({ kind: 'ask', origin: node.host.self, tag })).subarray()
  }
  return { node, member, ask }
}

test('a member that stops before or within a frame of any protocol is not blamed', async (t) => {
  const { node, member } = await twoMembers(t)
  for (const protocol of ['pull', 'direct', 'hello', 'datagram'] as const) {
    await member.open(protocol)
    ;(await member.open(protocol)).send(Uint8Array.of(40, 1))
  }
  await member.close()
  await eventually(node.host, () => !isConnected(node.host, member.self))
  await node.mesh.clock.sleep(1)
  assert.deepEqual(node.faults, [])
})

test('a member whose requests are still open on its dead connections is not blamed', async (t) => {
  const { node, member, ask } = await twoMembers(t)
  for (let i = 1; i <= maxServedRequests + 1; i++) {
    await member.bytes('pull', ask(1))
    if (i % maxOpenRequests === 0) await member.dial()
  }
  while (node.dropped.length + node.faults.length === 0) await node.mesh.clock.sleep(5)
  assert.deepEqual([node.faults, node.dropped[0]?.kind], [[], 'PULL_TOO_MANY'])
})

test('asks that were given up before a busy peer read them do not count as open', async (t) => {
  const { member, ask } = await twoMembers(t)
  for (let i = 0; i < maxServedRequests; i++) {
    const stream = await member.open('pull')
    const id = Number(stream.id)
    member.muxed(Buffer.concat([yamuxHeader(0, 0, id, ask(1).length), ask(1), yamuxHeader(1, 8, id)]))
  }
  const stream = await member.open('pull')
  stream.send(ask(1_000))
  const { value } = await decode(stream).next()
  assert.equal(decodeAnswer(value?.subarray() ?? Uint8Array.of())?.status, 'absent')
})
