import assert from 'node:assert/strict'
import { test } from 'node:test'
import { encode } from 'it-length-prefixed'
import { hashPayload, payloadDigest } from '../../../../src/gossip/chunks.ts'
import { encodeRequest } from '../../../../src/gossip/pull-frames.ts'
import { bytes } from '../../../../src/messaging/codec.ts'
import type { DescribeTag, Tag } from '../../../../src/messaging/mesh.ts'
import { ping } from '../../../../src/peer/base/internals.ts'
import { minPieceBytes } from '../../../../src/peer/pull/upload-window.ts'
import { seededRandom } from '../../../../src/util/prng.ts'
import { HostilePeer } from '../../../harness/hostile-peer.ts'
import { connectAll, newKeys, rosterOf, startNode, stop } from '../loopback.ts'

const random = seededRandom(1, 'packed pull')
/** A chunk that packs to a quarter, and half a chunk that does not pack. */
const payload = Uint8Array.from(
  { length: 1.5 * 2 ** 20 },
  (_, i) => random.uniform() * (i < 2 ** 20 ? 4 : 256),
)
const describe: DescribeTag = ({ round }) => ({
  maxBytes: payload.length,
  codec: bytes,
  audience: 'all',
  isPackable: round > 0,
})

test('a server packs what it can, and the payload arrives whole', async (t) => {
  const keys = await newKeys(2)
  const nodes = await Promise.all(keys.map((key) => startNode(key, rosterOf(keys), { describe })))
  t.after(() => stop(nodes))
  const [sender = assert.fail(), receiver = assert.fail()] = nodes
  await connectAll(nodes.map(({ host }) => host))
  const received = () => receiver.host.meter.bytesByPeer().get(sender.mesh.self)?.bytesIn ?? 0
  for (const { mesh } of nodes) mesh.advance(1)
  for (const [round, share] of [1, 0.5, 0.5].entries()) {
    const tag: Tag = { step: 1, phase: 'gradient', kind: 'value', round }
    const before = received()
    await sender.mesh.publish(tag, payload)
    for await (const delivery of receiver.mesh.listen(tag, { signal: t.signal })) {
      assert.equal(Buffer.compare(delivery.payload, payload), 0)
      break
    }
    assert.equal(((received() - before) / payload.length).toFixed(1), share.toFixed(1))
  }
  assert.deepEqual([sender.faults, receiver.faults], [[], []])
})

test('a plain upload leaves most of the first window unused too, so that it does not fill a slow link', async (t) => {
  const [key = assert.fail(), asker = assert.fail()] = await newKeys(2)
  const roster = rosterOf([key, asker])
  const sender = await startNode(key, roster, { describe })
  t.after(() => stop([sender]))
  const tag: Tag = { step: 1, phase: 'gradient', kind: 'value', round: 0 }
  sender.mesh.advance(1)
  await sender.mesh.publish(tag, payload)
  const client = await HostilePeer.connect({
    key: asker.key,
    rosterDigest: roster.digest,
    victim: sender.host.addresses(),
  })
  t.after(() => client.close())

  const stream = await client.open('pull')
  stream.pause()
  const digest = payloadDigest(hashPayload(payload), payload.byteLength)
  stream.send(encode.single(encodeRequest({ kind: 'pull', origin: key.peer, tag, digest, firstChunk: 0 })))
  while (stream.readBufferLength < minPieceBytes) await ping(client.connection)
  await ping(client.connection)

  assert.ok(stream.readBufferLength <= 2 * minPieceBytes, `${stream.readBufferLength} bytes are on their way`)
})
