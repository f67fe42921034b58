/** ByzSGD and GuanYu in the simulator: with as many attackers as their pages allow, and with more. */
import assert from 'node:assert/strict'
import { wrapMesh } from '../../../../../src/messaging/wrap-mesh.ts'
import { gradientTag, modelTag } from '../../../../../src/protocols/tags.ts'
import { seeded, seedsUpTo } from '../../../lab/simulator/seeded.ts'
import {
  type Attacker,
  dimension,
  farthestFrom,
  type ProtocolSwarm,
  runProtocol,
  silent,
} from '../../../protocols/protocol-swarm.ts'
import {
  attackersFrom,
  kinds,
  notANumber,
  reversed,
  telling,
  tooLong,
  twoFaced,
  workersModels,
} from './attackers.ts'

/** Models start at 0, about 2.4 away from the honest optimum, which is near 1 in each of 6 coordinates. */
const harmless = 0.4
const harmful = 3

const byzsgd = { protocol: 'byzsgd', n: 7, f: 2, rule: 'mda', steps: 20, apart: 0.1, noise: 0.1, first: 5 }
const guanyu = {
  protocol: 'guanyu',
  n: 9,
  f: 2,
  rule: 'multikrum',
  steps: 20,
  apart: 0.1,
  noise: 0.1,
  first: 6,
}
const swarms: readonly (ProtocolSwarm & { readonly first: number })[] = [
  { ...byzsgd, protocol: 'byzsgd:gather=4' },
  { ...byzsgd, protocol: 'byzsgd:servers=6,contract=trmean', rule: 'trmean', first: 6 },
  guanyu,
]

for (const { first, ...swarm } of swarms)
  for (const policy of ['synchronous', 'quorum'] as const)
    seeded(
      `${swarm.protocol}, ${policy}: one Byzantine server and f Byzantine workers do no harm`,
      async ({ seed, watch }) => {
        for (const [kind, attacker] of Object.entries(kinds)) {
          const attackers = new Map([
            ...attackersFrom(seed % first, 1, attacker),
            ...attackersFrom(first + seed, swarm.f, attacker),
          ])
          const run = await runProtocol({ ...swarm, policy, seed, attackers })
          watch(run.world)
          const away = farthestFrom(run.best, [...run.models.values(), ...workersModels(run)])
          assert.ok(away < harmless, `${kind}: ${away} away`)
          assert.deepEqual(
            run.reports.map((reports) => reports.length),
            run.reports.map((_, i) => (attackers.has(i) ? 0 : swarm.steps)),
            kind,
          )
        }
      },
      { seeds: seedsUpTo(policy === 'quorum' ? 2 : 1) },
    )

seeded('workers follow a single Byzantine server anywhere', async ({ seed, watch }) => {
  const alone = { ...byzsgd, protocol: 'byzsgd:servers=1,serverF=0', seed }
  const honest = await runProtocol(alone)
  watch(honest.world)
  assert.ok(farthestFrom(honest.best, workersModels(honest)) < harmless)
  for (const attacker of [reversed, twoFaced]) {
    const { world, best, ...run } = await runProtocol({ ...alone, attackers: new Map([[0, attacker]]) })
    watch(world)
    assert.ok(farthestFrom(best, workersModels({ world, best, ...run })) > harmful)
  }
})

seeded(
  'attackers that send to some members only do no harm, and stop nobody',
  async ({ seed, watch }) => {
    for (const policy of ['synchronous', 'quorum'] as const)
      for (const [server, worker] of [
        [telling(1), telling(1)],
        [telling(3), telling(2)],
        [silent, telling(1)],
        [reversed, telling(3)],
      ] as const) {
        const attackers = new Map([
          ...attackersFrom(seed, 1, server),
          ...attackersFrom(5, 1, worker),
          ...attackersFrom(6, 1, reversed),
        ])
        const protocol = 'byzsgd:gather=4'
        const run = await runProtocol({ ...byzsgd, protocol, steps: 24, policy, seed, attackers })
        watch(run.world)
        const away = farthestFrom(run.best, [...run.models.values(), ...workersModels(run)])
        assert.ok(away < harmless, `${policy}: ${away} away`)
      }
  },
  { seeds: seedsUpTo(2) },
)

/** Messages from attackers arrive first. */
const attackersFirst = (attackers: ReadonlyMap<number, Attacker>) => (from: number) => ({
  latency: () => (attackers.has(from) ? 1 : 20),
})

seeded('half of a quorum of servers, or f + 1 workers, control the models', async ({ seed, watch }) => {
  for (const { first, ...swarm } of [byzsgd, guanyu]) {
    // A quorum is 4 of 5 servers, or 5 of 6.
    const half = first === 5 ? 2 : 3
    for (const [rule, attackers] of [
      [swarm.rule, new Map(attackersFrom(0, half, reversed))],
      ['trmean', new Map(attackersFrom(first, swarm.f + 1, reversed))],
    ] as const) {
      const link = attackersFirst(attackers)
      const run = await runProtocol({ ...swarm, rule, policy: 'quorum', seed, attackers, link })
      watch(run.world)
      const away = farthestFrom(run.best, [...run.models.values(), ...workersModels(run)])
      assert.ok(away > harmful, `${swarm.protocol}, ${attackers.size} liars: ${away} away`)
    }
  }
})

seeded('a silent member costs each waiting member two deadlines', async ({ seed, watch }) => {
  const swarm = { ...byzsgd, seed, latency: () => 10, deadlineMs: 200 }
  const free = await runProtocol(swarm)
  const attackers = new Map([...attackersFrom(0, 1, silent), ...attackersFrom(5, 2, silent)])
  const run = await runProtocol({ ...swarm, attackers })
  watch(run.world)
  // Servers wait 200 ms for workers. Workers wait twice as long for servers, and so do servers for each other.
  const most = free.world.clock.now() + 2 * (200 + 400 + 400)
  assert.ok(run.world.clock.now() <= most, `${run.world.clock.now()} ms of ${most}`)
})

seeded('an invalid vector is a fault of its sender, and of nobody else', async ({ seed, watch }) => {
  for (const [attacker, fault] of [
    [notANumber, 'CODEC_NOT_FINITE'],
    [tooLong, 'CODEC_WRONG_LENGTH'],
  ] as const) {
    const { world } = await runProtocol({
      ...byzsgd,
      seed,
      attackers: new Map([...attackersFrom(2, 1, attacker), ...attackersFrom(6, 1, attacker)]),
    })
    watch(world)
    const blamed = new Set(world.blames.map(({ peer, kind }) => `${peer} ${kind}`))
    const wanted = [`p002 ${fault}`, `p006 ${fault}`]
    // A payload that is too long for its tag is rejected before it is decoded, with another code.
    const given = [...blamed].map((blame) => blame.replace('MESH_TOO_LARGE', 'CODEC_WRONG_LENGTH'))
    assert.deepEqual(given.sort(), wanted)
  }
})

seeded('models from workers and gradients from servers are faults', async ({ seed, watch }) => {
  const usurper: Attacker = {
    mesh: (mesh) =>
      wrapMesh(mesh, {
        async publish(tag, payload, options) {
          // Sends the wrong kind of message before any other member can.
          const other =
            tag.phase === 'model' ? gradientTag(tag.step) : { ...modelTag(tag.step), step: tag.step + 1 }
          const to = mesh.members.map(({ peer }) => peer).filter((peer) => peer !== mesh.self)
          if (tag.round === 0) await mesh.publish(other, new Uint8Array(4 * dimension), { to })
          await mesh.publish(tag, payload, options)
        },
      }),
  }
  const swarm = { ...byzsgd, seed, latency: () => 10 }
  const free = await runProtocol(swarm)
  const attackers = new Map([...attackersFrom(1, 1, usurper), ...attackersFrom(8, 1, usurper)])
  const run = await runProtocol({ ...swarm, attackers })
  watch(run.world)
  for (const [position, model] of run.models) assert.deepEqual(model, free.models.get(position))
  const usurped = run.world.blames.filter(({ kind }) => kind === 'AGREEMENT_WRONG_ROLE')
  assert.deepEqual([...new Set(usurped.map(({ peer }) => peer))].sort(), ['p001', 'p008'])
})
