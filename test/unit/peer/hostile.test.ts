/** Attacks on a running mesh by a member. Each causes one fault, and the other members are not affected. */
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { encode } from 'it-length-prefixed'
import { encodeAnnouncement, signEnvelope } from '../../../src/gossip/announcement.ts'
import { payloadDigest } from '../../../src/gossip/chunks.ts'
import { encodeRequest } from '../../../src/gossip/pull-frames.ts'
import { bytes, f32 } from '../../../src/messaging/codec.ts'
import { exchange } from '../../../src/messaging/exchange.ts'
import type { FaultKind } from '../../../src/messaging/fault.ts'
import type { DescribeTag, Tag } from '../../../src/messaging/mesh.ts'
import { outsideWindowAllowance } from '../../../src/peer/limits/gossip.ts'
import { seededRandom } from '../../../src/util/prng.ts'
import { flipped, HostilePeer, unlimitedWork } from '../../harness/hostile-peer.ts'
import { connect, type Key, type Node, newKeys, rosterOf, startNode, stop } from './loopback.ts'

const mebibyte = 1 << 20
const codec = f32(4)
const describe: DescribeTag = ({ phase }) => {
  if (phase === 'gradient') return { maxBytes: 16, codec, audience: 'all' }
  if (phase === 'note') return { maxBytes: 4 * mebibyte, codec: bytes, audience: 'all' }
  return phase === 'share' ? { maxBytes: mebibyte, codec: bytes, audience: 'recipients' } : undefined
}
// Short, so that the tests are fast, but long enough that honest members meet them on a busy machine.
const wire = { stallTimeoutMs: 250, chunkTimeoutMs: 5_000, frameTimeoutMs: 4_000 }

let keys: readonly Key[]
let nodes: readonly Node[]
let victim: Node
let other: Node
let attacker: Key
/** The next unused round, so that no test depends on another. */
let round = 0
const fresh = (phase: string): Tag => ({ step: 1, phase, kind: 'value', round: round++ })
const never = new AbortController().signal

before(async () => {
  keys = await newKeys(4)
  const [first, second, third] = keys as [Key, Key, Key]
  attacker = third
  const roster = rosterOf(keys)
  nodes = await Promise.all(
    [first, second].map((key) => startNode(key, roster, { describe, wire, hostLimits: unlimitedWork })),
  )
  ;[victim, other] = nodes as [Node, Node]
  await connect(victim.host, other.host)
  for (const { mesh } of nodes) mesh.advance(1)
})

after(() => stop(nodes))

/** Runs `attack` as a member. Checks that nobody else was blamed and that the honest members still reach each other. */
async function attacked(attack: (hostile: HostilePeer) => Promise<void>): Promise<readonly FaultKind[]> {
  victim.faults.length = 0
  const hostile = await HostilePeer.connect({
    key: attacker.key,
    rosterDigest: rosterOf(keys).digest,
    victim: victim.host.addresses(),
  })
  try {
    await attack(hostile)
  } finally {
    await hostile.close()
  }
  await stillHears()
  for (const { peer } of victim.faults) assert.equal(peer, attacker.peer, 'an honest member was blamed')
  return victim.faults.map(({ kind }) => kind)
}

/** Checks that the honest members still receive each other's messages, small and large. */
async function stillHears(): Promise<void> {
  for (const payload of [Uint8Array.of(1, 2, 3), new Uint8Array(mebibyte + 5).fill(7)]) {
    const tag = fresh('note')
    await Promise.all(nodes.map(({ mesh }) => mesh.publish(tag, payload)))
    for (const { mesh } of nodes)
      await waitForDeliveries(mesh.listen(tag, { signal: AbortSignal.timeout(10_000) }), nodes.length)
  }
}

async function waitForDeliveries(deliveries: AsyncIterable<unknown>, count: number): Promise<void> {
  let received = 0
  for await (const _ of deliveries) if (++received === count) return
  assert.fail(`only ${received} of ${count} were received`)
}

/** Resolves when the victim has recorded a fault of this kind. */
async function blamed(kind: FaultKind): Promise<void> {
  for (let i = 0; i < 1_500; i++) {
    if (victim.faults.some((fault) => fault.kind === kind)) return
    await victim.mesh.clock.sleep(10)
  }
  assert.fail(`nobody was blamed for ${kind}; faults: ${JSON.stringify(victim.faults)}`)
}

/** The attacks, and the fault that each causes. */
const throws: readonly [string, FaultKind, (hostile: HostilePeer) => Promise<void>][] = [
  ['random bytes on a direct stream', 'GOSSIP_BAD_ENVELOPE', (h) => h.randomBytes('direct', 1)],
  ['random bytes on a pull stream', 'PULL_BAD_FRAME', (h) => h.randomBytes('pull', 2)],
  ['a random frame on a direct stream', 'GOSSIP_BAD_ENVELOPE', (h) => h.randomFrame('direct', 3)],
  ['a random frame on a pull stream', 'PULL_BAD_FRAME', (h) => h.randomFrame('pull', 4, 100)],
  ['random bytes by gossip', 'GOSSIP_BAD_ENVELOPE', (h) => h.gossip(seededRandom(5, 'gossip').bytes(300))],
  ['an oversized frame on a direct stream', 'GOSSIP_BAD_ENVELOPE', (h) => h.oversizedFrame('direct')],
  ['an oversized frame on a pull stream', 'PULL_BAD_FRAME', (h) => h.oversizedFrame('pull')],
  [
    'an oversized announcement by gossip',
    'GOSSIP_BAD_ENVELOPE',
    (h) => h.gossip(h.announcement(fresh('note'), new Uint8Array(200_000))),
  ],
  [
    'bytes after a request',
    'PULL_BAD_FRAME',
    async (h) => {
      const question = encodeRequest({ kind: 'ask', origin: victim.host.self, tag: fresh('note') })
      const stream = await h.open('pull')
      stream.send(encode.single(question))
      while (stream.status === 'open') {
        stream.send(new Uint8Array(1024))
        await victim.mesh.clock.sleep(1)
      }
    },
  ],
  [
    'an announcement for another roster',
    'GOSSIP_WRONG_ROSTER',
    (h) => h.announce(fresh('note'), Uint8Array.of(1), { rosterDigest: new Uint8Array(32) }),
  ],
  [
    'an announcement with one bit of its signature flipped',
    'GOSSIP_BAD_SIGNATURE',
    async (h) => {
      const announcement = h.announcement(fresh('note'), new Uint8Array(0), { inline: undefined })
      announcement.set(flipped(announcement.subarray(-9)), announcement.byteLength - 9)
      await h.frame('direct', announcement)
    },
  ],
  [
    'a vector of the wrong length',
    'CODEC_WRONG_LENGTH',
    (h) => h.announce(fresh('gradient'), new Uint8Array(12)),
  ],
  ['an unknown tag', 'MESH_UNKNOWN_TAG', (h) => h.announce(fresh('nonsense'), Uint8Array.of(1))],
  [
    'an announcement of 1 TiB',
    'GOSSIP_BAD_ENVELOPE',
    (h) => h.announce(fresh('note'), new Uint8Array(0), { byteLength: 2 ** 40, inline: undefined }),
  ],
  [
    'an announcement of more bytes than the tag allows',
    'MESH_TOO_LARGE',
    (h) => h.announce(fresh('note'), new Uint8Array(0), { byteLength: 5 * mebibyte, inline: undefined }),
  ],
  [
    'an announcement whose payload inside does not match its digest',
    'GOSSIP_DIGEST_MISMATCH',
    (h) => h.announce(fresh('note'), Uint8Array.of(1), { inline: Uint8Array.of(2) }),
  ],
  [
    'an announcement whose pulled payload does not match its digest',
    'GOSSIP_DIGEST_MISMATCH',
    async (h) => {
      await h.serve(new Uint8Array(mebibyte))
      const digest = payloadDigest(new Uint8Array(32), mebibyte)
      await h.announce(fresh('note'), new Uint8Array(mebibyte), { digest, inline: undefined })
    },
  ],
  [
    'a payload with one wrong chunk',
    'PULL_WRONG_CHUNK',
    async (h) => {
      const payload = new Uint8Array(3 * mebibyte).fill(1)
      await h.serve(payload, (chunk, i) => (i === 1 ? flipped(chunk) : chunk))
      await h.announce(fresh('note'), payload, { inline: undefined })
    },
  ],
  [
    'two different announcements under one tag',
    'MESH_EQUIVOCATION',
    async (h) => {
      const tag = fresh('note')
      await h.announce(tag, Uint8Array.of(1))
      await h.announce(tag, Uint8Array.of(2))
    },
  ],
]

for (const [title, kind, attack] of throws)
  test(`${title}: ${kind}, the sender is blamed, and the mesh continues`, async () => {
    const faults = await attacked(async (hostile) => {
      await attack(hostile)
      await blamed(kind)
    })
    assert.deepEqual([...new Set(faults)], [kind])
  })

test('a flood of messages for later steps costs few signature checks', async () => {
  victim.dropped.length = 0
  const count = 4 * outsideWindowAllowance.atOnce
  await attacked(async (hostile) => {
    const announcement = (i: number) =>
      encode.single(hostile.announcement({ ...fresh('note'), step: 1_000 + i }, Uint8Array.of(1))).subarray()
    await hostile.bytes('direct', Buffer.concat(Array.from({ length: count }, (_, i) => announcement(i))))
    while (victim.dropped.length < count) await victim.mesh.clock.sleep(5)
  })
  const verified = victim.dropped.filter(({ tag }) => tag !== undefined).length
  assert.ok(verified >= outsideWindowAllowance.atOnce && verified < count, `${verified} of ${count}`)
})

test('a member that is slow is not blamed', async () => {
  victim.dropped.length = 0
  const faults = await attacked(async (hostile) => {
    const streams = [await hostile.halfOpenStream('pull'), await hostile.halfOpenStream('direct')]
    const payload = new Uint8Array(3 * mebibyte).fill(2)
    await hostile.serve(payload, (chunk, i) => (i === 1 ? 'stall' : chunk))
    await hostile.announce(fresh('note'), payload, { inline: undefined })
    const stalls = () => victim.dropped.filter(({ kind }) => kind === 'PULL_STALLED')
    while (stalls().length < 2 || streams.some(({ status }) => status === 'open'))
      await victim.mesh.clock.sleep(10)
  })
  assert.deepEqual(faults, [])
})

test('an answered stream that the client keeps open is closed', async () => {
  await attacked(async (hostile) => {
    const stream = await hostile.open('pull')
    const tag = { ...fresh('note'), step: 1_000 }
    stream.send(encode.single(encodeRequest({ kind: 'ask', origin: victim.host.self, tag })))
    while (stream.status === 'open') await victim.mesh.clock.sleep(10)
  })
})

test('the relay of a forged announcement is blamed, not the member that it names', async () => {
  const [, , , absent] = keys as [Key, Key, Key, Key]
  const digest = payloadDigest(new Uint8Array(0), 0)
  const envelope = {
    rosterDigest: rosterOf(keys).digest,
    from: absent.peer,
    tag: fresh('note'),
    digest,
    byteLength: 0,
  }
  const forged = signEnvelope(envelope, () => seededRandom(9, 'signature').bytes(64))
  await attacked(async (hostile) => {
    await hostile.frame('direct', encodeAnnouncement(forged))
    await blamed('GOSSIP_BAD_SIGNATURE')
  })
})

test('a repeated announcement is delivered once and dropped without blame', async () => {
  const tag = fresh('note')
  const faults = await attacked(async (hostile) => {
    const announcement = hostile.announcement(tag, Uint8Array.of(5))
    for (const _ of [1, 2, 3]) await hostile.frame('direct', announcement)
    await waitForDeliveries(victim.mesh.listen(tag, { signal: AbortSignal.timeout(5_000) }), 1)
    while (victim.dropped.filter(({ kind }) => kind === 'MESH_REPLAY').length < 2)
      await victim.mesh.clock.sleep(5)
  })
  assert.deepEqual(faults, [])
})

test('the sender of a vector with NaN is blamed and missing from the exchange', async () => {
  const tag = fresh('gradient')
  await attacked(async (hostile) => {
    const exchanged = exchange(victim.mesh, tag, Float32Array.of(1, 2, 3, 4), {
      codec,
      wait: { policy: 'quorum' },
      quorum: 2,
      signal: never,
    })
    await hostile.announce(tag, codec.encode(Float32Array.of(1, Number.NaN, 3, 4)))
    await blamed('CODEC_NOT_FINITE')
    await other.mesh.publish(tag, codec.encode(Float32Array.of(1, 1, 1, 1)))
    const { received } = await exchanged
    assert.deepEqual(
      received.map(({ peer }) => peer),
      [victim.host.self, other.host.self].sort(),
    )
  })
})

test('the two announcements of an equivocation are kept as evidence', async () => {
  await attacked(async (hostile) => {
    const tag = fresh('note')
    await hostile.announce(tag, Uint8Array.of(1))
    await hostile.announce(tag, Uint8Array.of(2))
    await blamed('MESH_EQUIVOCATION')
  })
  const evidence = victim.mesh.evidence().find(({ peer }) => peer === attacker.peer)
  assert.ok(evidence?.first.proof !== undefined && evidence.later.proof !== undefined)
  assert.notDeepEqual(evidence.first.proof, evidence.later.proof)
})

test('a thousand random frames and 400 MiB of oversized ones use less than 48 MiB of memory', async () => {
  const before = memoryInUse()
  await attacked(async (hostile) => {
    for (let i = 0; i < 100; i++) {
      await hostile.oversizedFrame(i % 2 === 0 ? 'pull' : 'direct')
      for (let j = 0; j < 10; j++) await hostile.randomFrame(j % 2 === 0 ? 'pull' : 'direct', 100 * i + j)
    }
  })
  const grown = memoryInUse() - before
  assert.ok(grown < 48 * mebibyte, `it grew by ${grown} bytes`)
})

/** The memory in use after a full garbage collection. */
function memoryInUse(): number {
  setFlagsFromString('--expose-gc')
  runInNewContext('gc')()
  const { heapUsed, arrayBuffers } = process.memoryUsage()
  return heapUsed + arrayBuffers
}
