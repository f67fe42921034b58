/** How soon attackers with wrong gradients are banned, over many seeds, and how much they change the model before that. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { StepReport } from '../../../../../src/agreement/step-report.ts'
import { constant } from '../../../../../src/lab/simulator/links.ts'
import { runUnderSeed, seeded, seedsUpTo } from '../../../lab/simulator/seeded.ts'
import { type ProtocolSwarm, runProtocol } from '../../../protocols/protocol-swarm.ts'
import { shifted } from './attackers.ts'
import { asBtard, bansOf, findWrongSteps, reportsOf } from './replay.ts'

/** Number of steps in which the attacker p001 contributed a wrong gradient, up to and including its ban. */
async function countAttacksUntilBan(n: number, m: number, seed: number): Promise<number> {
  const reports = reportsOf(
    await runProtocol({
      protocol: `btard:validators=${m}`,
      n,
      f: 1,
      steps: 200,
      seed,
      attackers: new Map([[1, shifted(0.3)]]),
      latency: constant(10),
      isEnough: (report) => asBtard(report).bans.length > 0,
    }),
  )
  assert.deepEqual(
    reports.at(-1)?.bans.map(({ peer }) => peer),
    ['p001'],
  )
  return reports.filter(({ roles }) => roles.contributors.includes('p001')).length
}

for (const [n, m, runs] of [
  [5, 1, 30],
  [7, 2, 20],
] as const)
  test(`an attacker with wrong gradients is banned in each attack with probability m/c: n = ${n}, m = ${m}`, async () => {
    const p = m / (n - m)
    const counts: number[] = []
    for (let seed = 1; seed <= runs; seed++)
      await runUnderSeed(seed, async () => void counts.push(await countAttacksUntilBan(n, m, seed)))
    const mean = counts.reduce((sum, count) => sum + count, 0) / runs
    // Geometric distribution: mean 1/p, variance (1-p)/p^2. Tolerance: three standard deviations of the mean.
    const tolerance = (3 * Math.sqrt(1 - p)) / p / Math.sqrt(runs)
    assert.ok(Math.abs(mean - 1 / p) <= tolerance, `${mean} attacks, expected ${1 / p} +- ${tolerance}`)
    assert.ok(Math.max(...counts) > 1 / p && Math.min(...counts) === 1, counts.join())
  })

seeded(
  'all attackers with wrong gradients are eventually banned, and the next step is correct',
  async ({ seed }) => {
    const attackers = new Map([2, 7].map((i) => [i, shifted(i - 4.5)] as const))
    const isEnough = (report: StepReport) => asBtard(report).roles.members.length === 7
    const common = { protocol: 'btard:validators=2', n: 9, f: 2, latency: constant(10) } as const
    const swarm: ProtocolSwarm = { ...common, noise: 0.1, steps: 200, seed, attackers, isEnough }
    const run = await runProtocol(swarm)
    const reports = reportsOf(run)
    assert.deepEqual(
      bansOf(reports)
        .map((ban) => ban.replace(/^\d+ /, ''))
        .sort(),
      ['p002 gradient', 'p007 gradient'],
    )
    const last = reports.at(-1)
    assert.deepEqual(last?.bans, [])
    assert.ok(!(await findWrongSteps(run, swarm)).includes(last?.step ?? 0))
  },
  { seeds: seedsUpTo(4) },
)

test('b attackers shift each column by at most b tau/(c-b) per step before they are banned', async () => {
  const [n, f, tau] = [9, 2, 0.5]
  let attacks = 0
  for (let seed = 1; seed <= 4; seed++)
    await runUnderSeed(seed, async () => {
      const attackers = new Map([
        [0, shifted(1000)],
        [1, shifted(1000)],
      ])
      const common = { protocol: `btard:tau=${tau}`, n, f, steps: 12, latency: constant(10) } as const
      const swarm: ProtocolSwarm = { ...common, seed, attackers }
      const run = await runProtocol(swarm)
      const wrong = await findWrongSteps(run, swarm, tau)
      // All honest gradients are equal here, so the whole error of a column comes from the attackers.
      let theta: Float32Array = new Float32Array(6)
      for (const { step, gradient, roles } of reportsOf(run)) {
        if (gradient === undefined) continue
        const correct = theta.map((x, k) => x - (run.best[k] ?? 0))
        const b = roles.contributors.filter((peer) => peer === 'p000' || peer === 'p001').length
        const bound = (b * tau) / (roles.contributors.length - b)
        for (const [k, x] of gradient.after.entries())
          assert.ok(
            Math.abs(x - (correct[k] ?? 0)) <= bound + 1e-5,
            `step ${step}: ${x}, correct is ${correct[k]}`,
          )
        if (wrong.includes(step)) attacks += 1
        theta = theta.map((x, k) => x - 0.2 * (gradient.after[k] ?? 0))
      }
    })
  assert.ok(attacks > 5, `only ${attacks} attacks took place`)
})
