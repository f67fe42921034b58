/** Clipped gossip in the simulator: attacks on neighbours, silent and late peers, and the guard. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Policy } from '../../../../../src/agreement/contraction.ts'
import { diameter } from '../../../../../src/gar/spread.ts'
import { memberName } from '../../../../../src/lab/simulator/world.ts'
import { createGraph } from '../../../../../src/protocols/papers/topology/graph.ts'
import { parseProtocol } from '../../../../../src/protocols/protocol-table.ts'
import { seeded } from '../../../lab/simulator/seeded.ts'
import { createAttackers } from '../../../protocols/attackers.ts'
import { farthestFrom, type ProtocolSwarm, planOf, runProtocol } from '../../../protocols/protocol-swarm.ts'

const names = ['clipped-gossip', 'cs-plus', 'gts'] as const
const swarm = { n: 12, f: 1, steps: 25 } satisfies Partial<ProtocolSwarm>
const attacks = [
  'constant',
  'ipm:tau=10',
  'equivocate',
  'dissensus:epsilon=3',
  'nan',
  'alie',
  'garbage',
  'silent',
]

for (const name of names)
  for (const [i, attack] of attacks.entries()) {
    if (name !== 'cs-plus' && i % 2 === 0) continue
    seeded(
      `${name}: honest models stay near the optimum with one attacker among twelve peers: ${attack}`,
      async ({ seed, onTrace }) => {
        const { models, best, world } = await runProtocol({
          ...swarm,
          protocol: `${name}:degree=6`,
          seed,
          onTrace,
          attackers: createAttackers(attack, [i]),
        })
        assert.ok(farthestFrom(best, models.values()) < 0.45, `${farthestFrom(best, models.values())}`)
        assert.ok(diameter([...models.values()]) < 0.6, `${diameter([...models.values()])}`)
        assert.ok(world.blames.every(({ peer }) => peer === memberName(i)))
      },
      { seeds: [i + 1] },
    )
  }

test('with liars=0, plain averaging, a single attacker controls the models', async () => {
  const protocol = 'cs-plus:degree=6,liars=0'
  for (const [attack, minDistance] of [
    ['ipm:tau=10', 0.8],
    ['constant', 10],
    ['equivocate', 1],
  ] as const) {
    const { models, best } = await runProtocol({
      ...swarm,
      protocol,
      attackers: createAttackers(attack, [3]),
    })
    assert.ok(
      farthestFrom(best, models.values()) > minDistance,
      `${attack}: ${farthestFrom(best, models.values())}`,
    )
  }
  const apart = await runProtocol({
    ...swarm,
    protocol: 'cs-plus:graph=complete,liars=0',
    attackers: createAttackers('dissensus:epsilon=3', [3]),
  })
  assert.ok(diameter([...apart.models.values()]) > 10)
})

test('three attackers control the model if only one is declared', async () => {
  for (const name of names) {
    const protocol = `${name}:graph=complete,liars=1`
    const { models, best } = await runProtocol({
      ...swarm,
      protocol,
      attackers: createAttackers('constant', [0, 4, 8]),
    })
    assert.ok(farthestFrom(best, models.values()) > 10, name)
    const tolerated = await runProtocol({ ...swarm, protocol, attackers: createAttackers('constant', [4]) })
    assert.ok(farthestFrom(tolerated.best, tolerated.models.values()) < 0.45, name)
  }
})

test('a peer sends its model to its neighbours only, and to all of them', async () => {
  const { trace } = await runProtocol({ ...swarm, steps: 2, protocol: 'cs-plus:degree=4,seed=7' })
  const links = new Set(trace.map((line) => line.split(' ')[1]))
  const graph = createGraph('random', swarm.n, { degree: 4, seed: 7 })
  const expected = graph.flatMap((neighbours, i) =>
    neighbours.map((j) => `${memberName(i)}>${memberName(j)}`),
  )
  assert.deepEqual([...links].sort(), expected.sort())
})

test('a silent peer costs its neighbours three deadlines, and nobody gives up on a slow peer because of it', async () => {
  const [silent, slow] = [1, 5]
  const { world, reports } = await runProtocol({
    ...swarm,
    protocol: 'cs-plus:graph=complete',
    steps: 40,
    latency: () => 10,
    workMs: (member) => () => (member === slow ? 20 : 0),
    attackers: createAttackers('silent', [silent]),
  })
  // Each step takes the slow peer 80 ms, and its message 10 ms.
  assert.ok(world.clock.now() <= 3 * 200 + 40 * 90 + 1, `${world.clock.now()} ms`)
  const missing = reports
    .flat()
    .filter(({ step, model }) => step > 10 && model?.missing.includes(memberName(slow)))
  assert.equal(missing.length, 0)
})

seeded(
  'a slow peer with a silent neighbour is late for a while, and then in time again',
  async ({ seed, onTrace }) => {
    const silent = 1
    const graph = createGraph('random', 20, { degree: 8, seed: 1 })
    const slow = graph[silent]?.[0] ?? 0
    const { reports } = await runProtocol({
      n: 20,
      f: 1,
      seed,
      onTrace,
      protocol: 'cs-plus:degree=8',
      steps: 30,
      workMs: (member) => () => (member === slow ? 20 : 0),
      attackers: createAttackers('silent', [silent]),
    })
    const late = reports
      .flat()
      .filter(({ step, model }) => step > 15 && model?.missing.some((peer) => peer !== memberName(silent)))
    assert.equal(late.length, 0)
  },
  { seeds: [1, 2] },
)

test('under a quorum nobody waits for silent neighbours', async () => {
  const { models, best, reports } = await runProtocol({
    ...swarm,
    policy: 'quorum',
    protocol: 'cs-plus:degree=6',
    attackers: createAttackers('silent', [2]),
  })
  assert.equal(reports.flat().length, 11 * swarm.steps)
  assert.ok(farthestFrom(best, models.values()) < 0.6)
})

test('a swarm is proven if its contraction factor is below 1, and otherwise outside the proof', () => {
  const assess = (text: string, n: number, f: number, policy: Policy = 'synchronous', late = 0) =>
    parseProtocol(text).assess({ ...planOf({ ...swarm, protocol: text, n, f, late }), policy })
  for (const [text, n, f, standing] of [
    ['cs-plus:graph=complete', 6, 1, 'proven'],
    ['cs-plus:graph=complete', 5, 1, 'outside-proof'],
    ['cs-plus:graph=complete', 1000, 199, 'proven'],
    ['gts:graph=complete', 10, 1, 'proven'],
    ['gts:graph=complete', 9, 1, 'outside-proof'],
    ['clipped-gossip:graph=complete', 20, 1, 'proven'],
    ['clipped-gossip:graph=complete', 10, 1, 'outside-proof'],
    ['cs-plus:degree=12', 40, 1, 'proven'],
    ['cs-plus', 40, 1, 'outside-proof'],
    ['cs-plus:graph=ring', 12, 1, 'outside-proof'],
    ['cs-plus:graph=ring', 12, 0, 'proven'],
    ['cs-plus:degree=6,liars=0', 12, 1, 'outside-proof'],
    // Three attackers, declared to be neighbours of different peers.
    ['cs-plus:degree=12,liars=1', 40, 3, 'proven'],
    ['cs-plus:degree=12', 200, 1, 'outside-proof'],
    ['cs-plus:degree=20', 150, 1, 'proven'],
    ['cs-plus:degree=20', 151, 1, 'outside-proof'],
  ] as const)
    assert.equal(assess(text, n, f).standing, standing, `${text}, n = ${n}, f = ${f}`)
  assert.equal(assess('cs-plus:graph=complete', 12, 1, 'quorum').standing, 'outside-proof')
  assert.equal(assess('cs-plus:graph=complete', 12, 1, 'synchronous', 1).standing, 'outside-proof')
  assert.equal(assess('cs-plus:graph=complete', 12, 1, 'reliable').standing, 'impossible')
  assert.match(
    assess('cs-plus:graph=ring', 12, 1).sentence,
    /1 attackers among 2 neighbours .* needs neighbours >= 2 liars \+ 1/,
  )
})
