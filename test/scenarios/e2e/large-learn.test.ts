/** Daemons with a large model reuse their vectors under LEARN. They must still compute the simulator's bits. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { runSimulatedSwarm } from '../../../src/lab/runs/simulated-swarm.ts'
import { simulationOptions } from '../../../src/lab/runs/simulation-options.ts'
import { wrapLearner } from '../../../src/model/learner.ts'
import { quadraticLearner } from '../../../src/model/quadratic-learner.ts'
import { resolveSwarm } from '../../../src/settings/swarm-file/resolve-swarm.ts'
import type { SwarmInput } from '../../../src/settings/swarm-file/swarm-schema.ts'
import { sha256, toHex } from '../../../src/util/digest.ts'
import { seededRandom } from '../../../src/util/prng.ts'
import { bytesOf } from '../../../src/util/typed-array.ts'
import { assertNobodyBlamed, LocalSwarm } from '../../unit/daemon/local-swarm.ts'

const dimension = 2 ** 18 + 5
const digestOf = (vector: Float32Array) => toHex(sha256(bytesOf(vector)))

/** A program's learner, which keeps every vector that it gets, and returns each gradient in the same memory. */
function keepingLearner(site: number) {
  const random = seededRandom(1, 'center', site)
  const center = Float32Array.from({ length: dimension }, () => (1 + site) * random.normal())
  const inner = quadraticLearner({ center, schedule: { kind: 'constant', rate: 0.3 } })
  const gradient = new Float32Array(dimension)
  const kept = new Map<Float32Array, string>()
  const keep = (vector: Float32Array) => {
    kept.set(vector, digestOf(vector))
    return vector
  }
  const learner = wrapLearner(inner, {
    async gradient(options) {
      gradient.set(await inner.gradient(options))
      return gradient
    },
    apply: (direction, step) => inner.apply(keep(direction), step),
    load: (model) => inner.load(keep(model)),
  })
  return { inner, learner, kept }
}

const common = {
  f: 1,
  model: dimension,
  // The run outlasts the window, so the memory of its first payloads is reused.
  training: { steps: 7, momentum: 0 },
  limits: { window: 2 },
  synchrony: { deadlineMs: 120_000, late: 0 },
}

const variants: Readonly<Record<string, SwarmInput & { readonly n: number }>> = {
  'the rule of a script, with a table and a round limit': {
    n: 5,
    agreement: { rule: 'normalise>nnm>mda>clamp', modelRule: 'mda', tableLeeway: true },
    lookupTables: [{ name: 'table', start: 7, end: 50_000 }],
    synchrony: { ...common.synchrony, roundLimitMs: 120_000 },
  },
  'quantised gradients, with a table': {
    n: 5,
    seed: 7,
    agreement: { rule: 'normalise>nnm>mda>clamp', modelRule: 'mda', tableLeeway: true, gradientBits: 8 },
    lookupTables: [{ name: 'table', start: 7, end: 50_000 }],
  },
  'quantised gradients, with a second exchange and a round limit': {
    n: 4,
    agreement: { rule: 'median', rounds: 2, gradientBits: 1 },
    synchrony: { ...common.synchrony, roundLimitMs: 120_000 },
  },
  'the format of rotated signs, with a table': {
    n: 5,
    agreement: { rule: 'normalise>nnm>mda>clamp', tableLeeway: true, gradientBits: 1 },
    lookupTables: [{ name: 'table', start: 7, end: 50_000 }],
  },
  'two exchanges in each phase': { n: 4, agreement: { rule: 'median', rounds: 2, modelRounds: 2 } },
}

for (const [name, variant] of Object.entries(variants))
  test(`daemons in memory and on disk compute the simulator's model, and leave a learner its vectors: ${name}`, async (t) => {
    const resolved = resolveSwarm({ defaults: 'plain', ...common, ...variant })
    const { settings } = resolved
    const sites = Array.from({ length: settings.n }, (_, site) => keepingLearner(site))
    const optionsOf = (site: number) => ({
      learner: sites[site]?.learner,
      stream: site === 1,
      outsideProof: true,
    })
    const swarm = await LocalSwarm.create(t)
    const founder = await swarm.start({ kind: 'found', swarm: resolved }, optionsOf(0))
    for (let site = 1; site < settings.n; site++) await swarm.start(founder.invitation, optionsOf(site))
    for (const peer of swarm.peers) assert.equal(await swarm.outcomeOf(peer), 'done', peer.log)
    assertNobodyBlamed(swarm.peers)

    const order = founder.status.members.map(({ peer }) => swarm.peers.findIndex(({ id }) => id === peer))
    const { models } = await runSimulatedSwarm({
      ...simulationOptions(resolved),
      learner: (position) => keepingLearner(order[position] as number).inner,
    })
    for (const [site, { learner, kept }] of sites.entries()) {
      assert.equal(
        digestOf(await learner.parameters()),
        digestOf(models.get(order.indexOf(site)) as Float32Array),
      )
      assert.ok(kept.size >= 2 * settings.training.steps)
      for (const [vector, digest] of kept) assert.equal(digestOf(vector), digest)
    }
  })
