/** Robust local steps: what members compute, late and refused updates, absences, and attackers. */

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { interceptMessages } from '../../../../src/attack/intercept.ts'
import { dequantise, maxExactParameters } from '../../../../src/gar/kernels/quantisation.ts'
import { constant } from '../../../../src/lab/simulator/links.ts'
import type { Mesh, Tag } from '../../../../src/messaging/mesh.ts'
import { wrapMesh } from '../../../../src/messaging/wrap-mesh.ts'
import { updateTags, updateWindow } from '../../../../src/protocols/local-steps/updates/positions.ts'
import { updateDecoder } from '../../../../src/protocols/local-steps/updates/updates.ts'
import { parseProtocol } from '../../../../src/protocols/protocol-table.ts'
import { seeded, seedsUpTo } from '../../lab/simulator/seeded.ts'
import { createAttackers } from '../attackers.ts'
import { distanceOf, pulling } from '../papers/averaging/descent.ts'
import { type Attacker, farthestFrom, planOf, runProtocol, silent } from '../protocol-swarm.ts'

/** A smaller model travels exactly. */
const quantised = maxExactParameters + 1

const base = {
  protocol: 'local-steps:local=5',
  n: 7,
  f: 2,
  steps: 12,
  rate: 0.2,
  apart: 0.05,
  rule: 'arc>caf',
}

function updating(change: (payload: Uint8Array, tag: Tag) => Uint8Array): Attacker {
  return {
    mesh: (mesh: Mesh) =>
      wrapMesh(mesh, {
        publish: (tag, payload, options) =>
          mesh.publish(tag, tag.kind === 'update' ? change(payload.slice(), tag) : payload, options),
      }),
  }
}

seeded(
  'without attackers the models come close to the least mean loss, with any number of bits',
  async ({ seed }) => {
    for (const bits of [1, 4, 8]) {
      const protocol = `local-steps:local=5,bits=${bits}`
      const run = await runProtocol({ ...base, protocol, seed, dimension: quantised })
      const perParameter = farthestFrom(run.best, run.models.values()) / Math.sqrt(quantised)
      assert.ok(perParameter < 0.06, `${bits} bits: ${perParameter}`)
      assert.deepEqual(run.world.blames, [])
    }
  },
  { seeds: seedsUpTo(2) },
)

seeded(
  'two attackers do not keep the others from learning',
  async ({ seed }) => {
    const attackers = new Map([
      [1, pulling(100)],
      [4, pulling(-1)],
    ])
    const run = await runProtocol({ ...base, seed, attackers })
    assert.ok(farthestFrom(run.best, run.models.values()) < 0.3)
  },
  { seeds: seedsUpTo(2) },
)

test('refused updates count as missing, and the positions of the others stay common', async () => {
  const cases: readonly (readonly [string, number, number])[] = [
    // The largest exponent of the first scale: not finite.
    ['CODEC_NOT_FINITE', 64 + 3, 0x7f],
    // Another position after the change than the one announced.
    ['AGREEMENT_WRONG_PAYLOAD', 32, 0],
  ]
  for (const [kind, at, byte] of cases) {
    const attacker = updating((payload) => {
      payload[at] = kind === 'CODEC_NOT_FINITE' ? byte : (payload[at] ?? 0) ^ 1
      if (kind === 'CODEC_NOT_FINITE') payload[at - 1] = 0xff
      return payload
    })
    const run = await runProtocol({ ...base, steps: 3, attackers: new Map([[2, attacker]]) })
    assert.ok(
      run.world.blames.some((blame) => blame.kind === kind && blame.peer === 'p002'),
      kind,
    )
    for (const { gradient } of run.reports.flat()) assert.deepEqual(gradient?.missing, ['p002'], kind)
  }
})

test('the others continue without silent members', async () => {
  const run = await runProtocol({ ...base, attackers: new Map([1, 5].map((member) => [member, silent])) })
  assert.ok(farthestFrom(run.best, run.models.values()) < 0.15)
  assert.deepEqual(run.reports[0]?.[3]?.gradient?.missing, ['p001', 'p005'])
})

test('a late update is applied in order, and its sender counts again', async () => {
  // In the second of six rounds the messages of one member take longer than the deadline.
  const slow: Attacker = {
    mesh: (mesh) =>
      wrapMesh(mesh, {
        async publish(tag, payload, options) {
          if (tag.step !== 2 || tag.kind !== 'update') return mesh.publish(tag, payload, options)
          await mesh.publish(tag, payload, { to: [mesh.self] })
          const others = mesh.members.map(({ peer }) => peer).filter((peer) => peer !== mesh.self)
          void mesh.clock.sleep(300).then(() => mesh.publish(tag, payload, { to: others }))
        },
      }),
  }
  const times = { latency: constant(5), workMs: () => constant(20) }
  const run = await runProtocol({ ...base, ...times, steps: 6, attackers: new Map([[3, slow]]) })
  const missing = run.reports[0]?.map(({ gradient }) => gradient?.missing.length)
  assert.equal(missing?.[1], 1)
  assert.equal(missing?.at(-1), 0)
  assert.deepEqual(run.world.blames, [])
})

test('equivocation does not drive the honest models apart', async () => {
  // Every direct message arrives before a relayed one, so each half of the members sees another position.
  const attackers = createAttackers('equivocate', [5, 6], base)
  const run = await runProtocol({ ...base, steps: 40, latency: constant(5), attackers })
  assert.ok(run.world.blames.some(({ kind }) => kind === 'MESH_EQUIVOCATION'))
  const models = run.reports
    .slice(0, 5)
    .map((reports) => reports.map(({ gradient }) => gradient?.after ?? []))
  for (let round = 0; round < 40; round++)
    for (const ofMember of models)
      assert.ok(distanceOf(models[0]?.[round] ?? [], ofMember[round] ?? []) < 0.1, `round ${round + 1}`)
  assert.ok(farthestFrom(run.best, run.models.values()) < 0.1)
})

test('attacks see how far honest positions are from their own model, and move their position', async () => {
  // An attacker that copies an honest member publishes the position of this member, up to rounding.
  const dimension = quantised
  const positions = new Map<string, number[]>()
  const recording = (attacker: Attacker): Attacker => ({
    ...attacker,
    mesh: (mesh, world, plan) => {
      const decoder = updateDecoder(dimension, { bits: 8 })
      void (async () => {
        for await (const { from, payload } of mesh.listen(updateTags, {
          signal: new AbortController().signal,
        })) {
          const update = decoder.decode(payload)
          const before = positions.get(from) ?? new Array<number>(dimension).fill(0)
          const change = 'value' in update ? dequantise(payload.subarray(64), dimension, 8) : update
          if ('value' in change)
            positions.set(
              from,
              before.map((x, k) => x + Number(change.value[k])),
            )
        }
      })()
      return attacker.mesh?.(mesh, world, plan) ?? mesh
    },
  })
  const protocol = 'local-steps:local=5,bits=8'
  const [[position, attacker] = []] = createAttackers('mimic:target=2', [6], { protocol })
  assert.ok(position !== undefined && attacker !== undefined)
  const watcher: Attacker = recording({})
  await runProtocol({
    ...base,
    protocol,
    dimension,
    attackers: new Map([
      [position, attacker],
      [0, watcher],
    ]),
  })
  const distanceTo = (peer: string) => distanceOf(positions.get('p006') ?? [], positions.get(peer) ?? [])
  assert.ok(distanceTo('p002') < distanceTo('p003') / 10, `${distanceTo('p002')} ${distanceTo('p003')}`)
})

test('a member that missed more rounds than the mesh remembers asks for whole positions', async () => {
  const asked = new Set<string | undefined>()
  const away: Attacker = {
    mesh: (mesh, world) => {
      void mesh.clock.sleep(60).then(async () => {
        const join = world.network.partition([[6], [0, 1, 2, 3, 4, 5]])
        await mesh.clock.sleep(700)
        join()
      })
      return wrapMesh(mesh, {
        ask: (peer, tag, options) => {
          if (tag.kind === 'position') asked.add(tag.origin)
          return mesh.ask(peer, tag, options)
        },
      })
    },
  }
  const times = { latency: constant(5), workMs: () => constant(20) }
  const run = await runProtocol({ ...base, ...times, steps: 30, attackers: new Map([[6, away]]) })
  const missing = run.reports[0]?.map(({ gradient }) => gradient?.missing.length) ?? []
  assert.ok(missing.filter((count) => count === 1).length >= 2 * updateWindow, missing.join())
  assert.equal(missing.at(-1), 0, missing.join())
  assert.equal(asked.size, 6)
  assert.deepEqual(run.world.blames, [])
})

test('a member that was away joins the others where they are', async () => {
  // It computes for longer than the others take for three rounds.
  const workMs = (member: number) => constant(member === 6 ? 5_000 : 1)
  const run = await runProtocol({ ...base, steps: 12, deadlineMs: 100, workMs })
  const steps = run.reports[6]?.map(({ step }) => step) ?? []
  assert.ok(steps.length < base.steps && steps.at(-1) === base.steps, steps.join())
  assert.ok(distanceOf(run.best, run.models.get(6) ?? []) < 0.3)
})

test('a member that skips rounds does not skip the one in which the others wait for it', async () => {
  let reached = 0
  const published: { step: number; reached: number }[] = []
  const steady = updating((payload, { step }) => {
    reached = step
    return payload
  })
  const sleepy: Attacker = {
    mesh: (mesh) =>
      wrapMesh(mesh, {
        async publish(tag, payload, options) {
          published.push({ step: tag.step, reached })
          await mesh.publish(tag, payload, options)
          if (tag.step === 1) while (reached < 5) await mesh.clock.sleep(1)
          if (tag.step === 1) await mesh.clock.sleep(10)
        },
      }),
  }
  const attackers = new Map([
    [0, steady],
    [6, sleepy],
  ])
  await runProtocol({ ...base, steps: 7, latency: constant(5), workMs: () => constant(100), attackers })
  assert.deepEqual(published[1], { step: 5, reached: 5 })
})

test('the guard separates what is proven from what was measured', () => {
  const protocol = parseProtocol('local-steps')
  const assess = (n: number, f: number) => protocol.assess(planOf({ ...base, n, f }))
  const proven = assess(7, 2)
  assert.equal(proven.standing, 'proven')
  assert.match(
    proven.sentence,
    /after the last round, .* at most 1\/2 in 4 exchanges: each exchange leaves at most 0.667 .*; that the rounds .* not proven, .* measured with the rule arc>caf/,
  )
  assert.deepEqual(
    proven.phases.map(({ phase, standing }) => [phase, standing]),
    [
      ['gradient', 'runnable'],
      ['model', 'proven'],
    ],
  )
  assert.equal(assess(6, 2).standing, 'outside-proof')
  assert.equal(assess(4, 2).standing, 'impossible')
})

test('the guard cites measurements only for the rule in use', () => {
  const citedFor = (rule: string) =>
    parseProtocol('local-steps')
      .assess(planOf({ ...base, rule }))
      .sentence.split('measured with the rule ')[1]
  for (const rule of ['arc>caf', 'arc>caf>clamp', 'lenient>clamp']) assert.equal(citedFor(rule), rule)
  for (const rule of ['median', 'krum', 'krum>clamp']) assert.equal(citedFor(rule), undefined)
})

test('an update that fits no position does not stop members while another one skips the step', async () => {
  const unusable: Attacker = {
    mesh: (mesh) =>
      interceptMessages(
        mesh,
        (message) => message.send(message.payload.slice().fill(7, 0, 64)),
        ({ kind, step }) => kind === 'update' && step >= 2,
      ),
  }
  // Members 0 and 1 lack a third position in step 2. Member 2 has one, because it receives its own update.
  const skipping: Attacker = {
    mesh: (mesh) =>
      wrapMesh(mesh, {
        publish: (tag, payload, options) =>
          mesh.publish(tag, payload, tag.step === 2 ? { to: [mesh.self] } : options),
        offer: (tag, payload) => (tag.step === 2 ? undefined : mesh.offer(tag, payload)),
      }),
  }
  const attackers = new Map([
    [2, skipping],
    [3, unusable],
  ])
  const { reports } = await runProtocol({ ...base, n: 4, f: 1, steps: 5, attackers })
  assert.deepEqual(
    reports[0]?.map(({ step }) => step),
    [1, 3, 4, 5],
  )
})

test("no update of an evaluator moves a model, and it ends with the others' model", async () => {
  const swarm = { ...base, n: 4, f: 1, steps: 4, rule: 'lenient>clamp' }
  const without = await runProtocol(swarm)
  const { models, reports } = await runProtocol({
    ...swarm,
    n: 5,
    options: { evaluators: new Set(['p004']) },
  })
  assert.equal(models.size, 5)
  for (const model of models.values()) assert.deepEqual(model, without.models.get(0))
  for (const { gradient } of reports.flat())
    assert.deepEqual([gradient?.received.length, gradient?.missing], [4, []])
})
