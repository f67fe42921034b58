/**
 * Local SGD: all models are equal after each averaging, there are no messages in between, and no attacker is
 * tolerated.
 */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { uniform } from '../../../../../src/lab/simulator/links.ts'
import { seeded, seedsUpTo } from '../../../lab/simulator/seeded.ts'
import { farthestFrom, runProtocol, silent, trafficIn } from '../../../protocols/protocol-swarm.ts'
import { bitsOf, descended, distanceOf, pulling } from './descent.ts'

const [n, rate] = [6, 0.2]
const base = { n, f: 0, steps: 16, rate, apart: 1 }

seeded(
  'with H = 1 it is gradient descent on the mean loss',
  async ({ seed }) => {
    const run = await runProtocol({ ...base, protocol: 'local-sgd:local=1', seed })
    assert.ok(farthestFrom(descended(run, rate, base.steps), run.models.values()) < 1e-5)
  },
  { seeds: seedsUpTo(5) },
)

seeded(
  'with equally curved losses the result does not depend on H',
  async ({ seed }) => {
    for (const local of [2, 8, 5]) {
      // 16 is no multiple of 5, so there is another averaging after the last step.
      const run = await runProtocol({ ...base, protocol: `local-sgd:local=${local}`, seed })
      assert.equal(bitsOf(run.models.values()).size, 1, `local = ${local}`)
      assert.ok(farthestFrom(descended(run, rate, base.steps), run.models.values()) < 1e-5)
      for (const { step, model } of run.reports.flat())
        assert.equal(model !== undefined, step % local === 0 || step === base.steps)
    }
  },
  { seeds: seedsUpTo(3) },
)

test('there are no messages between averagings', async () => {
  const { trace } = await runProtocol({ ...base, protocol: 'local-sgd:local=8' })
  for (let step = 1; step <= base.steps; step++)
    assert.equal(trafficIn(trace, step).messages, step % 8 === 0 ? n * (n - 1) : 0)
})

seeded(
  'peers that are one averaging apart miss no message',
  async ({ seed }) => {
    const workMs = (member: number) => uniform(0, member === 0 ? 100 : 5)
    const swarm = { ...base, protocol: 'local-sgd:local=8', seed, workMs, deadlineMs: 10_000, steps: 32 }
    const { reports, world } = await runProtocol(swarm)
    assert.ok(reports.flat().every(({ model }) => (model?.missing ?? []).length === 0))
    assert.deepEqual(world.blames, [])
  },
  { seeds: seedsUpTo(3) },
)

test('one attacker moves all models anywhere', async () => {
  const run = await runProtocol({ ...base, protocol: 'local-sgd', attackers: new Map([[1, pulling(100)]]) })
  for (const model of run.models.values()) assert.ok(distanceOf(run.best, model) > 10)
})

test('under a deadline the others continue without a silent peer', async () => {
  const run = await runProtocol({ ...base, protocol: 'local-sgd:local=4', attackers: new Map([[1, silent]]) })
  assert.ok(farthestFrom(descended(run, rate, base.steps), run.models.values()) < 1e-5)
  assert.deepEqual(run.reports[0]?.[3]?.model?.missing, ['p001'])
})
