/** The known weaknesses of BTARD (src/protocols/papers/btard/README.md), and what happens if an assumption does not hold. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { constant } from '../../../../../src/lab/simulator/links.ts'
import { wrapMesh } from '../../../../../src/messaging/wrap-mesh.ts'
import { isCodedError } from '../../../../../src/util/coded-error.ts'
import { seeded } from '../../../lab/simulator/seeded.ts'
import {
  type Attacker,
  farthestFrom,
  type ProtocolSwarm,
  runProtocol,
} from '../../../protocols/protocol-swarm.ts'
import { disputing, late, shifted, wrongGradient } from './attackers.ts'
import { bansOf, findWrongSteps, reportsOf } from './replay.ts'

const common = { protocol: 'btard', f: 1, latency: constant(10) } as const

seeded(
  'attacks in the last steps stay in the model if no validator checks the attackers in time',
  async ({ seed }) => {
    const [n, f, steps] = [9, 2, 6]
    const atTheEnd = (step: number) => step > steps - 3
    const attackers = new Map([
      [0, shifted(0.9, atTheEnd)],
      [1, shifted(0.9, atTheEnd)],
    ])
    const swarm: ProtocolSwarm = { ...common, n, f, steps, seed }
    const withoutAttack = await runProtocol(swarm)
    const attacked = await runProtocol({ ...swarm, attackers })
    const [model = new Float32Array()] = withoutAttack.models.values()
    assert.deepEqual(bansOf(reportsOf(attacked)), [])
    assert.deepEqual(await findWrongSteps(attacked, swarm), [4, 5, 6])
    const distance = farthestFrom(model, attacked.models.values())
    assert.ok(distance > 0.2, `${distance}`)
  },
)

seeded('f + 1 attackers get an honest peer banned by claiming disputes with it', async ({ seed }) => {
  const attackers = new Map([
    [0, disputing(4)],
    [1, disputing(4)],
  ])
  await assert.rejects(runProtocol({ ...common, n: 6, steps: 2, seed, attackers }), (error) =>
    isCodedError(error, 'AGREEMENT_BTARD_BANNED'),
  )
})

seeded('a well-meaning peer whose data or rounding differ is banned like an attacker', async ({ seed }) => {
  const otherRounding: Attacker = wrongGradient((gradient) => gradient.map((x) => x * (1 + 2 ** -23)))
  const swarm: ProtocolSwarm = { ...common, n: 5, steps: 30, seed, attackers: new Map([[0, otherRounding]]) }
  assert.match(bansOf(reportsOf(await runProtocol(swarm))).join(), /^\d+ p000 gradient$/)
})

test('an honest peer that misses the deadline is banned, and its error gives the reason', async () => {
  const workMs = (member: number) => constant(member === 3 ? 500 : 1)
  await assert.rejects(runProtocol({ ...common, n: 5, steps: 2, workMs }), (error) => {
    assert.ok(isCodedError(error, 'AGREEMENT_BTARD_BANNED'))
    return /no message in time.*longer deadline/.test(error.message)
  })
})

test('an honest peer that is disconnected is banned, and the others continue', async () => {
  const disconnected: Attacker = {
    mesh: (mesh, { clock, network }) => {
      clock.after(200, () => {
        for (const { peer } of mesh.members) network.disconnect(mesh.self, peer)
      })
      return mesh
    },
  }
  const run = await runProtocol({ ...common, n: 5, steps: 4, attackers: new Map([[3, disconnected]]) })
  assert.match(bansOf(reportsOf(run)).join(), /^2 p003 silent$/)
  assert.equal(reportsOf(run).length, 4)
})

test('an attacker that always sends just before the deadline delays every broadcast and is not banned', async () => {
  const swarm = { ...common, n: 5, steps: 4 }
  const normal = await runProtocol(swarm)
  const delayed = await runProtocol({ ...swarm, attackers: new Map([[0, late(150)]]) })
  assert.deepEqual(bansOf(reportsOf(delayed)), [])
  assert.ok(delayed.world.clock.now() >= normal.world.clock.now() + 4 * 4 * 150)
})

test('an attacker can hold a step for f + 6 deadlines, because its column has f + 2 of them', async () => {
  const deadlineMs = 10_000
  const run = (columnDeadlines: number) => {
    const attacker: Attacker = {
      mesh: (mesh) =>
        wrapMesh(mesh, {
          async publish(tag, payload, options) {
            const deadlines = tag.phase === 'aggregate' ? columnDeadlines : 1
            if (tag.kind === 'said') await mesh.clock.sleep(deadlines * deadlineMs - 100)
            await mesh.publish(tag, payload, options)
          },
        }),
    }
    return runProtocol({ ...common, n: 5, steps: 1, deadlineMs, attackers: new Map([[0, attacker]]) })
  }
  const held = await run(common.f + 2)
  assert.deepEqual(bansOf(reportsOf(held)), [])
  assert.equal(Math.round(held.world.clock.now() / deadlineMs), common.f + 6)
  assert.equal(bansOf(reportsOf(await run(common.f + 3))).length, 1)
})

test('if tau is far too small, everybody recomputes every gradient, and nobody is banned', async () => {
  const swarm: ProtocolSwarm = { ...common, protocol: 'btard:tau=1e-4', n: 5, steps: 3, noise: 2 }
  const reports = reportsOf(await runProtocol(swarm))
  assert.deepEqual(bansOf(reports), [])
  assert.ok(
    reports.every(({ refusal }) => refusal === undefined),
    'no step is refused',
  )
  assert.ok(
    reports.some(({ gradients }) => gradients >= 4),
    reports.map(({ gradients }) => gradients).join(),
  )
})

test('the run stops once more than f peers are banned', async () => {
  const reversed = () => wrongGradient((gradient) => gradient.map((x) => -x))
  const attackers = new Map([
    [0, reversed()],
    [1, reversed()],
  ])
  await assert.rejects(runProtocol({ ...common, n: 7, steps: 60, seed: 1, attackers }), (error) =>
    isCodedError(error, 'AGREEMENT_BTARD_TOO_MANY'),
  )
})
