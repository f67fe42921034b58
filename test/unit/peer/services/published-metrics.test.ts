import assert from 'node:assert/strict'
import { once } from 'node:events'
import { type TestContext, test } from 'node:test'
import { protocolId } from '../../../../src/gossip/wire.ts'
import { sendFrame } from '../../../../src/peer/base/stream-io.ts'
import { createHost } from '../../../../src/peer/host/host.ts'
import { maxMetricNames, maxMetricsBytes } from '../../../../src/peer/limits/notes.ts'
import { openPublishedMetrics } from '../../../../src/peer/services/published-metrics.ts'
import { connect, newKey } from '../loopback.ts'

const measurement = { step: 3, accuracy: 0.5, loss: 1.25, samples: 40, metrics: { auc: 0.75 } }

async function openHost(t: TestContext) {
  const host = await createHost({ key: (await newKey()).key, listen: ['/ip4/127.0.0.1/tcp/0'] })
  t.after(() => host.close())
  host.setMembers(() => true)
  return host
}

async function member(t: TestContext, isPublishing = true) {
  const [host, warnings] = [await openHost(t), [] as string[]]
  return {
    host,
    warnings,
    ...(await openPublishedMetrics(host, { isPublishing, warn: (one) => warnings.push(one) })),
  }
}

test('metrics of any name and range arrive, and a member that does not publish answers with nothing', async (t) => {
  const [alice, bob] = [await member(t), await member(t, false)]
  await connect(alice.host, bob.host)
  const sent = { ...measurement, accuracy: 93, metrics: { auroc: 0.8, dice: 71, 'Sensitivität/T2': -1 } }
  bob.publish(measurement)
  alice.publish({ ...sent, ...{ byClass: ['stays here'] } })
  await alice.settle()
  assert.deepEqual([...bob.received], [[alice.host.self, sent]])
  assert.deepEqual(alice.received, bob.received)
  assert.deepEqual([...bob.host.meter.bytesByPeer()], [[alice.host.self, bob.host.bytes()]])
  assert.deepEqual([...alice.host.meter.bytesByPeer()], [[bob.host.self, alice.host.bytes()]])
})

test('measurements that are malformed, impossible or too long are dropped', async (t) => {
  const [mallory, bob] = [await member(t), await member(t)]
  await connect(mallory.host, bob.host)
  const impossible = JSON.stringify({ measurement: { ...measurement, samples: -7 } })
  for (const text of ['{', impossible, JSON.stringify({ measurement }).padEnd(maxMetricsBytes + 1)]) {
    const stream = await mallory.host.node.dialProtocol(bob.host.node.peerId, protocolId('results'))
    const closed = once(stream, 'close')
    sendFrame(stream, Buffer.from(text))
    await closed
    assert.equal(bob.received.size, 0, text)
  }
})

test('names are bounded over the whole run, and the sender is told once which are left out', async (t) => {
  const [alice, bob] = [await member(t), await member(t)]
  await connect(alice.host, bob.host)
  const metrics = Object.fromEntries(
    Array.from({ length: maxMetricNames }, (_, i) => [`${i}`.padEnd(64, '\0'), i]),
  )
  for (const more of [{}, { late: 1 }, { later: 2 }])
    alice.publish({ ...measurement, metrics: { ...more, ...metrics } })
  await alice.settle()
  assert.deepEqual(bob.received.get(alice.host.self)?.metrics, metrics)
  assert.deepEqual(alice.warnings, ['only the first 32 metrics are published, and not late'])
})
