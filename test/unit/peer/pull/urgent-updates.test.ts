/** Early pulls and the priority of updates, among four members on links of 8 Mbit/s in virtual time. */
import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import type { Stream } from '@libp2p/interface'
import { chunkBytes } from '../../../../src/gossip/chunks.ts'
import { encodeRequest } from '../../../../src/gossip/pull-frames.ts'
import { protocolId } from '../../../../src/gossip/wire.ts'
import { bytes } from '../../../../src/messaging/codec.ts'
import type { DescribeTag, Milliseconds, Tag } from '../../../../src/messaging/mesh.ts'
import { sendFrame, writeAll } from '../../../../src/peer/base/stream-io.ts'
import { openForRequest } from '../../../../src/peer/host/open-stream.ts'
import { maxEarlyBytes, maxEarlyRequests } from '../../../../src/peer/limits/pulls.ts'
import { sha256, toHex } from '../../../../src/util/digest.ts'
import { withChildSignal } from '../../../../src/util/signal.ts'
import { onVirtualLoopback } from '../../../virtual/loopback.ts'
import type { VirtualNetwork } from '../../../virtual/network.ts'
import { currentProcess, VirtualProcess } from '../../../virtual/process.ts'
import { connect, type Node, newKeys, rosterOf, startNode } from '../loopback.ts'

const describe: DescribeTag = ({ kind }) => {
  const common = { maxBytes: 4 * chunkBytes, codec: bytes }
  if (kind === 'position') return { ...common, audience: 'recipients', priority: 'background' }
  if (kind === 'commit') return { ...common, audience: 'all' }
  return { ...common, audience: 'all', priority: 'urgent', isPackable: true, needsSha256: true }
}
const roundOf = ({ step }: Tag) => step
const tagOf = (kind: string, step = 1): Tag => ({ step, phase: 'gradient', kind, round: 0 })
const { signal } = new AbortController()
const bytesPerMs = 1_000
const updateBytes = 400_000
/** The time of one update on a link. */
const copyMs: Milliseconds = updateBytes / bytesPerMs

type Site = Node & { readonly process: VirtualProcess }
type Sites = [sender: Site, Site, Site, Site]

function within<T>(process: VirtualProcess, work: () => Promise<T>): Promise<T> {
  return new Promise((resolve) => process.enter(() => resolve(work())))
}

function scenario(name: string, play: (sites: Sites, network: VirtualNetwork) => Promise<void>): void {
  test(name, () =>
    onVirtualLoopback(1, async (network) => {
      const { clock, random } = currentProcess() ?? assert.fail()
      const keys = await newKeys(4)
      const sites: Site[] = []
      for (const [i, key] of keys.entries()) {
        const host = { ip: `10.0.0.${i + 1}`, isPowered: true, clockOffsetMs: 0 }
        network.hosts.set(host.ip, host)
        const process = new VirtualProcess(clock, host, random)
        // With this head start, no third member can make up for the sender.
        const options = {
          describe,
          roundOf,
          listen: `/ip4/${host.ip}/tcp/4001`,
          wire: { headStartMs: 60_000 },
        }
        const node = await within(process, () => startNode(key, rosterOf(keys), options))
        node.mesh.postponed.fetchFrom(1)
        for (const other of sites) await within(process, () => connect(node.host, other.host))
        sites.push({ ...node, process })
      }
      await setTimeout(3_000)
      Object.assign(network, { bytesPerMs, limitsDownloads: true })
      await play(sites as Sites, network)
      for (const { faults } of sites) assert.deepEqual(faults, [])
    }),
  )
}

async function timeOf(work: Promise<unknown>): Promise<Milliseconds> {
  const start = performance.now()
  await work
  return performance.now() - start
}

function receive({ mesh }: Site, update: Uint8Array, step = 1): Promise<void> {
  return withChildSignal(signal, async (signal) => {
    for await (const delivery of mesh.listen(tagOf('update', step), { signal })) {
      assert.equal(Buffer.compare(delivery.payload, update), 0)
      assert.equal(toHex(delivery.sha256 ?? assert.fail()), toHex(sha256(update)))
      return
    }
  })
}

/** Returns the time from the publication of an update until all `receivers` have it. */
async function spread(sender: Site, receivers: Site[], step = 1): Promise<Milliseconds> {
  const update = randomBytes(updateBytes)
  const arrivals = Promise.all(receivers.map((site) => receive(site, update, step)))
  await setTimeout(200)
  await sender.mesh.publish(tagOf('update', step), update)
  return timeOf(arrivals)
}

/** Requests the update, and never confirms a byte of it. */
async function requestAndStall({ host }: Site, sender: Site, tag = tagOf('update')): Promise<Stream> {
  const origin = sender.mesh.self
  const open = () =>
    openForRequest(host.links.connection(origin) ?? assert.fail(), protocolId('early-pull'), 1_000)
  // The first stream negotiates its protocol, which already widens its window.
  const first = await open()
  first.abort(new Error('not needed'))
  const stream = await open()
  sendFrame(stream, encodeRequest({ kind: 'ask', origin, tag }))
  stream.pause()
  return stream
}

function downloadPosition(site: Site, sender: Site, updates: number): Promise<unknown> {
  sender.mesh.offer(tagOf('position'), randomBytes(updates * updateBytes))
  return site.mesh.ask(sender.mesh.self, tagOf('position'), { signal })
}

function earlyStreamsAt({ host }: Site): number {
  const streams = host.node.getConnections().flatMap(({ streams }) => streams)
  return streams.filter(({ protocol }) => protocol === protocolId('early-pull')).length
}

scenario(
  'an early pull gets nothing before the reveal, and needs no further request',
  async (sites, network) => {
    const [sender, ...receivers] = sites
    await sender.host.node.unhandle([protocolId('pull'), protocolId('packed-pull')])
    const update = randomBytes(chunkBytes + 1_000)
    const arrivals = Promise.all(receivers.map((site) => receive(site, update)))
    let sentBytes = 0
    network.onBulk = (_, __, count) => {
      sentBytes += count
    }
    await sender.mesh.publish(tagOf('commit'), sha256(update), { commitsTo: update })
    await setTimeout(3_000)
    assert.equal(earlyStreamsAt(sender), 3)
    assert.equal(sentBytes, 0)

    // The mesh must send what is published, and not what it has prepared.
    await sender.mesh.publish(tagOf('update'), update.fill(7, 0, 8))
    await arrivals
    assert.equal(Math.round(sentBytes / update.length), 3)
    await setTimeout(100)
    assert.deepEqual(sites.map(earlyStreamsAt), [0, 0, 0, 0])
  },
)

scenario('a sender without early pulls is asked after its announcement', async ([sender, ...receivers]) => {
  await sender.host.node.unhandle(protocolId('early-pull'))
  assert.ok((await spread(sender, receivers)) < 3.2 * copyMs)
})

scenario('a member holds few early requests, and only for its next updates', async ([sender, attacker]) => {
  sender.mesh.offer(tagOf('position'), randomBytes(updateBytes))
  for (const tag of [tagOf('position'), tagOf('update', 1_000)]) {
    const stream = await requestAndStall(attacker, sender, tag)
    await setTimeout(100)
    assert.deepEqual([stream.status, stream.readBufferLength], ['reset', 0])
  }
  for (let i = 0; i < 20; i++) {
    await requestAndStall(attacker, sender)
    await setTimeout(20)
  }
  await setTimeout(11_000)
  assert.equal(earlyStreamsAt(sender), maxEarlyRequests)
})

scenario('a member sends no early request while its last one downloads', async ([sender, receiver]) => {
  const update = randomBytes(updateBytes)
  const first = receive(receiver, update)
  await setTimeout(200)
  await sender.mesh.publish(tagOf('update'), update)
  await setTimeout(copyMs / 4)
  const second = receive(receiver, update, 2)
  await setTimeout(copyMs / 4)
  const streams = receiver.host.links.connection(sender.mesh.self)?.streams ?? []
  assert.equal(streams.filter(({ protocol }) => protocol === protocolId('early-pull')).length, 1)
  await first
  await sender.mesh.publish(tagOf('update', 2), update)
  await second
})

scenario('bytes without an announcement are discarded', async ([attacker, victim]) => {
  const upload = Promise.withResolvers<void>()
  const pieces = Array.from({ length: 12 }, () => new Uint8Array(maxEarlyBytes / 8))
  const flood = (stream: Stream) => upload.resolve(writeAll(stream, pieces, 60_000))
  await attacker.host.node.handle(protocolId('early-pull'), flood, { force: true })
  const update = randomBytes(updateBytes)
  const arrival = receive(victim, update)
  await assert.rejects(upload.promise)
  await attacker.mesh.publish(tagOf('update'), update)
  await arrival
})

scenario('a receiver on a slow link does not delay the others', async ([sender, a, b, slow], network) => {
  for (const { process } of [sender, a, b]) network.fastHosts.add(process.host)
  network.bytesPerMs /= 10
  const slowArrival = timeOf(slow.mesh.listen(tagOf('update'), { signal })[Symbol.asyncIterator]().next())
  const fastMs = await spread(sender, [a, b])
  assert.ok(fastMs < copyMs / 4, `${fastMs} ms`)
  assert.ok((await slowArrival) > 10 * copyMs)
})

scenario('an update goes before the downloads of a stalling receiver', async ([sender, a, b, attacker]) => {
  attacker.mesh.postponed.pause()
  const stalled = await requestAndStall(attacker, sender)
  const download = timeOf(downloadPosition(attacker, sender, 5))
  const updateMs = await spread(sender, [a, b])
  // The attacker gets the first window of the update. With equal shares, its download would cost one more copy.
  const windowMs = stalled.readBufferLength / bytesPerMs
  assert.ok(updateMs < 2.3 * copyMs + windowMs, `${updateMs} ms`)
  // The link has not been idle, although one upload of the update never ends.
  const downloadMs = await download
  assert.ok(downloadMs < 7.3 * copyMs + windowMs, `${downloadMs} ms`)
})

scenario('stalling receivers alone cannot starve a returning member', async ([sender, returner, ...rest]) => {
  for (const site of [returner, ...rest]) site.mesh.postponed.pause()
  for (const attacker of rest) await requestAndStall(attacker, sender)
  const freeMs = performance.now()
  await sender.mesh.publish(tagOf('update'), randomBytes(updateBytes))
  const downloadMs = await timeOf(downloadPosition(returner, sender, 1))
  assert.ok(downloadMs < freeMs + 1.5 * copyMs, `${downloadMs} ms`)
  assert.ok(!returner.dropped.some(({ kind }) => kind === 'PULL_STALLED'))
})
