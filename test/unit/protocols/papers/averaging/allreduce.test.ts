/** All-reduce of gradients: the exact mean if all peers take part, and refused steps if one does not. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Mesh, Tag } from '../../../../../src/messaging/mesh.ts'
import { wrapMesh } from '../../../../../src/messaging/wrap-mesh.ts'
import { partRange } from '../../../../../src/protocols/papers/averaging/part-exchange.ts'
import { parseProtocol } from '../../../../../src/protocols/protocol-table.ts'
import { seeded, seedsUpTo } from '../../../lab/simulator/seeded.ts'
import {
  type Attacker,
  farthestFrom,
  type ProtocolSwarm,
  planOf,
  runProtocol,
  silent,
} from '../../../protocols/protocol-swarm.ts'
import { bitsOf, descended, distanceOf, pulling } from './descent.ts'

const [steps, rate] = [8, 0.2]
const base = { n: 5, f: 0, steps, rate }
const shapes = ['ring', 'butterfly'] as const
const texts = shapes.map((shape) => `allreduce:shape=${shape}`)

/** An attacker that withholds the messages that `isKept` selects. */
function keeping(isKept: (tag: Tag) => boolean): Attacker {
  return {
    mesh: (mesh: Mesh) =>
      wrapMesh(mesh, {
        publish: async (tag, payload, options) =>
          isKept(tag) ? undefined : mesh.publish(tag, payload, options),
      }),
  }
}

for (const protocol of texts) {
  seeded(
    `${protocol}: all models are equal to the bit, and equal averaging at a server up to rounding`,
    async ({ seed }) => {
      // Six coordinates: a single part, parts of three, and seven parts of which one is empty.
      for (const n of [1, 2, 7]) {
        const swarm = { ...base, n, seed, noise: 0.5 }
        const run = await runProtocol({ ...swarm, protocol })
        const atServer = await runProtocol({ ...swarm, protocol: 'ps-average' })
        assert.equal(bitsOf(run.models.values()).size, 1, `n = ${n}`)
        assert.ok(farthestFrom(atServer.models.get(0) ?? [], run.models.values()) < 1e-5, `n = ${n}`)
        assert.ok(run.reports.flat().every(({ refusal }) => refusal === undefined))
      }
    },
    { seeds: seedsUpTo(3) },
  )

  seeded(
    `${protocol}: one attacker moves all models anywhere`,
    async ({ seed }) => {
      const run = await runProtocol({ ...base, protocol, seed, attackers: new Map([[1, pulling(100)]]) })
      assert.ok([...run.models.values()].every((model) => distanceOf(run.best, model) > 10))
    },
    { seeds: seedsUpTo(3) },
  )

  test(`${protocol}: under a deadline a silent peer makes every step fail, and models stay unchanged`, async () => {
    const run = await runProtocol({ ...base, protocol, attackers: new Map([[2, silent]]) })
    for (const [position, reports] of run.reports.entries()) {
      if (position === 2) continue
      assert.equal(reports.length, steps)
      for (const { refusal, missing } of reports) {
        assert.match(refusal ?? '', /did not arrive from p00/)
        assert.equal(missing?.length, 1)
      }
    }
    assert.ok(run.reports[3]?.every(({ missing }) => missing?.[0] === 'p002'))
    assert.ok([...run.models.values()].every((model) => model.every((x) => x === 0)))
  })

  test(`${protocol}: without a deadline a silent peer stops learning`, async () => {
    const attackers = new Map([[2, silent]])
    await assert.rejects(runProtocol({ ...base, protocol, policy: 'quorum', attackers }), /SIM_STALLED/)
  })

  test(`${protocol}: one missing message can make some peers refuse a step that others take`, async () => {
    // The last message of the mean in the ring. In the butterfly, this member's own part.
    const isLast = ({ step, kind, round }: Tag) =>
      step === 5 && kind === 'mean' && round === (protocol.endsWith('ring') ? base.n - 2 : 0)
    const run = await runProtocol({ ...base, protocol, attackers: new Map([[2, keeping(isLast)]]) })
    const refused = run.reports.map((reports) => reports.filter(({ refusal }) => refusal !== undefined))
    const atFive = refused.map((reports) => reports.some(({ step }) => step === 5))
    assert.deepEqual(
      atFive,
      protocol.endsWith('ring') ? [false, false, false, true, false] : [true, true, false, true, true],
    )
    if (protocol.endsWith('ring')) assert.equal(bitsOf(run.models.values()).size, 2)
    // The peer that refused the step waited until its deadline. It is late for the others, but catches up.
    assert.ok(refused.flat().every(({ step }) => step >= 5 && step <= 8))
  })

  test(`${protocol}: an invalid vector or an overflowing sum refuses the step without a fault of honest peers`, async () => {
    const spoiling: Attacker = {
      mesh: (mesh) =>
        wrapMesh(mesh, {
          publish: (tag, payload, options) =>
            mesh.publish(tag, tag.kind === 'sum' ? payload.slice().fill(0xff) : payload, options),
        }),
    }
    const huge = pulling(3e38)
    for (const attackers of [
      new Map([[2, spoiling]]),
      new Map([
        [1, huge],
        [2, huge],
      ]),
    ]) {
      const { reports, models, world } = await runProtocol({ ...base, protocol, attackers })
      const honest = reports.filter((_, position) => !attackers.has(position)).flat()
      assert.ok(honest.every(({ refusal }) => refusal !== undefined))
      assert.ok([...models.values()].every((model) => model.every((x) => x === 0)))
      const names = [...attackers.keys()].map((position) => `p00${position}`)
      assert.ok(
        world.blames.every(({ peer }) => names.includes(peer)),
        JSON.stringify(world.blames[0]),
      )
    }
  })
}

test('parts cover the vector without gaps, and their lengths differ by at most 1', () => {
  for (const [count, dimension] of [
    [1, 5],
    [3, 6],
    [4, 6],
    [9, 6],
    [7, 1000],
  ] as const) {
    const bounds = Array.from({ length: count }, (_, part) => partRange(part, count, dimension))
    assert.equal(bounds[0]?.[0], 0)
    assert.equal(bounds.at(-1)?.[1], dimension)
    for (const [part, [, end]] of bounds.slice(0, -1).entries()) assert.equal(bounds[part + 1]?.[0], end)
    const lengths = bounds.map(([begin, end]) => end - begin)
    assert.ok(Math.max(...lengths) - Math.min(...lengths) <= 1)
  }
})

test('a tag with an unknown part is not described', () => {
  const swarm: ProtocolSwarm = { ...base, protocol: 'allreduce' }
  const members = Array.from({ length: base.n }, (_, i) => ({ peer: `p00${i}`, role: 'peer' }))
  const describe = parseProtocol('allreduce').describe(planOf(swarm), members)
  const tag = { step: 1, phase: 'gradient', kind: 'sum', round: 0, part: 0 }
  assert.equal(describe(tag)?.maxBytes, 4)
  assert.equal(describe({ ...tag, part: base.n }), undefined)
  assert.equal(describe({ ...tag, round: base.n }), undefined)
})

test('without noise all-reduce equals averaging at a server', async () => {
  const run = await runProtocol({ ...base, protocol: 'allreduce' })
  assert.ok(farthestFrom(descended(run, rate, steps), run.models.values()) < 1e-5)
})
