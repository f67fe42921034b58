/** An attack's `aggregate` must predict the step that honest members really take. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseAgreementRule } from '../../../src/agreement/rule.ts'
import { ownAttack } from '../../../src/attack/own-attack.ts'
import type { AttackView } from '../../../src/attack/vector-attack.ts'
import { memoizeRule } from '../../../src/lab/runs/memoized-rule.ts'
import { runSimulatedSwarm } from '../../../src/lab/runs/simulated-swarm.ts'
import { constant } from '../../../src/lab/simulator/links.ts'
import type { Learner } from '../../../src/model/learner.ts'
import { parseProtocol } from '../../../src/protocols/protocol-table.ts'
import { type Random, seededRandom } from '../../../src/util/prng.ts'

/** The updates of so small a model are not quantised. */
const parameters = 12
const table = { name: 'embedding', start: 2, end: 9 }
const steps = 3

const commonRules = ['mda', 'normalise>nnm>mda>clamp', 'krum', 'median', 'arc>caf>clamp']
const rulesByProtocol = {
  learn: commonRules,
  'local-steps:local=1': [...commonRules, 'lenient>clamp', 'history>clamp'],
}

/** Each member trains only one row of the table, and its buffers change far more than its parameters. */
function randomLearner(member: number, dimension: number, random: Random): Learner {
  let model: Float32Array = new Float32Array(dimension)
  const scaleOf = (k: number) => {
    if (k >= parameters) return 20
    return k < table.start || k >= table.end || k === table.start + member ? 1 : 0
  }

  return {
    dimension,
    size: () => 100 + 30 * member,
    gradient: async () => model.map((_, k) => scaleOf(k) * random.normal()),
    async apply(direction) {
      model = model.map((value, k) => value - (direction[k] as number))
    },
    parameters: async () => model.slice(),
    async load(loaded) {
      model = loaded.slice()
    },
    evaluate: () => assert.fail(),
    async close() {},
  }
}

/** Runs a random swarm. Returns an honest member's model after each round, and the attack's predicted steps. */
async function runRandomSwarm(protocol: string, rule: string, seed: number) {
  const random = seededRandom(seed, protocol, rule)
  const n = 5 + random.below(3)
  const attacker = random.below(n)
  const buffers = random.below(5)
  const dimension = parameters + buffers

  const predictions: number[][] = []
  const forge = ({ phase, own, honest, aggregate }: AttackView) => {
    if (phase !== 'gradient') return own
    // A search may reuse the memory of its candidate.
    const forged = new Float32Array(dimension)
    aggregate([...honest, forged])
    forged.set(own.map((value) => -0.5 * value))
    predictions.push(Array.from(aggregate([...honest, forged])))
    return forged
  }

  const learners = Array.from({ length: n }, (_, i) => randomLearner(i, dimension, random))
  const models: Float32Array[] = [new Float32Array(dimension)]
  await runSimulatedSwarm({
    ...{ seed, n, f: 1, steps, buffers, exact: random.below(buffers + 1) },
    tables: seed % 3 === 0 ? [] : [table],
    tableLeeway: seed !== 1,
    protocol: parseProtocol(protocol),
    rule: memoizeRule(parseAgreementRule(rule)),
    modelRule: parseAgreementRule('trmean'),
    latency: constant(1),
    learner: (member) => learners[member] as Learner,
    attacks: new Map([[attacker, ownAttack({ name: 'predict', create: () => forge })]]),
    async onStep(member) {
      if (member === (attacker + 1) % n) models.push(await (learners[member] as Learner).parameters())
    },
  })
  return { models, predictions }
}

for (const [protocol, rules] of Object.entries(rulesByProtocol))
  for (const rule of rules)
    test(`under ${protocol} with ${rule}, an attack predicts each step`, async () => {
      for (let seed = 1; seed <= 6; seed++) {
        const { models, predictions } = await runRandomSwarm(protocol, rule, seed)
        assert.equal(predictions.length, steps)

        for (const [round, prediction] of predictions.entries()) {
          // Under local steps, an attack sees the honest buffers as 0.
          const visible = protocol === 'learn' ? prediction : prediction.slice(0, parameters)
          for (const [k, predicted] of visible.entries()) {
            const real = Number(models[round]?.[k]) - Number(models[round + 1]?.[k])
            const place = `seed ${seed}, round ${round + 1}, coordinate ${k}`
            assert.ok(Math.abs(predicted - real) < 1e-4, `${place}: predicted ${predicted}, real ${real}`)
          }
        }
      }
    })
