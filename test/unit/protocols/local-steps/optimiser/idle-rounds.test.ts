/** Rounds in which nobody trains. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { combineBuffersApart } from '../../../../../src/agreement/combine-buffers.ts'
import { combineOnThisThread } from '../../../../../src/agreement/rule.ts'
import { ownRule } from '../../../../../src/gar/own-rule.ts'
import { type Learner, wrapLearner } from '../../../../../src/model/learner.ts'
import { parseServerOptimiser } from '../../../../../src/protocols/parse-optimiser.ts'
import { sha256, toHex } from '../../../../../src/util/digest.ts'
import { bytesOf } from '../../../../../src/util/typed-array.ts'
import { type ProtocolSwarm, runProtocol } from '../../protocol-swarm.ts'

const idleIn =
  (...steps: number[]) =>
  (learner: Learner) =>
    wrapLearner(learner, {
      apply: async (direction, step) => (steps.includes(step) ? undefined : learner.apply(direction, step)),
    })

/** Returns the digest of the model after each round, on which all honest members must agree. */
async function modelsOf(optimiser: string, swarm: Partial<ProtocolSwarm>): Promise<string[]> {
  const { reports } = await runProtocol({
    ...{ protocol: 'local-steps:local=1', n: 4, f: 1, steps: 6, rule: 'lenient>clamp' },
    honestLearner: idleIn(3, 4, 6),
    ...swarm,
    options: { serverOptimiser: parseServerOptimiser(optimiser), ...swarm.options },
  })
  const [first = [], ...others] = reports
    .filter((own) => own.length > 0)
    .map((own) => own.map(({ parameters }) => toHex(sha256(bytesOf(parameters ?? assert.fail())))))
  for (const other of others) assert.deepEqual(other, first)
  return first
}

const unmovedSteps = (models: readonly string[]) =>
  models.flatMap((model, i) => (model === models[i - 1] ? i + 1 : []))

const dimension = 10_300
const pair = { n: 2, f: 0 }
const combine = combineBuffersApart(combineOnThisThread, { dimension, buffers: 7 })
const oneMember = (learner: (honest: Learner) => Learner) => new Map([[3, { learner }]])

const swarms: Record<string, Partial<ProtocolSwarm>> = {
  'exact updates': {},
  'exact updates and f = 0': pair,
  'quantised updates and buffers': { dimension, options: { buffers: 7, combine } },
  'quantised updates and f = 0': { dimension, ...pair },
  'a member that is alone': { dimension, n: 1, f: 0 },
  'one bit': { protocol: 'local-steps:local=1,bits=1', dimension },
  'an attacker that trains on': { dimension, attackers: oneMember(idleIn()) },
}

for (const [name, swarm] of Object.entries(swarms))
  test(`a round without training changes no bit of the model, with ${name}`, async () => {
    for (const optimiser of ['none', 'nesterov', 'adam'])
      assert.deepEqual(unmovedSteps(await modelsOf(optimiser, swarm)), [3, 4, 6], optimiser)
  })

test('so it is with the larger scales of a large model', async () => {
  const large = {
    ...pair,
    dimension: 2 ** 17,
    steps: 4,
    honestLearner: idleIn(1, 3),
    options: { worksInBlocks: true },
  }
  assert.deepEqual(unmovedSteps(await modelsOf('nesterov', large)), [3])
})

test('the optimiser keeps its state through a round without training', async () => {
  // From round 2 on, these coefficients are constant.
  const optimiser = 'nesterov:momentum=0.2,decay=0'
  const paused = await modelsOf(optimiser, { steps: 7, honestLearner: idleIn(3) })
  assert.deepEqual(paused.toSpliced(2, 1), await modelsOf(optimiser, { honestLearner: idleIn() }))
})

test('members that do not train stop no round in which the rule would move the model', async () => {
  const twoOfFour = new Map([2, 3].map((member) => [member, { learner: idleIn() }]))
  const unclamped = ownRule({ name: 'last', aggregate: (vectors) => vectors.at(-1) ?? assert.fail() })
  const cases: Partial<ProtocolSwarm>[] = [
    { honestLearner: idleIn(), attackers: oneMember(idleIn(3, 4)) },
    { attackers: twoOfFour },
    { attackers: oneMember(idleIn()), f: 0 },
    { attackers: oneMember(idleIn()), options: { rule: unclamped } },
  ]
  for (const swarm of cases) assert.deepEqual(unmovedSteps(await modelsOf('none', swarm)), [])
})
