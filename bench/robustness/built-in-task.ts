/** Tasks that medoid's own learners train. */
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { defineScenario, initScenario, runArm, type ScenarioInput } from '../../src/lab.ts'
import type { Evaluation } from '../../src/model/learner.ts'
import { parseProtocol } from '../../src/protocols/protocol-table.ts'
import { asksForCommitments } from '../../src/settings/defences.ts'
import { meanBySize, overSamples } from '../real-data/run.ts'
import { changeSettings, type Method, withExplicitOptimiser } from './methods.ts'
import { RoundRecorder } from './round-recorder.ts'
import type { Outcome, Run, Task } from './task.ts'

type Data = NonNullable<ScenarioInput['task']>

export interface BuiltInOptions {
  /** Values of `medoid init --set`. */
  readonly set: readonly string[]
  /** How the simulator divides one data set. Absent if each site has its own. */
  readonly split?: Pick<Data, 'split' | 'alpha'>
  /**
   * The sites' computing times. They apply only with commitments: otherwise an attacker waits for the honest updates,
   * and would look weaker than it is if it missed that of a slow site.
   */
  readonly speeds?: Pick<ScenarioInput, 'workMs' | 'slow'>
  /** Returns the paths of the data. It may write files into the empty folder `scratch`. */
  prepare(data: string, scratch: string, isPooled: boolean): Promise<Pick<Data, 'data' | 'datasets'>>
}

export class BuiltInTask implements Task {
  readonly #options: BuiltInOptions
  readonly #prepared = new Map<boolean, Data>()
  readonly #scratch: string[] = []

  constructor(options: BuiltInOptions) {
    this.#options = options
  }

  settings(method: Method) {
    const { set, split, speeds } = this.#options
    const written = withExplicitOptimiser(initScenario(['task.data=own', ...set, ...method.set]))
    const { n, f } = written
    const swarm = { ...changeSettings(written, method), task: { ...split }, byzantine: f }
    if (method.sites === 'all') return { ...swarm, ...(asksForCommitments(swarm) && speeds) }
    if (method.sites === 'honest') {
      // The split depends on n, so the sites stay in the swarm, offline. With f = 0, the others would wait for them.
      const crashes = [{ members: Array.from({ length: f }, (_, i) => n - f + i), atMs: 0 }]
      // Without `workMs`, those sites would finish their first round at the moment of the crash.
      return { ...swarm, f, agreement: { ...swarm.agreement, rule: meanBySize }, crashes, workMs: 1 }
    }
    // The pooled model takes as many steps as all sites together.
    const local = n * Number(parseProtocol(swarm.agreement.protocol).localSteps)
    const agreement = { ...swarm.agreement, protocol: `local-steps:local=${local}` }
    // Sites with test samples of their own each get all training samples instead.
    const pool = split === undefined ? {} : { n: 1, byzantine: 0, task: { split: 'iid' as const } }
    return { ...swarm, agreement, ...pool }
  }

  async run({ method, seed, attack }: Run, data: string): Promise<Outcome> {
    const settings = this.settings(method)
    // With one test set, the honest members' models are equal, and one measurement is enough.
    const measured = this.#options.split === undefined ? settings.n - settings.byzantine : 1
    const [arm] = defineScenario({
      ...settings,
      name: 'robustness',
      task: { ...settings.task, ...(await this.#prepare(data, method.sites === 'pooled')) },
      attack: attack ?? 'none',
      seed,
      // Under attack, the curve is only drawn. Otherwise it decides when a run reaches FedAvg's score.
      evaluation: { everySteps: 2, samples: attack === undefined ? 10_000 : 2000, members: measured },
      outsideProof: true,
      backend: 'cpu',
    }).arms
    if (arm === undefined) throw new Error('The scenario has no arm.')
    const sites = arm.settings.task.datasets?.slice(0, measured)
    const results: Evaluation[] = []
    await using observer = new RoundRecorder()
    const run = await runArm(
      { ...arm.settings, seed, evaluation: { ...arm.settings.evaluation, ...(sites && { sites }) } },
      {
        observer,
        async onTrained(position, learner) {
          if (position < measured) results.push(await learner.evaluate())
        },
      },
    )
    const { outcome, sentence, final, steps, attackers = [] } = run
    if (outcome === 'refused') throw new Error(`The simulator refuses the run: ${sentence}`)
    const points = final ? [...run.curve, { ...final, step: steps }] : run.curve
    const curve = points.map(({ step, accuracy }) => [step, accuracy ?? 0] as const)
    const { rounds } = observer
    if (outcome !== 'done')
      return { score: null, failure: `${outcome}: ${sentence}`, curve, attackers, rounds }
    const auc = overSamples(results, ({ figures }) => figures?.auc)
    const hasAuc = sites !== undefined && !Number.isNaN(auc)
    return {
      score: overSamples(results, ({ accuracy }) => accuracy),
      ...(hasAuc && { auc }),
      curve,
      attackers,
      rounds,
    }
  }

  async close(): Promise<void> {
    this.#prepared.clear()
    for (const folder of this.#scratch.splice(0)) await rm(folder, { recursive: true })
  }

  async #prepare(data: string, isPooled: boolean): Promise<Data> {
    const known = this.#prepared.get(isPooled)
    if (known !== undefined) return known
    const scratch = await mkdtemp(join(tmpdir(), 'medoid-robustness-'))
    this.#scratch.push(scratch)
    const prepared = await this.#options.prepare(data, scratch, isPooled)
    this.#prepared.set(isPooled, prepared)
    return prepared
  }
}
