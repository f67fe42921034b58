/** Plays a consortium in the simulator: the real protocol without its daemon. Idle hours cost nothing there. */

import assert from 'node:assert/strict'
import { generateKeyPairFromSeed } from '@libp2p/crypto/keys'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import type { Attack } from '../../../src/attack/parse-attack.ts'
import { runSimulatedSwarm, type SimulatedSwarmOptions } from '../../../src/lab/runs/simulated-swarm.ts'
import { simulationOptions } from '../../../src/lab/runs/simulation-options.ts'
import { uniform } from '../../../src/lab/simulator/links.ts'
import { Network } from '../../../src/lab/simulator/network.ts'
import type { SimPublication } from '../../../src/lab/simulator/publications.ts'
import { memberName } from '../../../src/lab/simulator/world.ts'
import type { Clock, PeerId } from '../../../src/messaging/mesh.ts'
import { wrapMesh } from '../../../src/messaging/wrap-mesh.ts'
import { wrapLearner } from '../../../src/model/learner.ts'
import type { Protocol } from '../../../src/protocols/protocol.ts'
import { failIfStuck, playAccidents, trainingMsOf } from './accidents.ts'
import { senderFor } from './coalition.ts'
import { bytesPerMsOf, type Consortium, scriptSwarm, siteLearner, sitesWith } from './consortium.ts'
import { RunLog } from './run-log.ts'
import { maxLatencyMs, Timetable } from './timetable.ts'

/** Tells the simulator that a member relays nothing, and need not finish. */
const faulty: Attack = { name: 'faulty', text: 'faulty', wrapMesh: (mesh) => mesh }

/** Rejects if the run gets stuck, or an honest member blames another. */
export async function playInSimulator(consortium: Consortium): Promise<RunLog> {
  const { seed, sites } = consortium
  const swarm = scriptSwarm(consortium, await Promise.all(sites.map((_, site) => validPeerId(site))))
  const peers = sites.map((_, site) => memberName(site))
  const evaluators = sitesWith(consortium, 'evaluator').map((site) => memberName(site))
  let clock: Clock
  const log = new RunLog(consortium, new Timetable(consortium, swarm), peers, {
    now: () => clock.now(),
    sleep: (ms) => clock.sleep(ms),
  })
  const { attackedVectors: _, ...plain } = swarm.protocol
  const protocol: Protocol = {
    ...plain,
    async *run(mesh, learner, options) {
      clock = mesh.clock
      const { publish, offer } = senderFor(log, peers.indexOf(mesh.self), mesh)
      const reports = plain.run(wrapMesh(mesh, { publish, offer }), learner, options)
      yield* untilFailure(reports, failIfStuck(log))
    },
  }
  const { network, run } = startWithNetwork({
    ...simulationOptions({ ...swarm, protocol }),
    ...timedLearners(log),
    seed,
    evaluators: evaluators.length > 0 ? new Set(evaluators) : undefined,
    attacks: new Map(sitesWith(consortium, 'attacker', 'casualty').map((site) => [site, faulty])),
    latency: uniform(5, seed % 3 === 0 ? maxLatencyMs : 40),
    link: { bytesPerSecond: (1000 * bytesPerMsOf(consortium)) / (sites.length - 1) },
    ticksPerMs: 1,
    measure: 'nothing',
    onStep: (site, report) => log.addReport(site, report),
  })
  if (consortium.mbitPerSecond) watchCongestion(network, log)
  // The simulator has no admission, so a latecomer is a member that is cut off from the start.
  void playAccidents(log, ({ sites: away }) =>
    network.partition([away, [...sites.keys()].filter((site) => !away.includes(site))]),
  )
  const isHonest = (peer: PeerId) => sites[peers.indexOf(peer)]?.role !== 'attacker'
  for (const { by, peer, kind } of (await run).blames)
    assert.ok(!isHonest(by) || !isHonest(peer), `blame: ${by} blames ${peer} for ${kind}`)
  return log
}

/** The claims assume sound links. But a commitment can wait behind models, such as an attacker's that a site relays. */
function watchCongestion({ trace }: Network, log: RunLog): void {
  const record = trace.record.bind(trace)
  trace.record = (via, to, publication: SimPublication) => {
    record(via, to, publication)
    const { origin, tag } = publication
    const isBetweenHonest = log.trainers.includes(origin) && log.trainers.includes(to)
    if (tag.kind !== 'commit' || !isBetweenHonest) return
    const tookMs = log.clock.now() - Number(log.message(origin, tag)?.atMs)
    if (tookMs > log.timetable.times.messageMs) log.congestedRounds.add(tag.step)
  }
}

/** The simulator charges `workMs` for every call of a learner. Here only a training takes time. */
function timedLearners(log: RunLog): Pick<SimulatedSwarmOptions, 'learner' | 'workMs'> {
  const { consortium } = log
  const owedMs = new Map<number, number>()
  return {
    workMs: (site) => () => {
      const ms = owedMs.get(site) ?? 0
      owedMs.delete(site)
      return ms
    },
    learner(site) {
      const learner = siteLearner(consortium, site)
      return wrapLearner(learner, {
        size: () => Number(consortium.sites[site]?.size),
        gradient(options) {
          log.beginTraining(site, options.step)
          log.endTraining(site)
          owedMs.set(site, trainingMsOf(consortium, site, options.step))
          return learner.gradient(options)
        },
      })
    },
  }
}

/** The option `partitions` has fixed times, but accidents follow the rounds. So they need the network itself. */
function startWithNetwork(options: SimulatedSwarmOptions) {
  const { attach } = Network.prototype
  const networks: Network[] = []
  Network.prototype.attach = function (position, mesh) {
    networks.push(this)
    attach.call(this, position, mesh)
  }
  const run = runSimulatedSwarm(options)
  Network.prototype.attach = attach
  return { run, network: networks[0] ?? assert.fail('the simulation has not started') }
}

async function* untilFailure<T>(values: AsyncIterable<T>, failure: Promise<never>): AsyncGenerator<T, void> {
  const iterator = values[Symbol.asyncIterator]()
  for (;;) {
    const next = await Promise.race([iterator.next(), failure])
    if (next.done) return
    yield next.value
  }
}

/** A swarm file does not accept the simulator's names. */
async function validPeerId(site: number): Promise<PeerId> {
  const key = await generateKeyPairFromSeed('Ed25519', new Uint8Array(32).fill(site))
  return peerIdFromPrivateKey(key).toString()
}
