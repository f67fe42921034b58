/** The attack `best-response`, beside optima that are known in closed form. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { BestResponse, type BestResponseOptions } from '../../../src/attack/gradient/best-response.ts'
import { dot32, norm32 } from '../../../src/attack/gradient/float32-vectors.ts'
import { parseAttack } from '../../../src/attack/parse-attack.ts'
import { parseRule } from '../../../src/gar/pipeline.ts'
import { runSimulatedSwarm } from '../../../src/lab/runs/simulated-swarm.ts'
import { constant } from '../../../src/lab/simulator/links.ts'
import { quadraticLearner } from '../../../src/model/quadratic-learner.ts'
import { seededRandom } from '../../../src/util/prng.ts'
import { normals } from '../model/helpers.ts'
import { attackedRule } from './attacked-rule.ts'

const axis = (k: number, length = 1) => Float32Array.from({ length: 6 }, (_, i) => (i === k ? length : 0))

/** Three axes, and an outlier. The honest diameter lies between the outlier and the first axis. */
const withOutlier = (lengths: readonly number[]) =>
  [axis(0), axis(1), axis(2), axis(0, -1)].map((vector, i) => vector.map((x) => x * (lengths[i] as number)))

/** Returns one attacker's vector after ten rounds with the same honest vectors, and the rule's result. */
function respond(
  rule: string,
  honest: readonly Float32Array[],
  direction: Float32Array,
  options: Partial<BestResponseOptions> = {},
) {
  const search = new BestResponse({ coordinates: 'all', buffers: 0, ...options })
  const aggregate = attackedRule(parseRule(rule), 1)
  const problem = {
    expected: honest,
    plausible: honest,
    direction,
    aggregate,
    attackers: 1,
    areModels: false,
  }
  const random = seededRandom(1)
  const forged = Array.from({ length: 10 }, () => search.find({ ...problem, random })).at(-1) as Float32Array
  return { forged, result: parseRule(rule).aggregate([...honest, forged], 1) }
}

test('against MDA, it comes close to the furthest vector that the rule accepts', () => {
  // The honest diameter is 2, and three axes lie sqrt(2/3) from their centre.
  const { result } = respond('mda', withOutlier([1, 1, 1, 1]), axis(5))
  const share = dot32(result, axis(5)) / (Math.sqrt(4 - 2 / 3) / 4)
  assert.ok(share > 0.9 && share < 1.001, `${share}`)
})

test('against normalise, its norm raises the median if the result does harm, and lowers it otherwise', () => {
  const honest = withOutlier([1, 2, 8, 9])
  const harmful = respond('normalise>mda', honest, axis(5))
  assert.ok(norm32(harmful.forged) >= 8)
  assert.ok(dot32(harmful.result, axis(5)) > (0.9 * 8) / 4)
  const helpful = respond('normalise>mda', honest, Float32Array.of(0, -1, -1, 0, 0, 0))
  assert.ok(norm32(helpful.forged) <= 2)
})

test('it moves each coordinate of the median to the last honest value that it can reach', () => {
  const honest = [0, 1, 2, 3].map((member) => normals(6, 'honest', member))
  const direction = normals(6, 'direction', 0)
  const furthest = direction.map((way, k) => {
    const sorted = Float32Array.from(honest, (vector) => vector[k] as number).sort()
    return sorted[way > 0 ? 2 : 1] as number
  })
  assert.deepEqual(respond('median', honest, direction).result, furthest)
})

test('with coordinates=1, it pushes only the coordinate with the largest gradient', () => {
  const honest = withOutlier([1, 1, 1, 1])
  const { result } = respond('normalise>mda', honest, Float32Array.of(0, 0, 0, 0, 1, -2), { coordinates: 1 })
  assert.equal(result[4], 0)
  assert.ok((result[5] as number) < -0.2, `${result}`)
})

test('buffers get the honest mean, and do not mislead the search', () => {
  const honest = withOutlier([1, 1, 1, 1]).map((vector, i) => vector.fill(100 * i, 5))
  const { forged } = respond('mda', honest, axis(4), { buffers: 1 })
  assert.equal(forged[5], 150)
  assert.ok((forged[4] as number) > 1.6 && (forged[4] as number) < 2, `${forged}`)
})

test('a split divides the results of both exchanges, but those of models only if the attacker wins ties', async () => {
  const resultsUnder = async (attack: string, position: number) => {
    const results = { gradient: new Set<string>(), model: new Set<string>() }
    await runSimulatedSwarm({
      ...{ seed: 1, n: 5, f: 1, steps: 4, rule: parseRule('normalise>mda'), modelRule: parseRule('mda') },
      latency: constant(10),
      learner: (position) =>
        quadraticLearner({
          center: normals(16, 'center', position),
          schedule: { kind: 'constant', rate: 0.1 },
        }),
      attacks: new Map([[position, parseAttack(attack)]]),
      onStep(_, { step, gradient, model }) {
        if (step < 4) return
        results.gradient.add(`${gradient?.after}`)
        results.model.add(`${model?.after}`)
      },
    })
    return [results.gradient.size, results.model.size]
  }
  assert.deepEqual(await resultsUnder('best-response', 0), [1, 1])
  assert.deepEqual(await resultsUnder('best-response:split=1', 0), [2, 2])
  assert.deepEqual(await resultsUnder('best-response:split=1', 4), [2, 1])
})
