/** Trains with the daemon's protocol and rule in the simulator, and records what each member observes. */

import type { StepReport } from '../../src/agreement/step-report.ts'
import { parseAttack } from '../../src/attack/parse-attack.ts'
import { openAggregator } from '../../src/daemon/learner/open-aggregator.ts'
import type { Influence } from '../../src/daemon/status/influence.ts'
import type { Moments } from '../../src/data/shared-facts.ts'
import type { TensorRange } from '../../src/gar/leeway.ts'
import { runSimulatedSwarm } from '../../src/lab/runs/simulated-swarm.ts'
import { planOfArm, resolveArm } from '../../src/lab/scenarios/resolve-arm.ts'
import { memberName } from '../../src/lab/simulator/world.ts'
import { defineScenario, initScenario, type ScenarioInput } from '../../src/lab.ts'
import type { Evaluation, Learner } from '../../src/model/learner.ts'
import { combineFor } from '../../src/protocols/run-options.ts'
import { newSwarm } from '../../src/settings/init/new-swarm.ts'
import { Cleanup } from '../../src/util/cleanup.ts'

export type Mistake = 'exchanged' | 'inverted' | 'shifted' | 'empty' | 'units' | 'dead'

export interface Run {
  readonly name: string
  readonly seed: number
  readonly mistake?: Mistake
  /** The sites that make the mistake. The first one must be told. */
  readonly faulty: readonly number[]
  readonly attacker?: { readonly site: number; readonly attack?: string }
}

/** A numeric column at one site, and the statistics on which the sites have agreed. */
export interface Column {
  readonly name: string
  readonly own: Moments
  readonly agreed: Moments
}

export interface Sites extends ReturnType<typeof armOf> {
  readonly learners: readonly Learner[]
  readonly isScript: boolean
  readonly layout: readonly TensorRange[]
  readonly buffers?: number
  readonly columns?: readonly Column[][]
}

export interface Task {
  readonly sites: number
  readonly mistakes: readonly Mistake[]
  open(path: string, run: Run, folder: string): Promise<Sites>
}

type Observation = { readonly site: number } & (
  | { readonly step: number; readonly evaluation: Evaluation }
  | { readonly report: StepReport; readonly influences: readonly Influence[] | undefined }
  | { readonly held: readonly string[] }
)

export type Trace = Awaited<ReturnType<typeof traceOf>>

/** Returns the settings that `medoid init` writes for these values of `--set`. */
export function armOf(set: readonly string[], { seed }: Run, task: ScenarioInput['task']) {
  const [first] = defineScenario({ ...initScenario(set), name: 'mistakes', task, backend: 'cpu' }).arms
  if (first === undefined) throw new Error('the scenario has no arm')
  return { arm: resolveArm({ ...first.settings, seed }), evaluation: newSwarm(set).settings.evaluation }
}

/** A run with a mistake stops in its middle. */
export async function traceOf(sites: Sites, run: Run) {
  const { seed, mistake, attacker } = run
  const { arm, learners, evaluation, buffers, layout, isScript, columns = [] } = sites
  const { n, f, training } = arm.settings
  const { steps } = training
  const peers = learners.map((_, i) => memberName(i, n))
  const plan = { ...planOfArm(arm, learners[0]?.dimension ?? 0), ...(buffers && { buffers }) }
  const cleanup = new Cleanup()
  const aggregator = openAggregator({ threads: 1 }, cleanup)
  const { influences } = aggregator
  const combine = combineFor(plan, aggregator)
  const observations: Observation[] = []
  const measure = async (site: number, step: number) => {
    if (step % evaluation.everySteps !== 0) return
    const result = await learners[site]?.evaluate({
      samples: evaluation.samples,
      checksLabels: step >= steps / 4,
    })
    if (result) observations.push({ site, step, evaluation: result })
  }
  for (const site of peers.keys()) await measure(site, 0)
  await runSimulatedSwarm({
    ...plan,
    seed,
    steps: mistake ? steps / 2 : steps,
    protocol: {
      ...arm.protocol,
      run(mesh, learner, options) {
        const onHeld = (held: string[]) => observations.push({ site: peers.indexOf(mesh.self), held })
        return arm.protocol.run(mesh, learner, {
          ...options,
          combine,
          heldTensors: { layout, onHeld },
        })
      },
    },
    learner: (site) => learners[site] as Learner,
    attacks: new Map(attacker?.attack ? [[attacker.site, parseAttack(attacker.attack)]] : []),
    async onStep(site, report) {
      const { after, aggregate = after } = report.gradient ?? report.model ?? {}
      observations.push({ site, report, influences: aggregate && influences.of(aggregate) })
      await measure(site, report.step)
    },
  })
  await Promise.all([cleanup.run(), ...learners.map((learner) => learner.close())])
  return { run, peers, swarm: { f, steps }, isScript, columns, observations }
}
