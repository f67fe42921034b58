/**
 * The median has no guaranteed contraction. A schedule of deliveries, and one attacker that sends each server its
 * own model, keep the servers apart for ever (src/protocols/papers/byzsgd/README.md). The same schedule fails against trimmed
 * mean with one more server.
 */

import assert from 'node:assert/strict'
import { encodeVector, interceptMessages } from '../../../../../src/attack/intercept.ts'
import type { Learner } from '../../../../../src/model/learner.ts'
import { quadraticLearner } from '../../../../../src/model/quadratic-learner.ts'
import { seeded, seedsUpTo } from '../../../lab/simulator/seeded.ts'
import {
  type Attacker,
  dimension,
  farthestFrom,
  runProtocol,
  silent,
} from '../../../protocols/protocol-swarm.ts'
import { workersModels } from './attackers.ts'

const steps = 30

/**
 * Each honest server starts with the value in `sides`, 0 or 1 in each coordinate, and the next server attacks. The
 * learning rate is 0. Returns the spread of the servers' models at the end.
 */
async function spreadAfter(
  protocol: string,
  { sides, seed, isScheduled = true }: { sides: readonly number[]; seed: number; isScheduled?: boolean },
) {
  const learners: Learner[] = []
  // `Attacker` is the type for any member with its own learner. These members follow the protocol from another
  // initial model.
  const startingAt = (side: number): Attacker => ({
    learner() {
      const vector = new Float32Array(dimension).fill(side)
      const learner = quadraticLearner({
        center: vector,
        start: vector,
        schedule: { kind: 'constant', rate: 0 },
      })
      learners.push(learner)
      return learner
    },
  })
  const sideOf = (peer: string) => sides[Number(peer.slice(1))] ?? 0
  const flatterer: Attacker = {
    mesh: (mesh) =>
      interceptMessages(mesh, async ({ recipients: audience, send: say }) => {
        for (const to of audience)
          await say(encodeVector(new Float32Array(dimension).fill(sideOf(to))), { to: [to] })
      }),
  }
  const attacker = sides.length
  const run = await runProtocol({
    ...{ protocol, n: 4, f: 1, rule: 'trmean', policy: 'quorum', steps, seed, rate: 0 },
    attackers: new Map([...sides.map((side, i) => [i, startingAt(side)] as const), [attacker, flatterer]]),
    // With the schedule, the model of one server of the other side arrives in time, and the others arrive late.
    ...(isScheduled && {
      link: (from: number, to: number) => ({ latency: () => latencyMs(sides, from, to) }),
    }),
  })
  const models = await Promise.all(learners.map((learner) => learner.parameters()))
  const values = models.map(([value = Number.NaN]) => value)
  return { world: run.world, spread: Math.max(...values) - Math.min(...values) }
}

/** Models of a server's own side arrive first, then those of the attacker and of one server of the other side. */
function latencyMs(sides: readonly number[], from: number, to: number): number {
  if (from >= sides.length || to >= sides.length) return 1
  if (sides[from] === sides[to]) return 0.5
  return from === sides.findLastIndex((side) => side !== sides[to]) ? 1 : 20
}

/** Honest servers only; the attacker comes on top. */
const five = [0, 0, 1, 1]
const six = [0, 0, 0, 1, 1]

seeded(
  'a schedule keeps five servers with the median, and six of GuanYu, apart for 30 exchanges',
  async ({ seed, watch }) => {
    for (const [protocol, sides] of [
      ['byzsgd', five],
      ['byzsgd:gather=3', five],
      ['guanyu', six],
    ] as const) {
      const { world, spread } = await spreadAfter(protocol, { sides, seed })
      watch(world)
      assert.equal(spread, 1, protocol)
    }
  },
)

// With 6 servers and f_s = 1, each exchange has the factor k(1) = 2/3 (src/agreement/PROOFS.md 2).
seeded('six servers with trimmed mean converge under the same schedule', async ({ seed, watch }) => {
  const protocol = 'byzsgd:servers=6,contract=trmean'
  const { world, spread } = await spreadAfter(protocol, { sides: six, seed })
  watch(world)
  assert.ok(spread <= (2 / 3) ** steps + 1e-6, `${spread}`)
})

seeded(
  'with random deliveries, five servers with the median converge despite an attacker',
  async ({ seed, watch }) => {
    const { world, spread } = await spreadAfter('byzsgd', { sides: five, seed, isScheduled: false })
    watch(world)
    assert.ok(spread < 1e-3, `${spread}`)
  },
  { seeds: seedsUpTo(5) },
)

/** Slow members fall behind the others under a quorum, and catch up later. */

const swarm = { n: 7, f: 2, steps: 30, noise: 0.1, rule: 'trmean', policy: 'quorum' } as const

for (const protocol of ['byzsgd', 'byzsgd:gather=7', 'guanyu'])
  seeded(
    `${protocol}: a slow server and a slow worker skip steps, and end with the trained model`,
    async ({ seed, watch }) => {
      const first = protocol === 'guanyu' ? 6 : 5
      for (const slowMs of [40, 200]) {
        const slow = new Set([2, first + 1])
        const workMs = (member: number) => () => (slow.has(member) ? slowMs : 1)
        const run = await runProtocol({ ...swarm, protocol, seed, workMs })
        watch(run.world)
        const taken = run.reports.map(({ length }) => length)
        for (const [member, steps] of taken.entries())
          assert.ok(slow.has(member) ? steps < swarm.steps : steps === swarm.steps, taken.join())
        assert.ok(farthestFrom(run.best, [...run.models.values(), ...workersModels(run)]) < 0.6)
      }
    },
  )

seeded('the servers wait for a slow worker that they need', async ({ seed, watch }) => {
  const workMs = (member: number) => () => (member === 7 ? 100 : 1)
  const attackers = new Map([5, 6].map((position) => [position, silent] as const))
  const run = await runProtocol({ ...swarm, protocol: 'byzsgd', seed, workMs, attackers })
  watch(run.world)
  assert.equal(run.reports[7]?.length, swarm.steps)
  assert.ok(run.reports[0]?.every(({ gradient }) => gradient?.received.includes('p007')))
})
