/**
 * Gossip averaging: the mean of all models follows gradient descent, all models stay near it, and an attacker
 * reaches every peer.
 */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { createGraph } from '../../../../../src/protocols/papers/topology/graph.ts'
import { metropolisWeights } from '../../../../../src/protocols/papers/topology/metropolis-weights.ts'
import { seeded, seedsUpTo } from '../../../lab/simulator/seeded.ts'
import { farthestFrom, runProtocol, silent } from '../../../protocols/protocol-swarm.ts'
import { spectralGap } from '../topology/spectral-gap.ts'
import { bitsOf, descended, distanceOf, meanOf, pulling } from './descent.ts'

const [n, steps, rate] = [9, 20, 0.2]
const base = { n, f: 0, steps, rate, apart: 1 }
const graphs = [
  ['complete', createGraph('complete', n)],
  ['ring', createGraph('ring', n)],
  ['torus', createGraph('torus', n)],
  ['random,degree=3,seed=5', createGraph('random', n, { degree: 3, seed: 5 })],
] as const

for (const [text, graph] of graphs) {
  const protocol = `gossip-average:graph=${text}`
  seeded(
    `${text}: the mean of all models follows gradient descent, and models stay as close as the spectral gap guarantees`,
    async ({ seed }) => {
      const run = await runProtocol({ ...base, protocol, seed })
      const models = [...run.models.values()]
      assert.ok(distanceOf(meanOf(models), descended(run, rate, steps)) < 1e-4)
      // e <- W ((1 - rate) e + rate (center - mean of centers)), so |e| is at most `left` times a geometric series.
      // The centers of n peers have 6 coordinates with deviation 1, and stay below three times their expected
      // length.
      const left = 1 - spectralGap(metropolisWeights(graph))
      const centers = 3 * Math.sqrt(6 * n)
      const spread = Math.hypot(...models.map((model) => distanceOf(model, meanOf(models))))
      assert.ok(spread <= ((left * rate) / (1 - left * (1 - rate))) * centers + 1e-4, `${spread}`)
    },
    { seeds: seedsUpTo(2) },
  )

  test(`${text}: models are sent only along the edges of the graph`, async () => {
    const { trace } = await runProtocol({ ...base, protocol, steps: 2 })
    const links = new Set(trace.map((line) => line.split(' ')[1]))
    const name = (i: number) => `p00${i}`
    const edges = graph.flatMap((neighbours, i) => neighbours.map((j) => `${name(i)}>${name(j)}`))
    assert.deepEqual([...links].sort(), edges.sort())
  })

  test(`${text}: one attacker moves all models anywhere, even beyond its neighbours`, async () => {
    const run = await runProtocol({ ...base, protocol, attackers: new Map([[4, pulling(-1000)]]) })
    for (const model of run.models.values()) assert.ok(distanceOf(run.best, model) > 10)
  })

  test(`${text}: under a deadline the others continue without a silent peer`, async () => {
    // All peers have the same loss here, so averaging with weights that sum to 1 changes nothing.
    const run = await runProtocol({ ...base, apart: 0, protocol, attackers: new Map([[4, silent]]) })
    assert.ok(run.reports.every((reports, i) => i === 4 || reports.length === steps))
    assert.ok(farthestFrom(descended(run, rate, steps), run.models.values()) < 1e-5)
    assert.deepEqual(run.reports[graph[4]?.[0] ?? 0]?.[0]?.model?.missing, ['p004'])
  })
}

test('in the complete graph all models are equal after one exchange', async () => {
  const { models } = await runProtocol({ ...base, protocol: 'gossip-average' })
  const [first = new Float32Array()] = models.values()
  assert.ok(farthestFrom(first, models.values()) < 1e-6)
  const ring = await runProtocol({ ...base, protocol: 'gossip-average:graph=ring' })
  assert.equal(bitsOf(ring.models.values()).size, n)
})

test('under `quorum` f silent neighbours stop nothing', async () => {
  const protocol = 'gossip-average:graph=torus'
  const attackers = new Map([[4, silent]])
  const { reports } = await runProtocol({ ...base, protocol, f: 1, policy: 'quorum', attackers })
  assert.ok(reports.every((one, i) => i === 4 || one.length === steps))
  await assert.rejects(runProtocol({ ...base, protocol, policy: 'quorum', attackers }), /SIM_STALLED/)
})
