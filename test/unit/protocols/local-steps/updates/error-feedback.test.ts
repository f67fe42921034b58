/** What reaches the model of a swarm whose members make known changes: with error feedback, and with exact updates. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { combineBuffersApart } from '../../../../../src/agreement/combine-buffers.ts'
import { combineOnThisThread } from '../../../../../src/agreement/rule.ts'
import { maxExactParameters } from '../../../../../src/gar/kernels/quantisation.ts'
import { constant } from '../../../../../src/lab/simulator/links.ts'
import { wrapLearner } from '../../../../../src/model/learner.ts'
import { memoryStore } from '../../../../../src/protocols/local-steps/round-store.ts'
import { errorFeedback } from '../../../../../src/protocols/local-steps/updates/error-feedback.ts'
import { seededRandom } from '../../../../../src/util/prng.ts'
import { largestSize } from '../../../../../src/util/typed-array.ts'
import { createAttackers } from '../../attackers.ts'
import { type ProtocolSwarm, runProtocol } from '../../protocol-swarm.ts'

type Change = (k: number, round: number, member: number) => number

const quantised = maxExactParameters + 1
const compressed = 2 ** 17 + 100
const base = {
  protocol: 'local-steps:local=1',
  n: 4,
  f: 1,
  steps: 20,
  rule: 'lenient>clamp',
  dimension: quantised,
}

/** Runs a swarm from the model 0, in which training adds `change`. */
async function train(change: Change, swarm: Partial<ProtocolSwarm> = {}) {
  let members = 0
  const run = await runProtocol({
    ...base,
    ...swarm,
    honestLearner(learner) {
      const member = members++
      return wrapLearner(learner, {
        async takeSteps({ step }) {
          const model = (await learner.parameters()).slice()
          for (let k = 0; k < model.length; k++) model[k] = (model[k] as number) + change(k, step, member)
          await learner.load(model)
        },
      })
    },
  })
  return { ...run, model: run.models.get(0) ?? assert.fail() }
}

function assertNear(model: Float32Array, expected: (k: number) => number, tolerance: number): void {
  const error = largestSize(model.map((value, k) => value - expected(k)))
  assert.ok(error <= tolerance, `a value is off by ${error}`)
}

const uneven = (k: number) => (k % 256 === 0 ? 1 : 0.05)

for (const dimension of [quantised, compressed])
  test(`a value that moves by a twentieth of its neighbour's step keeps up, among ${dimension}`, async () => {
    assertNear((await train(uneven, { dimension })).model, (k) => 20 * uneven(k), 0.08)
  })

test('with 8 bits, so does one that moves by a thousandth', async () => {
  const change = (k: number) => (k % 256 === 0 ? 1 : 0.001)
  const { model } = await train(change, { protocol: 'local-steps:local=1,bits=8' })
  assertNear(model, (k) => 20 * change(k), 0.004)
})

test('it keeps up under the clamp, although the members round up in different rounds', async () => {
  const random = seededRandom(1)
  const { model } = await train((k) => uneven(k) * (1 + 0.3 * random.normal()))
  const small = model.filter((_, k) => uneven(k) < 1)
  const mean = small.reduce((sum, value) => sum + value) / small.length
  assert.ok(Math.abs(mean - 1) < 0.1, `${mean}`)
})

test('1 bit gets no feedback, under which it would diverge', () => {
  const feedbackFor = errorFeedback(memoryStore(quantised, { bits: 1 }), { dimension: quantised, steps: 20 })
  assert.equal(feedbackFor(1, new Float32Array(quantised)), undefined)
})

test('one round of a small model with f = 0 is the mean, whatever the bits', async () => {
  const columns = [58, 0.75, 240_000, 138]
  const column = (k: number) => columns[k % 4] as number
  for (const bits of [1, 4, 8]) {
    const swarm = {
      protocol: `local-steps:bits=${bits}`,
      n: 2,
      f: 0,
      steps: 1,
      dimension: maxExactParameters,
    }
    const { model } = await train((k, _, member) => column(k) * (1 + member), swarm)
    assertNear(model, (k) => 1.5 * column(k), 0)
  }
})

test('a row that is trained once arrives whole, frozen values stay, and buffers are exact', async () => {
  const shape = { dimension: compressed, buffers: 3 }
  const variance = Math.fround(1e-9)
  const total = (k: number) => (k >= compressed - shape.buffers ? variance : (k % 2) * Math.sin(k))
  const options = { buffers: shape.buffers, combine: combineBuffersApart(combineOnThisThread, shape) }
  const swarm = { dimension: compressed, steps: 9, options }
  // The first row trains on, because a round without any training corrects nothing.
  const change: Change = (k, round) => (k < 256 ? k % 2 : round === 1 ? total(k) : 0)
  const { model, reports } = await train(change, swarm)
  assertNear(model, (k) => (k < 256 ? 9 * (k % 2) : total(k)), 1e-5)
  for (const { parameters = assert.fail() } of reports.flat()) {
    assert.ok(parameters.subarray(0, -shape.buffers).every((value, k) => k % 2 === 1 || value === 0))
    assert.deepEqual([...parameters.subarray(-shape.buffers)], [variance, variance, variance])
  }
})

for (const dimension of [300, compressed])
  test(`a restart of all leaves no error in a model of ${dimension}`, async () => {
    const firstModel = Float32Array.from({ length: dimension }, (_, k) => 100 * Math.sin(k))
    const options = { firstStep: 11, isBehind: false, firstModel }
    assertNear((await train(uneven, { dimension, options })).model, (k) => 10 * uneven(k), 0.08)
  })

/** Returns the model that each member would save in its first round after a restart of all, far from the initial model. */
async function savedAfterRestart(change: Change) {
  const firstModel = Float32Array.from({ length: quantised }, (_, k) => -20 * uneven(k))
  const options = { firstStep: 11, isBehind: false, firstModel }
  const { reports } = await train(change, { options })
  return reports.map(([report]) => report?.parameters ?? assert.fail())
}

test('the first round after a restart of all has the quantisation error of one round', async () => {
  for (const saved of await savedAfterRestart(uneven)) assertNear(saved, uneven, 0.08)
})

test('a member that is late and skips rounds does not disturb the feedback of the others', async () => {
  const { model, reports, world } = await train(uneven, {
    deadlineMs: 100,
    options: { combine: async (...call) => combineOnThisThread(...call) },
    workMs: (member) => constant(member === 3 ? 500 : 1),
  })
  assert.ok((reports[3] ?? assert.fail()).length < base.steps)
  assert.deepEqual(world.blames, [])
  assertNear(model, (k) => 20 * uneven(k), 0.08)
})

test('an update carries an error only if the round just before it has stored one', () => {
  const store = memoryStore(quantised, { bits: 4 })
  const feedbackFor = errorFeedback(store, { dimension: quantised, steps: 20 })
  const model = new Float32Array(quantised)
  // Round 5 follows a gap, and stores no error. So round 6 would find the stale error of round 2.
  const carrying = [1, 2, 5, 6, 7].filter((step) => feedbackFor(step, model)?.isCarried)
  assert.deepEqual(carrying, [2, 7])
})

test('attackers encode valid updates, exact or quantised', async () => {
  for (const dimension of [300, quantised]) {
    const attackers = createAttackers('sign-flip', [3], base)
    const { model, reports } = await train(uneven, { dimension, attackers })
    for (const { gradient } of reports.flat()) assert.deepEqual(gradient?.missing, [])
    assertNear(model, (k) => 20 * uneven(k), 0.08)
  }
})

test('a model that is not finite ends the run, at every size', async () => {
  for (const dimension of [300, quantised, compressed])
    for (const value of [Number.NaN, Number.POSITIVE_INFINITY]) {
      const run = train((k, round) => (k === 7 && round === 2 ? value : 1), { dimension })
      await assert.rejects(run, /AGREEMENT_DIVERGED/)
    }
})
