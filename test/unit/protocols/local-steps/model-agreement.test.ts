/** The agreements on models of robust local steps: their contraction, their times and their traffic. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { diameter } from '../../../../src/gar/spread.ts'
import { constant } from '../../../../src/lab/simulator/links.ts'
import { wrapMesh } from '../../../../src/messaging/wrap-mesh.ts'
import { omitRepeatedModels } from '../../../../src/protocols/local-steps/repeated-models.ts'
import { modelTag } from '../../../../src/protocols/tags.ts'
import { swarm } from '../../lab/simulator/small-swarm.ts'
import { createAttackers } from '../attackers.ts'
import { type Attacker, dimension, runProtocol, trafficIn } from '../protocol-swarm.ts'

const base = { n: 7, f: 2, steps: 5, rate: 0.2, apart: 1, rule: 'arc>caf', latency: constant(5) }

test('every agreement halves the distance of honest models as often as asked, under equivocation', async () => {
  // src/agreement/PROOFS.md 4: the least k with 2 (2/3)^k <= 2^-halvings. With the trimmed midpoint after the first
  // exchange, six halvings take 8 exchanges instead of 12 (src/agreement/model-exchanges.ts).
  for (const { halvings, exchanges } of [
    { halvings: 1, exchanges: 4 },
    { halvings: 6, exchanges: 8 },
  ]) {
    const protocol = `local-steps:halvings=${halvings},every=2`
    const attackers = createAttackers('equivocate', [5, 6], { protocol })
    const honest = (await runProtocol({ ...base, protocol, attackers })).reports.slice(0, 5)
    for (const reports of honest)
      assert.deepEqual(
        reports.map(({ model }) => model?.rounds ?? 0),
        [0, exchanges, 0, exchanges, exchanges],
      )
    for (const step of [2, 4, 5]) {
      const agreements = honest.flatMap((reports) => reports[step - 1]?.model ?? [])
      const before = diameter(agreements.map((agreement) => agreement.before))
      const after = diameter(agreements.map((agreement) => agreement.after))
      assert.ok(before > 0 && after <= before / 2 ** halvings, `step ${step}: ${before} to ${after}`)
    }
  }
})

test('equal models are sent once, and attackers take part in every exchange', async () => {
  const protocol = 'local-steps'
  const attackers = createAttackers('ipm', [5, 6], { protocol })
  const { trace, reports, world } = await runProtocol({ ...base, protocol, attackers })
  assert.deepEqual(trafficIn(trace, base.steps + 1), { messages: 4 * 42, bytes: 42 * 4 * dimension })
  assert.deepEqual(
    reports[0]?.at(-1)?.model?.exchanges.map(({ late }) => late),
    [0, 0, 0, 0],
  )
  assert.deepEqual(world.blames, [])
})

test('an empty payload repeats the previous model of the same sender and step, in any order of arrival', async () => {
  const [mesh = assert.fail()] = swarm({ n: 2, seed: 1 }).meshes
  const message = (from: string, step: number, round: number, ...bytes: number[]) => ({
    from,
    tag: { ...modelTag(step), round },
    payload: Uint8Array.from(bytes),
  })
  async function* listen() {
    yield* [message('a', 1, 3), message('a', 1, 0, 7), message('b', 1, 1), message('a', 2, 1)]
    yield* [message('a', 1, 2), message('a', 1, 1, 8), message('a', 1, 4)]
  }
  const restoring = omitRepeatedModels(wrapMesh(mesh, { listen }))
  const restored = []
  for await (const model of restoring.listen({ phase: 'model', kind: 'value' }, new AbortController()))
    restored.push(model)
  assert.deepEqual(
    restored,
    [7, 8, 8, 8, 8].map((byte, round) => message('a', 1, round, byte)),
  )
})

test('a member gives up an agreement in between that the others have completed without it', async () => {
  const published = new Set<number>()
  const deaf: Attacker = {
    mesh: (mesh) =>
      wrapMesh(mesh, {
        publish(tag, payload, options) {
          if (tag.kind === 'update') published.add(tag.step)
          return mesh.publish(tag, payload, options)
        },
        async *listen(pattern, options) {
          for await (const delivery of mesh.listen(pattern, options))
            if (delivery.tag.phase !== 'model' || delivery.tag.step !== 3) yield delivery
        },
      }),
  }
  const slowly = { steps: 12, workMs: () => constant(5000), attackers: new Map([[6, deaf]]) }
  await runProtocol({ ...base, ...slowly, protocol: 'local-steps:local=1,every=2' })
  assert.ok(!published.has(3) && [...published].some((step) => step > 3), [...published].join())
})
