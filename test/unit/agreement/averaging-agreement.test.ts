/**
 * Averaging agreement contracts each coordinate as proven in src/agreement/PROOFS.md 2, even if attackers see all honest
 * vectors and send each member another one.
 */
import assert from 'node:assert/strict'
import { averagingAgreement } from '../../../src/agreement/averaging-agreement.ts'
import { type FaultModel, provenContraction } from '../../../src/agreement/contraction.ts'
import { parseRule } from '../../../src/gar/pipeline.ts'
import { ranges } from '../../../src/gar/spread.ts'
import { uniform } from '../../../src/lab/simulator/links.ts'
import { simulate } from '../../../src/lab/simulator/world.ts'
import { f32 } from '../../../src/messaging/codec.ts'
import { Attendance } from '../../../src/messaging/deadlines/attendance.ts'
import type { Mesh, Tag } from '../../../src/messaging/mesh.ts'
import { type Random, seededRandom } from '../../../src/util/prng.ts'
import { seeded, seedsUpTo, unwatched } from '../lab/simulator/seeded.ts'

const d = 6
const trmean = parseRule('trmean')
const never = new AbortController().signal
const tag: Tag = { step: 1, phase: 'model', kind: 'value', round: 0 }

/** What an attacker sends to one member: values far outside the honest range or just inside it. */
type Lie = (receiver: number, honest: readonly Float32Array[], random: Random) => Float32Array

const corner = (honest: readonly Float32Array[], pick: (k: number) => 'low' | 'high') =>
  Float32Array.from({ length: d }, (_, k) => {
    const column = honest.map((vector) => vector[k] ?? 0)
    return pick(k) === 'low' ? Math.min(...column) : Math.max(...column)
  })

const lies: Readonly<Record<string, Lie>> = {
  'pulls half of them down to the honest corner and half up': (receiver, honest) =>
    corner(honest, () => (receiver % 2 === 0 ? 'low' : 'high')),
  'pulls each coordinate of each member another way': (_, honest, random) =>
    corner(honest, () => (random.uniform() < 0.5 ? 'low' : 'high')),
  'is far out': (receiver) => new Float32Array(d).fill(receiver % 2 === 0 ? 1e9 : -1e9),
  'is anything': (_, __, random) => Float32Array.from({ length: d }, () => 3 * random.normal()),
}

async function oneRound(setting: FaultModel, lie: Lie, seed: number, watch = unwatched) {
  const { n, f, policy } = setting
  const description = { maxBytes: 4 * d, codec: f32(d), audience: 'all' } as const
  const world = watch(simulate({ n, seed, describe: () => () => description, latency: uniform(1, 50) }))
  const { clock, meshes } = world
  const random = seededRandom(seed, 'inputs')
  const attackers = meshes.slice(0, f)
  const honest = meshes.slice(f)
  const clustered = random.uniform() < 0.5
  const before = honest.map(() =>
    Float32Array.from({ length: d }, () => (clustered ? Math.round(random.uniform()) : random.normal())),
  )
  for (const attacker of attackers)
    for (const [receiver, mesh] of honest.entries())
      await attacker.publish(tag, f32(d).encode(lie(receiver, before, random)), { to: [mesh.self] })
  const agreed = honest.map((mesh: Mesh, i) =>
    averagingAgreement(mesh, before[i] as Float32Array, {
      step: 1,
      phase: 'model',
      rounds: 1,
      rule: trmean,
      f,
      wait:
        policy !== 'synchronous' ? { policy } : { policy, deadlineMs: 1000, attendance: new Attendance(1) },
      signal: never,
    }),
  )
  const reports = await clock.until(Promise.all(agreed))
  return { before, after: reports.map(({ after }) => after), reports }
}

const settings: readonly FaultModel[] = [
  { n: 4, f: 1, late: 0, policy: 'synchronous' },
  { n: 7, f: 2, late: 0, policy: 'synchronous' },
  { n: 10, f: 3, late: 0, policy: 'synchronous' },
  { n: 6, f: 1, late: 1, policy: 'quorum' },
  { n: 11, f: 2, late: 2, policy: 'quorum' },
]

for (const setting of settings)
  for (const [name, lie] of Object.entries(lies))
    seeded(
      `trimmed mean contracts each coordinate by its factor: n = ${setting.n}, f = ${setting.f}, ${setting.policy}, the attacker ${name}`,
      async ({ seed, watch }) => {
        const factor = provenContraction(trmean, setting)?.factor ?? 1
        assert.ok(factor < 1)
        const { before, after } = await oneRound(setting, lie, seed, watch)
        const [wide, narrow] = [ranges(before), ranges(after)]
        for (let k = 0; k < d; k++) {
          const [was, is] = [wide[k] ?? 0, narrow[k] ?? 0]
          assert.ok(is <= factor * was + 1e-6, `coordinate ${k}: ${was} became ${is}, factor ${factor}`)
          const column = before.map((x) => x[k] ?? 0)
          const [low, high] = [Math.min(...column) - 1e-6, Math.max(...column) + 1e-6]
          for (const vector of after)
            assert.ok((vector[k] ?? 0) >= low && (vector[k] ?? 0) <= high, `coordinate ${k} left the range`)
        }
      },
      { seeds: seedsUpTo(25) },
    )

seeded(
  'below the bound the same attackers keep honest members apart, so the property can fail',
  async ({ seed }) => {
    const setting: FaultModel = { n: 3, f: 1, late: 0, policy: 'synchronous' }
    const lie = lies['pulls half of them down to the honest corner and half up'] as Lie
    let kept = 0
    for (let round = seed; round < seed + 25; round++) {
      const { before, after } = await oneRound(setting, lie, round)
      const [wide, narrow] = [ranges(before), ranges(after)]
      kept += [...wide.keys()].filter(
        (k) => (wide[k] ?? 0) > 0 && (narrow[k] ?? 0) > 0.99 * (wide[k] ?? 0),
      ).length
    }
    assert.ok(kept > 0)
  },
)

seeded(
  'an exchange that misses too many vectors counts as unproven and continues',
  async ({ seed, watch }) => {
    const description = { maxBytes: 4 * d, codec: f32(d), audience: 'all' } as const
    const { clock, meshes } = watch(simulate({ n: 4, seed, describe: () => () => description }))
    const [silent, ...speaking] = meshes
    const run = speaking.map((mesh) =>
      averagingAgreement(mesh, new Float32Array(d).fill(1), {
        step: 1,
        phase: 'model',
        rounds: 1,
        rule: trmean,
        f: 1,
        wait: { policy: 'synchronous', deadlineMs: 100, attendance: new Attendance(1) },
        signal: never,
      }),
    )
    for (const report of await clock.until(Promise.all(run))) {
      const { missing, unprovenRounds, fallbackRounds, exchanges, after } = report
      assert.deepEqual(missing, [silent?.self])
      // With n = 4 and f = 1, k(1) = (1 + 1) / (4 - 2 - 1) = 2, so nothing contracts.
      assert.deepEqual(exchanges, [{ late: 1, factor: 1 }])
      assert.deepEqual([unprovenRounds, fallbackRounds], [1, 0])
      assert.deepEqual(after, new Float32Array(d).fill(1))
    }
  },
)

seeded(
  'a member with an invalid vector counts as an attacker, so the exchange stays proven',
  async ({ seed, watch }) => {
    const description = { maxBytes: 4 * d, codec: f32(d), audience: 'all' } as const
    const { clock, meshes } = watch(simulate({ n: 4, seed, describe: () => () => description }))
    const [attacker, ...honest] = meshes
    await attacker?.publish(tag, f32(d).encode(new Float32Array(d).fill(Number.NaN)))
    const run = honest.map((mesh) =>
      averagingAgreement(mesh, new Float32Array(d).fill(1), {
        step: 1,
        phase: 'model',
        rounds: 1,
        rule: trmean,
        f: 1,
        wait: { policy: 'synchronous', deadlineMs: 1000, attendance: new Attendance(1) },
        signal: never,
      }),
    )
    for (const { missing, unprovenRounds, exchanges } of await clock.until(Promise.all(run))) {
      assert.deepEqual(missing, [attacker?.self])
      assert.equal(unprovenRounds, 0)
      assert.deepEqual(exchanges, [{ late: 0, factor: 1 / 2 }])
    }
  },
)

seeded('trimmed mean replaces a rule for which too few vectors arrived', async ({ seed, watch }) => {
  const description = { maxBytes: 4 * d, codec: f32(d), audience: 'all' } as const
  const { clock, meshes } = watch(simulate({ n: 7, seed, describe: () => () => description }))
  // Krum needs 2f + 3 = 7 vectors, but one member is silent.
  const run = meshes.slice(1).map((mesh, i) =>
    averagingAgreement(mesh, new Float32Array(d).fill(i), {
      step: 1,
      phase: 'gradient',
      rounds: 1,
      rule: parseRule('krum'),
      f: 2,
      wait: { policy: 'synchronous', deadlineMs: 100, attendance: new Attendance(1) },
      signal: never,
    }),
  )
  for (const { fallbackRounds, after } of await clock.until(Promise.all(run))) {
    assert.equal(fallbackRounds, 1)
    // The trimmed mean of 0, 1, 2, 3, 4, 5 with f = 2 is (2 + 3) / 2.
    assert.deepEqual(after, new Float32Array(d).fill(2.5))
  }
})

seeded('a vector that is not finite ends learning with AGREEMENT_DIVERGED', async ({ seed, watch }) => {
  const description = { maxBytes: 4 * d, codec: f32(d), audience: 'all' } as const
  const { clock, meshes } = watch(simulate({ n: 1, seed, describe: () => () => description }))
  const mine = new Float32Array(d).fill(Number.POSITIVE_INFINITY)
  const run = averagingAgreement(meshes[0] as Mesh, mine, {
    step: 3,
    phase: 'gradient',
    rounds: 1,
    rule: trmean,
    f: 0,
    wait: { policy: 'quorum' },
    signal: never,
  })
  await assert.rejects(clock.until(run), { code: 'AGREEMENT_DIVERGED' })
})

seeded(
  'each member draws its own random numbers from the seed after the vectors have arrived',
  async ({ seed, watch }) => {
    const groupings = async () => {
      const description = { maxBytes: 4 * d, codec: f32(d), audience: 'all' } as const
      const { clock, meshes } = watch(simulate({ n: 9, seed, describe: () => () => description }))
      const random = seededRandom(seed, 'inputs')
      const before = meshes.map(() => Float32Array.from({ length: d }, () => random.normal()))
      const agreeAt = (step: number) =>
        Promise.all(
          meshes.map((mesh: Mesh, i) =>
            averagingAgreement(mesh, before[i] as Float32Array, {
              step,
              phase: 'model',
              rounds: 1,
              rule: parseRule('bucketing:s=2>median'),
              f: 0,
              wait: { policy: 'synchronous', deadlineMs: 10_000, attendance: new Attendance(2) },
              signal: never,
            }),
          ),
        )
      const agreed = [...(await clock.until(agreeAt(1))), ...(await clock.until(agreeAt(2)))]
      return agreed.map(({ after }) => after)
    }
    const drawn = await groupings()
    // Nine members make two exchanges. Grouping nine vectors at random has thousands of outcomes.
    assert.equal(new Set(drawn.map((after) => after.join())).size, 18)
    assert.deepEqual(await groupings(), drawn)
  },
  { seeds: [3] },
)
