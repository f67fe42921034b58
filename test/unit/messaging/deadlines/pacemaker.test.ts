/** Attackers try to make honest, punctual members late (src/agreement/PROOFS.md 6). */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseAttack } from '../../../../src/attack/parse-attack.ts'
import { constant, type Latency, uniform } from '../../../../src/lab/simulator/links.ts'
import { bytes } from '../../../../src/messaging/codec.ts'
import { exchange, synchronousWait } from '../../../../src/messaging/exchange.ts'
import type { Mesh, Tag } from '../../../../src/messaging/mesh.ts'
import { seededRandom } from '../../../../src/util/prng.ts'
import { swarm } from '../../lab/simulator/small-swarm.ts'

const never = Number.POSITIVE_INFINITY

/** How long after an honest member has begun an exchange it gets an attacker's value. Attackers count from 0. */
type Lag = (attacker: number, member: number, exchange: number) => number

interface Run {
  /** A built-in attack, or lags that no relay shortens: as if the attackers had announced payloads, and served few. */
  readonly attack: string | Lag
  readonly f?: number
  readonly deadlineMs?: number | 'auto'
  readonly steps?: number
  readonly computeMs?: number
  readonly tagsOf?: (step: number) => readonly Tag[]
  readonly latency?: (from: number, to: number) => Latency
  readonly hasPacemaker?: boolean
}

const tagOf = (step: number, phase = 'gradient', round = 0): Tag => ({ step, phase, kind: 'value', round })

/** Plays with n = 3f + 1. Returns how many honest values the honest members missed, and the time of the run. */
async function play({ attack, f = 2, deadlineMs = 'auto', steps = 100, hasPacemaker = true, ...run }: Run) {
  const { tagsOf = (step) => [tagOf(step)], latency = () => uniform(1, 10), computeMs = 20 } = run
  const n = 3 * f + 1
  const link = (from: number, to: number) => ({ latency: latency(from, to) })
  const { clock, meshes } = swarm({ n, seed: 1, link, forwards: () => typeof attack === 'string' })
  const [honest, attackers] = [meshes.slice(0, n - f), meshes.slice(n - f)]
  const end = new AbortController()
  let missed = 0
  const learn = async (mesh: Mesh, member: number) => {
    const { pacemaker: _, ...plain } = synchronousWait({ deadlineMs, missLimit: 2 }, { f, canAdapt: true })
    const wait = hasPacemaker ? synchronousWait({ deadlineMs, missLimit: 2 }, { f, canAdapt: true }) : plain
    const options = { codec: bytes, wait, quorum: n - f, maySkip: true, signal: end.signal }
    let exchanges = 0
    // Without the pacemaker, a member can be left behind for good.
    for (let step = 1; step <= steps && missed === 0; step++) {
      mesh.advance(step)
      await mesh.clock.sleep(computeMs)
      for (const tag of tagsOf(step)) {
        if (typeof attack !== 'string')
          for (const [i, attacker] of attackers.entries())
            clock.after(attack(i, member, exchanges), () =>
              attacker.publish(tag, Uint8Array.of(0), { to: [mesh.self] }),
            )
        exchanges += 1
        const { missing } = await exchange(mesh, tag, Uint8Array.of(1), options)
        if (member < n - f) missed += honest.filter(({ self }) => missing.includes(self)).length
        if (missed > 0) return end.abort()
      }
    }
  }
  if (typeof attack === 'string') {
    const context = {
      colluders: new Set(attackers.map(({ self }) => self)),
      rushMs: 0,
      aggregateOf: () => assert.fail(),
    }
    for (const mesh of attackers) learn(parseAttack(attack).wrapMesh(mesh, context), n).catch(() => {})
  }
  await clock.until(Promise.all(honest.map(learn))).catch((error) => missed > 0 || Promise.reject(error))
  end.abort()
  return { missed, ms: clock.now() }
}

async function assertPacemakerDefends(run: Run): Promise<void> {
  assert.equal((await play(run)).missed, 0)
  assert.ok((await play({ ...run, hasPacemaker: false })).missed > 0, 'the attack is harmless anyway')
}

test('attackers that take turns to withhold by gossip make nobody late', async () => {
  await assertPacemakerDefends({ attack: 'withhold-gossip' })
  await assertPacemakerDefends({ attack: 'withhold-gossip:victims=1' })
  await assertPacemakerDefends({ attack: 'withhold-gossip:victims=2', f: 3 })
})

test('attackers that take turns to keep one member waiting for their whole reserve make nobody late', () =>
  assertPacemakerDefends({
    attack: (attacker, member, k) => (member === 0 && k % 2 === attacker ? 9000 : 0),
  }))

test('attackers that take turns to use the allowance that the others have saved make nobody late', () =>
  assertPacemakerDefends({
    attack: (attacker, member, k) => (member === 0 && k % 3 === attacker ? 400 : 0),
    f: 3,
  }))

for (const [name, held] of [
  ['one member', 1],
  ['all members but one', 4],
] as const)
  test(`under a fixed deadline, attackers that keep ${name} waiting until the deadline make nobody late`, () =>
    assertPacemakerDefends({
      attack: (_, member, k) => (member < held && k % 10 === 0 ? never : 0),
      deadlineMs: 1000,
      f: 1 + Number(held > 1),
    }))

test('attackers make nobody late although sending takes twenty times as long as computing', async () => {
  const run = { attack: 'withhold-gossip:turn=1', latency: () => uniform(360, 440), steps: 150 }
  assert.equal((await play(run)).missed, 0)
})

test('a member that attackers hold up is not late for the next round, phase or step', async () => {
  const tagsOf = (step: number) => [tagOf(step), tagOf(step, 'gradient', 1), tagOf(step, 'model')]
  for (const attacked of [0, 1, 2])
    await assertPacemakerDefends({
      attack: (attacker, member, k) => (member === 0 && k % 3 === attacked && k % 2 === attacker ? 9000 : 0),
      tagsOf,
      steps: 10,
    })
})

test('no schedule of the attackers makes a member late, or costs more than their reserves and allowances', async () => {
  for (let seed = 1; seed <= 12; seed++) {
    const random = seededRandom(seed, 'lags')
    const f = 1 + (seed % 3)
    const deadlineMs = seed % 4 === 0 ? 400 : 'auto'
    const lags = [0, 0, 60, 130, 390, 2000, 9000, never]
    const plans = Array.from({ length: 10 }, () => ({
      held: 1 + random.below(2 * f + 1),
      shift: random.below(2 * f + 1),
      lagMs: lags[random.below(lags.length)] ?? 0,
    }))
    const attack: Lag = (attacker, member, k) => {
      const { held, shift, lagMs } = plans[Math.floor(k / 6)] ?? assert.fail()
      return k % f === attacker && (member + shift) % (2 * f + 1) < held ? lagMs : 0
    }
    const { missed, ms } = await play({ attack, f, deadlineMs, steps: 60 })
    assert.equal(missed, 0, `seed ${seed}`)
    // Each honest member has its own reserve for each attacker.
    assert.ok(ms < (2 * f + 1) * f * 10_000 + 60 * 500, `seed ${seed}: ${ms} ms`)
  }
})

test('an overtaken member still waits for an honest value that is 2 s late on one link', async () => {
  let packets = 0
  const slowOnce: Latency = () => (++packets === 5 ? 2000 : 5)
  const latency = (from: number, to: number) => (from === 1 && to === 0 ? slowOnce : constant(5))
  const { missed, ms } = await play({ attack: () => 0, latency, steps: 10 })
  assert.deepEqual({ missed, hasWaited: ms > 2000 }, { missed: 0, hasWaited: true })
})

test('a link that stays slow loses no value for which members without a pacemaker wait', async () => {
  for (const [deadlineMs, f, computeMs, slowMs] of [
    ['auto', 1, 200, 400],
    ['auto', 1, 5000, 10_000],
    ['auto', 2, 20, 140],
    [1000, 1, 20, 400],
  ] as const) {
    const latency = (from: number, to: number) => constant(from + to === 1 ? slowMs : 5)
    const run = { attack: () => 0, f, deadlineMs, computeMs, latency, steps: 200 }
    for (const hasPacemaker of [false, true])
      assert.equal((await play({ ...run, hasPacemaker })).missed, 0, `${slowMs} ms, ${hasPacemaker}`)
  }
})

test('a dead member costs as much as without the pacemaker', async () => {
  for (const deadlineMs of ['auto', 1000] as const) {
    const run = { attack: () => never, f: 1, deadlineMs, steps: 40 }
    const more = (await play(run)).ms - (await play({ ...run, hasPacemaker: false })).ms
    assert.ok(more <= 0, `${more} ms`)
  }
})
