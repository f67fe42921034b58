/** Commit, then reveal, against attackers that commit late, twice or only to some, or never reveal. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import fc from 'fast-check'
import { uniform } from '../../../../../src/lab/simulator/links.ts'
import { memberName } from '../../../../../src/lab/simulator/world.ts'
import type { PeerId } from '../../../../../src/messaging/mesh.ts'
import { wrapMesh } from '../../../../../src/messaging/wrap-mesh.ts'
import { commitmentTo } from '../../../../../src/protocols/local-steps/commitments/commitment-messages.ts'
import { fromHex, sha256, toHex } from '../../../../../src/util/digest.ts'
import { type Attacker, planOf, trafficIn } from '../../protocol-swarm.ts'
import {
  attacker,
  committing,
  firstFrom,
  type Round,
  roundsOf,
  runCommitted,
  sendClosing,
} from './committed-swarm.ts'

const four = { n: 4, f: 1, steps: 5 }
const last = memberName(3, 4)
const alone = (one: Attacker) => new Map([[3, one]])
const commitmentFor = ({ mesh, step }: Round, update: Uint8Array) =>
  commitmentTo(toHex(sha256(update)), mesh.self, step)

/** Returns the update with another claimed size, which is as valid as the original. */
function resized(update: Uint8Array, size: number): Uint8Array {
  const copy = update.slice()
  new DataView(copy.buffer).setUint32(copy.length - 4, size, true)
  return copy
}

test('without attackers, commitments change no bit of the model, and cost what the protocol says', async () => {
  for (const dimension of [6, 12_000]) {
    const [plain, committed] = await Promise.all(
      [false, true].map((commits) => runCommitted({ ...four, dimension }, 'auto', commits)),
    )
    assert.deepEqual(committed?.models, plain?.models)
    const plan = { ...planOf({ ...four, protocol: '', rule: 'lenient>clamp', dimension }), ...committing }
    assert.deepEqual(trafficIn(committed?.trace ?? [], 2), committed?.protocol.cost(plan, 2))
    assert.equal(committed?.protocol.cost(plan, 2).messages, 3 * 12)
  }
})

test('with f = 0, members send no commitments', async () => {
  const { trace } = await runCommitted({ ...four, f: 0 })
  assert.ok(trace.some((line) => line.includes('/update/')))
  assert.ok(!trace.some((line) => /\/(commit|close)\//.test(line)))
})

test('an update that was fixed after an honest one was revealed enters no round, whatever the timing', async () => {
  let tried = 0
  const schedules = fc.record({
    f: fc.integer({ min: 1, max: 2 }),
    spare: fc.integer({ min: 0, max: 2 }),
    seed: fc.nat(),
    // Members on slow lines are still open when the first update is revealed.
    slowMs: fc.integer({ min: 0, max: 900 }),
    commitsEarlyTo: fc.nat(8),
  })
  const holds = async ({ f, spare, seed, slowMs, commitsEarlyTo }: Record<string, number>) => {
    const [faulty, n] = [Number(f), 3 * Number(f) + 1 + Number(spare)]
    const peers = Array.from({ length: n }, (_, i) => memberName(i, n))
    const honest = peers.slice(0, n - faulty)
    const lateSize = 777
    const lateCommitments = new Map<number, Map<PeerId, Uint8Array>>()
    // It commits to some members, so that they close, reads an update, and then commits to the others.
    const sly = attacker(
      async (round) => {
        const { mesh, step, update, commitment, others, send } = round
        const early = others.slice(0, commitsEarlyTo)
        if (early.length > 0) await send('commit', commitment, early)
        const late = resized(update, lateSize)
        const known = lateCommitments.get(step) ?? new Map<PeerId, Uint8Array>()
        lateCommitments.set(step, known.set(mesh.self, commitmentFor(round, late)))
        const listed = new Map<PeerId, Uint8Array>()
        for (const peer of honest) listed.set(peer, (await firstFrom(mesh, [peer], 'commit', step)).payload)
        await sendClosing(round, new Map([...listed, ...known]))
        await firstFrom(mesh, honest, 'update', step)
        tried += 1
        const rest = others.filter((peer) => !early.includes(peer))
        if (rest.length > 0) await send('commit', commitmentFor(round, late), rest)
        await send('update', late)
      },
      { closes: true },
    )
    const { reports } = await runCommitted({
      ...{ n, f: faulty, steps: 3, seed: Number(seed), latency: uniform(1, 30) },
      link: (from, to) =>
        from < honest.length && to < honest.length && to >= honest.length - faulty
          ? { latency: uniform(Number(slowMs), Number(slowMs) + 1) }
          : {},
      attackers: new Map(peers.slice(n - faulty).map((_, i) => [n - faulty + i, sly])),
    })
    for (const { round } of roundsOf(reports)) {
      const sizes = round.sizes?.filter((_, j) => !round.uncommitted?.includes(round.received[j] ?? ''))
      assert.ok(sizes !== undefined && !sizes.includes(lateSize))
    }
  }
  await fc.assert(fc.asyncProperty(schedules, holds), { numRuns: 25 })
  assert.ok(tried > 50)
})

test('the same attacker gets its late update into every round of a swarm without commitments', async () => {
  const rushing: Attacker = {
    mesh: (mesh) =>
      wrapMesh(mesh, {
        async publish(tag, payload, options) {
          if (tag.kind !== 'update') return mesh.publish(tag, payload, options)
          await firstFrom(mesh, [memberName(0, 4)], 'update', tag.step)
          await mesh.publish(tag, resized(payload, 777))
        },
      }),
  }
  const { reports } = await runCommitted({ ...four, attackers: alone(rushing) }, 1000, false)
  assert.ok(roundsOf(reports).every(({ round }) => round.sizes?.includes(777)))
})

test('of two commitments, all honest members use the same one or none', async () => {
  for (const count of [1, 2]) {
    const twice = attacker(async (round) => {
      const groups = [round.others.slice(0, count), round.others.slice(count)]
      for (const [i, to] of groups.entries()) {
        const update = resized(round.update, 100 + i)
        await round.send('commit', commitmentFor(round, update), to)
        await round.send('update', update, to)
      }
    })
    const { reports, world } = await runCommitted({ ...four, attackers: alone(twice) })
    const used = roundsOf(reports).flatMap(({ step, round }) =>
      round.received.includes(last) ? { step, size: round.sizes?.at(-1) } : [],
    )
    for (const one of used) assert.ok(used.every(({ step, size }) => step !== one.step || size === one.size))
    assert.ok(world.blames.some(({ peer, kind }) => peer === last && kind === 'MESH_EQUIVOCATION'))
    assert.ok(world.blames.every(({ peer }) => peer === last))
  }
})

test('an update that breaks its commitment is left out at once, and its sender is blamed', async () => {
  const breaking = attacker(async ({ commitment, update, send }) => {
    await send('commit', commitment)
    await send('update', resized(update, 777))
  })
  const { reports, world } = await runCommitted({ ...four, attackers: alone(breaking) }, 60_000)
  assert.ok(roundsOf(reports).every(({ round }) => round.missing.includes(last)))
  assert.deepEqual(
    new Set(world.blames.map(({ peer, kind }) => `${peer} ${kind}`)),
    new Set([`${last} AGREEMENT_BROKEN_COMMITMENT`]),
  )
  assert.ok(world.clock.now() < 60_000)
})

test("nobody can copy another member's commitment, and then its update", async () => {
  const copying = attacker(async ({ mesh, step, send }) => {
    for (const kind of ['commit', 'update'] as const)
      await send(kind, (await firstFrom(mesh, [memberName(0, 4)], kind, step)).payload)
  })
  const { reports } = await runCommitted({ ...four, steps: 1, attackers: alone(copying) })
  assert.ok(roundsOf(reports).every(({ round }) => round.missing.includes(last)))
})

test('a member that commits at the last moment and never reveals costs the time and the model of a silent one', async () => {
  for (const deadlineMs of [4000, 'auto'] as const) {
    const swarm = { ...four, steps: 12, workMs: () => uniform(1000, 1001) }
    const withholding = (afterMs: number) =>
      attacker(async ({ mesh, commitment, send }) => {
        await mesh.clock.sleep(afterMs)
        await send('commit', commitment)
      })
    const silent = await runCommitted({ ...swarm, attackers: alone(attacker(async () => {})) }, deadlineMs)
    for (const afterMs of [0, 1500, 3500]) {
      const run = await runCommitted({ ...swarm, attackers: alone(withholding(afterMs)) }, deadlineMs)
      assert.deepEqual(run.models, silent.models)
      const ratio = run.world.clock.now() / silent.world.clock.now()
      assert.ok(ratio < 1.1, `${deadlineMs}, after ${afterMs} ms: ${ratio} times as long`)
    }
  }
})

test('a round that would stall takes the update of a slow honest member, and says so', async () => {
  const slow = memberName(2, 4)
  const withholding = attacker(({ commitment, send }) => send('commit', commitment))
  const { reports, models } = await runCommitted({
    ...{ ...four, steps: 1, attackers: alone(withholding) },
    workMs: (member) => (member === 2 ? uniform(5000, 5001) : uniform(1, 2)),
  })
  assert.equal(models.size, 3)
  for (const { round } of roundsOf(reports)) assert.deepEqual(round.uncommitted, [slow])
})

test('a committed update that cannot be applied does not stall a round that has a late one', async () => {
  const unusable = attacker(async (round) => {
    const update = round.update.slice().fill(7, 0, 64)
    await round.send('commit', commitmentFor(round, update))
    await round.send('update', update)
  })
  const { reports } = await runCommitted({
    ...{ ...four, steps: 1, attackers: alone(unusable) },
    workMs: (member) => (member === 2 ? uniform(5000, 5001) : uniform(1, 2)),
  })
  assert.deepEqual(reports[0]?.[0]?.gradient?.uncommitted, [memberName(2, 4)])
})

test('an attacker cannot choose its position by sending the previous update late, with a false digest', async () => {
  // This model's digests are checked in every third round. The attacker's turns are the rounds 3 and 6.
  const dimension = 2 ** 18 + 1
  let withheld: Uint8Array | undefined
  const falseDigest = fromHex('ab'.repeat(32))
  const lateBase = attacker(async (round) => {
    const { mesh, step, update, others, send } = round
    if (step === 1) {
      withheld = update
      update.set(falseDigest, 32)
      return
    }
    update.set(falseDigest, 0)
    await send('commit', commitmentFor(round, update))
    await firstFrom(mesh, others, 'update', step)
    // Now it knows an honest update, and changes a scale of its previous one.
    new DataView((withheld as Uint8Array).buffer).setFloat32(64, 0.5, true)
    await mesh.publish({ step: 1, phase: 'gradient', kind: 'update', round: 0 }, withheld as Uint8Array, {
      to: others,
    })
    await mesh.clock.sleep(50)
    await send('update', update)
  })
  const { reports, world } = await runCommitted({ ...four, steps: 2, dimension, attackers: alone(lateBase) })
  assert.ok(roundsOf(reports).every(({ round }) => round.missing.includes(last)))
  assert.ok(world.blames.some(({ peer, kind }) => peer === last && kind === 'AGREEMENT_WRONG_PAYLOAD'))
})

test('evaluators follow the rounds, and their closings do not count', async () => {
  const evaluators = new Set([memberName(4, 5)])
  const [plain, committed] = await Promise.all(
    [false, true].map((commits) => runCommitted({ ...four, n: 5, options: { evaluators } }, 60_000, commits)),
  )
  assert.deepEqual(committed?.models, plain?.models)
  assert.equal(committed?.models.size, 5)
  assert.ok((committed?.world.clock.now() ?? 0) < 60_000)
})
