/** A member that only evaluates has no say in the model, even where no attacker is tolerated. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { constant } from '../../../../src/lab/simulator/links.ts'
import { memberName } from '../../../../src/lab/simulator/world.ts'
import { wrapMesh } from '../../../../src/messaging/wrap-mesh.ts'
import { parseProtocol } from '../../../../src/protocols/protocol-table.ts'
import { bytesOf } from '../../../../src/util/typed-array.ts'
import { type Attacker, dimension, type ProtocolSwarm, planOf, runProtocol } from '../protocol-swarm.ts'

const base = { protocol: 'local-steps:local=2', n: 3, f: 0, steps: 4, rule: 'lenient>clamp' }

const forgesModels: Attacker = {
  mesh: (mesh) =>
    wrapMesh(mesh, {
      publish: (tag, payload, options) =>
        mesh.publish(
          tag,
          tag.phase === 'model' ? bytesOf(new Float32Array(dimension).fill(1000)) : payload,
          options,
        ),
    }),
}

async function assertNoInfluence(swarm: ProtocolSwarm, evaluator: Attacker): Promise<void> {
  const without = await runProtocol(swarm)
  const { models } = await runProtocol({
    ...swarm,
    n: swarm.n + 1,
    options: { evaluators: new Set([memberName(swarm.n)]) },
    attackers: new Map([...(swarm.attackers ?? []), [swarm.n, evaluator]]),
  })
  assert.deepEqual(models, without.models)
}

test('with f = 0, an evaluator cannot set the final model', () => assertNoInfluence(base, forgesModels))

test('an evaluator cannot set the model in an agreement between rounds', () =>
  assertNoInfluence({ ...base, protocol: 'local-steps:local=2,every=1' }, forgesModels))

test('an evaluator cannot help f attackers to outvote the others', () =>
  assertNoInfluence({ ...base, n: 4, f: 1, attackers: new Map([[3, forgesModels]]) }, forgesModels))

test("an evaluator's model does not stand in for a late one that the rule needs", () => {
  const link = (from: number) => ({ latency: constant(from === 2 ? 2000 : 5) })
  return assertNoInfluence({ ...base, f: 1, link }, forgesModels)
})

test('an evaluator that claims to be rounds ahead makes nobody skip its training', () =>
  assertNoInfluence(base, {
    mesh: (mesh) =>
      wrapMesh(mesh, {
        async publish(tag, payload, options) {
          if (tag.kind !== 'update') return mesh.publish(tag, payload, options)
          if (tag.step === 1) for (const step of [1, 2, 3, 4]) await mesh.publish({ ...tag, step }, payload)
        },
      }),
  }))

test('the closing agreement takes the exchanges that the trainers need', () => {
  const protocol = parseProtocol('local-steps')
  const plan = planOf({ ...base, n: 7, f: 2 })
  const evaluated = { ...plan, n: 12, evaluators: new Set([7, 8, 9, 10, 11].map((i) => memberName(i))) }
  assert.equal(protocol.assess(evaluated).sentence, protocol.assess(plan).sentence)
})
