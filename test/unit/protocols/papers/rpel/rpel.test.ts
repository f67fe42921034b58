/** RPEL in the simulator: attacks on pulling peers, silent and slow peers, the draw, and the guard. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Policy } from '../../../../../src/agreement/contraction.ts'
import { diameter } from '../../../../../src/gar/spread.ts'
import { memberName } from '../../../../../src/lab/simulator/world.ts'
import { f32 } from '../../../../../src/messaging/codec.ts'
import type { PeerId } from '../../../../../src/messaging/mesh.ts'
import { wrapMesh } from '../../../../../src/messaging/wrap-mesh.ts'
import { drawPeers } from '../../../../../src/protocols/papers/rpel/sampling.ts'
import { parseProtocol } from '../../../../../src/protocols/protocol-table.ts'
import { seededRandom } from '../../../../../src/util/prng.ts'
import { seeded } from '../../../lab/simulator/seeded.ts'
import { createAttackers } from '../../../protocols/attackers.ts'
import {
  type Attacker,
  dimension,
  farthestFrom,
  type ProtocolSwarm,
  planOf,
  runProtocol,
} from '../../../protocols/protocol-swarm.ts'

const swarm = {
  protocol: 'rpel',
  n: 20,
  f: 2,
  steps: 20,
  modelRule: 'nnm>trmean',
  deadlineMs: 500,
} satisfies Partial<ProtocolSwarm>

/** Answers each request with `forge(asker)`. */
function answering(forge: (asker: PeerId) => Uint8Array | undefined): Attacker {
  return { mesh: (mesh) => wrapMesh(mesh, { offer: (tag) => mesh.offer(tag, forge) }) }
}

const vector = (value: number) => f32(dimension).encode(new Float32Array(dimension).fill(value))
const twoAttackers = (attacker: Attacker) => new Map([3, 11].map((position) => [position, attacker]))

const attacks = [
  'ipm:tau=10',
  'sign-flip',
  'constant',
  'equivocate',
  'dissensus',
  'alie',
  'mimic',
  'silent',
  'nan',
  'garbage',
]

for (const [i, attack] of attacks.entries())
  seeded(
    `honest models stay near the optimum with one attacker among fourteen peers: ${attack}`,
    async ({ seed, onTrace }) => {
      const { models, best, world } = await runProtocol({
        ...swarm,
        n: 14,
        f: 1,
        steps: 16,
        seed,
        onTrace,
        attackers: createAttackers(attack, [i]),
      })
      assert.ok(farthestFrom(best, models.values()) < 0.35, `${farthestFrom(best, models.values())}`)
      assert.ok(diameter([...models.values()]) < 0.45, `${diameter([...models.values()])}`)
      assert.ok(world.blames.every(({ peer }) => peer === memberName(i)))
    },
    { seeds: [i + 1] },
  )

test('attackers gain nothing by answering each peer differently', async () => {
  const random = seededRandom(1, 'lies')
  const { models, best } = await runProtocol({
    ...swarm,
    attackers: twoAttackers(answering(() => vector(1000 * random.normal()))),
  })
  assert.ok(farthestFrom(best, models.values()) < 0.35)
  const half = answering((asker) => vector(asker < 'p010' ? 100 : -100))
  const split = await runProtocol({ ...swarm, attackers: twoAttackers(half) })
  assert.ok(diameter([...split.models.values()]) < 0.45)
})

test('eight attackers control the model if two are declared, and two do if none is', async () => {
  const eight = [0, 2, 4, 6, 8, 10, 12, 14]
  const { models, best } = await runProtocol({ ...swarm, attackers: createAttackers('ipm:tau=10', eight) })
  assert.ok(farthestFrom(best, models.values()) > 1)
  const plain = await runProtocol({
    ...swarm,
    f: 0,
    modelRule: 'average',
    attackers: createAttackers('constant', [3, 11]),
  })
  assert.ok(farthestFrom(plain.best, plain.models.values()) > 1)
})

test('models from peers that were not asked are ignored', async () => {
  const pusher: Attacker = {
    mesh: (mesh) =>
      wrapMesh(mesh, {
        offer: (tag, payload) => {
          mesh.offer(tag, payload)
          const others = mesh.members.map(({ peer }) => peer).filter((peer) => peer !== mesh.self)
          mesh.publish(tag, vector(1000), { to: others }).catch(() => {})
        },
      }),
  }
  const honest = await runProtocol({ ...swarm, attackers: twoAttackers({ mesh: (mesh) => mesh }) })
  const pushed = await runProtocol({ ...swarm, attackers: twoAttackers(pusher) })
  for (const [position, model] of pushed.models) assert.deepEqual(model, honest.models.get(position))
})

test('silent peers cost some deadlines, and then nobody waits for them', async () => {
  const steps = 60
  const { reports } = await runProtocol({ ...swarm, steps, attackers: createAttackers('silent', [3, 11]) })
  for (const [position, own] of reports.entries()) {
    assert.equal(own.length, [3, 11].includes(position) ? 0 : steps)
    const waits = own.filter(({ times }) => times.exchangeMs >= swarm.deadlineMs)
    // Three for each silent peer, and some for peers that were delayed by these waits.
    assert.ok(waits.length <= 10, `${position}: ${waits.length} deadlines`)
    assert.ok(waits.every(({ step }) => step <= 30))
  }
})

test('if too few models arrive for any rule, a peer keeps its own step, reports it and continues', async () => {
  const ten = Array.from({ length: 10 }, (_, i) => 2 * i)
  const { reports } = await runProtocol({ ...swarm, steps: 5, attackers: createAttackers('silent', ten) })
  const refused = reports.flat().filter(({ refusal }) => refusal !== undefined)
  assert.equal(reports.flat().length, 50)
  assert.ok(refused.length > 0)
  for (const { model, received = [], missing = [], refusal } of refused) {
    assert.equal(model, undefined)
    assert.ok(received.length < 5 && received.length + missing.length === 7, refusal)
  }
})

test('peers wait for a slow peer even if others are silent', async () => {
  const slow = 5
  const { reports } = await runProtocol({
    ...swarm,
    steps: 40,
    workMs: (member) => () => (member === slow ? 20 : 0),
    attackers: createAttackers('silent', [3, 11]),
  })
  assert.equal(reports[slow]?.filter(({ refusal }) => refusal !== undefined).length, 0)
  const late = reports
    .flat()
    .flatMap(({ model }) => model?.missing ?? [])
    .filter((peer) => peer === memberName(slow))
  // Of about 240 pulls from it.
  assert.ok(late.length < 24, `missing ${late.length} times`)
})

test('a peer draws others only after its own model is fixed and offered', async () => {
  const actions: string[] = []
  const observed: Attacker = {
    mesh: (mesh) => ({
      ...wrapMesh(mesh, {
        offer: (tag, payload) => {
          actions.push(`offer ${tag.step}`)
          mesh.offer(tag, payload)
        },
        ask: (peer, tag, options) => {
          actions.push(`ask ${tag.step}`)
          return mesh.ask(peer, tag, options)
        },
      }),
      random: {
        ...mesh.random,
        below: (bound) => {
          actions.push('draw')
          return mesh.random.below(bound)
        },
      },
    }),
  }
  await runProtocol({ ...swarm, steps: 2, attackers: new Map([[4, observed]]) })
  const expected = (step: number) => [
    `offer ${step}`,
    ...Array.from({ length: 6 }, () => 'draw'),
    ...Array.from({ length: 6 }, () => `ask ${step}`),
  ]
  assert.deepEqual(actions, [...expected(1), ...expected(2)])
})

test('each other peer is drawn equally often, and at most once per draw', () => {
  const members = Array.from({ length: 12 }, (_, i) => ({ peer: memberName(i), role: 'peer' }))
  const mesh = { members, self: memberName(4), random: seededRandom(1, 'draws') } as const
  const counts = new Map<PeerId, number>()
  const draws = 4000
  for (let i = 0; i < draws; i++) {
    const drawn = drawPeers(mesh, 5)
    assert.deepEqual(drawn, [...new Set(drawn)].sort())
    assert.equal(drawn.length, 5)
    for (const peer of drawn) counts.set(peer, (counts.get(peer) ?? 0) + 1)
  }
  assert.equal(counts.size, 11)
  assert.ok(!counts.has(memberName(4)))
  const expected = (draws * 5) / 11
  const deviation = Math.sqrt(draws * (5 / 11) * (6 / 11))
  for (const [peer, count] of counts)
    assert.ok(Math.abs(count - expected) < 4 * deviation, `${peer}: ${count}`)
})

test('the guard needs an honest majority among the pulled models and a deadline, and never calls a swarm proven', () => {
  const assess = (
    text: string,
    n: number,
    f: number,
    policy: Policy = 'synchronous',
    modelRule = 'nnm>trmean',
  ) => parseProtocol(text).assess({ ...planOf({ ...swarm, n, f, modelRule }), policy })
  assert.match(
    assess('rpel', 100, 10).sentence,
    /no honest member pulls from more than 9 attackers among 27 members in 200 rounds/,
  )
  for (const [text, n, f, standing] of [
    ['rpel', 100, 10, 'outside-proof'],
    ['rpel:pulls=15', 100, 10, 'outside-proof'],
    ['rpel:pulls=10', 100, 10, 'impossible'],
    ['rpel:pulls=15', 100, 20, 'impossible'],
    ['rpel', 4, 1, 'outside-proof'],
    ['rpel', 3, 1, 'outside-proof'],
    ['rpel', 2, 1, 'impossible'],
  ] as const)
    assert.equal(assess(text, n, f).standing, standing, `${text}, n = ${n}, f = ${f}`)
  assert.equal(assess('rpel:pulls=15', 100, 10, 'synchronous', 'bulyan').standing, 'impossible')
  assert.equal(assess('rpel', 100, 10, 'quorum').standing, 'impossible')
  assert.equal(assess('rpel', 100, 10, 'reliable').standing, 'impossible')
})

test('a peer that is 8 steps behind finds models to pull, and one that is 9 behind does not', async () => {
  const findsModels = async (behind: number) => {
    // The others finish while peer 0 computes its first step.
    const workMs = (member: number) => () => (member === 0 ? 60_000 : 0)
    const { reports } = await runProtocol({ ...swarm, n: 6, f: 1, steps: 1 + behind, workMs })
    return reports[0]?.[0]?.model !== undefined
  }
  assert.deepEqual([await findsModels(8), await findsModels(9)], [true, false])
})
