/** Attackers in a simulated swarm whose rule weighs sizes: what they claim, and what their searches know. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type AgreementRule, parseAgreementRule } from '../../../src/agreement/rule.ts'
import type { AgreementReport } from '../../../src/agreement/step-report.ts'
import { parseAttack } from '../../../src/attack/parse-attack.ts'
import { norm, scalarProduct, squaredDistance } from '../../../src/attack/vector-attack.ts'
import { createArmLearners } from '../../../src/lab/runs/arm-learners.ts'
import { runArm } from '../../../src/lab/runs/run-arm.ts'
import { runSimulatedSwarm } from '../../../src/lab/runs/simulated-swarm.ts'
import { resolveArm } from '../../../src/lab/scenarios/resolve-arm.ts'
import { armSchema } from '../../../src/lab/scenarios/scenario-schema.ts'
import { memberName } from '../../../src/lab/simulator/world.ts'
import { wrapLearner } from '../../../src/model/learner.ts'
import { quadraticLearner } from '../../../src/model/quadratic-learner.ts'
import { parseProtocol } from '../../../src/protocols/protocol-table.ts'
import { gradients, sightOf } from './helpers.ts'

const huge = 2 ** 32 - 1
const sizes = [100, 900, 300, 50]
const centers = gradients(4, 30)
const distance = (a: ArrayLike<number>, b: ArrayLike<number>) => Math.sqrt(squaredDistance(a, b))

/** The last of four members attacks for four rounds. `trials` has the results of the rule in its searches. */
async function run(attack: string, text = 'lenient>clamp') {
  const real = parseAgreementRule(text)
  const trials: Float32Array[] = []
  const rule: AgreementRule = {
    ...real,
    aggregate: (vectors, f, extra) => {
      const result = real.aggregate(vectors, f, extra)
      if (extra?.start === undefined) trials.push(result)
      return result
    },
  }
  const rounds: AgreementReport[][] = [[], [], []]
  const { blames, models } = await runSimulatedSwarm({
    ...{ seed: 1, n: 4, f: 1, steps: 4, rule, modelRule: parseAgreementRule('trmean') },
    protocol: parseProtocol('local-steps:local=1,bits=8'),
    learner: (k) =>
      wrapLearner(
        quadraticLearner({ center: centers[k] as Float32Array, schedule: { kind: 'constant', rate: 0.3 } }),
        { size: () => Number(sizes[k]) },
      ),
    attacks: new Map([[3, parseAttack(attack)]]),
    onStep: (k, { gradient }) => void (gradient && rounds[k]?.push(gradient)),
  })
  const claims = rounds.map((reports) => reports.map((report) => report.sizes?.[3]))
  return { rounds, claims, trials, blames, models: [...models.values()] }
}

for (const [attack, expected] of [
  ['ipm', [50, 50, 50, 50]],
  ['false-size', [huge, huge, huge, huge]],
  ['label-flip:claim=7', [7, 7, 7, 7]],
  ['oppose:claim=0', [0, 0, 0, 0]],
  ['alie:claim=alternating', [1, huge, 1, huge]],
  ['sideways:claim=huge,from=3', [50, 50, huge, huge]],
] as const)
  test(`under ${attack}, all members see the sizes ${expected}, and nobody is blamed`, async () => {
    const { claims, blames } = await run(attack)
    assert.deepEqual([claims, blames], [new Array(3).fill(expected), []])
  })

test('a huge claim gains weight, but no more than a claim just above the cap', async () => {
  const modelAt = async (claim: number) => (await run(`false-size:claim=${claim}`)).models[0] as Float32Array
  const [small, large, largest] = [await modelAt(50), await modelAt(1000), await modelAt(huge)]
  assert.ok(distance(small, large) > 0.1)
  assert.ok(distance(large, largest) < 1e-5)
})

test('two sizes in one round are equivocation; they part the honest models until the closing agreement', async () => {
  const { claims, rounds, blames, models } = await run('false-size:claim=split')
  assert.deepEqual(new Set(claims.map(([first]) => first)), new Set([1, huge]))
  assert.deepEqual(
    new Set(blames.map(({ peer, kind }) => `${peer} ${kind}`)),
    new Set([`${memberName(3)} MESH_EQUIVOCATION`]),
  )
  const diameter = (all: Float32Array[]) => Math.max(...all.flatMap((a) => all.map((b) => distance(a, b))))
  const apart = diameter(rounds.map((reports) => reports.at(-1)?.after as Float32Array))
  assert.ok(apart > 0.01, `${apart}`)
  assert.ok(diameter(models) <= apart / 2)
})

for (const [attack, rule] of [
  ['opt-ipm'],
  ['opt-alie:claim=huge'],
  ['oppose:claim=alternating'],
  ['sideways:claim=huge'],
  ['oppose:target=all', 'arc>caf>clamp'],
] as const)
  test(`the search of ${attack} foresees each round's result under ${rule ?? 'lenient>clamp'}`, async () => {
    const { rounds, trials } = await run(attack, rule)
    assert.equal(rounds[0]?.length, 4)
    for (const { aggregate = new Float32Array() } of rounds[0] ?? []) {
      const error = Math.min(...trials.map((trial) => distance(trial, aggregate))) / norm(aggregate)
      assert.ok(error < 0.02, `${error}`)
    }
  })

test('an attacker that does not wait for honest updates still sends one in every round', async () => {
  const { rounds, trials } = await run('oppose:rush=0')
  assert.deepEqual(
    rounds[0]?.flatMap(({ missing }) => missing),
    [],
  )
  assert.ok(trials.length < (await run('oppose')).trials.length)
})

test('in a scenario that divides one data set, members have the sizes of their parts, and the last attacks', async () => {
  const task = { split: 'sizes', sizes: [100, 200, 300, 4000] }
  const arm = resolveArm(armSchema.parse({ n: 4, f: 1, task, attack: 'label-flip', model: 'mlp:hidden=1' }))
  const { learners } = await createArmLearners(arm)
  const found = learners.map((learner) => learner.size?.())
  await Promise.all(learners.map((learner) => learner.close()))
  assert.deepEqual([found, [...arm.attacks.keys()]], [task.sizes, [3]])
})

test('in a scenario, the claimed sizes reach the rule', async () => {
  const lossUnder = async (rule: string) => {
    const task = { split: 'sizes', sizes: [400, 300, 200, 100] }
    const agreement = { protocol: 'local-steps:local=1', rule }
    const swarm = { n: 4, f: 1, task, agreement, model: 'mlp:hidden=4', training: { steps: 1 } }
    const { final } = await runArm(armSchema.parse({ ...swarm, attack: 'label-flip:claim=huge' }))
    return final?.loss
  }
  assert.notEqual(await lossUnder('lenient'), await lossUnder('lenient:sizes=equal'))
})

const axes = [2, 1, 3].map((length, j) =>
  Float32Array.from({ length: 4 }, (_, k) => length * Number(k === j)),
)
const forge = (text: string, changes = {}) =>
  parseAttack(text).forge?.()(sightOf(axes, changes)) as Float32Array

test('oppose chooses the largest size, else the longest vector, or the named member', () => {
  const opposed = (text: string, sizes?: number[]) => forge(text, { sizes }).findIndex((x) => x < 0)
  assert.deepEqual([opposed('oppose', [5, 9, 1]), opposed('oppose'), opposed('oppose:target=0')], [1, 2, 0])
})

test("sideways leaves the honest mean at right angles to all honest vectors, against the attacker's training", () => {
  const forged = forge('sideways', { colluding: [Float32Array.of(5, -4, 3, 1)], sizes: [2, 1, 1] })
  assert.deepEqual(
    axes.map((axis) => scalarProduct(axis, forged) / norm(axis)),
    [1, 0.25, 0.75],
  )
  assert.equal(forged[3], -8)
})

test('rare-rows steers only the coordinates that one member moves', () => {
  const honest = [Float32Array.of(3, 0, 1, 0), Float32Array.of(0, -3, 1, 0), Float32Array.of(0, 0, 1, 0)]
  const signs = (text: string) => [...forge(text, { honest })].map((x, k) => (k < 2 ? Math.sign(x) : x))
  assert.deepEqual(signs('rare-rows'), [-1, 1, 1, 0])
  assert.deepEqual(signs('rare-rows:aim=shift'), [1, 1, 1, 0])
})

test('the search takes the greatest strength that the rule lets through', () => {
  const aggregate = (vectors: Float32Array[]) => vectors.findLast((vector) => norm(vector) <= 3.01)
  // The mean is at 1 there, and the median length is 2.
  assert.ok(Math.abs(Number(forge('oppose', { aggregate })[2]) - (1 - 1.4 * 2)) < 1e-6)
})
