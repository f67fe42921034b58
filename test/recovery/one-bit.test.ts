/** Whole daemons run LEARN at one bit, with learners that fit to convergence in each round, as some scripts do. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { layoutOf } from '../../src/model/flatten.ts'
import type { ExternalLearner, Learner } from '../../src/model/learner.ts'
import { quadraticLearner } from '../../src/model/quadratic-learner.ts'
import { distance } from '../../src/protocols/vectors.ts'
import { seededRandom } from '../../src/util/prng.ts'
import { founding, simulateDaemons, type VirtualSwarm } from '../virtual/swarm.ts'

const dimension = 10_240
const layout = layoutOf([{ name: 'kernel', shape: [128, 80] }])

const targets = [0, 1, 2, 3].map((site) => {
  const random = seededRandom(1, 'target', site)
  return Float32Array.from({ length: dimension }, () => random.normal())
})

/** Float32 gradients lead here in one round. One bit misses it by about 0.4, and 8 bits by 0.02. */
const median = new Float32Array(dimension).map((_, k) => {
  const [, low = 0, high = 0] = targets.map((target) => Number(target[k])).sort((a, b) => a - b)
  return (low + high) / 2
})

/** @param leavesIn the round at whose start the script leaves its loop */
function scriptOf(learner: Learner, target: Float32Array, leavesIn: number): ExternalLearner {
  const { promise: wantsToEnd, resolve: leave } = Promise.withResolvers<void>()
  return {
    ...learner,
    layout,
    firstModel: 'any',
    wantsToEnd,
    async gradient(options) {
      if (options.step >= leavesIn) leave()
      await learner.gradient(options)
      const model = await learner.parameters()
      return model.map((value, k) => (options.step >= leavesIn ? 0 : value - Number(target[k])))
    },
  }
}

async function gather(swarm: VirtualSwarm, { steps = 100, leavesIn = Infinity }) {
  swarm.createLearner = () => quadraticLearner({ center: median, schedule: { kind: 'constant', rate: 1 } })
  const origin = founding({
    model: dimension,
    training: { steps, momentum: 0 },
    agreement: {
      protocol: 'learn',
      rule: 'median',
      gradientBits: 1,
      equalModels: true,
      boundedTraffic: true,
    },
  })
  for (const [site, target] of targets.entries()) {
    const machine = await swarm.add()
    machine.gradientMs = 1000
    machine.optionsFor = (learner) => ({ learner: scriptOf(learner, target, leavesIn) })
    machine.start(site === 0 ? origin : swarm.at(0).invitation)
    await setTimeout(100)
  }
  await swarm.until(() => swarm.machines.every(({ step }) => step >= 3))
}

async function assertPreciseEnd(swarm: VirtualSwarm) {
  await swarm.finish()
  for (const { life, status } of swarm.machines) {
    const error = distance(await life.learner.parameters(), median) / Math.sqrt(dimension)
    assert.ok(error < 0.03, `${error}`)
    assert.deepEqual(status?.warnings ?? [], [])
  }
}

test('a run that a vote ends has no noise of one bit left', () =>
  simulateDaemons(1, async (swarm) => {
    await gather(swarm, {})
    for (const machine of swarm.machines.slice(1)) await machine.members('end')
    await assertPreciseEnd(swarm)
  }))

test('a run whose scripts leave their loops has no noise of one bit left', () =>
  simulateDaemons(1, async (swarm) => {
    await gather(swarm, { leavesIn: 5 })
    await assertPreciseEnd(swarm)
  }))

test('a member that restarts takes part in the precise last round, and nobody gets a finding', () =>
  simulateDaemons(1, async (swarm) => {
    await gather(swarm, { steps: 20 })
    swarm.at(1).kill()
    swarm.at(1).start()
    await assertPreciseEnd(swarm)
  }))
