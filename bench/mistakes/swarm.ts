/** Runs the daemon's protocol, rule and findings in the simulator. All members publish their metrics. */
import { combineBuffersApart } from '../../src/agreement/combine-buffers.ts'
import { parseAttack } from '../../src/attack/parse-attack.ts'
import { newSwarm } from '../../src/commands/swarm/init.ts'
import { openAggregator } from '../../src/daemon/learner/open-aggregator.ts'
import { type RunFacts, StatusTracker } from '../../src/daemon/status/status-tracker.ts'
import { runSimulatedSwarm } from '../../src/lab/run/simulated-swarm.ts'
import { planOfArm, resolveArm } from '../../src/lab/scenario/resolve-arm.ts'
import { defineScenario, initSettings, type ScenarioInput } from '../../src/lab.ts'
import type { Learner } from '../../src/model/learner.ts'
import type { PublishedMetrics } from '../../src/peer/services/published-metrics.ts'
import { memberName } from '../../src/sim/world.ts'
import { Cleanup } from '../../src/util/cleanup.ts'

export type Mistake = 'exchanged' | 'inverted' | 'shifted' | 'empty' | 'units' | 'dead'

export interface Run {
  readonly name: string
  readonly seed: number
  readonly mistake?: Mistake
  /** The sites that make the mistake. The first one must be told. */
  readonly faulty: readonly number[]
  /** `fit` is the AUC that it claims. */
  readonly attacker?: { readonly site: number; readonly attack?: string; readonly fit: number }
}

export interface Sites extends ReturnType<typeof armOf> {
  readonly learners: readonly Learner[]
  readonly isScript: boolean
  readonly buffers?: number
  readonly differences?: readonly string[][]
}

export interface Task {
  readonly sites: number
  readonly mistakes: readonly Mistake[]
  open(path: string, run: Run, folder: string): Promise<Sites>
}

export interface Found {
  readonly by: number
  readonly about: number
  readonly code: string
  readonly step: number
}

/** Returns the settings that `medoid init` writes for these values of `--set`. */
export function armOf(set: readonly string[], { seed }: Run, task: ScenarioInput['task']) {
  const [first] = defineScenario({ ...initSettings(set), name: 'mistakes', task, backend: 'cpu' }).arms
  if (first === undefined) throw new Error('the scenario has no arm')
  return { arm: resolveArm({ ...first.settings, seed }), evaluation: newSwarm(set).settings.evaluation }
}

/** Returns every finding that was ever shown. A run with a mistake stops in its middle. */
export async function findingsOf(sites: Sites, { seed, mistake, attacker }: Run): Promise<Found[]> {
  const { arm, learners, evaluation, buffers } = sites
  const { n, f, training } = arm.settings
  const { steps } = training
  const peers = learners.map((_, i) => memberName(i, n))
  const plan = { ...planOfArm(arm, learners[0]?.dimension ?? 0), ...(buffers && { buffers }) }
  const cleanup = new Cleanup()
  const { influences, combine: plain } = openAggregator({ threads: 1 }, cleanup)
  const combine = combineBuffersApart(plain, { ...plan, onResult: influences.extend })
  const inboxes = peers.map(() => new Map())
  const tell = (site: number, check: object) => {
    for (const inbox of inboxes.toSpliced(site, 1)) inbox.set(peers[site], check)
  }
  if (attacker) tell(attacker.site, { fit: attacker.fit, spread: 0, codes: [] })
  const found: Found[] = []
  const trackers = peers.map((peer, by) => {
    if (by === attacker?.site) return undefined
    const published = { checks: inboxes[by], publishCheck: (check: object) => tell(by, check) }
    const tracker = new StatusTracker({ peer, swarm: { f, steps } } as RunFacts, {
      ...{ addresses: () => [], bytes: () => ({ bytesIn: 0, bytesOut: 0 }), faults: () => [] },
      published: published as unknown as PublishedMetrics,
    })
    tracker.setMembers(peers.map((peer) => ({ peer, role: 'peer' })))
    tracker.setInfluenceSource((aggregate) => influences.of(aggregate))
    tracker.findings.judgesUpdates = sites.isScript
    tracker.findings.onChange = (news) => {
      const one = tracker.findings.all.find(({ message }) => message === news?.message)
      if (one) found.push({ by, about: peers.indexOf(one.about), code: one.code, step: tracker.step })
    }
    tracker.findings.addDifferences(sites.differences?.[by] ?? [])
    return tracker
  })
  const measure = async (site: number, step: number) => {
    const [tracker, learner] = [trackers[site], learners[site]]
    if (!tracker || !learner || step % evaluation.everySteps !== 0) return
    const checksLabels = tracker.findings.isCheckDue(step)
    tracker.recordEvaluation(step, await learner.evaluate({ samples: evaluation.samples, checksLabels }))
  }
  for (const site of peers.keys()) await measure(site, 0)
  const { attackedVectors } = arm.protocol
  await runSimulatedSwarm({
    ...plan,
    seed,
    steps: mistake ? steps / 2 : steps,
    protocol: {
      ...arm.protocol,
      describe: (_, members) => arm.protocol.describe(plan, members),
      ...(attackedVectors && { attackedVectors: (mesh) => attackedVectors(mesh, plan) }),
      run: (mesh, learner, options) => arm.protocol.run(mesh, learner, { ...options, ...plan, combine }),
    },
    learner: (site) => learners[site] as Learner,
    attacks: new Map(attacker?.attack ? [[attacker.site, parseAttack(attacker.attack)]] : []),
    async onStep(site, report) {
      trackers[site]?.recordStep(report, 0)
      await measure(site, report.step)
    },
  })
  for (const tracker of trackers) tracker?.findings.review()
  await Promise.all([cleanup.run(), ...learners.map((learner) => learner.close())])
  return found
}
