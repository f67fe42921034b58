/** `deadlineMs: auto` under the protocols that hand over their model, compared with a fixed deadline of 10 s. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseAttack } from '../../../src/attack/parse-attack.ts'
import { runSimulatedSwarm } from '../../../src/lab/runs/simulated-swarm.ts'
import type { Clock, Mesh } from '../../../src/messaging/mesh.ts'
import { wrapMesh } from '../../../src/messaging/wrap-mesh.ts'
import { wrapLearner } from '../../../src/model/learner.ts'
import { quadraticLearner } from '../../../src/model/quadratic-learner.ts'
import type { Protocol } from '../../../src/protocols/protocol.ts'
import { parseProtocol, protocolTable } from '../../../src/protocols/protocol-table.ts'
import { resolveSwarm } from '../../../src/settings/swarm-file/resolve-swarm.ts'

const hour = 3_600_000
const n = 6

interface Run {
  readonly steps: number
  readonly deadlineMs: number | 'auto'
  readonly gradientMs: (position: number) => number
  /** The attack of the first member that trains. */
  readonly attack?: string
  /** The position of a member whose offers become available 9 s late. */
  readonly lateOffers?: number
}

/** Returns the virtual time of a run, and how many vectors the honest members missed. */
async function play(text: string, { gradientMs, attack, lateOffers, ...run }: Run) {
  const { plan, protocol } = resolveSwarm({
    defaults: 'plain',
    n,
    f: 1,
    model: 8,
    agreement: { protocol: text, rule: 'trmean' },
  })
  const slowly: Protocol['run'] = (mesh, learner, options) => {
    const position = mesh.members.findIndex(({ peer }) => peer === mesh.self)
    const offer: Mesh['offer'] = (...given) => void mesh.clock.sleep(9_000).then(() => mesh.offer(...given))
    let hasComputed = false
    const watched = wrapLearner(learner, {
      gradient(given) {
        hasComputed = true
        return learner.gradient(given)
      },
    })
    // Virtual time stands still during a computation, so the member sleeps after it.
    const hold: Clock['hold'] = async (work) => {
      const result = await mesh.clock.hold(work)
      if (hasComputed) await mesh.clock.sleep(gradientMs(position))
      hasComputed = false
      return result
    }
    return protocol.run(
      { ...wrapMesh(mesh, position === lateOffers ? { offer } : {}), clock: { ...mesh.clock, hold } },
      watched,
      options,
    )
  }
  let missed = 0
  const { virtualMs } = await runSimulatedSwarm({
    ...{ ...plan, ...run, seed: 1 },
    protocol: { ...protocol, run: slowly },
    attacks: new Map(attack === undefined ? [] : [[protocol.servers.length, parseAttack(attack)]]),
    learner: () =>
      quadraticLearner({ center: new Float32Array(8).fill(1), schedule: { kind: 'constant', rate: 0.1 } }),
    onStep(_, { gradient, model, missing }) {
      missed += (gradient?.missing ?? model?.missing ?? missing ?? []).length
    },
  })
  return { virtualMs, missed }
}

/** The protocols that run with other parameters than their defaults. */
const variants: Readonly<Record<string, readonly string[]>> = {
  'local-sgd': ['local-sgd:local=1'],
  'gossip-average': ['gossip-average:graph=ring'],
  'clipped-gossip': ['clipped-gossip:graph=complete'],
  gts: ['gts:graph=complete'],
  aggregathor: ['aggregathor', 'aggregathor:lossy=yes'],
  draco: ['draco:code=cyclic'],
  // Kardam's server applies each gradient when it arrives, so it has no rounds with a deadline.
  kardam: [],
}

const protocols = Object.keys(protocolTable)
  .filter((name) => parseProtocol(name).recovery?.kind === 'handover')
  .flatMap((name) => variants[name] ?? [name])

for (const protocol of protocols)
  test(`${protocol}: rounds of two hours miss nobody, although members differ by minutes`, async () => {
    const run = { steps: 4, gradientMs: (position: number) => (2 + position / 20) * hour }
    assert.equal((await play(protocol, { ...run, deadlineMs: 'auto' })).missed, 0)
    assert.ok((await play(protocol, { ...run, deadlineMs: 10_000 })).missed > 0)
  })

for (const protocol of protocols)
  test(`${protocol}: in rounds of 50 ms, an attacker that is 9 s late costs little`, async () => {
    const run = { steps: 100, gradientMs: () => 50, attack: 'delay:ms=9000' }
    const adaptive = await play(protocol, { ...run, deadlineMs: 'auto' })
    const fixed = await play(protocol, { ...run, deadlineMs: 10_000 })
    assert.ok(adaptive.virtualMs < 60_000, `${adaptive.virtualMs} ms`)
    assert.ok(fixed.virtualMs > 400_000, `${fixed.virtualMs} ms`)
  })

test('draco: a worker that votes first and hands over its sum 9 s later is asked only once', async () => {
  const run = { steps: 20, gradientMs: (position: number) => 50 * position, lateOffers: 1 }
  assert.ok((await play('draco', { ...run, deadlineMs: 'auto' })).virtualMs < 2 * 9_000 + 20 * 600)
  assert.ok((await play('draco', { ...run, deadlineMs: 10_000 })).virtualMs > 20 * 8_000)
})
