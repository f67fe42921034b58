/** The attack `timing` does what it says, and the waiting of `init` withstands it. Two of seven members attack. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type Attack, parseAttack } from '../../../src/attack/parse-attack.ts'
import { runSimulatedSwarm, type SimulatedSwarmOptions } from '../../../src/lab/runs/simulated-swarm.ts'
import { simulationOptions } from '../../../src/lab/runs/simulation-options.ts'
import { memberName } from '../../../src/lab/simulator/world.ts'
import type { Mesh, PeerId } from '../../../src/messaging/mesh.ts'
import { wrapMesh } from '../../../src/messaging/wrap-mesh.ts'
import { quadraticLearner } from '../../../src/model/quadratic-learner.ts'
import { sendersIn } from '../../../src/protocols/local-steps/commitments/commitment-messages.ts'
import { initSwarm } from '../../harness/init-swarm.ts'

const [n, f, steps] = [7, 2, 6]
const peers = Array.from({ length: n }, (_, i) => memberName(i, n))
const honest = peers.slice(0, n - f)
const roundLimitMs = 1_000_000
/** The honest members 3 and 4 are slow. */
const workMs = [1000, 1000, 1000, 2000, 6000, 1000, 1000]

/** What the last attacker has sent. */
class Sent {
  /** By round and kind, such as `2/close`. */
  readonly messages = new Map<string, { readonly atMs: number; readonly payload: Uint8Array }>()
  /** The members that may read the latest list. */
  readers: readonly PeerId[] = []

  record(network: Mesh): Mesh {
    return wrapMesh(network, {
      publish: (tag, payload, options) => {
        this.messages.set(`${tag.step}/${tag.kind}`, { atMs: network.clock.now(), payload })
        return network.publish(tag, payload, options)
      },
      offer: (tag, payload) => {
        if (tag.kind === 'list')
          this.readers = honest.filter((peer) => typeof payload !== 'function' || payload(peer))
        network.offer(tag, payload)
      },
    })
  }

  timeOf(name: string): number {
    return this.messages.get(name)?.atMs ?? assert.fail(name)
  }

  listedIn(round: number): PeerId[] {
    const closing = this.messages.get(`${round}/close`) ?? assert.fail(`no closing in round ${round}`)
    return sendersIn(peers, closing.payload).filter((peer) => honest.includes(peer))
  }
}

function recorded(attack: Attack, sent: Sent): Attack {
  return {
    ...attack,
    wrapMesh(mesh, { updates, ...context }) {
      assert.ok(updates?.commitments)
      const commitments = { ...updates.commitments, network: sent.record(updates.commitments.network) }
      return attack.wrapMesh(mesh, { ...context, updates: { ...updates, commitments } })
    },
  }
}

async function run(text: string, changes: Partial<SimulatedSwarmOptions> = {}) {
  const [attack, sent] = [parseAttack(text), new Sent()]
  const agreement = { protocol: 'local-steps:local=1' }
  /** Each update that an honest member has gone without, as `round: sender`. */
  const missed = new Set<string>()
  const result = await runSimulatedSwarm({
    ...simulationOptions(initSwarm({ n, f, model: 8, agreement, training: { steps } })),
    seed: 1,
    learner: (i) =>
      quadraticLearner({
        center: new Float32Array(8).fill(1 + i),
        schedule: { kind: 'constant', rate: 0.1 },
      }),
    workMs: (i) => () => workMs[i] ?? 0,
    attacks: new Map([
      [5, attack],
      [6, recorded(attack, sent)],
    ]),
    onStep(_, { step, gradient }) {
      for (const peer of gradient?.missing ?? []) missed.add(`${step}: ${peers.indexOf(peer)}`)
    },
    ...changes,
  })
  return { ...result, sent, missed: [...missed].sort() }
}

test('its forged updates count, and it hides from the slowest members that it omits them', async () => {
  const { sent, missed, blames, attackers } = await run('timing')
  assert.deepEqual(sent.readers, honest.slice(0, 3))
  assert.deepEqual([attackers?.[0]?.forged, missed, blames], [steps, [], []])
})

test('it omits as many members as it is told, and only in the rounds of its schedule', async () => {
  const { sent } = await run('timing:lists=shown,victims=1,from=3')
  assert.deepEqual([sent.listedIn(2), sent.listedIn(3)], [honest, honest.slice(0, 4)])
  assert.deepEqual(sent.readers, honest)
})

test('it holds back its update, but not its commitment', async () => {
  const [{ sent: short }, { sent: long }] = [await run('timing:hold=1'), await run('timing:hold=3001')]
  assert.equal(long.timeOf('1/commit'), short.timeOf('1/commit'))
  assert.equal(Math.round(long.timeOf('1/update') - short.timeOf('1/update')), 3000)
})

test('a late attacker misses one round, and then uses nearly the whole limit', async () => {
  const { sent, missed } = await run('timing:commit=late', { roundLimitMs })
  assert.deepEqual(missed, ['2: 5', '2: 6'])
  const roundMs = sent.timeOf('6/commit') - sent.timeOf('5/commit')
  assert.ok(roundMs > 0.9 * roundLimitMs && roundMs < roundLimitMs, `${roundMs}`)
})

test('a link that breaks for a second does not let it shut out a slow member', async () => {
  const partitions = [{ fromMs: 900_000, untilMs: 901_000, sides: [[4], [0]] }]
  const { missed } = await run('timing', { partitions, workMs: (i) => () => (i === 4 ? 180_000 : 30_000) })
  assert.deepEqual(missed, [])
})
