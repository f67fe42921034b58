/** Real daemons and the simulator compute the same model, bit for bit. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { runDaemon, type SwarmOrigin } from '../../../src/index.ts'
import { runSimulatedSwarm, type SimulatedSwarmOptions } from '../../../src/lab/runs/simulated-swarm.ts'
import { simulationOptions } from '../../../src/lab/runs/simulation-options.ts'
import { type Learner, wrapLearner } from '../../../src/model/learner.ts'
import { quadraticLearner } from '../../../src/model/quadratic-learner.ts'
import { seededRandom } from '../../../src/util/prng.ts'
import { initSwarm } from '../../harness/init-swarm.ts'
import { temporaryDirectory } from './daemons.ts'

const sites = [0, 1, 2, 3]
/** Large enough for quantised updates with error feedback. */
const dimension = 12_000
const table = { name: 'rows', start: 0, end: 2000 }
const buffers = 40
/** This site fails while it trains for the round `outageRound`, and stays away. */
const failingSite = 3
const outageRound = 4

const swarm = initSwarm({
  model: dimension,
  scriptModel: { buffers },
  lookupTables: [table],
  training: { steps: 6, momentum: 0 },
  agreement: { protocol: 'local-steps:local=1' },
  evaluation: { everySteps: 0 },
})

/** The sites differ in size. Each alone uses a quarter of the table, and their buffers are far apart. */
function siteLearner(site: number, onRound: (round: number) => Promise<void> | void): Learner {
  const random = seededRandom(1, 'center', site)
  const center = Float32Array.from({ length: dimension }, (_, k) => {
    if (k < table.end) return k % sites.length === site ? random.normal() : 0
    return k < dimension - buffers ? 1 + random.normal() : 10 ** site
  })
  const learner = quadraticLearner({ center, schedule: { kind: 'constant', rate: 0.3 } })
  return wrapLearner(learner, {
    size: () => 100 * (site + 1),
    async gradient(options) {
      await onRound(options.step)
      return learner.gradient(options)
    },
  })
}

/** Returns the final model of each remaining site, and the sites in the order of the roster. */
async function runDaemons(): Promise<{ models: Float32Array[]; order: number[] }> {
  const directory = await temporaryDirectory()
  const failure = new AbortController()
  const reachedOutage = sites.map(() => Promise.withResolvers<void>())
  const learners = sites.map((site) =>
    siteLearner(site, async (round) => {
      if (round !== outageRound) return
      reachedOutage[site]?.resolve()
      if (site !== failingSite) return
      await Promise.all(reachedOutage.map(({ promise }) => promise))
      failure.abort()
      throw failure.signal.reason
    }),
  )
  const address = Promise.withResolvers<string>()
  const peers: string[] = []
  const run = (site: number, origin: SwarmOrigin) =>
    runDaemon({
      data: join(directory, `site-${site}`),
      origin,
      learner: learners[site],
      listen: ['/ip4/127.0.0.1/tcp/0'],
      ...(site === failingSite && { signal: failure.signal }),
      onRunning(status) {
        peers[site] = status().peer
        address.resolve(status().addresses[0] ?? '')
      },
    })
  const joining = async (site: number) => run(site, { kind: 'join', address: await address.promise })
  const [{ members }] = await Promise.all([
    run(0, { kind: 'found', swarm }),
    joining(1),
    joining(2),
    joining(failingSite).catch((error) => assert.ok(failure.signal.aborted, error)),
  ])
  return {
    models: await Promise.all(learners.slice(0, failingSite).map((learner) => learner.parameters())),
    order: members.map(({ peer }) => peers.indexOf(peer)),
  }
}

/** Returns the final model of each remaining site. */
async function simulate(order: readonly number[], changes: Partial<SimulatedSwarmOptions> = {}) {
  const failing = order.indexOf(failingSite)
  // Before the deadline, because a member that is still connected then does not count towards an outage.
  const crashMs = 10_000
  let hasFailed = false
  const { models } = await runSimulatedSwarm({
    ...simulationOptions(swarm),
    learner: (position) =>
      siteLearner(order[position] as number, (round) => {
        hasFailed ||= position === failing && round === outageRound
      }),
    workMs: (position) => () => (position === failing && hasFailed ? crashMs : 0),
    crashes: [{ members: [failing], atMs: crashMs }],
    ...changes,
  })
  return sites.slice(0, failingSite).map((site) => models.get(order.indexOf(site)))
}

/** A failed `deepEqual` on whole models would take minutes to print. */
function countDifferences(some: readonly Float32Array[], others: readonly (Float32Array | undefined)[]) {
  return some.map((model, site) => model.filter((x, k) => !Object.is(x, others[site]?.[k])).length)
}

test('the simulator and real daemons agree on a run with an embedding table, buffers and an outage', async () => {
  const { models, order } = await runDaemons()
  assert.deepEqual(countDifferences(models, await simulate(order)), [0, 0, 0])
  // Each of the three changes the result.
  for (const without of [{ tables: [] }, { buffers: 0 }, { workMs: () => () => 0, crashes: [] }])
    assert.ok(countDifferences(models, await simulate(order, without)).every((count) => count > 0))
})
