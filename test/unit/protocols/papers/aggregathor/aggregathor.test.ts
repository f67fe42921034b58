/** AggregaThor without losses: with up to f attackers, with more, and with an attacking server. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { constant } from '../../../../../src/lab/simulator/links.ts'
import { f32 } from '../../../../../src/messaging/codec.ts'
import type { Mesh } from '../../../../../src/messaging/mesh.ts'
import { wrapMesh } from '../../../../../src/messaging/wrap-mesh.ts'
import { modelTag } from '../../../../../src/protocols/tags.ts'
import { isCodedError } from '../../../../../src/util/coded-error.ts'
import {
  type Attacker,
  farthestFrom,
  type ProtocolSwarm,
  runProtocol,
  silent,
} from '../../../protocols/protocol-swarm.ts'
import { all, errorOf, oneNoise, positions } from './swarm.ts'

const protocol = 'aggregathor'
const attacks = [
  'ipm:tau=10',
  'ipm:tau=0.5',
  'sign-flip',
  'alie',
  'min-max',
  'mimic',
  'gaussian',
  'constant',
  'garbage',
  'silent',
]

/** An attacker that changes each payload before sending it. */
const saying = (change: (payload: Uint8Array) => Uint8Array): Attacker => ({
  mesh: (mesh) =>
    wrapMesh(mesh, {
      publish: (tag, payload, options) =>
        mesh.publish(tag, tag.kind === 'value' ? change(payload) : payload, options),
    }),
})
const scaled = (factor: number) =>
  saying((payload) => new Uint8Array(new Float32Array(payload.slice().buffer).map((x) => factor * x).buffer))
const notANumber = saying(
  (payload) => new Uint8Array(new Float32Array(payload.length / 4).fill(Number.NaN).buffer),
)
const tooShort = saying((payload) => payload.slice(4))

const swarm: ProtocolSwarm = { protocol, n: 7, f: 2, rule: 'multikrum', steps: 20, apart: 0, noise: 0.1 }
const attackersAt = (...attackers: readonly (readonly [number, Attacker])[]) => new Map(attackers)
const ones = new Float32Array(6).fill(1)

test('with `average` and without attackers it is plain SGD', async () => {
  const { models, best } = await runProtocol({ ...swarm, f: 0, rule: 'average', apart: 0.3, noise: 0 })
  const [theta = []] = models.values()
  for (const [k, x] of theta.entries()) {
    const center = best[k] ?? Number.NaN
    assert.ok(Math.abs(x - center * (1 - 0.8 ** swarm.steps)) < 1e-6, `coordinate ${k}`)
  }
})

for (const [rule, f] of [
  ['multikrum', 8],
  ['bulyan', 4],
  ['bulyan-multikrum', 4],
] as const)
  test(`${rule} with ${f} attackers among 19 workers: the model stays as near to the optimum as the noise allows`, async () => {
    for (const [i, attack] of attacks.entries()) {
      const seed = f + i
      const error = await errorOf({ rule, f, seed, attacks: all(positions(1, f), attack) })
      assert.ok(error < 3 * oneNoise, `${attack}, fixed seed ${seed}: ${error}`)
    }
  })

test('`average` fails under them, and Multi-Krum fails under n - f - 1 equal vectors', async () => {
  const average = await errorOf({ rule: 'average', f: 0, attacks: all(positions(1, 8), 'ipm:tau=10') })
  assert.ok(average > 1e3, `${average}`)
  for (const rule of ['multikrum', 'bulyan']) {
    const f = rule === 'bulyan' ? 4 : 8
    const error = await errorOf({ rule, f, attacks: all(positions(1, 10), 'ipm:tau=10') })
    assert.ok(error > 1e3, `${rule}: ${error}`)
  }
})

test('f silent workers stop nothing, and the server stops waiting for them after two steps', async () => {
  const attackers = attackersAt([6, silent], [7, silent])
  const { models, world, reports } = await runProtocol({ ...swarm, attackers })
  assert.ok(farthestFrom(ones, models.values()) < 0.3)
  assert.equal(reports[0]?.length, swarm.steps)
  // Two deadlines of 200 ms, and two messages of at most 20 ms a step.
  assert.ok(world.clock.now() <= 2 * 200 + 20 * 2 * 20 + 20, `${world.clock.now()} ms`)
  assert.deepEqual(reports[0]?.[0]?.gradient?.missing, ['p006', 'p007'])
})

test('with f + 1 silent workers the server waits', async () => {
  const attackers = attackersAt([5, silent], [6, silent], [7, silent])
  await assert.rejects(runProtocol({ ...swarm, attackers }), (error) => isCodedError(error, 'SIM_STALLED'))
})

test('an invalid vector is a fault, and its sender counts as missing', async () => {
  for (const rubbish of [notANumber, tooShort]) {
    const attackers = attackersAt([1, rubbish], [7, silent])
    const { models, world, reports } = await runProtocol({ ...swarm, attackers })
    assert.ok(farthestFrom(ones, models.values()) < 0.3)
    assert.deepEqual([...new Set(world.blames.map(({ peer }) => peer))], ['p001'])
    assert.equal(reports[0]?.[0]?.gradient?.exchanges[0]?.late, rubbish === notANumber ? 1 : 2)
  }
})

test('a late honest worker counts among the f, and receives the trained model', async () => {
  const workMs = (member: number) => constant(member === 3 ? 250 : 1)
  const { models, reports, world } = await runProtocol({ ...swarm, workMs })
  assert.ok(farthestFrom(ones, models.values()) < 0.3)
  assert.deepEqual(world.blames, [])
  assert.ok((reports[3]?.length ?? 0) > 0)
})

test('every member reports every step, and there are no faults', async () => {
  const { models, reports, world } = await runProtocol({ ...swarm, steps: 5 })
  assert.deepEqual([...models.keys()], [0])
  for (const of of reports)
    assert.deepEqual(
      of.map(({ step }) => step),
      [1, 2, 3, 4, 5],
    )
  assert.deepEqual(world.blames, [])
})

test('a worker that sends a model gets a fault, and nobody loads the model', async () => {
  const usurper: Attacker = {
    mesh: (mesh) => {
      const model = f32(6).encode(new Float32Array(6).fill(99))
      return wrapMesh(mesh, {
        publish: async (tag, payload, options) => {
          await mesh.publish(modelTag(tag.step), model)
          await mesh.publish(tag, payload, options)
        },
      })
    },
  }
  const { models, world } = await runProtocol({ ...swarm, attackers: attackersAt([2, usurper]) })
  assert.ok(farthestFrom(ones, models.values()) < 0.3)
  const blamed = world.blames.filter(({ kind }) => kind === 'AGREEMENT_WRONG_ROLE')
  assert.deepEqual([...new Set(blamed.map(({ peer }) => peer))], ['p002'])
  assert.ok(blamed.length >= 5)
})

test('a Byzantine server controls the model, and a silent one stops learning', async () => {
  const { world } = await runProtocol({ ...swarm, steps: 6, attackers: attackersAt([0, scaled(-50)]) })
  const over = new AbortController()
  for await (const { payload } of (world.meshes[1] as Mesh).listen(modelTag(7), { signal: over.signal })) {
    const model = new Float32Array(payload.slice().buffer)
    assert.ok(farthestFrom(ones, [model]) > 10)
    over.abort()
  }
  assert.deepEqual(world.blames, [])
  await assert.rejects(runProtocol({ ...swarm, attackers: attackersAt([0, silent]) }), (error) =>
    isCodedError(error, 'SIM_STALLED'),
  )
})

test('a model or gradient that is not finite ends learning with AGREEMENT_DIVERGED', async () => {
  await assert.rejects(runProtocol({ ...swarm, rate: 1e30 }), (error) =>
    isCodedError(error, 'AGREEMENT_DIVERGED'),
  )
})
