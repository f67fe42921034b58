import assert from 'node:assert/strict'
import { getEventListeners } from 'node:events'
import { test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { uniform } from '../../../../src/lab/simulator/links.ts'
import { bytes } from '../../../../src/messaging/codec.ts'
import { movableTimer } from '../../../../src/messaging/deadlines/adaptive-deadline.ts'
import { maxStretch, Patience, type WorkClaim } from '../../../../src/messaging/deadlines/patience.ts'
import { exchange, synchronousWait } from '../../../../src/messaging/exchange.ts'
import type { Mesh } from '../../../../src/messaging/mesh.ts'
import { note, swarm } from '../../lab/simulator/small-swarm.ts'

const minute = 60_000
const hour = 60 * minute
const hospitals = [17_834, 5200, 3900, 2800, 2100, 1500, 900, 190]

interface Rounds {
  readonly sizes: readonly number[]
  readonly msPerRecord: number
  readonly f?: number
  readonly rounds?: number
  readonly isPatient?: boolean
  readonly deadlineMs?: number
  /** How many times as long for a record each member takes. */
  readonly slowness?: readonly number[]
  readonly votes?: readonly (number | null)[]
  /** What the last member says instead of the truth; `dead` answers nothing after its first claim. It sends no value. */
  readonly last?: WorkClaim | 'dead'
  /** Until this time, the last member tells member 1 alone that it does not work. */
  readonly releasesUntil?: number
}

/** Plays rounds in which every member learns its size in its first training, as a script does. */
async function play(options: Rounds) {
  const { sizes, msPerRecord, f = 1, rounds = 3, isPatient = true, slowness = [], votes = [], last } = options
  const { clock, meshes } = swarm({ n: sizes.length, seed: 1, latency: uniform(1, 5) })
  const members = meshes.map(({ self }) => self)
  const honest = last === undefined ? members : members.slice(0, -1)
  const trained = new Set<number>()
  const claimOf = (i: number): WorkClaim =>
    i === honest.length && typeof last === 'object'
      ? last
      : { size: trained.has(i) ? (sizes[i] ?? 0) : null, isWorking: true, voteMs: votes[i] ?? null }
  const reported: (number | null)[] = []
  const slow: string[] = []
  const patiences: Patience[] = members.map(
    (self, i) =>
      new Patience({
        ...{
          self,
          clock: (meshes[i] as Mesh).clock,
          roster: () => ({ members, f }),
          ownClaim: () => claimOf(i),
        },
        onLongWait: (_, size) => i === 1 && reported.push(size),
        onSlowMember: ({ peer }) => i === 1 && slow.push(peer),
        ask: (peer) => (last !== 'dead' || honest.includes(peer)) && send(members.indexOf(peer), i),
      }),
  )
  const { releasesUntil = 0 } = options
  const send = (from: number, to: number) =>
    clock.after(10, () => {
      const releases = from === honest.length && to === 1 && clock.now() < releasesUntil
      patiences[to]?.hear(members[from] ?? '', { ...claimOf(from), ...(releases && { isWorking: false }) })
    })
  if (releasesUntil > 0) clock.after(releasesUntil, () => send(honest.length, 1))
  const tell = (from: number) => members.map((_, to) => to !== from && send(from, to))
  members.map((_, i) => tell(i))
  const seen = { missed: 0, hasStalled: false, ms: 0 }
  const run = async (mesh: Mesh, i: number) => {
    const { deadlineMs = 'auto' } = options
    const usual = synchronousWait({ deadlineMs, missLimit: 2 }, { f, canAdapt: true })
    const wait = isPatient ? { ...usual, patience: patiences[i] as Patience } : usual
    for (let round = 1; round <= rounds; round++) {
      mesh.advance(round)
      await mesh.clock.sleep((sizes[i] ?? 0) * msPerRecord * (slowness[i] ?? 1))
      trained.add(i)
      tell(i)
      const { missing } = await exchange(mesh, note(round), Uint8Array.of(1), {
        ...{ codec: bytes, wait, quorum: 2 * f + 1, signal: new AbortController().signal },
        onWaiting: (_, stalled) => {
          seen.hasStalled ||= stalled
        },
      })
      seen.missed += missing.filter((peer) => honest.includes(peer)).length
      if (i === 1) seen.ms = clock.now()
    }
    await mesh.publish({ step: rounds, phase: 'done', kind: 'word', round: 0 }, Uint8Array.of(1))
  }
  await clock.until(Promise.all(meshes.slice(0, honest.length).map(run)))
  const waitedMs = members.map((peer) => patiences[1]?.waitedMs.get(peer) ?? 0)
  return { ...seen, reported, waitedMs, slow: slow.map((peer) => members.indexOf(peer)) }
}

test('a member asks for claims only when an extension can matter soon', async () => {
  const { clock, meshes } = swarm({ n: 4, seed: 1, latency: uniform(1, 5) })
  const members = meshes.map(({ self }) => self)
  const [self = '', ...others] = members
  const claim = { size: null, isWorking: true, voteMs: null }
  const asked: string[] = []
  const patience = new Patience({
    ...{ self, clock: (meshes[0] as Mesh).clock, roster: () => ({ members, f: 1 }), ownClaim: () => claim },
    ask: (peer) => asked.push(peer),
  })
  for (const peer of others) patience.hear(peer, claim)
  const after = (ms: number) => clock.until((meshes[0] as Mesh).clock.sleep(ms))
  await after(5000)
  const wait = patience.begin({ tag: note(1), quorum: 3, usualTimes: undefined })
  const askedUntil = (awaited: string[], usualEnd: number) => {
    wait.extend(awaited, usualEnd)
    return asked.splice(0)
  }
  assert.deepEqual(askedUntil(others, minute), [])
  assert.deepEqual(askedUntil(others, 15_000), others)
  for (const peer of members.slice(0, 3)) wait.arrived(peer, false)
  assert.deepEqual(askedUntil(others.slice(2), minute), others.slice(2))
})

test('a huge size that makes all wait is reported once, and the wait is counted for its member', async () => {
  const sizes = [100, 100, 100, 100]
  for (const size of [4e9, 3000, null]) {
    const { reported, waitedMs, ms } = await play({
      sizes,
      msPerRecord: 10,
      last: { size, isWorking: true, voteMs: null },
    })
    assert.deepEqual(reported, [size])
    assert.deepEqual(
      waitedMs.map((one) => Math.round((10 * one) / ms)),
      [0, 0, 0, 10],
    )
  }
})

test('a huge site that makes all wait and then sends its update is not reported', async () => {
  const { reported, missed } = await play({ sizes: [9000, 100, 100, 100], msPerRecord: 10 })
  assert.deepEqual([reported, missed], [[], 0])
})

test('a first training, a moderate size, and a huge size that delays nobody are not reported', async () => {
  assert.deepEqual((await play({ sizes: [900, 100, 100, 100], msPerRecord: 720 })).reported, [])
  assert.deepEqual(
    (await play({ sizes: [9000, 100, 100, 100], msPerRecord: 10, slowness: [0.01] })).reported,
    [],
  )
})

test('a long wait for a first training is reported, and a slow start is not', async () => {
  const rounds = { sizes: [100, 100, 100, 100], msPerRecord: 10, rounds: 1 }
  assert.deepEqual((await play({ ...rounds, slowness: [100] })).slow, [0])
  assert.deepEqual((await play({ ...rounds, last: { size: null, isWorking: true, voteMs: null } })).slow, [3])
  assert.deepEqual((await play({ ...rounds, slowness: [20] })).slow, [])
})

for (const [largest, ms] of [
  ['20 s', 20_000],
  ['two hours', 2 * hour],
] as const)
  test(`eight sites wait from the first round on for one that is 94 times the smallest and needs ${largest}`, async () => {
    const rounds = { sizes: hospitals, msPerRecord: ms / 17_834, f: 2 }
    const seen = await play(rounds)
    assert.deepEqual([seen.missed, seen.hasStalled], [0, false])
    assert.ok(seen.ms < 3 * ms + 1000, `${seen.ms} ms`)
    assert.ok((await play({ ...rounds, isPatient: false })).missed > 0)
  })

test('a site with 100 times the data of all others is waited for, and a smaller one on a slow machine too', async () => {
  assert.equal((await play({ sizes: [10_000, 100, 100, 100], msPerRecord: 720 })).missed, 0)
  assert.equal((await play({ sizes: [1000, 100, 100, 100], msPerRecord: 720, slowness: [3.5] })).missed, 0)
})

test('from the second round on, size does not explain a machine that is six times slower', async () => {
  const rounds = { sizes: [200, 100, 100, 100], msPerRecord: 600, slowness: [6] }
  assert.equal((await play({ ...rounds, rounds: 1 })).missed, 0)
  assert.ok((await play(rounds)).missed > 0)
})

test('an attacker that claims to work for ever costs the stated bound and no more, whatever size it names', async () => {
  for (const size of [null, 2 ** 53]) {
    const last = { size, isWorking: true, voteMs: 7 * 24 * hour }
    const { ms, missed } = await play({ sizes: [100, 100, 100, 100], msPerRecord: 600, rounds: 2, last })
    assert.ok(ms > 2 * maxStretch * minute && ms < 2 * (maxStretch + 5) * minute, `${ms / minute} min`)
    assert.equal(missed, 0)
  }
})

test('a member that an attacker lets go early does not wait 128 times as long again in the last round', async () => {
  const last = { size: null, isWorking: true, voteMs: null }
  const rounds = { sizes: [100, 100, 100, 100], msPerRecord: 600, rounds: 2, last }
  const { ms, missed } = await play({ ...rounds, releasesUntil: 10 * minute })
  assert.ok(ms < 2 * (maxStretch + 5) * minute, `${ms / minute} min`)
  assert.equal(missed, 0)
})

test('a deadline that claims move back and forth keeps one timer', async () => {
  const { clock, meshes } = swarm({ n: 4, seed: 1, latency: uniform(1, 5) })
  const { signal } = new AbortController()
  const times: number[] = []
  const endAt = movableTimer((meshes[0] as Mesh).clock, signal, () => times.push(clock.now()))
  const settings = Array.from({ length: 100 }, (_, i) => endAt(i % 2 ? hour : minute))
  await setImmediate()
  assert.equal(getEventListeners(signal, 'abort').length, 1)
  await clock.until(Promise.all(settings))
  assert.deepEqual(times, [hour])
})

test('a member that is dead, or whose script is, costs no more than without patience', async () => {
  const rounds = { sizes: [100, 100, 100, 10_000], msPerRecord: 600, rounds: 12 }
  for (const last of ['dead', { size: 10_000, isWorking: false, voteMs: null }] as const)
    assert.equal((await play({ ...rounds, last })).ms, (await play({ ...rounds, last, isPatient: false })).ms)
})

test('a dead member neither makes the largest site miss a round, nor doubles its time', async () => {
  const { missed, ms } = await play({
    sizes: [...hospitals.slice(0, 7), 1],
    msPerRecord: 400,
    f: 2,
    last: 'dead',
  })
  assert.equal(missed, 0)
  assert.ok(ms < 3 * 1.25 * 17_834 * 400, `${ms / hour} h`)
})

test('more than f votes raise the patience, also under a fixed deadline, and f votes do not', async () => {
  for (const fixed of [{}, { deadlineMs: 10_000 }]) {
    const rounds = { sizes: [100, 100, 100, 100], msPerRecord: 600, slowness: [200], ...fixed }
    assert.ok((await play({ ...rounds, votes: [9 * hour] })).missed > 0)
    assert.ok((await play({ ...rounds, votes: [9 * hour, minute] })).missed > 0)
    assert.equal((await play({ ...rounds, votes: [9 * hour, 4 * hour] })).missed, 0)
  }
})

test('a vote of all members for a short time does not cut off a large site', async () => {
  const votes = Array.from({ length: 4 }, () => minute)
  assert.equal((await play({ sizes: [100, 100, 100, 3000], msPerRecord: 600, votes })).missed, 0)
})

test('all but f votes lower the patience, and fewer do not', async () => {
  const last = { size: 2 ** 32, isWorking: true, voteMs: null }
  const rounds = { sizes: [100, 100, 100, 100], msPerRecord: 600, rounds: 1, last }
  assert.ok((await play({ ...rounds, votes: [0, 0, 0] })).ms < 5 * minute)
  assert.ok((await play({ ...rounds, votes: [0, 0] })).ms > maxStretch * minute)
})
