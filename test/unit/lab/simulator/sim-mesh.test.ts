import assert from 'node:assert/strict'
import { test } from 'node:test'
import { simulate } from '../../../../src/lab/simulator/world.ts'
import { bytes } from '../../../../src/messaging/codec.ts'
import { meshContract } from '../../../harness/mesh-contract.ts'
import { seeded } from './seeded.ts'
import { note, receive, swarm } from './small-swarm.ts'

meshContract('simulator', async ({ n, describe, limits }) => {
  const { clock, network, meshes, blames } = simulate({ n, seed: 1, describe, limits })
  const name = (member: number) => meshes[member]?.self ?? ''
  return {
    meshes,
    run: (body) => clock.until(body(), { maxEvents: 1e6 }),
    disconnect: async (a, b) => network.disconnect(name(a), name(b)),
    connect: async (a, b) => network.connect(name(a), name(b)),
    faults: (member) => blames.filter(({ by }) => by === name(member)),
    sentBytes: () => network.traffic.sentBytes().reduce((sum, bytes) => sum + bytes),
    lastEquivocationOf: (member, peer) => meshes[member]?.lastEquivocationOf(peer),
    close: async () => {},
  }
})

/** Every member publishes its name in three rounds and waits for all others. Returns the trace. */
async function chatter(seed: number): Promise<readonly string[]> {
  const describe = () => () => ({ maxBytes: 64, codec: bytes, audience: 'all' }) as const
  const lines: string[] = []
  const onTrace = (line: string) => lines.push(line)
  const { clock, meshes } = simulate({ n: 5, seed, describe, onTrace })
  const talk = meshes.map(async (mesh) => {
    for (const round of [0, 1, 2]) {
      const tag = { step: 1, phase: 'note', kind: 'value', round }
      await mesh.publish(tag, Buffer.from(mesh.self))
      let received = 0
      const done = new AbortController()
      for await (const _ of mesh.listen(tag, { signal: done.signal })) if (++received === 5) done.abort()
    }
  })
  await clock.until(Promise.all(talk))
  return lines
}

test('the same seed gives the same trace, and another seed another trace', async () => {
  const [once, again, other] = [await chatter(7), await chatter(7), await chatter(8)]
  assert.equal(once.length, 5 * 4 * 3)
  assert.deepEqual(again, once)
  assert.notDeepEqual(other, once)
})

test('a run that waits for an answer that never comes ends with SIM_STALLED', async () => {
  const describe = () => () => undefined
  const { clock, meshes } = simulate({ n: 2, seed: 1, describe })
  const [alice, bob] = meshes
  assert.ok(alice !== undefined && bob !== undefined)
  const asked = alice.ask(
    bob.self,
    { step: 1, phase: 'note', kind: 'value', round: 0 },
    { signal: AbortSignal.any([]) },
  )
  await assert.rejects(clock.until(asked), { code: 'SIM_STALLED' })
})

seeded('the tag of a published message cannot be changed', async ({ seed, watch }) => {
  const world = watch(swarm({ n: 2, seed }))
  const [alice, bob] = world.meshes
  const own = { ...note(1) }
  await alice?.publish(own, Uint8Array.of(1))
  own.step = 1_000_000
  const [received] = bob === undefined ? [] : await world.clock.until(receive(bob, note(1), 1))
  assert.deepEqual(received?.tag, note(1))
  assert.throws(() => Object.assign(received?.tag ?? {}, { step: 2 }), TypeError)
})

seeded(
  "a payload is copied when it is published; with zeroCopy all recipients share the sender's bytes",
  async ({ seed, watch }) => {
    for (const handsOver of [false, true]) {
      const world = watch(swarm({ n: 3, seed, zeroCopy: (member) => handsOver && member === 0 }))
      const [alice, ...others] = world.meshes
      const payload = Uint8Array.of(1, 2, 3)
      await alice?.publish(note(1), payload)
      const received = await world.clock.until(Promise.all(others.map((mesh) => receive(mesh, note(1), 1))))
      for (const [delivery] of received) {
        assert.deepEqual(delivery?.payload, payload)
        assert.equal(delivery?.payload === payload, handsOver)
        assert.equal(delivery?.payload, received[0]?.[0]?.payload)
      }
    }
  },
)
