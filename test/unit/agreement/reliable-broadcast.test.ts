/** Agreement, totality, validity and termination of reliable broadcast under named adversaries, whatever the order. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import fc from 'fast-check'
import {
  BroadcastInstance,
  type BroadcastVote,
  digestOf,
  reliableBroadcast,
  thresholdsFor,
} from '../../../src/agreement/reliable-broadcast.ts'
import { uniform } from '../../../src/lab/simulator/links.ts'
import { memberName, simulate } from '../../../src/lab/simulator/world.ts'
import { f32 } from '../../../src/messaging/codec.ts'
import type { Mesh, PeerId, Tag } from '../../../src/messaging/mesh.ts'
import { describeLearn } from '../../../src/protocols/learn-row.ts'
import { type Seeded, seeded, seedsUpTo } from '../lab/simulator/seeded.ts'
import { adversaries, broadcastFault, broadcastSchedule, type Size, tag } from './broadcast-schedules.ts'

const codec = f32(1)
const never = new AbortController().signal
const smallest: Size = { n: 4, f: 1 }

for (const adversary of Object.keys(adversaries))
  for (const [size, schedules] of [
    [smallest, 200],
    [{ n: 7, f: 2 }, 20],
  ] as const)
    seeded(
      `honest members deliver the same payloads, and those of honest origins, if an attacker ${adversary}: n = ${size.n}, f = ${size.f}`,
      async ({ seed, watch }) => {
        const delivered = await broadcastSchedule(size, adversary, seed, watch)
        assert.equal(broadcastFault(delivered, size), undefined)
      },
      { seeds: seedsUpTo(schedules) },
    )

seeded(
  'with n = 3f an equivocating origin splits or stops the honest members, so the property can fail',
  async ({ seed }) => {
    let faults = 0
    for (let schedule = seed; schedule < seed + 50; schedule++) {
      const size = { n: 6, f: 2 }
      const delivered = await broadcastSchedule(
        size,
        'sends each half of the members another value and votes for both',
        schedule,
      )
      if (broadcastFault(delivered, size) !== undefined) faults += 1
    }
    assert.ok(faults > 0)
  },
)

test('the thresholds match the protocol', () => {
  // floor((n + f) / 2) + 1, f + 1, 2f + 1.
  assert.deepEqual(thresholdsFor(4, 1), { echoes: 3, amplify: 2, decide: 3 })
  assert.deepEqual(thresholdsFor(7, 2), { echoes: 5, amplify: 3, decide: 5 })
  assert.deepEqual(thresholdsFor(1, 0), { echoes: 1, amplify: 1, decide: 1 })
})

test('a member sends READY once, after enough ECHO or f + 1 READY, and decides after 2f + 1 READY', () => {
  const made = () => new BroadcastInstance(thresholdsFor(4, 1))
  const echoed = made()
  for (const [i, from] of ['a', 'b', 'c', 'd'].entries()) {
    echoed.count('echo', 'x', from)
    assert.equal(echoed.claimReady('x'), i === 2)
  }
  const amplified = made()
  amplified.count('ready', 'x', 'a')
  assert.equal(amplified.claimReady('x'), false)
  amplified.count('ready', 'y', 'b')
  assert.equal(amplified.claimReady('x'), false)
  amplified.count('ready', 'x', 'c')
  assert.equal(amplified.claimReady('x'), true)
  assert.equal(amplified.claimReady('y'), false)
  amplified.receive({ digest: 'y', payload: Uint8Array.of(2) })
  assert.deepEqual([amplified.payload, amplified.claimMissing()], [undefined, undefined])
  amplified.count('ready', 'x', 'd')
  assert.deepEqual(amplified.claimMissing(), { digest: 'x', holders: new Set(), isUrgent: true })
  assert.equal(amplified.claimMissing(), undefined)
})

// n = 4, f = 1. Honest members echo one digest each and send READY for the same digest. The attacker votes for both
// digests.
seeded('the order and repetition of votes do not change the decision', ({ seed }) => {
  const votes: readonly { readonly vote: BroadcastVote; readonly digest: string; readonly from: PeerId }[] = [
    ...['b', 'c', 'd'].flatMap((from) => [
      { vote: 'echo' as const, digest: from === 'd' ? 'y' : 'x', from },
      { vote: 'ready' as const, digest: 'x', from },
    ]),
    ...['x', 'y'].flatMap((digest) => [
      { vote: 'echo' as const, digest, from: 'a' },
      { vote: 'ready' as const, digest, from: 'a' },
    ]),
  ]
  const payload = Uint8Array.of(1)
  const outcomeOf = (sent: typeof votes, payloadAfter: number) => {
    const instance = new BroadcastInstance(thresholdsFor(4, 1))
    const readies: string[] = []
    for (const [i, { vote, digest, from }] of sent.entries()) {
      if (i === payloadAfter) instance.receive({ digest: 'x', payload })
      instance.count(vote, digest, from)
      if (instance.claimReady(digest)) readies.push(digest)
    }
    if (payloadAfter >= sent.length) instance.receive({ digest: 'x', payload })
    return { readies, payload: instance.payload }
  }
  const anyVotes = fc.subarray([...votes], { minLength: 1 })
  const shuffled = anyVotes.chain((some) =>
    fc.record({
      some: fc.constant(some),
      repeated: fc
        .array(fc.constantFrom(...some), { maxLength: 10 })
        .chain((more) => fc.shuffledSubarray([...some, ...more], { minLength: some.length + more.length })),
      payloadAfter: fc.nat(20),
    }),
  )
  fc.assert(
    fc.property(shuffled, ({ some, repeated, payloadAfter }) => {
      const once = outcomeOf(some, 0)
      assert.deepEqual(outcomeOf(repeated, payloadAfter), once)
      const readyForX = some.filter(({ vote, digest }) => vote === 'ready' && digest === 'x').length
      assert.equal(once.payload, readyForX >= 3 ? payload : undefined)
      assert.ok(once.readies.length <= 1)
    }),
    { numRuns: 2000, seed },
  )
})

function world({ seed, watch }: Pick<Seeded, 'seed' | 'watch'>, limits?: number, latency = uniform(1, 10)) {
  const origins = [0, 1, 2, 3].map(memberName)
  const describe = describeLearn(1, origins)
  const made = simulate({
    n: 4,
    seed,
    describe: () => describe,
    latency,
    ...(limits === undefined
      ? {}
      : { limits: { window: 4, maxPendingPerPeer: limits, maxPendingBytesPerPeer: 1e6 } }),
  })
  for (const mesh of made.meshes) mesh.advance(1)
  return watch(made)
}

/** Runs reliable broadcast on `meshes` until all have ended, and reports each delivery. */
function broadcasting(meshes: readonly Mesh[], onDelivered: (mesh: Mesh, origin: PeerId) => void = () => {}) {
  return Promise.all(
    meshes.map((mesh, i) =>
      reliableBroadcast(mesh, tag, Float32Array.of(i), {
        codec,
        f: 1,
        onDelivered: ({ origin }) => onDelivered(mesh, origin),
        signal: never,
      }),
    ),
  )
}

seeded('each payload is sent once, with 2n votes of 32 bytes from each member', async ({ seed, watch }) => {
  const { clock, meshes } = world({ seed, watch })
  const sent: [Tag, number][] = []
  const watched = meshes.map(
    (mesh): Mesh =>
      Object.assign(Object.create(mesh), {
        self: mesh.self,
        members: mesh.members,
        clock: mesh.clock,
        publish: (what: Tag, payload: Uint8Array) => {
          sent.push([what, payload.byteLength])
          return mesh.publish(what, payload)
        },
        offer: mesh.offer.bind(mesh),
        listen: mesh.listen.bind(mesh),
        ask: mesh.ask.bind(mesh),
        blame: mesh.blame.bind(mesh),
      }),
  )
  await clock.until(broadcasting(watched))
  const of = (kind: string) => sent.filter(([what]) => what.kind === kind)
  assert.equal(of('value').length, 4)
  // A member need not send its own echo if enough votes of others arrive first, so a few echoes may be missing.
  assert.ok(
    of('echo').length <= 16 && of('ready').length === 16,
    `${of('echo').length}, ${of('ready').length}`,
  )
  for (const [, length] of [...of('echo'), ...of('ready')]) assert.equal(length, 32)
})

seeded(
  'a member that received another payload fetches the decided one from its holders',
  async ({ seed, watch }) => {
    // With equal latencies, every member receives the attacker's own message before a relay's.
    const { clock, meshes, blames } = world({ seed, watch }, undefined, uniform(5, 5))
    const attacker = meshes[0] as Mesh
    const honest = meshes.slice(1)
    const [one, other] = [100, 200].map((x) => codec.encode(Float32Array.of(x))) as [Uint8Array, Uint8Array]
    // Two honest echoes and the attacker's own decide for the first payload. The third honest member received the
    // other one.
    await attacker.publish(tag, one, { to: honest.slice(0, 2).map(({ self }) => self) })
    await attacker.publish(tag, other, { to: honest.slice(2).map(({ self }) => self) })
    const digest = Buffer.from(digestOf(tag, attacker.self, one), 'hex')
    for (const kind of ['echo', 'ready'])
      await attacker.publish({ ...tag, kind, origin: attacker.self }, digest)
    const delivered: PeerId[] = []
    const run = broadcasting(honest, (mesh, origin) => {
      if (origin === attacker.self) delivered.push(mesh.self)
    })
    clock.after(5_000, () => {})
    await clock.until(Promise.race([run, attacker.clock.sleep(5_000)]))
    assert.deepEqual(
      delivered.toSorted(),
      honest.map(({ self }) => self),
    )
    assert.ok(blames.every(({ peer, kind }) => peer === attacker.self && kind === 'MESH_EQUIVOCATION'))
  },
)

seeded('nobody echoes an invalid payload, which is a fault of its origin', async ({ seed, watch }) => {
  const { clock, meshes, blames } = world({ seed, watch })
  const attacker = meshes[0] as Mesh
  const honest = meshes.slice(1)
  await attacker.publish(tag, codec.encode(Float32Array.of(Number.NaN)))
  const delivered: PeerId[] = []
  const run = broadcasting(honest, (_, origin) => delivered.push(origin))
  await clock.until(Promise.race([run, attacker.clock.sleep(5_000)]))
  assert.equal(delivered.length, 9)
  assert.ok(!delivered.includes(attacker.self))
  assert.deepEqual(
    blames.map(({ peer, kind }) => [peer, kind]),
    honest.map(() => [attacker.self, 'CODEC_NOT_FINITE']),
  )
})

seeded(
  'broadcasts in the name of strangers, and too many broadcasts, are refused',
  async ({ seed, watch }) => {
    const { clock, meshes, blames } = world({ seed, watch }, 50)
    const attacker = meshes[0] as Mesh
    const honest = meshes.slice(1)
    const digest = new Uint8Array(32)
    // The attacker's own mesh rejects unknown origins too, so it can only flood with valid tags.
    await assert.rejects(attacker.publish({ ...tag, kind: 'echo', origin: 'stranger' }, digest), {
      code: 'MESH_NO_DESCRIPTION',
    })
    for (let round = 1; round <= 200; round++)
      for (const { peer } of attacker.members)
        await attacker.publish({ ...tag, kind: 'echo', round, origin: peer }, digest)
    const delivered: PeerId[] = []
    const run = broadcasting(honest, (_, origin) => delivered.push(origin))
    await clock.until(Promise.race([run, attacker.clock.sleep(5_000)]))
    assert.equal(delivered.length, 9)
    const floods = blames.filter(({ kind }) => kind === 'MESH_TOO_MANY_PENDING')
    assert.ok(floods.length > 500 && floods.every(({ peer }) => peer === attacker.self), `${floods.length}`)
  },
)
