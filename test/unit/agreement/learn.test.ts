/** The variants of LEARN: their exchanges at each step, and their results under attack. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { boxDiagonal, diameter } from '../../../src/gar/spread.ts'
import { f32 } from '../../../src/messaging/codec.ts'
import type { Mesh } from '../../../src/messaging/mesh.ts'
import { seeded, seedsUpTo } from '../lab/simulator/seeded.ts'
import { dimension, type Learned, learnTogether, type SwarmOptions } from './learn-swarm.ts'

const base: SwarmOptions = { n: 4, f: 1, seed: 7, steps: 9 }

/** Number of exchanges of gradients at each step, and of models at the last. */
function exchangesOf({ reports: [one = []] }: Learned): [gradient: number[], model: number] {
  return [one.map(({ gradient }) => gradient?.rounds ?? 0), one.at(-1)?.model?.rounds ?? 0]
}

const forms: readonly [string, Partial<SwarmOptions>, gradient: number[], model: number][] = [
  // rho = 1/2, h = 3: ceil((N ln 2 + 0.5 ln 2) / ln 2) = N + 1 for N = ceil(log2 t) > 0.
  ['heterogeneous, N(t) = ceil(log2 t)', {}, [0, 2, 3, 3, 4, 4, 4, 4, 5], 2],
  ['homogeneous, N(t) = 0', { halvings: 0 }, [0, 0, 0, 0, 0, 0, 0, 0, 0], 2],
  ['N(t) = 2 at every step', { halvings: 2 }, [3, 3, 3, 3, 3, 3, 3, 3, 3], 2],
  ['midpoint, whose factor is 1/2 too', { rule: 'midpoint' }, [0, 2, 3, 3, 4, 4, 4, 4, 5], 2],
  ['practical', { profile: 'practical' }, [1, 1, 1, 1, 1, 1, 1, 1, 1], 1],
  ["Garfield's loop: 1 + ceil(log2 t)", { profile: 'garfield' }, [1, 2, 3, 3, 4, 4, 4, 4, 5], 1],
  ['one exchange a step', { profile: 'single' }, [1, 1, 1, 1, 1, 1, 1, 1, 1], 0],
  ['by hand', { rounds: 3, modelRounds: 1 }, [3, 3, 3, 3, 3, 3, 3, 3, 3], 1],
]

for (const [name, form, gradient, model] of forms)
  test(`the number of exchanges in each step matches the variant: ${name}`, async () => {
    const learned = await learnTogether({ ...base, ...form })
    assert.deepEqual(exchangesOf(learned), [gradient, model])
    for (const reports of learned.reports) assert.equal(reports.length, base.steps)
  })

test("a growing batch has as many samples as the number of the step; a constant one has the learner's batch size", async () => {
  const batches: (number | undefined)[] = []
  const watched: SwarmOptions = {
    ...base,
    n: 1,
    f: 0,
    learner: (learner) => ({
      ...learner,
      gradient(options) {
        batches.push(options.batch)
        return learner.gradient(options)
      },
    }),
  }
  await learnTogether({ ...watched, steps: 4, batch: (step) => step })
  await learnTogether({ ...watched, steps: 2 })
  assert.deepEqual(batches, [1, 2, 3, 4, undefined, undefined])
})

test('models drift apart without an exchange, and stay close with one', async () => {
  const apart = await learnTogether({ ...base, profile: 'single', attackers: [equivocating] })
  const together = await learnTogether({ ...base, profile: 'practical', attackers: [equivocating] })
  assert.ok(diameter(apart.models) > 2 * diameter(together.models))
})

/** Sends the first half of the other members a vector and the second half its opposite, in every exchange. */
function equivocating(mesh: Mesh): void {
  lie(mesh, (receiver, value) => (receiver % 2 === 0 ? value : -value))
}

/** Sends nothing. */
function silent(): void {}

/** Sends a NaN, an infinity or too few bytes. */
function rubbish(mesh: Mesh): void {
  lie(mesh, (receiver) => (receiver % 2 === 0 ? Number.NaN : Number.POSITIVE_INFINITY))
}

function lie(mesh: Mesh, value: (receiver: number, value: number) => number): void {
  const run = async () => {
    for (let step = 1; step <= base.steps; step++) {
      mesh.advance(step)
      for (const phase of ['gradient', 'model'])
        for (let round = 0; round < 6; round++)
          for (const [receiver, { peer }] of mesh.members.entries()) {
            const vector = new Float32Array(dimension).fill(value(receiver, 3))
            const tag = { step, phase, kind: 'value', round }
            await mesh.publish(tag, f32(dimension).encode(vector), { to: [peer] })
          }
      // Continues as soon as an honest member does.
      const next = { step: step + 1, phase: 'gradient', kind: 'value', round: 0 }
      const received = new AbortController()
      for await (const { from } of mesh.listen(next, { signal: received.signal }))
        if (from !== mesh.self) break
    }
  }
  void run()
}

const attackers = { equivocating, silent, rubbish }

for (const policy of ['synchronous', 'quorum', 'reliable'] as const)
  for (const [name, attacker] of Object.entries(attackers))
    seeded(
      `agreement, validity and termination: ${policy}, an attacker is ${name}`,
      async ({ seed, watch }) => {
        // Under a quorum any member may be late, so n must be at least 5f+1.
        const [n, late] = policy === 'quorum' ? [6, 1] : [4, 0]
        const { reports } = await learnTogether(
          { ...base, n, late, seed, policy, attackers: [attacker] },
          watch,
        )
        for (let step = 0; step < base.steps; step++)
          for (const phase of ['gradient', 'model'] as const) check(reports, step, phase)
      },
      { seeds: seedsUpTo(5) },
    )

function check(reports: Learned['reports'], step: number, phase: 'gradient' | 'model'): void {
  const agreements = reports.map((ofMember) => ofMember[step]?.[phase])
  const before = agreements.map((agreement) => agreement?.before ?? new Float32Array())
  const after = agreements.map((agreement) => agreement?.after ?? new Float32Array())
  const where = `step ${step + 1}, ${phase}`
  // The factor of several exchanges is the product of each one's worst case.
  const factors = agreements.map((one) => (one?.exchanges ?? []).map(({ factor }) => factor))
  const rounds = Array.from({ length: agreements[0]?.rounds ?? 0 }, (_, round) => round)
  const proven = rounds.reduce(
    (product, round) => product * Math.max(...factors.map((one) => one[round] ?? 1)),
    1,
  )
  const [was, is] = [boxDiagonal(before), boxDiagonal(after)]
  assert.ok(is <= proven * was + 1e-5, `${where}: ${was} became ${is}, ${proven} is proven`)
  for (let k = 0; k < dimension; k++) {
    const column = before.map((vector) => vector[k] ?? Number.NaN)
    const [low, high] = [Math.min(...column) - 1e-5, Math.max(...column) + 1e-5]
    for (const vector of after)
      assert.ok(
        (vector[k] ?? Number.NaN) >= low && (vector[k] ?? Number.NaN) <= high,
        `${where}: left the range`,
      )
  }
}

test('over reliable broadcast every exchange has the proven factor of u = 0, whichever members are missing', async () => {
  const { reports } = await learnTogether({ ...base, policy: 'reliable', attackers: [silent] })
  for (const { gradient, model } of reports.flat())
    for (const agreement of [gradient, model]) {
      assert.equal(agreement?.unprovenRounds, 0)
      assert.ok(agreement?.exchanges.every(({ late, factor }) => late === 0 && factor === 1 / 2))
    }
})

test('the reported spread shrinks over several exchanges, and is undefined after a single one', async () => {
  const { reports } = await learnTogether({ ...base, steps: 6 })
  for (const { gradient, model } of reports.flat()) {
    assert.equal(model?.hasShrunk, true)
    assert.equal(gradient?.hasShrunk, (gradient?.rounds ?? 0) < 2 ? undefined : true)
  }
  const practical = await learnTogether({ ...base, profile: 'practical' })
  for (const { model } of practical.reports.flat()) assert.equal(model?.hasShrunk, undefined)
})
