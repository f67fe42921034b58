/** A member that only dials out uploads its payload once, and still reaches all members past a hostile relay. */
import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { describe as group, type TestContext, test } from 'node:test'
import type { StreamHandler } from '@libp2p/interface'
import { chunkBytes } from '../../../../src/gossip/chunks.ts'
import { protocolId } from '../../../../src/gossip/wire.ts'
import { bytes } from '../../../../src/messaging/codec.ts'
import { exchange, synchronousWait } from '../../../../src/messaging/exchange.ts'
import type { DescribeTag, PeerId, Tag } from '../../../../src/messaging/mesh.ts'
import { defaultWireLimits } from '../../../../src/peer/limits/pulls.ts'
import { firstAvoidedSteps } from '../../../../src/peer/pull/mirror-choice.ts'
import { lieAsMirror, lyingServer, mirrorLies, unlimitedWork } from '../../../harness/hostile-peer.ts'
import { scratchFor } from '../../../harness/scratch.ts'
import { onVirtualLoopback } from '../../../virtual/loopback.ts'
import { currentProcess } from '../../../virtual/process.ts'
import { connect, connectAll, type Node, newKeys, rosterOf, startNode, stop } from '../loopback.ts'
import { until } from '../network/members.ts'

const describe: DescribeTag = ({ kind }) => ({
  maxBytes: 4 * chunkBytes,
  codec: bytes,
  audience: kind === 'private' ? 'recipients' : 'all',
  isPackable: kind === 'update',
  isOftenEqual: kind === 'model',
})

const tagOf = (step: number, kind = 'update'): Tag => ({ step, phase: 'gradient', kind, round: 0 })

/** With this head start, no mirror is ever overdue. */
const endlessMs = 600_000

/** Starts `relayCount` reachable members, the origin, and two further dial-only sites. Half of them use files. */
async function startSwarm(t: TestContext, relayCount: number, headStartMs: number) {
  // A swarm in virtual time has no files, and ends with its simulation.
  const isReal = currentProcess() === undefined
  if (isReal) t.after(() => stop(nodes))
  const [keys, scratch] = [await newKeys(relayCount + 3), isReal ? scratchFor(t) : undefined]
  const hostLimits = { ...unlimitedWork, handshakeTimeoutMs: 60_000 }
  const nodes = await Promise.all(
    keys.map((key, i) =>
      startNode(key, rosterOf(keys), {
        ...{ describe, hostLimits, wire: { headStartMs }, scratch: i % 2 ? scratch : undefined },
        ...(i >= relayCount && { listen: false }),
      }),
    ),
  )
  const [relays, sites] = [nodes.slice(0, relayCount), nodes.slice(relayCount)]
  const [relay = assert.fail()] = relays
  const [origin = assert.fail(), site = assert.fail()] = sites
  await connectAll(relays.map(({ host }) => host))
  for (const [i, { host }] of sites.entries()) {
    for (const one of relays) await connect(host, one.host)
    for (const other of sites.slice(0, i)) await host.relay.dial(relay.host.self, other.host.self, t.signal)
  }
  await until(t, () =>
    nodes.every((a) => nodes.every((b) => a === b || a.host.links.hasNamedAddresses(b.host.self))),
  )
  const receivers = nodes.filter((node) => node !== origin)
  /** Publishes `payload`, and waits until all have it. Returns the origin's upload, in payloads. */
  const spread = async (tag: Tag, payload: Uint8Array) => {
    const before = origin.host.bytes().bytesOut
    for (const { mesh } of nodes) mesh.advance(tag.step)
    await origin.mesh.publish(tag, payload)
    for (const node of receivers) assert.equal(Buffer.compare(await receive(t, node, tag), payload), 0)
    return (origin.host.bytes().bytesOut - before) / payload.length
  }
  return { nodes, relays, relay, origin, site, spread }
}

async function receive({ signal }: TestContext, { mesh }: Node, tag: Tag): Promise<Uint8Array> {
  for await (const { payload } of mesh.listen(tag, { signal })) return payload
  return assert.fail('the payload has not arrived')
}

for (const relayCount of [1, 3])
  test(`with ${relayCount} reachable members, a dial-only member uploads each payload once`, async (t) => {
    const { nodes, spread } = await startSwarm(t, relayCount, endlessMs)
    for (const [i, kind] of ['model', 'update', 'value'].entries())
      assert.equal((await spread(tagOf(i + 1, kind), randomBytes(2.5 * chunkBytes))).toFixed(1), '1.0')
    assert.deepEqual(
      nodes.flatMap(({ faults }) => faults),
      [],
    )
  })

test('a mirror passes on the first chunks before it has the last one', async (t) => {
  const { origin, site } = await startSwarm(t, 1, endlessMs)
  const payload = randomBytes(3 * chunkBytes)
  const stalling = lyingServer(payload, (chunk, index) => (index < 2 ? chunk : 'stall'))
  await origin.host.node.handle(protocolId('pull'), stalling, { force: true })
  await origin.mesh.publish(tagOf(1, 'value'), payload)
  await until(t, () => site.host.bytes().bytesIn > 2 * chunkBytes)
  assert.ok(origin.host.bytes().bytesOut < 3 * chunkBytes)
})

test('a private payload does not go through a mirror', async (t) => {
  const { relay, origin, site } = await startSwarm(t, 1, endlessMs)
  let requests = 0
  await lieAsMirror(relay.host, () => void requests++)
  await origin.mesh.publish(tagOf(1, 'private'), randomBytes(100_000), {
    to: [relay.mesh.self, site.mesh.self],
  })
  for (const node of [relay, site]) await receive(t, node, tagOf(1, 'private'))
  assert.equal(requests, 0)
})

test('if the relays refuse to mirror, all members pull from the origin at once', async (t) => {
  const { nodes, relays, spread } = await startSwarm(t, 2, endlessMs)
  for (const { host } of relays) await host.node.unhandle(protocolId('mirror'))
  assert.equal(Math.round(await spread(tagOf(1), randomBytes(chunkBytes))), 4)
  assert.deepEqual(
    nodes.flatMap(({ faults }) => faults),
    [],
  )
})

test('a relay that withholds all payloads keeps no member out of a round with the default deadline', (t) =>
  onVirtualLoopback(1, async () => {
    const { nodes, relay } = await startSwarm(t, 3, defaultWireLimits.headStartMs)
    let lies = 0
    await lieAsMirror(relay.host, () => () => void lies++)
    const missed = nodes.map(async ({ mesh }) => {
      const wait = synchronousWait({ deadlineMs: 'auto', missLimit: 2 }, { f: 1, canAdapt: true })
      const options = { codec: bytes, wait, quorum: nodes.length - 1, signal: t.signal }
      const missing: PeerId[] = []
      for (let step = 1; step <= 12; step++) {
        mesh.advance(step)
        missing.push(...(await exchange(mesh, tagOf(step), randomBytes(100_000), options)).missing)
      }
      return missing
    })
    assert.deepEqual((await Promise.all(missed)).flat(), [])
    assert.ok(lies > 0)
  }))

type Lie = keyof typeof mirrorLies

const lies = Object.keys(mirrorLies) as Lie[]
const isEvident = (lie: Lie) => lie === 'refuses' || lie === 'corrupts'

async function assertBypassed(
  t: TestContext,
  relayCount: number,
  lie: Lie,
  victims: 'all members' | 'one member',
): Promise<void> {
  const { nodes, relay, site, spread } = await startSwarm(t, relayCount, isEvident(lie) ? endlessMs : 500)
  const payload = randomBytes(100_000)
  const liedTo = new Map<PeerId, number[]>()
  let step = 0
  await lieAsMirror(relay.host, (peer) => {
    if (victims === 'one member' && peer !== site.mesh.self) return undefined
    liedTo.set(peer, [...(liedTo.get(peer) ?? []), step])
    const handlerFor: (payload: Uint8Array) => StreamHandler = mirrorLies[lie]
    return handlerFor(payload)
  })
  const firstLie = () => liedTo.get(site.mesh.self)?.[0] ?? step
  while (step < firstLie() + firstAvoidedSteps) await spread(tagOf(++step), payload)
  // If the liar also lets down the honest mirrors, the site may ask it again as a last resort.
  if (relayCount === 1 || victims === 'one member') assert.equal(liedTo.get(site.mesh.self)?.length, 1)
  const blamed = new Set(nodes.flatMap(({ faults }) => faults).map(({ peer, kind }) => `${peer} ${kind}`))
  assert.deepEqual([...blamed], lie === 'corrupts' ? [`${relay.mesh.self} PULL_WRONG_CHUNK`] : [])
}

// On a busy machine, an honest mirror can be overdue too. The site then rightly asks the liar once more.
for (const lie of lies.filter((one) => !isEvident(one)))
  test(`one of 3 relays that ${lie} for one member is bypassed`, (t) =>
    onVirtualLoopback(1, () => assertBypassed(t, 3, lie, 'one member')))

group('a hostile relay', { concurrency: 5 }, () => {
  for (const relayCount of [3, 1])
    for (const lie of lies)
      test(`one of ${relayCount} that ${lie} for all members is bypassed`, (t) =>
        assertBypassed(t, relayCount, lie, 'all members'))
  for (const lie of lies.filter(isEvident))
    test(`one of 3 that ${lie} for one member is bypassed`, (t) => assertBypassed(t, 3, lie, 'one member'))
})
