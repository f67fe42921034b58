import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Partition } from '../../../../src/lab/simulator/connections.ts'
import {
  constant,
  exponential,
  type Latency,
  logNormal,
  uniform,
} from '../../../../src/lab/simulator/links.ts'
import { seededRandom } from '../../../../src/util/prng.ts'
import { type Seeded, seeded } from './seeded.ts'
import { exchangeNames, note, receivedWithin, swarm } from './small-swarm.ts'

const never = new AbortController().signal
const kilobyte = new Uint8Array(1000)

seeded('with limited bandwidth, messages queue on their own link', async ({ seed, watch }) => {
  // A link sends 1,000 bytes in 100 ms; the latency adds 5 ms.
  const link = { latency: constant(5), bytesPerSecond: 10_000 }
  const world = watch(swarm({ n: 3, seed, link }))
  const [alice, bob] = world.meshes
  const received = await receivedWithin(world, 1000, async () => {
    await alice?.publish(note(1, 0), kilobyte)
    await alice?.publish(note(1, 1), kilobyte)
    await bob?.publish(note(1, 2), kilobyte)
    await alice?.clock.sleep(150)
    // The second message leaves at 200 ms, and the queue is empty from then on.
    await alice?.publish(note(1, 3), kilobyte.subarray(0, 500))
  })
  const ofAlice = received.filter(({ from, to }) => from === 'p000' && to === 'p001')
  assert.deepEqual(
    ofAlice.map(({ round, atMs }) => [round, atMs]),
    [
      [0, 105],
      [1, 205],
      [3, 255],
    ],
  )
  for (const { atMs } of received.filter(({ from }) => from === 'p001')) assert.equal(atMs, 105)
})

seeded('each link can have its own latency', async ({ seed, watch }) => {
  const link = (from: number) => ({ latency: constant(from === 0 ? 7 : 70) })
  const world = watch(swarm({ n: 2, seed, link }))
  const received = await receivedWithin(world, 100, async () => {
    for (const mesh of world.meshes) await mesh.publish(note(1), kilobyte)
  })
  assert.deepEqual(
    received.map(({ from, atMs }) => [from, atMs]),
    [
      ['p000', 7],
      ['p001', 70],
    ],
  )
})

seeded(
  'each loss of a reliable message delays it by one retransmission, and every message arrives',
  async ({ seed, watch }) => {
    const link = { latency: constant(10), loss: 0.5, retransmitMs: 100 }
    const world = watch(swarm({ n: 2, seed, link }))
    const [alice] = world.meshes
    const received = await receivedWithin(world, 10_000, async () => {
      for (let round = 0; round < 400; round++) await alice?.publish(note(1, round), kilobyte)
    })
    assert.equal(received.length, 400)
    const losses = received.map(({ atMs }) => (atMs - 10) / 100)
    for (const lost of losses) assert.ok(Number.isInteger(lost), `${lost} retransmissions`)
    // The number of losses is geometric with mean 1. The standard error over 400 messages is 0.07.
    const mean = losses.reduce((sum, lost) => sum + lost, 0) / losses.length
    assert.ok(mean > 0.7 && mean < 1.3, `${mean} losses a message`)
  },
)

seeded(
  'a lossy message is lost with the probability of the link, and nobody relays it',
  async ({ seed, watch }) => {
    const world = watch(swarm({ n: 3, seed, link: { loss: 0.25 } }))
    const [alice] = world.meshes
    const received = await receivedWithin(world, 10_000, async () => {
      for (let round = 0; round < 400; round++)
        await alice?.publish(note(1, round), kilobyte, { lossy: true })
    })
    // 600 of 800 messages are expected to arrive, with a standard deviation of 12.
    assert.ok(received.length > 550 && received.length < 650, `${received.length} of 800 arrived`)
  },
)

seeded('messages on one link may arrive in another order', async ({ seed, watch }) => {
  const world = watch(swarm({ n: 2, seed, latency: uniform(1, 100) }))
  const [alice] = world.meshes
  const received = await receivedWithin(world, 200, async () => {
    for (let round = 0; round < 20; round++) await alice?.publish(note(1, round), kilobyte)
  })
  const hops = received.map(({ round }) => round)
  assert.equal(hops.length, 20)
  assert.notDeepEqual(
    hops,
    hops.toSorted((a, b) => a - b),
  )
})

seeded(
  'a partition separates its sides until it ends, and then every message arrives once',
  async ({ seed, watch }) => {
    const partitions = [
      {
        sides: [
          [0, 1],
          [2, 3, 4],
        ],
        fromMs: 50,
        untilMs: 500,
      },
      // This partition overlaps the first. Members 0 and 2 stay separated for longer, but receive each other's
      // messages through relays.
      { sides: [[0], [2]], fromMs: 400, untilMs: 5000 },
    ]
    const world = watch(swarm({ n: 5, seed, latency: uniform(5, 20), partitions }))
    const received = await receivedWithin(world, 1000, async () => {
      await world.meshes[0]?.clock.sleep(100)
      for (const mesh of world.meshes) await mesh.publish(note(1), kilobyte)
    })
    assert.equal(received.length, 5 * 4)
    const side = (name: string) => (name < 'p002' ? 'left' : 'right')
    for (const { from, to, atMs } of received)
      assert.equal(atMs >= 500, side(from) !== side(to), `${from} to ${to} at ${atMs} ms`)
  },
  { seeds: [1, 2, 3, 4, 5] },
)

seeded(
  'a message whose link breaks on the way reaches its recipient through a relay',
  async ({ seed, watch }) => {
    const link = (from: number, to: number) => ({ latency: constant(from === 0 && to === 2 ? 100 : 10) })
    const partitions = [{ sides: [[0], [2]], fromMs: 50, untilMs: 10_000 }]
    const world = watch(swarm({ n: 3, seed, link, partitions }))
    const received = await receivedWithin(world, 5000, async () => {
      await world.meshes[0]?.publish(note(1), kilobyte)
    })
    const [first, relayed] = received
    assert.deepEqual([received.length, first?.atMs, relayed?.to], [2, 10, 'p002'])
    assert.ok(relayed && relayed.atMs >= 630 && relayed.atMs <= 1630, `${relayed?.atMs} ms`)
  },
)

seeded(
  'a withheld message is relayed at once after a direct stream, and after gossip as late as by a daemon',
  async ({ seed, watch }) => {
    const lastMs = async (n: number, byGossip: boolean) => {
      const world = watch(swarm({ n, seed, latency: constant(10) }))
      const received = await receivedWithin(world, 10_000, async () => {
        await world.meshes[0]?.publish(note(1), kilobyte, { to: ['p001'], byGossip })
      })
      assert.equal(received.length, n - 1)
      return Math.max(...received.map(({ atMs }) => atMs))
    }
    assert.equal(await lastMs(7, false), 20)
    const [few, many] = [await lastMs(7, true), await lastMs(32, true)]
    // A heartbeat, the pause before a request, and four messages.
    assert.ok(few >= 540 && few <= 1540 && many > 1540, `${few} ms and ${many} ms`)
  },
  { seeds: [1, 2, 3, 4, 5] },
)

/** Returns the time at which member 0 has the answer of member 1. Without a partition it takes 10 ms each way. */
async function answeredAt(
  { seed, watch }: Pick<Seeded, 'seed' | 'watch'>,
  partition: Omit<Partition, 'sides'>,
): Promise<number> {
  const partitions = [{ sides: [[0], [1]], ...partition }]
  const world = watch(swarm({ n: 3, seed, latency: constant(10), partitions }))
  const [alice, bob] = world.meshes
  bob?.offer(note(1), Uint8Array.of(7))
  const answer = await world.clock.until(Promise.resolve(alice?.ask('p001', note(1), { signal: never })))
  assert.deepEqual(answer, Uint8Array.of(7))
  return world.clock.now()
}

seeded(
  'a request or an answer whose link breaks on the way arrives after the link is back',
  async (seeded) => {
    assert.equal(await answeredAt(seeded, { fromMs: 1000, untilMs: 2000 }), 20)
    // Request and answer are sent again in the first case, only the answer in the second.
    assert.equal(await answeredAt(seeded, { fromMs: 5, untilMs: 500 }), 520)
    assert.equal(await answeredAt(seeded, { fromMs: 15, untilMs: 500 }), 510)
    // A partition that ends before the answer is sent delays nothing.
    assert.equal(await answeredAt(seeded, { fromMs: 2, untilMs: 8 }), 20)
  },
)

seeded(
  'a restarted process does not receive answers to requests from before its crash',
  async ({ seed, watch }) => {
    const world = watch(swarm({ n: 2, seed, latency: constant(10) }))
    const [alice, bob] = world.meshes
    bob?.offer(note(1), Uint8Array.of(7))
    const old = alice
      ?.ask('p001', note(1), { signal: never })
      .then(() => assert.fail('the dead were answered'))
    world.clock.after(15, () => world.crash(0))
    world.clock.after(100, () => world.restart(0))
    await receivedWithin(world, 500, async () => {})
    assert.ok(old !== undefined)
    assert.equal(world.trace.deliveries, 0)
  },
)

seeded('the work of a slow member takes virtual time', async ({ seed, watch }) => {
  const world = watch(swarm({ n: 2, seed, workMs: (member) => constant(member === 0 ? 0 : 250) }))
  const ended = world.meshes.map(async ({ clock }) => {
    await clock.hold(Promise.resolve())
    return clock.now()
  })
  assert.deepEqual(await world.clock.until(Promise.all(ended)), [0, 250])
})

test('an invalid link is rejected with SIM_BAD_LINK', () => {
  for (const link of [{ loss: 1 }, { loss: -0.1 }, { bytesPerSecond: 0 }, { retransmitMs: Number.NaN }])
    assert.throws(() => swarm({ n: 2, seed: 1, link }), { code: 'SIM_BAD_LINK' })
})

/** Returns the quantile function of 4,001 draws. */
function quantiles(latency: Latency): (share: number) => number {
  const random = seededRandom(1, 'latency')
  const draws = Float64Array.from({ length: 4001 }, () => latency(random)).sort()
  return (share) => draws[Math.round(4000 * share)] ?? Number.NaN
}

// The sampling error of these quantiles is below 5 %.
const distributions: readonly [string, Latency, readonly [share: number, ms: number][]][] = [
  [
    'uniform',
    uniform(10, 50),
    [
      [0.25, 20],
      [0.5, 30],
      [0.75, 40],
    ],
  ],
  // With mean 100, the median is 100 ln 2 and the 90th percentile 100 ln 10.
  [
    'exponential',
    exponential(100, 7),
    [
      [0.5, 76.3],
      [0.9, 237.3],
    ],
  ],
  // With median 40 and sigma 0.5, one standard deviation above the median is 40 e^0.5.
  [
    'log-normal',
    logNormal(40, 0.5),
    [
      [0.1587, 24.26],
      [0.5, 40],
      [0.8413, 65.95],
    ],
  ],
]
for (const [name, latency, expected] of distributions)
  test(`the quantiles of ${name} latencies match the distribution`, () => {
    const at = quantiles(latency)
    for (const [share, ms] of expected)
      assert.ok(Math.abs(at(share) / ms - 1) < 0.08, `${share}: ${at(share)} instead of ${ms}`)
  })

seeded(
  'additional messages from one member do not change when the messages of others arrive',
  async ({ seed, watch }) => {
    const times = async (extra: number) => {
      const world = watch(swarm({ n: 3, seed, link: { loss: 0.1 } }))
      const received = await receivedWithin(world, 5000, async () => {
        for (let round = 1; round <= extra; round++) await world.meshes[0]?.publish(note(1, round), kilobyte)
        for (const mesh of world.meshes) await mesh.publish(note(1), kilobyte)
      })
      return received.filter(({ round }) => round === 0)
    }
    assert.deepEqual(await times(5), await times(0))
  },
)

seeded("a thousand members receive each other's messages", async ({ seed, watch }) => {
  const world = watch(swarm({ n: 1000, seed, ticksPerMs: 1 }))
  const say = world.meshes.slice(0, 100).map((mesh) => mesh.publish(note(1), kilobyte))
  const ears = world.meshes.map((mesh) => mesh.listen(note(1), { signal: AbortSignal.any([]) }))
  const counted = ears.map(async (received) => {
    let count = 0
    for await (const _ of received) if (++count === 100) return
  })
  await world.clock.until(Promise.all([...say, ...counted]))
  assert.equal(world.trace.deliveries, 100 * 999)
})

seeded('the world keeps the last lines of its trace even without a trace sink', async ({ seed, watch }) => {
  const lines: string[] = []
  const world = watch(swarm({ n: 4, seed, onTrace: (line) => lines.push(line) }))
  await exchangeNames(world)
  assert.ok(lines.length <= 36 && lines.length > 30)
  assert.deepEqual(world.trace.tail(), lines.slice(-40))
})
