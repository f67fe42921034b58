import assert from 'node:assert/strict'
import { uniform } from '../../../src/lab/simulator/links.ts'
import { type SimWorld, simulate } from '../../../src/lab/simulator/world.ts'
import { f32 } from '../../../src/messaging/codec.ts'
import { Attendance } from '../../../src/messaging/deadlines/attendance.ts'
import {
  type ExchangeOptions,
  type ExchangeResult,
  exchange,
  type WaitPolicy,
} from '../../../src/messaging/exchange.ts'
import type { Mesh, PeerId, Tag } from '../../../src/messaging/mesh.ts'
import { type Seeded, seeded } from '../lab/simulator/seeded.ts'
import { selectiveSilence } from './selective-silence.ts'

const codec = f32(1)
const never = new AbortController().signal
const value = (step: number): Tag => ({ step, phase: 'gradient', kind: 'value', round: 0 })

function world({ seed, watch }: Pick<Seeded, 'seed' | 'watch'>, n: number): SimWorld {
  const description = { maxBytes: 64, codec: f32(1), audience: 'all' } as const
  return watch(simulate({ n, seed, describe: () => () => description, latency: uniform(1, 10) }))
}

function synchronous(deadlineMs: number, missLimit = 2): WaitPolicy {
  return { policy: 'synchronous', deadlineMs, attendance: new Attendance(missLimit) }
}

/** An exchange in which each member publishes its index. */
function exchanged(
  mesh: Mesh,
  step: number,
  wait: WaitPolicy,
  least: number,
  onWaiting?: ExchangeOptions<Float32Array>['onWaiting'],
): Promise<ExchangeResult<Float32Array>> {
  mesh.advance(step)
  const position = mesh.members.findIndex(({ peer }) => peer === mesh.self)
  return exchange(mesh, value(step), Float32Array.of(position), {
    codec,
    wait,
    quorum: least,
    ...(onWaiting === undefined ? {} : { onWaiting }),
    signal: never,
  })
}

seeded(
  'synchronous: an exchange ends with all values, sorted by peer id, before the deadline',
  async ({ seed, watch }) => {
    const { clock, meshes } = world({ seed, watch }, 5)
    const gathered = await clock.until(
      Promise.all(meshes.map((mesh) => exchanged(mesh, 1, synchronous(1000), 4))),
    )
    for (const { received, missing } of gathered) {
      assert.deepEqual(
        received.map(({ peer }) => peer),
        meshes.map(({ self }) => self),
      )
      assert.deepEqual(
        received.map(({ value }) => value[0]),
        [0, 1, 2, 3, 4],
      )
      assert.deepEqual(missing, [])
    }
    assert.ok(clock.now() < 20, `it took until ${clock.now()} ms`)
  },
)

seeded('quorum: exactly the first n - f vectors, its own among them', async ({ seed, watch }) => {
  const { clock, meshes } = world({ seed, watch }, 7)
  const gathered = await clock.until(
    Promise.all(meshes.map((mesh) => exchanged(mesh, 1, { policy: 'quorum' }, 5))),
  )
  for (const [i, { received, missing }] of gathered.entries()) {
    assert.equal(received.length, 5)
    assert.equal(missing.length, 2)
    assert.ok(received.some(({ peer }) => peer === meshes[i]?.self))
  }
})

seeded('synchronous: a silent member costs at most missLimit deadlines', async ({ seed, watch }) => {
  const { clock, meshes } = world({ seed, watch }, 4)
  const honest = meshes.slice(0, 3)
  const took: number[] = []
  const run = honest.map(async (mesh, i) => {
    const wait = synchronous(500, 2)
    for (let step = 1; step <= 6; step++) {
      const began = clock.now()
      const { missing } = await exchanged(mesh, step, wait, 3)
      assert.deepEqual(missing, [meshes[3]?.self])
      if (i === 0) took.push(clock.now() - began)
    }
  })
  await clock.until(Promise.all(run))
  assert.ok(
    took.slice(0, 2).every((ms) => ms >= 500),
    `${took}`,
  )
  assert.ok(
    took.slice(2).every((ms) => ms < 50),
    `${took}`,
  )
})

seeded(
  'synchronous: a member that is silent now and then costs at most one deadline in nine exchanges',
  async ({ seed, watch }) => {
    const { clock, meshes } = world({ seed, watch }, 4)
    const last = meshes[3]
    assert.ok(last !== undefined)
    const attendance = new Attendance(2)
    const deadlineMs = 500
    let deadlines = 0
    const run = meshes.slice(0, 3).map(async (mesh, i) => {
      const wait: WaitPolicy = {
        policy: 'synchronous',
        deadlineMs,
        attendance: i === 0 ? attendance : new Attendance(2),
      }
      for (let step = 1; step <= 200; step++) {
        // It stays silent whenever the others wait for it, and answers in time otherwise.
        if (i === 0) {
          last.advance(step)
          if (!attendance.isWaitedFor(last.self))
            await last.publish(value(step), codec.encode(Float32Array.of(9)))
        }
        const began = clock.now()
        await exchanged(mesh, step, wait, 3)
        if (i === 0 && clock.now() - began >= deadlineMs) deadlines += 1
      }
    })
    await clock.until(Promise.all(run))
    assert.ok(deadlines >= 2 && deadlines <= 2 + 200 / 9, `${deadlines} deadlines`)
  },
)

seeded('synchronous: who is disconnected is not waited for', async ({ seed, watch }) => {
  const { clock, network, meshes } = world({ seed, watch }, 4)
  const [a, b, c, gone] = meshes.map(({ self }) => self) as [PeerId, PeerId, PeerId, PeerId]
  for (const peer of [a, b, c]) network.disconnect(peer, gone)
  const run = meshes.slice(0, 3).map((mesh) => exchanged(mesh, 1, synchronous(500), 3))
  await clock.until(Promise.all(run))
  assert.ok(clock.now() < 50, `it took until ${clock.now()} ms`)
})

seeded(
  'synchronous: without a quorum, an exchange reports that it stalls and continues when the members return',
  async ({ seed, watch }) => {
    const { clock, network, meshes } = world({ seed, watch }, 4)
    const [a, b, c, d] = meshes.map(({ self }) => self) as [PeerId, PeerId, PeerId, PeerId]
    for (const one of [a, b]) for (const other of [c, d]) network.disconnect(one, other)
    const stalls: number[] = []
    const run = meshes.map((mesh, i) =>
      exchanged(mesh, 1, synchronous(500), 3, (_, stalled) => {
        if (i === 0 && stalled) stalls.push(clock.now())
      }),
    )
    clock.after(5000, () => {
      for (const one of [a, b]) for (const other of [c, d]) network.connect(one, other)
    })
    const gathered = await clock.until(Promise.all(run))
    assert.ok((stalls[0] ?? 0) >= 500 && (stalls[0] ?? 0) < 600, `${stalls}`)
    assert.ok(clock.now() >= 5000 && clock.now() < 5100)
    for (const { received } of gathered) assert.ok(received.length >= 3)
  },
)

seeded('synchronous: a member that returns slightly behind is waited for again', async ({ seed, watch }) => {
  const { clock, network, meshes } = world({ seed, watch }, 4)
  const [away, ...others] = meshes as readonly Mesh[] as [Mesh, ...Mesh[]]
  const members = others.map((mesh) => ({ mesh, wait: synchronous(500) }))
  const step = (step: number) =>
    clock.until(Promise.all(members.map(({ mesh, wait }) => exchanged(mesh, step, wait, 3))))
  for (const { self } of others) network.disconnect(self, away.self)
  for (const missed of [1, 2, 3]) await step(missed)

  for (const { self } of others) network.connect(self, away.self)
  away.advance(4)
  clock.after(200, () => void away.publish(value(4), codec.encode(Float32Array.of(0))))
  for (const { missing } of await step(4)) assert.deepEqual(missing, [])
})

seeded('everyone: a member that is not connected yet is waited for', async ({ seed, watch }) => {
  const { clock, network, meshes } = world({ seed, watch }, 3)
  const [a, b, c] = meshes.map(({ self }) => self) as [PeerId, PeerId, PeerId]
  for (const peer of [a, b]) network.disconnect(peer, c)
  clock.after(300, () => {
    for (const peer of [a, b]) network.connect(peer, c)
  })
  const run = meshes.map((mesh) => exchanged(mesh, 1, { policy: 'everyone', deadlineMs: 1000 }, 2))
  for (const { missing } of await clock.until(Promise.all(run))) assert.deepEqual(missing, [])
})

seeded('a vector with a NaN is absent, and its sender blamed', async ({ seed, watch }) => {
  const { clock, meshes, blames } = world({ seed, watch }, 4)
  const attacker = meshes[3] as Mesh
  const run = meshes.slice(0, 3).map((mesh) => exchanged(mesh, 1, synchronous(500), 3))
  await attacker.publish(value(1), codec.encode(Float32Array.of(Number.NaN)))
  const gathered = await clock.until(Promise.all(run))
  for (const { missing, invalid: refused } of gathered) {
    assert.deepEqual(missing, [attacker.self])
    assert.deepEqual(refused, [attacker.self])
  }
  assert.equal(blames.length, 3)
  for (const { peer, kind } of blames) assert.deepEqual([peer, kind], [attacker.self, 'CODEC_NOT_FINITE'])
  assert.ok(clock.now() < 50, 'a refused vector is not waited for')
})

seeded('an exchange ends with its signal, and leaves nothing running', async ({ seed, watch }) => {
  const { clock, meshes } = world({ seed, watch }, 3)
  const leaving = new AbortController()
  const run = exchange(meshes[0] as Mesh, value(1), Float32Array.of(0), {
    codec,
    wait: synchronous(1e6),
    quorum: 2,
    signal: leaving.signal,
  })
  clock.after(10, () => leaving.abort(new Error('left')))
  await assert.rejects(clock.until(run), /left/)
})

seeded(
  'with relaying, an attacker that sends to one member only makes nobody miss an honest value',
  async ({ seed, watch }) => {
    for (const deadlineMs of [40, 100, 400]) {
      const { missed } = await selectiveSilence({ relay: true, deadlineMs, rounds: 40, seed }, watch)
      assert.equal(missed, 0, `deadline ${deadlineMs} ms`)
    }
  },
  { seeds: [1, 2, 3] },
)

seeded('the same attack does bite where nothing is passed on', async ({ seed, watch }) => {
  const { missed } = await selectiveSilence({ relay: false, deadlineMs: 100, rounds: 40, seed }, watch)
  assert.ok(missed > 0)
})
