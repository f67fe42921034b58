/** How a worker chooses its next model, depending on the answers of the servers. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseAgreementRule } from '../../../../../src/agreement/rule.ts'
import { StepTimer } from '../../../../../src/agreement/step-timer.ts'
import { constant } from '../../../../../src/lab/simulator/links.ts'
import { simulate } from '../../../../../src/lab/simulator/world.ts'
import { f32 } from '../../../../../src/messaging/codec.ts'
import { Attendance } from '../../../../../src/messaging/deadlines/attendance.ts'
import { describeReplicated } from '../../../../../src/protocols/papers/byzsgd/replication.ts'
import { LipschitzFilter } from '../../../../../src/protocols/papers/liubei/filters.ts'
import { pullModel } from '../../../../../src/protocols/papers/liubei/pull-model.ts'
import { modelTag } from '../../../../../src/protocols/tags.ts'

const dimension = 2
/** The worker was at 0 with gradient -1, and guesses that the next model is at 1, in the first coordinate. */
const own = {
  step: 1,
  gradient: Float32Array.of(-1, 0),
  guess: Float32Array.of(1, 0),
  stepLength: 1,
  referenceLength: 1,
}

/** Requests a model from four servers whose models have these first coordinates; undefined for a silent server. */
async function pulled(models: readonly (number | undefined)[]) {
  const world = simulate({
    n: 5,
    seed: 1,
    describe: () => describeReplicated(dimension),
    latency: constant(10),
  })
  const servers = world.meshes.slice(0, 4)
  for (const [i, x] of models.entries())
    if (x !== undefined) servers[i]?.offer(modelTag(2), f32(dimension).encode(Float32Array.of(x, 0)))
  const worker = world.meshes[4]
  assert.ok(worker !== undefined)
  const lipschitz = new LipschitzFilter({ servers: 4, serverF: 1, window: 10 })
  // With these coefficients the filter accepts k up to 1. The gradient at x is x - 2, so k is |x - 1|.
  for (const k of [1, 1, 1, 9]) lipschitz.keep(k)
  const rule = parseAgreementRule('median')
  const attendance = new Attendance(2)
  const result = await world.clock.until(
    pullModel(worker, own, {
      ...{ n: 5, f: 1, late: 0, policy: 'synchronous', profile: 'practical', rule, modelRule: rule },
      ...{ dimension, steps: 9, gather: 10, serverF: 1, contract: rule, filters: 'both', lipschitz },
      ...{ wait: { policy: 'quorum' }, deadlineMs: 100, totalMs: 700, attendance, turn: 3 },
      servers: servers.map(({ self }) => self),
      timer: new StepTimer(worker.clock),
      gradientAt: async ([x = 0]) => Float32Array.of(x - 2, 0),
      signal: new AbortController().signal,
    }),
  )
  return {
    ...result,
    x: result.theta[0],
    ms: world.clock.now(),
    debts: servers.map(({ self }) => attendance.debtOf(self)),
  }
}

test('the first model that passes is accepted, and no other server is asked', async () => {
  const { x, origin, asked, gradient, ms } = await pulled([1.5, 3, 3, 3])
  assert.deepEqual([x, origin, asked, ms], [1.5, 'one', 1, 20])
  assert.deepEqual(gradient, Float32Array.of(-0.5, 0))
})

test('after a rejection the next server is asked at once', async () => {
  const { x, origin, asked, rejections, ms } = await pulled([1e4, 2, 2, 2])
  assert.deepEqual([x, origin, asked, rejections, ms], [2, 'one', 2, ['too far'], 40])
})

test('a model that f_s + 1 servers sent is accepted although a filter rejects it', async () => {
  const { x, origin, asked, rejections } = await pulled([4, 4, 2, 2])
  assert.deepEqual([x, origin, asked, rejections], [4, 'alike', 2, ['too steep']])
})

test('after f_s + 1 different rejected models the worker takes the median of servers - f_s', async () => {
  const { x, origin, asked, rejections } = await pulled([4, 5, 4.5, undefined])
  assert.deepEqual([x, origin, asked, rejections], [4.5, 'all', 4, ['too steep', 'too steep']])
})

test('a silent server costs one deadline and counts as missed', async () => {
  const { x, origin, asked, ms, debts } = await pulled([undefined, 1.5, 2, 2])
  assert.deepEqual([x, origin, asked, ms, debts], [1.5, 'one', 2, 120, [1, 0, 0, 0]])
})

test('if too few servers answer in time, the worker takes its own guess', async () => {
  const nobody = await pulled([undefined, undefined, undefined, undefined])
  assert.deepEqual([nobody.x, nobody.origin, nobody.rejections], [1, 'own', []])
  // The time limit of the worker, and a deadline for the request to all servers.
  assert.equal(nobody.ms, 700 + 100)
  const two = await pulled([4, 5, undefined, undefined])
  assert.deepEqual([two.x, two.origin, two.rejections], [1, 'own', ['too steep', 'too steep']])
})
