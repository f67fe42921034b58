/** Two-server aggregation in the simulator: fifty steps under attack, and what it does not tolerate. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { memberName } from '../../../../../src/lab/simulator/world.ts'
import type { Mesh } from '../../../../../src/messaging/mesh.ts'
import { encodeFixedPoint } from '../../../../../src/protocols/papers/two-server/range-check.ts'
import { isCodedError } from '../../../../../src/util/coded-error.ts'
import { bytesOf } from '../../../../../src/util/typed-array.ts'
import { changing, withholding } from './attackers.ts'
import { type Outcome, optimumOf, runTwoServer, type SwarmOptions } from './swarm.ts'

const [n, f, dimension, steps] = [7, 2, 6, 50]
const base: SwarmOptions = { n, f, dimension, steps, seed: 11, rule: 'multikrum' }
const honest = Array.from({ length: n - f }, (_, i) => f + i)

/** The minimum of the honest workers' mean loss. */
function optimum(): number[] {
  return Array.from({ length: dimension }, (_, k) =>
    honest.reduce((sum, i) => sum + (optimumOf(i, dimension, base.seed)[k] ?? 0) / honest.length, 0),
  )
}

/** Distance of the common model from the optimum. */
function distanceToOptimum({ models }: Outcome): number {
  for (const i of honest)
    assert.deepEqual(models[i], models[n], 'all workers have the model of the first server')
  return Math.hypot(...optimum().map((x, k) => x - (models[n]?.[k] ?? Number.NaN)))
}

/** The first f workers send `forge` of the honest workers' mean gradient, coordinate by coordinate. */
function attackOf(forge: (mean: number) => number): Pick<SwarmOptions, 'gradients'> {
  // The attackers know all gradients, so they can follow the model.
  let theta = new Float64Array(dimension)
  let at = 0
  const best = optimum()
  const gradient = (step: number) => {
    if (step > at) theta = theta.map((x, k) => (at === 0 ? 0 : x - 0.2 * (x - (best[k] ?? 0))))
    at = step
    return Float32Array.from(theta, (x, k) => forge(x - (best[k] ?? 0)))
  }
  return { gradients: Array.from({ length: f }, () => gradient) }
}

const tolerated: readonly [string, Partial<SwarmOptions>][] = [
  ['no attack', {}],
  ['no attack, with MDA', { rule: 'mda' }],
  ['flipped signs, with MDA', { rule: 'mda', ...attackOf((mean) => -mean) }],
  ['distant vectors, with NNM', { rule: 'nnm>multikrum', ...attackOf(() => 40) }],
  ['flipped signs', attackOf((mean) => -mean)],
  ['flipped signs, ten times as long', attackOf((mean) => -10 * mean)],
  ['distant vectors', attackOf(() => 40)],
  ['small errors', attackOf((mean) => mean + 0.3)],
  ['silent attackers', { silent: [0, 1] }],
  ['a missing share', { wrap: withholding(1, 'share/rest') }],
]
for (const [name, attack] of tolerated)
  test(`fifty steps lead near the optimum of the honest workers: ${name}`, async () => {
    const outcome = await runTwoServer({ ...base, ...attack })
    // The workers' optima have a standard deviation of 0.3 per coordinate, so any selection of them is this near.
    const distance = distanceToOptimum(outcome)
    assert.ok(distance < 0.6, `${distance}`)
    assert.equal(outcome.reports[n]?.length, steps)
  })

test('more attackers than declared control the model', async () => {
  const far = () => new Float32Array(dimension).fill(-3)
  const many = { gradients: Array.from({ length: 5 }, () => far) }
  assert.ok(distanceToOptimum(await runTwoServer({ ...base, ...many })) > 10)
})

test('a second server that violates the protocol controls the model, and nobody notices', async () => {
  const violation = changing(n + 1, 'weight/rest', (words) => {
    words.set(encodeFixedPoint(new Float64Array(dimension).fill(9), 18))
  })
  const outcome = await runTwoServer({ ...base, wrap: violation })
  assert.ok(distanceToOptimum(outcome) > 10)
  assert.deepEqual(outcome.world.blames, [])
})

test('more than f missing workers stop the run, and more than f wrong proofs end it with an error', async () => {
  const threeAttackers = (name: string) => (mesh: Mesh, position: number) =>
    [0, 1, 2].reduce((mesh, i) => changing(i, name, (words) => words.fill(1))(mesh, position), mesh)
  await assert.rejects(
    runTwoServer({ ...base, steps: 1, wrap: threeAttackers('check/rest') }),
    (error) =>
      isCodedError(error, 'AGREEMENT_TWO_SERVER_TOO_FEW') &&
      ['5 of 7 workers', 'f = 2', 'only 4'].every((part) => error.message.includes(part)),
  )
  await assert.rejects(runTwoServer({ ...base, steps: 1, silent: [0, 1, 2] }), (error) =>
    isCodedError(error, 'SIM_STALLED'),
  )
})

test('messages from a wrong role are ignored and blamed', async () => {
  const impostor: SwarmOptions['wrap'] = (mesh, position) => {
    if (position !== 0) return mesh
    const tag = (phase: string, kind: string) => ({ step: 1, phase, kind, round: 0 })
    void mesh.publish(tag('result', 'value'), new Uint8Array(4 * dimension))
    void mesh.publish(tag('triple', 'first'), new Uint8Array(32), { to: [memberName(n)] })
    void mesh.publish(tag('distance', 'share'), bytesOf(new Uint32Array(n * (n - 1))), {
      to: [memberName(n + 1)],
    })
    return mesh
  }
  const outcome = await runTwoServer({ ...base, steps: 1, wrap: impostor })
  const reference = await runTwoServer({ ...base, steps: 1 })
  assert.deepEqual(outcome.models[3], reference.models[3])
  const blamed = new Set(outcome.world.blames.map(({ peer, kind }) => `${peer} ${kind}`))
  assert.deepEqual([...blamed], [`${memberName(0)} AGREEMENT_WRONG_ROLE`])
})
