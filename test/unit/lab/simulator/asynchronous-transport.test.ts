import assert from 'node:assert/strict'
import type { DeliveryOrder, PendingMessage } from '../../../../src/lab/simulator/asynchronous-transport.ts'
import { seededRandom } from '../../../../src/util/prng.ts'
import { seeded } from './seeded.ts'
import { exchangeNames, note, receivedWithin, swarm } from './small-swarm.ts'

seeded('the schedule chooses which message arrives next', async ({ seed, watch }) => {
  const newestFirst: DeliveryOrder = (pending) => pending.length - 1
  const world = watch(swarm({ n: 2, seed, asynchronous: { schedule: newestFirst } }))
  const received = await receivedWithin(world, 100, async () => {
    for (const round of [0, 1, 2, 3]) await world.meshes[0]?.publish(note(1, round), Uint8Array.of(round))
  })
  assert.deepEqual(
    received.map(({ round }) => round),
    [3, 2, 1, 0],
  )
})

seeded(
  'the schedule sees sender, recipient and tag of a message, but not its payload',
  async ({ seed, watch }) => {
    const seen: PendingMessage[] = []
    const schedule: DeliveryOrder = (pending) => {
      seen.push(...pending)
      return 0
    }
    const world = watch(swarm({ n: 2, seed, asynchronous: { schedule } }))
    await receivedWithin(world, 10, async () => {
      await world.meshes[0]?.publish(note(1), Uint8Array.of(9))
    })
    assert.deepEqual(seen, [{ via: 'p000', to: 'p001', from: 'p000', tagText: '1/note/value/0' }])
  },
)

seeded(
  'a message that the schedule always passes over arrives after a limited number of choices',
  async ({ seed, watch }) => {
    const patience = 30
    /** Never chooses a message from member 0 if there is any other. */
    const starve: DeliveryOrder = (pending) =>
      Math.max(
        0,
        pending.findIndex(({ via }) => via !== 'p000'),
      )
    const world = watch(swarm({ n: 3, seed, asynchronous: { schedule: starve, patience } }))
    const received = await receivedWithin(world, 300, async () => {
      await world.meshes[0]?.publish(note(1), Uint8Array.of(0))
      for (let round = 0; round < 100; round++)
        await world.meshes[1]?.publish(note(1, round), Uint8Array.of(1))
    })
    assert.equal(received.length, 2 + 200)
    // One message arrives each millisecond. The second message from member 0 waits for its first.
    for (const { from, atMs } of received) if (from === 'p000') assert.ok(atMs <= patience + 2, `${atMs} ms`)
  },
)

seeded(
  'a run under random schedules ends, because every message arrives',
  async ({ seed, watch }) => {
    const random = seededRandom(seed, 'schedule')
    const world = watch(
      swarm({ n: 4, seed, asynchronous: { schedule: (pending) => random.below(pending.length) } }),
    )
    await exchangeNames(world)
  },
  { seeds: [1, 2, 3, 4, 5, 6, 7, 8] },
)

seeded('a schedule that chooses no pending message ends the run with SIM_BAD_CHOICE', async ({ seed }) => {
  for (const choice of [-1, 1, 0.5, Number.NaN]) {
    const world = swarm({ n: 2, seed, asynchronous: { schedule: () => choice } })
    await world.meshes[0]?.publish(note(1), Uint8Array.of(1))
    await assert.rejects(world.clock.until(new Promise(() => {})), { code: 'SIM_BAD_CHOICE' })
  }
})
