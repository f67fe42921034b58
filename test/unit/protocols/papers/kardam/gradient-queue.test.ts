/** Kardam's staleness stays as low as with one outstanding gradient for each worker, whichever part is the slowest. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { constant } from '../../../../../src/lab/simulator/links.ts'
import { f32 } from '../../../../../src/messaging/codec.ts'
import { wrapMesh } from '../../../../../src/messaging/wrap-mesh.ts'
import { GradientQueue } from '../../../../../src/protocols/papers/kardam/gradient-queue.ts'
import type { KardamReport } from '../../../../../src/protocols/papers/kardam/kardam-server.ts'
import {
  type Attacker,
  dimension,
  type ProtocolSwarm,
  runProtocol,
} from '../../../protocols/protocol-swarm.ts'

const [n, f, perUpdate] = [12, 2, 4]
const base = {
  protocol: `kardam:batch=${perUpdate}`,
  n,
  f,
  steps: 80,
  noise: 1,
  apart: 0,
  rate: 0.01,
  latency: constant(1),
} satisfies ProtocolSwarm

/** A vector takes 25 ms on a link, and an update takes the server 2 ms. */
const slowLinks = { link: { bytesPerSecond: 4 * dimension * 40 }, workMs: () => constant(1) }

/** Returns the accepted gradients of the second half of a run. */
async function acceptedIn(swarm: ProtocolSwarm) {
  const { reports } = await runProtocol(swarm)
  const late = (reports[0] as readonly KardamReport[]).slice(swarm.steps / 2)
  return late.flatMap(({ step, accepted }) =>
    accepted.map((gradient) => ({ worker: gradient.worker, staleness: step - gradient.step })),
  )
}

function assertFresh(accepted: readonly { readonly staleness: number }[]): void {
  const mean = accepted.reduce((sum, { staleness }) => sum + staleness, 0) / accepted.length
  assert.ok(mean < n / perUpdate + 0.5, `the mean staleness is ${mean} updates`)
}

for (const [name, timing] of Object.entries({
  'the server': { workMs: () => constant(50) },
  'the network': slowLinks,
  'a worker': { workMs: (member: number) => constant(member === 0 ? 0 : 50 + member) },
}))
  test(`if ${name} is the slowest part, the mean staleness is at most about n/M, and all workers contribute`, async () => {
    const accepted = await acceptedIn({ ...base, ...timing })
    assertFresh(accepted)
    assert.equal(new Set(accepted.map(({ worker }) => worker)).size, n)
  })

test('attackers that answer every model at once do not make honest gradients stale', async () => {
  const zeros = f32(dimension).encode(new Float32Array(dimension))
  const hasty: Attacker = {
    mesh: (mesh) => wrapMesh(mesh, { publish: (tag, _, options) => mesh.publish(tag, zeros, options) }),
  }
  const attackers = new Map([1, 2].map((position) => [position, hasty]))
  const accepted = await acceptedIn({
    ...base,
    attackers,
    link: (from, to) => (attackers.has(from) || attackers.has(to) ? {} : slowLinks.link),
    workMs: (member) => constant(attackers.has(member) ? 0 : 1),
  })
  assertFresh(accepted.filter(({ worker }) => !['p001', 'p002'].includes(worker)))
})

function queueWith(firstStep: number, answers: readonly (readonly [worker: string, step: number])[]) {
  const queue = new GradientQueue({ n: 4, f: 1, perUpdate: 1 }, firstStep)
  for (const [worker, step] of answers) queue.add({ worker, step, gradient: Float32Array.of(step) })
  return queue
}

test("a worker's newer gradient takes the place of its waiting one, and an overtaken one is ignored", () => {
  const queue = queueWith(1, [
    ['a', 1],
    ['b', 3],
    ['a', 2],
    ['b', 2],
  ])
  assert.deepEqual(queue.take(3), { worker: 'a', step: 2, gradient: Float32Array.of(2) })
  assert.deepEqual(queue.take(3), { worker: 'b', step: 3, gradient: Float32Array.of(3) })
  assert.equal(queue.take(3), undefined)
})

test('the server waits once it is n/M updates ahead of the model that f + 1 workers have answered', () => {
  const queue = queueWith(1, [
    ['slow', 1],
    ['a', 9],
    ['b', 5],
  ])
  assert.equal(queue.take(9), undefined)
  queue.add({ worker: 'c', step: 6, gradient: Float32Array.of(6) })
  assert.equal(queue.take(9)?.worker, 'slow')
})

test('a restarted server counts its lead from its own first step', () => {
  assert.equal(queueWith(100, [['a', 100]]).take(100)?.worker, 'a')
})
