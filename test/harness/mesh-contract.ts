/**
 * The tests of the `Mesh` interface: everything that src/messaging/mesh.ts promises. The libp2p mesh and the simulated mesh both
 * run them. `world.run` lets time pass, real or virtual.
 */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { bytes, f32 } from '../../src/messaging/codec.ts'

import type { InboxLimits } from '../../src/messaging/inbox.ts'
import type {
  Delivery,
  DescribeTag,
  Fault,
  Mesh,
  PeerId,
  PublishOptions,
  Tag,
  TagPattern,
} from '../../src/messaging/mesh.ts'
import { isCodedError } from '../../src/util/coded-error.ts'

export interface World {
  /** One mesh for each member, in the order of the members. */
  readonly meshes: readonly Mesh[]
  /** Runs `body` while time passes. */
  run(body: () => Promise<void>): Promise<void>
  /** Breaks the connection between two members until `connect`. */
  disconnect(a: number, b: number): Promise<void>
  connect(a: number, b: number): Promise<void>
  /** The faults that this member recorded, in order. */
  faults(member: number): readonly Fault[]
  /** The bytes that all members have sent so far. */
  sentBytes(): number
  /** See `Inbox.lastEquivocationOf`. */
  lastEquivocationOf(member: number, peer: PeerId): number | undefined
  close(): Promise<void>
}

export interface WorldOptions {
  readonly n: number
  /** The tags of each member. An attacker has more tags than the others, so it can send what they must reject. */
  readonly describe: (member: number) => DescribeTag
  readonly limits: InboxLimits
}

export type Setup = (options: WorldOptions) => Promise<World>

const limits: InboxLimits = { window: 2, maxPendingPerPeer: 50, maxPendingBytesPerPeer: 8 << 20 }
const mebibyte = 1 << 20

/**
 * For all members: `gradient`, four float32, and `note`, any bytes. For some recipients: `share`, any bytes, and `piece`,
 * four float32. A `model` follows a `note`, and is often equal. Three of them decide in round 1.
 */
const describe: DescribeTag = (tag) => {
  if (tag.phase === 'model') {
    const waiting = { isOftenEqual: true, overtakenBy: 2, follows: note(tag.step) }
    const decidedBy = tag.round === 1 ? 3 : undefined
    return { maxBytes: mebibyte, codec: bytes, audience: 'all', ...waiting, decidedBy }
  }
  if (tag.phase === 'claim') return { maxBytes: 1, codec: bytes, audience: 'all', sharesEvidence: true }
  if (tag.phase === 'gradient') return { maxBytes: 16, codec: f32(4), audience: 'all' }
  if (tag.phase === 'note') return { maxBytes: 4 * mebibyte, codec: bytes, audience: 'all' }
  if (tag.phase === 'share') return { maxBytes: mebibyte, codec: bytes, audience: 'recipients' }
  if (tag.phase === 'piece') return { maxBytes: 16, codec: f32(4), audience: 'recipients' }
  return undefined
}

/** The tags of an attacker: all of them, with any payload. */
const attackerTags: DescribeTag = ({ phase }) => ({
  maxBytes: 16 * mebibyte,
  codec: bytes,
  audience: phase === 'piece' || phase === 'rumour' ? 'recipients' : 'all',
})

const gradient = (step: number, round = 0): Tag => ({ step, phase: 'gradient', kind: 'value', round })
const note = (step: number, round = 0): Tag => ({ step, phase: 'note', kind: 'value', round })
const share = (step: number, round = 0): Tag => ({ step, phase: 'share', kind: 'value', round })
const piece = (step: number, part: number): Tag => ({ step, phase: 'piece', kind: 'chunk', round: 0, part })

export function meshContract(name: string, setup: Setup): void {
  /** A test with `n` members. With `attacker`, the last one is an attacker. */
  const contractTest = (
    title: string,
    options: { n: number; attacker?: boolean; limits?: Partial<InboxLimits> },
    body: (world: World) => Promise<void>,
  ) =>
    test(`${name}: ${title}`, async () => {
      const { n, attacker = false } = options
      const world = await setup({
        n,
        describe: (member) => (attacker && member === n - 1 ? attackerTags : describe),
        limits: { ...limits, ...options.limits },
      })
      try {
        await world.run(async () => {
          for (const mesh of world.meshes) mesh.advance(1)
          await allPresent(world.meshes)
          await body(world)
        })
      } finally {
        await world.close()
      }
    })

  for (const [title, round, values, copies] of [
    ['equal payloads cost no download', 0, [1, 1, 1, 1], 0],
    ['each member downloads each other content once', 0, [1, 1, 1, 2], 4],
    ['an outvoted payload is not downloaded', 1, [1, 1, 1, 2], 1],
    ['without a majority, all contents are downloaded', 1, [1, 1, 2, 3], 8],
  ] as const)
    contractTest(`bytes: ${title}`, { n: 4 }, async (world) => {
      const { meshes } = world
      for (const mesh of meshes) await mesh.publish(note(1), Uint8Array.of(0))
      for (const mesh of meshes) await receive(mesh, note(1), 4)

      const tag: Tag = { step: 1, phase: 'model', kind: 'value', round }
      const before = world.sentBytes()
      // The odd member is the first to announce.
      for (const [i, mesh] of [...meshes.entries()].reverse())
        await mesh.publish(tag, new Uint8Array(mebibyte).fill(values[i] ?? 0))
      for (const mesh of meshes) await receive(mesh, tag, 4)
      assert.equal(Math.round((world.sentBytes() - before) / mebibyte), copies)
    })

  contractTest('bytes: an oversized payload is not downloaded', { n: 3, attacker: true }, async (world) => {
    const [alice, bob, mallory] = world.meshes as [Mesh, Mesh, Mesh]
    const before = world.sentBytes()
    await mallory.publish(gradient(1), new Uint8Array(mebibyte))
    await until(world, [alice, bob], () =>
      [0, 1].every((i) => blames(world, i, mallory.self, 'MESH_TOO_LARGE')),
    )
    assert.equal(Math.round((world.sentBytes() - before) / mebibyte), 0)
  })

  contractTest(
    'all members learn of an equivocation towards one',
    { n: 4, attacker: true },
    async (world) => {
      const [alice, bob, carol, mallory] = world.meshes as [Mesh, Mesh, Mesh, Mesh]
      const tag: Tag = { step: 2, phase: 'claim', kind: 'value', round: 0 }
      await mallory.publish(tag, Uint8Array.of(1), { to: [alice.self] })
      for (const mesh of [alice, bob, carol]) await receive(mesh, tag, 1)

      await mallory.publish(tag, Uint8Array.of(2), { to: [bob.self] })
      await until(world, [alice], () =>
        [0, 1, 2].every((i) => world.lastEquivocationOf(i, mallory.self) === 2),
      )
    },
  )

  contractTest(
    'all members have the same list of members in the same order',
    { n: 3 },
    async ({ meshes }) => {
      const [first, ...others] = meshes.map(({ members }) => members.map(({ peer }) => peer))
      assert.deepEqual(first, [...(first ?? [])].sort())
      for (const members of others) assert.deepEqual(members, first)
    },
  )

  contractTest('a message reaches every member, its sender included', { n: 4 }, async ({ meshes }) => {
    const sent = new Map(meshes.map(({ self }, i) => [self, vector(i)]))
    await Promise.all(meshes.map((mesh) => mesh.publish(gradient(1), sent.get(mesh.self) ?? vector(-1))))
    for (const mesh of meshes) {
      const received = await receive(mesh, gradient(1), 4)
      for (const { from, payload } of received) assert.deepEqual(bytesOf(payload), bytesOf(sent.get(from)))
      assert.equal(new Set(received.map(({ from }) => from)).size, 4)
    }
  })

  contractTest(
    'a payload of several MiB arrives complete and aligned to 8 bytes',
    { n: 3 },
    async ({ meshes }) => {
      const [alice, bob, carol] = meshes as [Mesh, Mesh, Mesh]
      const large = new Uint8Array(3 * mebibyte + 17).map((_, i) => (i * 31) >> 3)
      await alice.publish(note(1), large)
      for (const mesh of [bob, carol]) {
        const [delivery] = await receive(mesh, note(1), 1)
        assert.ok(delivery !== undefined && Buffer.compare(delivery.payload, large) === 0)
        assert.equal(delivery.payload.byteOffset % 8, 0)
      }
    },
  )

  contractTest('a payload does not change after it was published', { n: 2 }, async ({ meshes }) => {
    const [alice, bob] = meshes as [Mesh, Mesh]
    const payload = vector(7)
    const published = alice.publish(gradient(1), payload)
    payload.fill(0)
    await published
    const [delivery] = await receive(bob, gradient(1), 1)
    assert.deepEqual(bytesOf(delivery?.payload), bytesOf(vector(7)))
  })

  contractTest(
    'messages that arrived before listen are delivered, also for a later step',
    { n: 2 },
    async ({ meshes }) => {
      const [alice, bob] = meshes as [Mesh, Mesh]
      await alice.publish(gradient(3), vector(3))
      await alice.publish(note(1), Uint8Array.of(1))
      await receive(bob, note(1), 1)
      bob.advance(2)
      const [delivery] = await receive(bob, gradient(3), 1)
      assert.equal(delivery?.from, alice.self)
    },
  )

  contractTest(
    'a pattern matches many tags, and each message is delivered once',
    { n: 3 },
    async ({ meshes }) => {
      const [alice, bob, carol] = meshes as [Mesh, Mesh, Mesh]
      for (const round of [0, 1, 2])
        await Promise.all([alice, bob].map((mesh) => mesh.publish(gradient(1, round), vector(round))))
      const received = await receive(carol, { step: 1, phase: 'gradient' }, 6)
      assert.equal(new Set(received.map(({ from, tag }) => `${from} ${tag.round}`)).size, 6)
    },
  )

  contractTest('publishing twice to the same recipient fails', { n: 2 }, async ({ meshes }) => {
    const [alice, bob] = meshes as [Mesh, Mesh]
    await alice.publish(gradient(1), vector(1))
    await assert.rejects(alice.publish(gradient(1), vector(2)), (error) =>
      isCodedError(error, 'MESH_ALREADY_SAID'),
    )
    await assert.rejects(alice.publish(gradient(1), vector(2), { to: [bob.self] }), (error) =>
      isCodedError(error, 'MESH_ALREADY_SAID'),
    )
  })

  contractTest('publishing under a tag without a description fails', { n: 2 }, async ({ meshes }) => {
    const [alice] = meshes as [Mesh]
    await assert.rejects(alice.publish({ ...note(1), phase: 'gossip' }, vector(1)), (error) =>
      isCodedError(error, 'MESH_NO_DESCRIPTION'),
    )
  })

  contractTest(
    'an attacker that sends each member another message is detected, and each member gets one of them',
    { n: 4, attacker: true },
    async (world) => {
      const [alice, bob, carol, attacker] = world.meshes as [Mesh, Mesh, Mesh, Mesh]
      await attacker.publish(gradient(1), vector(10), { to: [alice.self] })
      await attacker.publish(gradient(1), vector(20), { to: [bob.self] })
      await attacker.publish(gradient(1), vector(30), { to: [carol.self] })
      await Promise.all([alice, bob, carol].map((mesh) => mesh.publish(gradient(1), vector(0))))
      for (const mesh of [alice, bob, carol]) {
        const received = await receive(mesh, gradient(1), 4)
        assert.equal(received.filter(({ from }) => from === attacker.self).length, 1)
      }
      await until(world, [alice, bob, carol], () =>
        [0, 1, 2].some((i) => blames(world, i, attacker.self, 'MESH_EQUIVOCATION')),
      )
      for (const i of [0, 1, 2])
        for (const { peer } of world.faults(i))
          assert.equal(peer, attacker.self, 'an honest member was blamed')
    },
  )

  contractTest(
    'a message that an attacker sends to one member only reaches all',
    { n: 4, attacker: true },
    async ({ meshes }) => {
      const [alice, bob, carol, attacker] = meshes as [Mesh, Mesh, Mesh, Mesh]
      await attacker.publish(gradient(1), vector(5), { to: [bob.self] })
      for (const mesh of [alice, bob, carol]) {
        const [delivery] = await receive(mesh, gradient(1), 1)
        assert.equal(delivery?.from, attacker.self)
        assert.deepEqual(bytesOf(delivery?.payload), bytesOf(vector(5)))
      }
    },
  )

  contractTest(
    'a large payload that an attacker sends to one member only reaches all',
    { n: 3, attacker: true },
    async ({ meshes }) => {
      const [alice, bob, attacker] = meshes as [Mesh, Mesh, Mesh]
      const large = new Uint8Array(2 * mebibyte).fill(9)
      await attacker.publish(note(1), large, { to: [bob.self] })
      for (const mesh of [alice, bob]) {
        const [delivery] = await receive(mesh, note(1), 1)
        assert.ok(delivery?.from === attacker.self && Buffer.compare(delivery.payload, large) === 0)
      }
    },
  )

  contractTest(
    'a private message reaches only its recipient, and nobody else can ask for it',
    { n: 3 },
    async ({ meshes }) => {
      const [alice, bob, carol] = meshes as [Mesh, Mesh, Mesh]
      await alice.publish(share(1), Uint8Array.of(42), { to: [bob.self] })
      const [delivery] = await receive(bob, share(1), 1)
      assert.deepEqual(bytesOf(delivery?.payload), [42])

      await asksWithoutAnswer(carol, [alice, bob], share(1))
      assert.deepEqual(await receivedSoFar(carol, share(1)), [])
    },
  )

  contractTest(
    'a lossy message arrives at most once, unchanged, and only at its recipients',
    { n: 4 },
    async ({ meshes }) => {
      const [alice, bob, carol, dave] = meshes as [Mesh, Mesh, Mesh, Mesh]
      const parts = Array.from({ length: 30 }, (_, part) => part)
      const to = [alice.self, bob.self, carol.self]
      for (const part of parts) {
        const payload = vector(part)
        const published = alice.publish(piece(1, part), payload, { to, lossy: true })
        payload.fill(0)
        await published
      }
      await assert.rejects(alice.publish(piece(1, 3), vector(-1), { to: [bob.self], lossy: true }), (error) =>
        isCodedError(error, 'MESH_ALREADY_SAID'),
      )
      await assert.rejects(alice.publish(piece(1, 3), vector(-1), { to: [bob.self] }), (error) =>
        isCodedError(error, 'MESH_ALREADY_SAID'),
      )
      for (const mesh of [alice, bob, carol]) {
        const received = await receive(mesh, { step: 1, phase: 'piece' }, parts.length)
        assert.deepEqual(received.map(({ tag }) => tag.part).sort(ascending), parts)
        for (const { from, tag, payload } of received) {
          assert.equal(from, alice.self)
          assert.deepEqual(bytesOf(payload), bytesOf(vector(tag.part ?? -1)))
          assert.equal(payload.byteOffset % 8, 0)
        }
      }
      await asksWithoutAnswer(dave, [alice, bob, carol], piece(1, 0))
      assert.deepEqual(await receivedSoFar(dave, { step: 1, phase: 'piece' }), [])
      for (const mesh of [alice, bob, carol])
        assert.equal((await receivedSoFar(mesh, { step: 1, phase: 'piece' })).length, parts.length)
    },
  )

  contractTest('ask waits until there is an answer', { n: 2 }, async ({ meshes }) => {
    const [alice, bob] = meshes as [Mesh, Mesh]
    const answer = bob.ask(alice.self, gradient(1), { signal: never })
    const early = bob.ask(alice.self, share(2), { signal: never })
    await alice.publish(gradient(1), vector(8))
    assert.deepEqual(bytesOf(await answer), bytesOf(vector(8)))
    alice.offer(share(2), Uint8Array.of(2))
    assert.deepEqual(bytesOf(await early), [2])
  })

  contractTest('a received payload can be offered under another tag', { n: 2 }, async ({ meshes }) => {
    const [alice, bob] = meshes as [Mesh, Mesh]
    await alice.publish(gradient(1), vector(5))
    const [own] = await receive(alice, gradient(1), 1)
    // The received payload itself, not a copy.
    alice.offer(share(1), () => own?.payload)
    assert.deepEqual(bytesOf(await bob.ask(alice.self, share(1), { signal: never })), bytesOf(vector(5)))
  })

  contractTest('an offer may answer each member differently, or not at all', { n: 4 }, async ({ meshes }) => {
    const [alice, bob, carol, dave] = meshes as [Mesh, Mesh, Mesh, Mesh]
    alice.offer(share(1), (asker) => {
      if (asker === bob.self) return Uint8Array.of(1)
      if (asker === carol.self) return Uint8Array.of(2)
      return undefined
    })
    const asking = new AbortController()
    const refused = dave.ask(alice.self, share(1), { signal: asking.signal })
    const outcome = Promise.allSettled([refused])
    assert.deepEqual(bytesOf(await bob.ask(alice.self, share(1), { signal: never })), [1])
    assert.deepEqual(bytesOf(await carol.ask(alice.self, share(1), { signal: never })), [2])
    asking.abort(new Error('given up'))
    const [settled] = await outcome
    assert.equal(settled?.status, 'rejected')
  })

  contractTest(
    'the answer to an ask under a tag for all members is delivered and relayed',
    { n: 3 },
    async ({ meshes }) => {
      const [alice, bob, carol] = meshes as [Mesh, Mesh, Mesh]
      alice.offer(gradient(1), vector(6))
      assert.deepEqual(bytesOf(await bob.ask(alice.self, gradient(1), { signal: never })), bytesOf(vector(6)))
      for (const mesh of [bob, carol]) {
        const [delivery] = await receive(mesh, gradient(1), 1)
        assert.equal(delivery?.from, alice.self)
      }
    },
  )

  contractTest('ask and listen end when their signal aborts', { n: 2 }, async ({ meshes }) => {
    const [alice, bob] = meshes as [Mesh, Mesh]
    const leaving = new AbortController()
    const reason = new Error('the step is over')
    const asked = bob.ask(alice.self, gradient(1), { signal: leaving.signal })
    const listened = collect(bob, gradient(1), leaving.signal)
    leaving.abort(reason)
    await assert.rejects(asked, reason)
    assert.deepEqual(await listened, [])
    await assert.rejects(bob.ask(alice.self, gradient(1), { signal: leaving.signal }), reason)
  })

  contractTest('a member that was away gets the messages that it missed', { n: 3 }, async (world) => {
    const [alice, bob, carol] = world.meshes as [Mesh, Mesh, Mesh]
    await world.disconnect(0, 2)
    await world.disconnect(1, 2)
    await alice.publish(gradient(1), vector(1))
    await bob.publish(note(1), new Uint8Array(2 * mebibyte).fill(3))
    await alice.publish(share(1), Uint8Array.of(5), { to: [carol.self] })
    await receive(bob, gradient(1), 1)
    assert.deepEqual(await receivedSoFar(carol, { step: 1 }), [])
    await world.connect(0, 2)
    await world.connect(1, 2)
    const received = await receive(carol, { step: 1 }, 3)
    assert.deepEqual(received.map(({ tag }) => tag.phase).sort(), ['gradient', 'note', 'share'])
  })

  contractTest(
    "two members without a connection get each other's messages through a third",
    { n: 3 },
    async (world) => {
      const [alice, bob] = world.meshes as [Mesh, Mesh]
      await world.disconnect(0, 1)
      await alice.publish(gradient(1), vector(1))
      await alice.publish(note(1), new Uint8Array(2 * mebibyte).fill(4))
      const received = await receive(bob, { step: 1 }, 2)
      for (const { from } of received) assert.equal(from, alice.self)
    },
  )

  contractTest(
    'presence yields the connected members at once and after every change',
    { n: 3 },
    async (world) => {
      const [alice, bob, carol] = world.meshes as [Mesh, Mesh, Mesh]
      const all = [alice, bob, carol].map(({ self }) => self)
      await presenceBecomes(alice, all)
      await world.disconnect(0, 2)
      await presenceBecomes(alice, [alice.self, bob.self])
      await world.connect(0, 2)
      await presenceBecomes(alice, all)
    },
  )

  contractTest(
    'advance forgets sent and received messages that are older than the window',
    { n: 2 },
    async ({ meshes }) => {
      const [alice, bob] = meshes as [Mesh, Mesh]
      await alice.publish(gradient(1), vector(1))
      await receive(bob, gradient(1), 1)
      for (const mesh of [alice, bob]) mesh.advance(4)
      assert.deepEqual(await receivedSoFar(bob, gradient(1)), [])
      const asking = new AbortController()
      const outcome = Promise.allSettled([bob.ask(alice.self, gradient(1), { signal: asking.signal })])
      await alice.publish(note(4), Uint8Array.of(1))
      await bob.ask(alice.self, note(4), { signal: never })
      asking.abort(new Error('given up'))
      assert.equal((await outcome)[0]?.status, 'rejected')
    },
  )

  contractTest(
    'messages outside the window are dropped without blame',
    { n: 3, attacker: true },
    async (world) => {
      const [alice, bob, attacker] = world.meshes as [Mesh, Mesh, Mesh]
      for (const mesh of [alice, bob]) mesh.advance(10)
      await attacker.publish(gradient(1), vector(1))
      await attacker.publish(gradient(99), vector(1))
      await attacker.publish(gradient(11), vector(1))
      for (const [i, mesh] of [alice, bob].entries()) {
        await receive(mesh, gradient(11), 1)
        assert.deepEqual(await receivedSoFar(mesh, gradient(1)), [])
        assert.deepEqual(await receivedSoFar(mesh, gradient(99)), [])
        assert.deepEqual(world.faults(i), [])
      }
    },
  )

  contractTest(
    'a message that came too early reaches every member once the window reaches it',
    { n: 4, attacker: true },
    async ({ meshes }) => {
      const [alice, bob, carol, attacker] = meshes as [Mesh, Mesh, Mesh, Mesh]
      await attacker.publish(note(8), Uint8Array.of(8), { to: [alice.self] })
      await attacker.publish(note(1), Uint8Array.of(1), { to: [alice.self] })
      await receive(alice, note(1), 1)
      await alice.clock.sleep(200)
      assert.deepEqual(await receivedSoFar(alice, note(8)), [])
      for (const mesh of [alice, bob, carol]) {
        mesh.advance(8)
        assert.deepEqual(bytesOf((await receive(mesh, note(8), 1))[0]?.payload), bytesOf(Uint8Array.of(8)))
      }
    },
  )

  const lossy = { lossy: true }
  const refusals: readonly [Fault['kind'], Tag, Uint8Array, PublishOptions?][] = [
    ['MESH_UNKNOWN_TAG', { ...note(1), phase: 'gossip' }, Uint8Array.of(1)],
    ['CODEC_WRONG_LENGTH', gradient(1), new Uint8Array(12)],
    ['MESH_TOO_LARGE', note(1), new Uint8Array(4 * mebibyte + 1)],
    ['MESH_UNKNOWN_TAG', { ...piece(1, 0), phase: 'rumour' }, Uint8Array.of(1), lossy],
    ['CODEC_WRONG_LENGTH', piece(1, 0), new Uint8Array(12), lossy],
    ['MESH_TOO_LARGE', piece(1, 0), new Uint8Array(17), lossy],
  ]
  for (const [kind, tag, payload, options] of refusals)
    contractTest(
      `${kind}${options ? ' in a lossy message' : ''}: the message is rejected and its sender blamed`,
      { n: 3, attacker: true },
      async (world) => {
        const [alice, bob, attacker] = world.meshes as [Mesh, Mesh, Mesh]
        await attacker.publish(tag, payload, options)
        await until(world, [alice, bob], () => [0, 1].every((i) => blames(world, i, attacker.self, kind)))
        for (const mesh of [alice, bob]) assert.deepEqual(await receivedSoFar(mesh, tag), [])
      },
    )

  contractTest(
    'a member that floods is blamed, and its messages are delivered up to the limit',
    { n: 2, attacker: true, limits: { maxPendingPerPeer: 3 } },
    async (world) => {
      const [alice, attacker] = world.meshes as [Mesh, Mesh]
      for (const round of [0, 1, 2, 3, 4]) await attacker.publish(gradient(1, round), vector(round))
      await until(world, [alice], () => blames(world, 0, attacker.self, 'MESH_TOO_MANY_PENDING'))
      await receive(alice, { step: 1, phase: 'gradient' }, 3)
      assert.equal((await receivedSoFar(alice, { step: 1, phase: 'gradient' })).length, 3)
    },
  )
}

const never = new AbortController().signal

function vector(value: number): Uint8Array {
  return new Uint8Array(Float32Array.of(value, value + 0.5, -value, 1).buffer)
}

function ascending(a = -1, b = -1): number {
  return a - b
}

function bytesOf(payload: Uint8Array | undefined): number[] {
  return payload === undefined ? [] : Array.from(payload)
}

/** The first `count` deliveries under `pattern`. */
async function receive(mesh: Mesh, pattern: TagPattern, count: number): Promise<Delivery[]> {
  const enough = new AbortController()
  const received: Delivery[] = []
  for await (const delivery of mesh.listen(pattern, { signal: enough.signal })) {
    received.push(delivery)
    if (received.length === count) enough.abort()
  }
  return received
}

async function collect(mesh: Mesh, pattern: TagPattern, signal: AbortSignal): Promise<Delivery[]> {
  const received: Delivery[] = []
  for await (const delivery of mesh.listen(pattern, { signal })) received.push(delivery)
  return received
}

/** Checks that none of `asked` answers an ask for `tag`. */
async function asksWithoutAnswer(asker: Mesh, asked: readonly Mesh[], tag: Tag): Promise<void> {
  const asking = new AbortController()
  const { signal } = asking
  const outcome = Promise.allSettled(asked.map(({ self }) => asker.ask(self, tag, { signal })))
  // Later asks are answered first, so there was enough time for an answer.
  for (const mesh of asked)
    for (const round of [0, 1, 2]) {
      await mesh.publish(note(1, round), Uint8Array.of(round))
      await asker.ask(mesh.self, note(1, round), { signal: never })
    }
  asking.abort(new Error('given up'))
  for (const { status } of await outcome) assert.equal(status, 'rejected')
}

/** The messages that have arrived so far. */
async function receivedSoFar(mesh: Mesh, pattern: TagPattern): Promise<Delivery[]> {
  const received: Delivery[] = []
  const enough = new AbortController()
  const listening = (async () => {
    for await (const delivery of mesh.listen(pattern, { signal: enough.signal })) received.push(delivery)
  })()
  await mesh.clock.sleep(1)
  enough.abort()
  await listening
  return received
}

function blames(world: World, member: number, peer: PeerId, kind: Fault['kind']): boolean {
  return world.faults(member).some((fault) => fault.peer === peer && fault.kind === kind)
}

/** Waits until `condition` holds. If it never does, fails with the recorded faults. */
async function until(world: World, meshes: readonly Mesh[], condition: () => boolean): Promise<void> {
  for (let round = 0; round < 400; round++) {
    if (condition()) return
    await meshes[0]?.clock.sleep(10)
  }
  assert.fail(
    `the condition never held; faults: ${JSON.stringify(world.meshes.map((_, i) => world.faults(i)))}`,
  )
}

async function presenceBecomes(mesh: Mesh, expected: readonly PeerId[]): Promise<void> {
  const done = new AbortController()
  for await (const present of mesh.presence({ signal: done.signal }))
    if (present.size === expected.length && expected.every((peer) => present.has(peer))) done.abort()
}

async function allPresent(meshes: readonly Mesh[]): Promise<void> {
  const everyone = meshes.map(({ self }) => self)
  await Promise.all(meshes.map((mesh) => presenceBecomes(mesh, everyone)))
}
