import assert from 'node:assert/strict'
import { test } from 'node:test'
import { uniform } from '../../../../src/lab/simulator/links.ts'
import { bytes } from '../../../../src/messaging/codec.ts'
import { exchange, synchronousWait } from '../../../../src/messaging/exchange.ts'
import type { Mesh } from '../../../../src/messaging/mesh.ts'
import { note, swarm } from '../../lab/simulator/small-swarm.ts'

const hour = 3_600_000

interface Rounds {
  readonly rounds: number
  /** How long a member computes. */
  readonly computeMs: (member: number, round: number) => number
  readonly deadlineMs?: number | 'auto'
  readonly n?: number
  /** How long after member 0 the last member sends its value. With this option it does not take part otherwise. */
  readonly lagMs?: (round: number) => number
}

/** Plays rounds with f = 1 and a quorum of 3, and returns what member 0 saw. */
async function play({ rounds, computeMs, deadlineMs = 'auto', n = 4, lagMs }: Rounds) {
  const { clock, meshes } = swarm({ n, seed: 1, latency: uniform(1, 5) })
  const last = meshes[n - 1] as Mesh
  const { signal } = new AbortController()
  const seen = { incomplete: [] as number[], hasStalled: false, ms: 0 }
  const run = async (mesh: Mesh, member: number) => {
    const wait = synchronousWait({ deadlineMs, missLimit: 2 }, { f: 1, canAdapt: true })
    const onWaiting = (_: unknown, stalled: boolean) => {
      seen.hasStalled ||= stalled
    }
    for (let round = 1; round <= rounds; round++) {
      mesh.advance(round)
      await mesh.clock.sleep(computeMs(member, round))
      if (member === 0 && lagMs !== undefined) {
        last.advance(round)
        clock.after(lagMs(round), () => void last.publish(note(round), Uint8Array.of(0)).catch(() => {}))
      }
      const { missing } = await exchange(mesh, note(round), Uint8Array.of(1), {
        codec: bytes,
        wait,
        quorum: 3,
        onWaiting,
        signal,
      })
      if (member === 0 && missing.length > 0) seen.incomplete.push(round)
      if (member === 0) seen.ms = mesh.clock.now()
    }
  }
  await clock.until(Promise.all(meshes.slice(0, lagMs === undefined ? n : n - 1).map(run)))
  return seen
}

test('in rounds of 50 ms, a member that is 9 s late costs its reserve and then little', async () => {
  const rounds = { rounds: 200, computeMs: () => 50, lagMs: () => 9000 }
  assert.ok((await play({ ...rounds, deadlineMs: 10_000 })).ms > 200 * 9000)
  assert.ok((await play(rounds)).ms < 11_000 + 200 * 80)
})

test('however a member times its lateness, it costs at most its reserve and one allowance a round', async () => {
  for (const lagMs of [() => 190, () => 340, () => 400, (round: number) => (round % 10 === 0 ? 9000 : 0)]) {
    const { ms } = await play({ rounds: 200, computeMs: () => 50, lagMs })
    assert.ok(ms < 10_000 + 200 * (55 + 355), `${ms} ms`)
  }
})

test('rounds of two hours wait for a member that needs three, and report no stall', async () => {
  const rounds = { rounds: 4, computeMs: (member: number) => (2 + member / 3) * hour }
  const { incomplete, hasStalled } = await play(rounds)
  assert.deepEqual({ incomplete, hasStalled }, { incomplete: [], hasStalled: false })
  assert.deepEqual((await play({ ...rounds, deadlineMs: 10_000 })).incomplete, [1, 2, 3, 4])
})

test('a member that pauses for 8 s now and then is never missed', async () => {
  const computeMs = (member: number, round: number) => (member === 3 && round % 50 === 1 ? 8000 : 50)
  assert.deepEqual((await play({ rounds: 200, computeMs })).incomplete, [])
})

test('more than f slow members do not use up their reserves, although the others are a quorum', async () => {
  const { incomplete } = await play({ n: 6, rounds: 20, computeMs: (member) => (member < 4 ? 50 : 5000) })
  assert.deepEqual(incomplete, [])
})

test('a member that was given up is waited for again, even if it is always the last', async () => {
  const lagMs = (round: number) => (round <= 10 ? hour : 40)
  const { incomplete } = await play({ rounds: 40, computeMs: () => 50, lagMs })
  assert.ok(incomplete.includes(10) && incomplete.every((round) => round < 20), incomplete.join())
})

test('an outage of an hour does not lengthen the deadline', async () => {
  const { ms } = await play({
    rounds: 10,
    computeMs: (_, round) => (round === 5 ? hour : 50),
    lagMs: (round) => (round < 5 ? 0 : hour),
  })
  assert.ok(ms < hour + 12_000, `${ms} ms`)
})

test('an exchange does not wait for a member that has skipped its step', async () => {
  const { clock, meshes } = swarm({ n: 2, seed: 1, latency: uniform(1, 5) })
  const [mesh = assert.fail(), skipping = assert.fail()] = meshes
  const wait = synchronousWait({ deadlineMs: 'auto', missLimit: 2 }, { f: 1, canAdapt: true })
  const options = { codec: bytes, wait, quorum: 1, maySkip: true, signal: new AbortController().signal }
  await skipping.publish(note(2), Uint8Array.of(1))
  await clock.until(exchange(mesh, note(1), Uint8Array.of(1), options))
  assert.ok(clock.now() <= 5)
})
