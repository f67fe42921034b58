/**
 * Kardam without deadlines: it tolerates silent workers and large forged gradients, but not reversed gradients that
 * grow slowly.
 */

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { constant, exponential, uniform } from '../../../../../src/lab/simulator/links.ts'
import { f32 } from '../../../../../src/messaging/codec.ts'
import type { Mesh } from '../../../../../src/messaging/mesh.ts'
import { wrapMesh } from '../../../../../src/messaging/wrap-mesh.ts'
import {
  dampeningFactor,
  dampenings,
  type KardamReport,
} from '../../../../../src/protocols/papers/kardam/kardam-server.ts'
import { parseProtocol } from '../../../../../src/protocols/protocol-table.ts'
import { gradientTag, modelTag } from '../../../../../src/protocols/tags.ts'
import { seeded, seedsUpTo } from '../../../lab/simulator/seeded.ts'
import {
  type Attacker,
  dimension,
  farthestFrom,
  type ProtocolRun,
  type ProtocolSwarm,
  planOf,
  runProtocol,
  silent,
} from '../../../protocols/protocol-swarm.ts'

const [n, f] = [7, 2]
/** A worker takes 10 ms for a gradient, plus an exponential time with mean 30 ms. The server takes none. */
const base = {
  protocol: 'kardam',
  n,
  f,
  steps: 120,
  noise: 0.3,
  rate: 0.1,
  workMs: (member: number) => (member === 0 ? constant(0) : exponential(30, 10)),
} satisfies ProtocolSwarm

const reportsOf = ({ reports }: ProtocolRun) => (reports[0] ?? []) as readonly KardamReport[]
const workersOf = (run: ProtocolRun) =>
  reportsOf(run).flatMap(({ accepted }) => accepted.map(({ worker }) => worker))

/** Two attackers, as many as declared. */
const lying = (attacker: Attacker): ReadonlyMap<number, Attacker> =>
  new Map([
    [2, attacker],
    [5, attacker],
  ])

/** An attacker that changes each coordinate of its gradient with `forge`. */
function forging(forge: (x: number, step: number) => number): Attacker {
  return {
    learner: (honest) => ({
      ...honest,
      gradient: async (options) => (await honest.gradient(options)).map((x) => forge(x, options.step)),
    }),
  }
}

/** An attacker that sends gradients for every step, including skipped ones and some whose model does not exist yet. */
const flooding: Attacker = {
  mesh: (mesh: Mesh) => {
    let next = 1
    return wrapMesh(mesh, {
      async publish(tag, payload, options) {
        if (tag.phase !== 'gradient') return mesh.publish(tag, payload, options)
        const lie = f32(dimension).encode(new Float32Array(dimension).fill(-50))
        for (; next <= tag.step + 2; next++) await mesh.publish({ ...tag, step: next }, lie, options)
      },
    })
  },
}

seeded(
  'it takes all steps despite f silent workers, and workers end with the trained model',
  async ({ seed, onTrace }) => {
    for (const attackers of [new Map<number, Attacker>(), lying(silent)]) {
      const run = await runProtocol({ ...base, seed, onTrace, attackers })
      assert.equal(reportsOf(run).length, base.steps)
      assert.ok(farthestFrom(run.best, run.models.values()) < 0.6, `${attackers.size} silent`)
      assert.deepEqual(run.world.blames, [])
    }
  },
  { seeds: seedsUpTo(3) },
)

seeded(
  'flooding attackers get at most their share of the accepted gradients',
  async ({ seed, onTrace }) => {
    const run = await runProtocol({ ...base, seed, onTrace, attackers: lying(flooding) })
    const workers = workersOf(run)
    const row = 2 * f + 1
    for (let i = 0; i + row <= workers.length; i++)
      assert.equal(new Set(workers.slice(i, i + row)).size, row, `from ${i}`)
    for (const attacker of ['p002', 'p005'])
      assert.ok(workers.filter((worker) => worker === attacker).length <= Math.ceil(workers.length / row))
    assert.deepEqual(
      new Set(run.world.blames.map(({ peer, kind }) => `${peer} ${kind}`)),
      new Set(['p002 AGREEMENT_UNSAID_MODEL', 'p005 AGREEMENT_UNSAID_MODEL']),
    )
  },
  { seeds: seedsUpTo(3) },
)

seeded(
  'attackers with huge or constant gradients do not move the model far',
  async ({ seed, onTrace }) => {
    for (const attacker of [forging((x) => -1e6 * x), forging(() => 100), forging(() => 1e30)]) {
      const run = await runProtocol({ ...base, seed, onTrace, attackers: lying(attacker) })
      assert.ok(farthestFrom(run.best, run.models.values()) < 1.2)
    }
  },
  { seeds: seedsUpTo(3) },
)

seeded(
  'one attacker more than declared moves the model far',
  async ({ seed, onTrace }) => {
    const run = await runProtocol({
      ...base,
      seed,
      onTrace,
      f: 1,
      attackers: lying(forging((x) => -1000 * x)),
    })
    assert.ok(farthestFrom(run.best, run.models.values()) > 100)
  },
  { seeds: seedsUpTo(3) },
)

seeded(
  'reversed gradients that grow slowly pass both filters and move the model away',
  async ({ seed, onTrace }) => {
    const growing = forging((x, step) => -Math.min(4, 0.02 * step) * x)
    const slow = { ...base, seed, onTrace, steps: 300, noise: 1, rate: 0.02, apart: 0 }
    const honest = await runProtocol(slow)
    const run = await runProtocol({ ...slow, attackers: lying(growing) })
    const away = farthestFrom(run.best, run.models.values())
    assert.ok(away > 1 && away > 2 * farthestFrom(honest.best, honest.models.values()), `${away}`)
  },
  { seeds: seedsUpTo(2) },
)

seeded(
  'dampening prevents divergence with slow workers',
  async ({ seed, onTrace }) => {
    const workMs = (member: number) =>
      member === 0 ? constant(0) : member % 2 === 1 ? uniform(20, 40) : uniform(100, 200)
    const stale = { ...base, n: 10, f: 3, seed, onTrace, workMs, rate: 0.5, apart: 0, steps: 200 }
    for (const dampening of ['exponential', 'inverse']) {
      const run = await runProtocol({ ...stale, protocol: `kardam:dampening=${dampening}` })
      assert.ok(farthestFrom(run.best, run.models.values()) < 1.5, dampening)
    }
    const run = await runProtocol({ ...stale, protocol: 'kardam:dampening=none' })
    assert.ok(farthestFrom(run.best, run.models.values()) > 100)
  },
  { seeds: seedsUpTo(2) },
)

test('reports contain staleness and weight of each gradient', async () => {
  const run = await runProtocol({ ...base, protocol: 'kardam:alpha=0.3' })
  const stalenesses = reportsOf(run).flatMap(({ step, accepted }) =>
    accepted.map((one) => {
      assert.ok(Math.abs(one.weight - Math.exp(-0.3 * (step - one.step))) < 1e-12)
      return step - one.step
    }),
  )
  assert.ok(Math.max(...stalenesses) > 4)
})

test('an update of M gradients has M different workers', async () => {
  const run = await runProtocol({ ...base, n: 9, protocol: 'kardam:batch=3', rate: 0.03, steps: 40 })
  assert.ok(reportsOf(run).every(({ accepted }) => new Set(accepted.map(({ worker }) => worker)).size === 3))
  assert.ok(farthestFrom(run.best, run.models.values()) < 0.6)
})

seeded(
  'a worker slower than the window is ignored without a fault',
  async ({ seed, onTrace }) => {
    const workMs = (member: number) => constant(member === 0 ? 0 : member === 3 ? 5000 : 10)
    const run = await runProtocol({ ...base, seed, onTrace, workMs })
    assert.equal(reportsOf(run).length, base.steps)
    assert.deepEqual(run.world.blames, [])
    assert.ok((run.reports[3]?.length ?? 0) < 5)
  },
  { seeds: seedsUpTo(3) },
)

test('models from workers and invalid gradients are faults without effect', async () => {
  const { step, ...any } = modelTag(1)
  const impostor: Attacker = {
    mesh: (mesh) => {
      const forged = f32(dimension).encode(new Float32Array(dimension).fill(9))
      void mesh.publish({ ...any, step: step + 1 }, forged)
      void mesh.publish(gradientTag(1), new Uint8Array(4 * dimension).fill(0xff), { to: ['p000'] })
      return mesh
    },
  }
  const run = await runProtocol({
    ...base,
    attackers: new Map([[2, { ...impostor, learner: silentLearner }]]),
  })
  const blames = new Set(run.world.blames.map(({ peer, kind }) => `${peer} ${kind}`))
  assert.ok(blames.has('p002 AGREEMENT_WRONG_ROLE'))
  assert.ok(blames.has('p002 CODEC_NOT_FINITE'))
  assert.ok(farthestFrom(run.best, run.models.values()) < 0.6)
})

const silentLearner: NonNullable<Attacker['learner']> = (honest) => ({
  ...honest,
  gradient: () => Promise.reject(new Error('it does not compute')),
})

test('f costs about a share f/n of the updates, and more of the gradients', async () => {
  const alike = { ...base, noise: 1, rate: 0.02, apart: 0 }
  const cost = { ms: 0, msWithout: 0, judged: 0 }
  const seeds = seedsUpTo(3)
  for (const seed of seeds) {
    const run = await runProtocol({ ...alike, seed })
    cost.ms += run.world.clock.now()
    cost.judged += reportsOf(run).flatMap(({ judged }) => judged).length
    cost.msWithout += (await runProtocol({ ...alike, seed, f: 0 })).world.clock.now()
  }
  const lost = 1 - cost.msWithout / cost.ms
  const dropped = 1 - (seeds.length * base.steps) / cost.judged
  assert.ok(Math.abs(lost - f / n) < 0.1, `${lost} of updates are lost`)
  assert.ok(dropped > f / n && dropped < 0.6, `${dropped} of gradients are dropped`)
})

test('n < 3f + M is refused, and f > 0 is outside the proof', () => {
  const assess = (text: string, n: number, f: number) =>
    parseProtocol(text).assess(planOf({ ...base, protocol: text, n, f }))
  assert.equal(assess('kardam', 3, 1).standing, 'impossible')
  assert.equal(assess('kardam:batch=2', 4, 1).standing, 'impossible')
  assert.match(assess('kardam:batch=2', 4, 1).sentence, /n >= 3f\+2 = 5/)
  const { standing, sentence } = assess('kardam', 4, 1)
  assert.equal(standing, 'outside-proof')
  assert.match(sentence, /2 of any 3 consecutive gradients are from honest workers/)
  assert.equal(assess('kardam', 4, 0).standing, 'proven')
})

test('the window grows with n, up to the limit of a daemon', () => {
  const windowOf = (n: number) => parseProtocol('kardam').window?.(planOf({ ...base, n, f: 0 }))
  assert.deepEqual([1, 4, 10, 16, 100].map(windowOf), [4, 16, 40, 64, 64])
})

/** Weights of stale gradients, computed by hand. */

test('weights are exp(-alpha tau), 1/(1 + tau) and 1', () => {
  assert.ok(Math.abs(dampeningFactor({ dampening: 'exponential', alpha: 0.2 }, 5) - Math.exp(-1)) < 1e-15)
  assert.equal(dampeningFactor({ dampening: 'inverse', alpha: 0.2 }, 3), 1 / 4)
  assert.equal(dampeningFactor({ dampening: 'none', alpha: 0.2 }, 9), 1)
})

test('the weight is 1 for a fresh gradient and falls with each update', () => {
  for (const dampening of dampenings) {
    const weights = Array.from({ length: 65 }, (_, tau) => dampeningFactor({ dampening, alpha: 0.2 }, tau))
    assert.equal(weights[0], 1)
    for (const [tau, weight] of weights.entries()) {
      assert.ok(weight > 0)
      if (tau > 0 && dampening !== 'none') assert.ok(weight < (weights[tau - 1] ?? 0))
    }
  }
})
