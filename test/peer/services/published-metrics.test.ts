import assert from 'node:assert/strict'
import { once } from 'node:events'
import { type TestContext, test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { protocolId } from '../../../src/gossip/wire.ts'
import { sendFrame } from '../../../src/peer/base/stream-io.ts'
import { createHost } from '../../../src/peer/host/host.ts'
import { maxMetricsBytes } from '../../../src/peer/limits.ts'
import { openPublishedMetrics } from '../../../src/peer/services/published-metrics.ts'
import { connect, newKey } from '../loopback.ts'

const measurement = { step: 3, accuracy: 0.5, loss: 1.25, samples: 40, metrics: { auc: 0.75 } }

async function member(t: TestContext) {
  const host = await createHost({ key: (await newKey()).key, listen: ['/ip4/127.0.0.1/tcp/0'] })
  t.after(() => host.close())
  host.setMembers(() => true)
  return { host, ...(await openPublishedMetrics(host)) }
}

test('a member receives the known metrics of another member, and counts its bytes', async (t) => {
  const [alice, bob] = [await member(t), await member(t)]
  await connect(alice.host, bob.host)
  const metrics = { ...measurement.metrics, patients: 17 }
  await alice.publish({ ...measurement, metrics })
  while (bob.received.size === 0) await setTimeout(10, undefined, { signal: t.signal })
  assert.deepEqual([...bob.received], [[alice.host.self, measurement]])
  assert.deepEqual([...bob.host.meter.bytesByPeer()], [[alice.host.self, bob.host.bytes()]])
  assert.deepEqual([...alice.host.meter.bytesByPeer()], [[bob.host.self, alice.host.bytes()]])
})

test('measurements that are malformed, impossible or too long are dropped', async (t) => {
  const [mallory, bob] = [await member(t), await member(t)]
  await connect(mallory.host, bob.host)
  const impossible = JSON.stringify({ ...measurement, accuracy: 7 })
  for (const text of ['{', impossible, JSON.stringify(measurement).padEnd(maxMetricsBytes + 1)]) {
    const stream = await mallory.host.node.dialProtocol(bob.host.node.peerId, protocolId('metrics'))
    const closed = once(stream, 'close')
    sendFrame(stream, Buffer.from(text))
    await closed
    assert.equal(bob.received.size, 0, text)
  }
})
