import assert from 'node:assert/strict'
import { test } from 'node:test'
import { bytes } from '../../src/mesh/codec.ts'
import { collect, synchronousWait } from '../../src/mesh/exchange.ts'
import type { Mesh } from '../../src/mesh/mesh.ts'
import { closingKind } from '../../src/mesh/stages.ts'
import { uniform } from '../../src/sim/links.ts'
import { swarm } from '../sim/small-swarm.ts'
import { never, play, type Rounds, tagOf } from './staged-rounds.ts'

const computeMs = () => 1000

test('a member that commits late and withholds its update costs what a silent one costs, and a margin', async () => {
  const cases: (Partial<Rounds> & { commit: number; marginMs: number })[] = [
    { commit: 12_000, marginMs: 100 },
    { commit: 9000, deadlineMs: 10_000, marginMs: 1250 },
    { commit: 45_000, sizes: [100, 100, 100, 1000], marginMs: 100 },
  ]
  for (const { commit, marginMs, ...more } of cases) {
    const rounds = { rounds: 1, computeMs, ...more, lagMs: () => ({ commit, update: never }) }
    const [silent, staged] = [await play({ ...rounds, stages: 1 }), await play(rounds)]
    assert.ok(silent.ms > commit + 1000)
    assert.ok(Math.abs(staged.ms - silent.ms) < marginMs + 400, `${staged.ms} ms against ${silent.ms} ms`)
  }
})

test('a member that is late in both stages of every round costs one reserve, and one allowance a round', async () => {
  const { ms } = await play({ rounds: 60, computeMs, lagMs: () => ({ commit: 3000, update: 3000 }) })
  assert.ok(ms < 10_000 + 60 * (1000 + 3300 + 50), `${ms} ms`)
})

test('a member with a slow link keeps the time that it has in one stage', async () => {
  const rounds = { rounds: 40, computeMs, transferMs: (member: number) => (member === 3 ? 6300 : 3000) }
  assert.deepEqual((await play({ ...rounds, stages: 1 })).missing, [])
  assert.deepEqual((await play(rounds)).missing, [])
})

test('an attacker that commits late does not use up the time of a member with a slow link', async () => {
  const transferMs = (member: number) => (member === 2 ? 1800 : 0)
  const { missing } = await play({
    rounds: 40,
    computeMs,
    transferMs,
    lagMs: () => ({ commit: 3000, update: 0 }),
  })
  assert.deepEqual(missing, [])
})

test('a large site keeps its extension for its transfer', async () => {
  const { missing, hasStalled } = await play({
    rounds: 5,
    sizes: [100, 100, 100, 3000],
    computeMs: (member) => (member === 3 ? 30_000 : 1000),
    transferMs: (member) => (member === 3 ? 20_000 : 0),
  })
  assert.deepEqual({ missing, hasStalled }, { missing: [], hasStalled: false })
})

test('a round counts as one miss or one receipt, and a commitment without an update as a miss', async () => {
  const debtAfter = async (...lags: { commit: number; update: number }[]) =>
    (await play({ rounds: lags.length, computeMs, lagMs: (round) => lags[round - 1] as (typeof lags)[0] }))
      .debts[3]
  const silent = { commit: never, update: never }
  assert.equal(await debtAfter(silent), 1)
  assert.equal(await debtAfter({ commit: 0, update: never }), 1)
  assert.equal(await debtAfter(silent, { commit: 0, update: 0 }), 7 / 8)
})

test('a stall is measured by the length of the whole round', async () => {
  const rounds = { rounds: 4, computeMs: () => 60_000, transferMs: () => 20_000 }
  const [one, two] = [await play({ ...rounds, stages: 1 }), await play(rounds)]
  assert.ok(one.stallMs > 170_000 && Math.abs(two.stallMs - one.stallMs) < 100, `${two.stallMs} ms`)
})

/** Lets members 0 to 2 publish under the kind `commit`, and gives member 0 a way to collect that. */
function threeOfFour(deadlineMs: number | 'auto') {
  const { clock, meshes } = swarm({ n: 4, seed: 1, latency: uniform(1, 5) })
  const from = meshes.map(({ self }) => self)
  const wait = synchronousWait({ deadlineMs, missLimit: 2 }, { f: 1, canAdapt: true })
  const tag = tagOf(1, 'commit')
  for (const mesh of meshes) mesh.advance(1)
  const gather = async (options: Partial<Parameters<typeof collect>[2]>) => {
    for (const mesh of meshes.slice(0, 3)) await mesh.publish(tag, Uint8Array.of(1))
    const { signal } = new AbortController()
    return collect(meshes[0] as Mesh, tag, { from, codec: bytes, wait, quorum: 3, signal, ...options })
  }
  async function* excused() {
    await meshes[0]?.clock.sleep(50)
    yield from[3] as string
  }
  return { clock, meshes, from, wait, gather, excused }
}

test('f + 1 closing messages overtake the first stage, and f do not', async () => {
  for (const [closers, endsAtMs] of [
    [1, 10_000],
    [2, 5000],
  ] as const) {
    const { clock, meshes, gather } = threeOfFour(10_000)
    const closed = meshes
      .slice(1, 1 + closers)
      .map((mesh) => mesh.publish(tagOf(1, closingKind), Uint8Array.of(1)))
    await clock.until(Promise.all([gather({ stage: 'first' }), ...closed]))
    assert.ok(Math.abs(clock.now() - endsAtMs) < 20, `${clock.now()} ms`)
  }
})

test('an excused member is not waited for, and misses no deadline', async () => {
  for (const deadlineMs of ['auto', 10_000] as const) {
    const { clock, from, wait, gather, excused } = threeOfFour(deadlineMs)
    const { missing } = await clock.until(gather({ excused }))
    assert.deepEqual([missing, clock.now(), wait.attendance.debtOf(from[3] as string)], [[from[3]], 50, 0])
  }
})

test('if the quorum needs an excused member, the stall is reported at once, and its value still counts', async () => {
  const { clock, meshes, from, gather, excused } = threeOfFour('auto')
  const stalls: unknown[] = []
  const onWaiting = (peers: readonly string[], stalled: boolean) =>
    stalled && stalls.push([clock.now(), peers])
  clock.after(100, () => void meshes[3]?.publish(tagOf(1, 'commit'), Uint8Array.of(1)))
  const { missing } = await clock.until(gather({ excused, quorum: 4, onWaiting }))
  assert.deepEqual([stalls, missing], [[[50, [from[3]]]], []])
})
