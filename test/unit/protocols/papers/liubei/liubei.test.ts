/** LiuBei in the simulator: with as many attackers as its page allows, and with one more. */
import assert from 'node:assert/strict'
import type { LiubeiReport } from '../../../../../src/protocols/papers/liubei/liubei-worker.ts'
import { seeded, seedsUpTo } from '../../../lab/simulator/seeded.ts'
import { farthestFrom, type ProtocolRun, runProtocol, silent } from '../../../protocols/protocol-swarm.ts'
import {
  attackersFrom,
  far,
  kinds,
  notANumber,
  reversed,
  telling,
  workersModels,
} from '../byzsgd/attackers.ts'

/** Models start at 0, about 2.4 away from the honest optimum, which is near 1 in each of 6 coordinates. */
const harmless = 0.4
const harmful = 3

const liubei = { protocol: 'liubei', n: 7, f: 2, rule: 'trmean', steps: 25, apart: 0.1, noise: 0.1 }
const servers = 4

function awayOf(run: ProtocolRun): number {
  return farthestFrom(run.best, [...run.models.values(), ...workersModels(run)])
}

/** Reports of all steps in which a worker requested a model. */
function pullsOf({ reports }: ProtocolRun): LiubeiReport[] {
  const all = reports.slice(servers).flat() as LiubeiReport[]
  return all.filter(({ asked }) => asked > 0)
}

for (const protocol of ['liubei', 'liubei:gather=4', 'liubei:gather=1', 'liubei:contract=meamed'])
  seeded(
    `${protocol}: one Byzantine server and f Byzantine workers do no harm`,
    async ({ seed, watch }) => {
      for (const [kind, attacker] of Object.entries(kinds)) {
        const attackers = new Map([
          ...attackersFrom(seed % servers, 1, attacker),
          ...attackersFrom(servers + seed, 2, attacker),
        ])
        const run = await runProtocol({ ...liubei, protocol, seed, attackers })
        watch(run.world)
        assert.ok(awayOf(run) < harmless, `${kind}: ${awayOf(run)} away`)
        assert.deepEqual(
          run.reports.map(({ length }) => length),
          run.reports.map((_, i) => (attackers.has(i) ? 0 : liubei.steps)),
          kind,
        )
      }
    },
    { seeds: seedsUpTo(protocol === 'liubei' ? 2 : 1) },
  )

seeded(
  'a Byzantine server does harm without the filters, and f_s + 1 equal ones despite them',
  async ({ seed, watch }) => {
    for (const [protocol, attackers] of [
      // Without filters, workers that load the forged model count as Byzantine too. Together with two attackers
      // they exceed f.
      ['liubei:filters=none', [...attackersFrom(1, 1, far), ...attackersFrom(servers, 2, far)]],
      ['liubei', attackersFrom(1, 2, reversed)],
    ] as const) {
      const run = await runProtocol({ ...liubei, protocol, seed, attackers: new Map(attackers) })
      watch(run.world)
      assert.ok(awayOf(run) > harmful, `${protocol}: ${awayOf(run)} away`)
    }
  },
)

seeded(
  'a minority of Byzantine workers and a partly silent server do no harm',
  async ({ seed, watch }) => {
    for (const [server, first, rest] of [
      [silent, far, far],
      [silent, silent, silent],
      [silent, telling(1), far],
      [telling(1), far, reversed],
      [far, telling(2), far],
      [reversed, telling(3), reversed],
    ] as const) {
      const attackers = new Map([
        ...attackersFrom(2, 1, server),
        ...attackersFrom(servers, 1, first),
        ...attackersFrom(servers + 1, 1, rest),
      ])
      const run = await runProtocol({ ...liubei, n: 5, seed, attackers, steps: 32 })
      watch(run.world)
      assert.ok(awayOf(run) < harmless, `${awayOf(run)} away`)
    }
  },
  { seeds: seedsUpTo(2) },
)

seeded(
  'without an attack a worker asks 1.2 to 1.4 servers a step, and computes one gradient',
  async ({ seed, watch }) => {
    const run = await runProtocol({ ...liubei, seed, steps: 100 })
    watch(run.world)
    // The first 40 steps are left out: as the model converges, steps get shorter but the noise stays, so
    // coefficients grow.
    const pulls = pullsOf(run).filter(({ step }) => step > 40)
    const asked = pulls.reduce((sum, { asked }) => sum + asked, 0) / pulls.length
    assert.ok(asked > 1.2 && asked < 1.4, `${asked}`)
    // Honest servers have equal models if they received the same gradients. So the second server's answer confirms
    // a rejected model.
    assert.deepEqual([...new Set(pulls.map(({ gradients }) => gradients))], [1])
    assert.deepEqual(new Set(pulls.flatMap(({ rejections }) => rejections)), new Set(['too steep']))
  },
  { seeds: seedsUpTo(2) },
)

seeded('each worker rejects the models of a Byzantine server', async ({ seed, watch }) => {
  const attackers = new Map(attackersFrom(1, 1, reversed))
  const run = await runProtocol({ ...liubei, protocol: 'liubei:gather=1000', steps: 80, seed, attackers })
  watch(run.world)
  // After a few steps the filters know enough coefficients. A quarter of all first answers come from the attacker,
  // and almost none passes.
  const late = pullsOf(run).filter(({ step }) => step > 8)
  const rejected = late.filter(({ rejections }) => rejections.length > 0)
  assert.ok(rejected.length / late.length > 0.25, `${rejected.length} of ${late.length}`)
  assert.ok(awayOf(run) < harmless)
})

seeded('a silent server costs each worker two deadlines, and is then asked last', async ({ seed, watch }) => {
  const swarm = { ...liubei, seed, protocol: 'liubei:gather=1000', latency: () => 10, deadlineMs: 200 }
  const free = await runProtocol(swarm)
  const run = await runProtocol({ ...swarm, attackers: new Map(attackersFrom(2, 1, silent)) })
  watch(run.world)
  // In each step some worker asks the silent server first, for at most two turns of four steps. Servers also wait
  // for it at the end.
  const most = free.world.clock.now() + 8 * 200 + 2 * 200
  assert.ok(run.world.clock.now() <= most, `${run.world.clock.now()} ms of ${most}`)
  const late = pullsOf(run).filter(({ step }) => step > 8)
  assert.ok(late.every(({ times }) => times.exchangeMs < 200))
})

seeded('an invalid model is a fault of the server that offers it', async ({ seed, watch }) => {
  const attackers = new Map(attackersFrom(2, 1, notANumber))
  const { world } = await runProtocol({ ...liubei, protocol: 'liubei:gather=1000', seed, attackers })
  watch(world)
  const askers = new Set(world.blames.map(({ by, peer, kind }) => `${by} ${peer} ${kind}`))
  for (let worker = servers; worker < servers + liubei.n; worker++)
    assert.ok(askers.has(`p${String(worker).padStart(3, '0')} p002 CODEC_NOT_FINITE`), [...askers].join())
})

seeded(
  'after a warm start the Lipschitz filter rejects the first forged model, which a cold filter accepts',
  async ({ seed, watch }) => {
    const firstPulls = async (warm: number) => {
      const protocol = `liubei:filters=lipschitz,warm=${warm}`
      const attackers = new Map(attackersFrom(1, 1, reversed))
      const run = await runProtocol({ ...liubei, protocol, seed, attackers, steps: warm + 2 })
      watch(run.world)
      const pulls = pullsOf(run)
      assert.deepEqual(new Set(pulls.map(({ step }) => step)), new Set([warm + 1]))
      return pulls.flatMap(({ rejections }) => rejections)
    }
    assert.deepEqual(await firstPulls(0), [])
    assert.ok((await firstPulls(servers)).includes('too steep'))
  },
  { seeds: seedsUpTo(1) },
)
