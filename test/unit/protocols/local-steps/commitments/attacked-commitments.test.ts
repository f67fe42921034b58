/** The meshes through which a staged attack, here at member d, sends its updates. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { wrapMesh } from '../../../../../src/messaging/wrap-mesh.ts'
import {
  committingFirst,
  revealingEarly,
} from '../../../../../src/protocols/local-steps/commitments/attacked-commitments.ts'
import {
  a,
  b,
  c,
  commitmentOf,
  d,
  evaluator,
  listOf,
  ScriptedSwarm,
  tagOf,
  trainers,
} from './scripted-swarm.ts'

const update = Uint8Array.of(1)
const other = Uint8Array.of(2)
const withoutD = listOf(update, [a, b, c])

function stage() {
  const swarm = new ScriptedSwarm()
  const sent: unknown[][] = []
  const lateSteps: number[] = []
  const network = wrapMesh(swarm.meshOf(d), {
    async publish({ kind }, payload, options) {
      sent.push([kind, payload, ...(options?.to ?? [])])
    },
  })
  const mesh = committingFirst(network, { trainers, f: 1, onLate: (step) => lateSteps.push(step) })
  return { swarm, network, mesh, sent, lateSteps }
}

test('an attack gets the update in place of its commitment, and not again at the reveal', async () => {
  const { network, sent } = stage()
  const mesh = revealingEarly(network)
  await mesh.publish(tagOf('commit'), other, { commitsTo: update })
  await mesh.publish(tagOf('close'), other)
  await mesh.publish(tagOf('update'), update)
  assert.deepEqual(sent, [
    ['update', update],
    ['close', other],
  ])
})

test('each recipient of an update first gets its commitment, unless a script has sent one', async () => {
  const { mesh, sent } = stage()
  await mesh.publish(tagOf('close'), other)
  await mesh.publish(tagOf('commit'), other, { to: [a, b] })
  await mesh.publish(tagOf('update'), update, { to: [a] })
  await mesh.publish(tagOf('update'), update, { to: [b, c] })
  assert.deepEqual(sent, [
    ['close', other],
    ['commit', other, a, b],
    ['update', update, a],
    ['commit', commitmentOf(update, d), c],
    ['update', update, b, c],
  ])
})

test("an attack is told once in each round in which the trainers' closings leave it out", async () => {
  const { swarm, mesh, lateSteps } = stage()
  for (const step of [1, 2]) {
    await mesh.publish(tagOf('update', step), update, { to: [a, d] })
    await swarm.sendClosings([a, evaluator], withoutD, step)
    assert.deepEqual(lateSteps, [])
    await swarm.sendClosings([b], withoutD, step)
    assert.deepEqual(lateSteps.splice(0), [step])
    await mesh.publish(tagOf('update', step), update, { to: [b] })
    await swarm.sendClosings([c], withoutD, step)
    assert.deepEqual(lateSteps, [])
  }
})

test('an attack that sends its update to nobody else is not late', async () => {
  const { swarm, mesh, lateSteps } = stage()
  await mesh.publish(tagOf('update'), update, { to: [d] })
  await swarm.sendClosings([a, b, c], withoutD)
  assert.deepEqual(lateSteps, [])
})
