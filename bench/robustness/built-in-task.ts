/** Tasks that medoid's own learners train. */
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Attack } from '../../src/attack/parse-attack.ts'
import { defineScenario, initScenario, runArm, type ScenarioInput } from '../../src/lab.ts'
import type { Evaluation } from '../../src/model/learner.ts'
import { parseProtocol } from '../../src/protocols/protocol-table.ts'
import { asksForCommitments } from '../../src/settings/defences.ts'
import { meanBySize, meanBySizeWithout, overSamples } from '../real-data/run.ts'
import { digestOf } from './journal.ts'
import { withAttackersFirst, withLowIds } from './low-ids.ts'
import { assignmentsOf, changeSettings, type Method, parseMethod, withExplicitOptimiser } from './methods.ts'
import { RoundRecorder } from './round-recorder.ts'
import type { Outcome, Run, Task } from './task.ts'

type Data = NonNullable<ScenarioInput['task']>

export interface BuiltInOptions {
  /** Values of `medoid init --set`. */
  readonly set: readonly string[]
  /** How the simulator divides one data set. Absent if each site has its own. */
  readonly split?: Pick<Data, 'split' | 'alpha' | 'sizes' | 'shards'>
  /**
   * The sites' computing times. They apply only with commitments: otherwise an attacker waits for the honest updates,
   * and would look weaker than it is if it missed that of a slow site.
   */
  readonly speeds?: Pick<ScenarioInput, 'workMs' | 'slow'>
  readonly network?: ScenarioInput['network']
  /** The number of sites that are offline for the whole run. The seed chooses them, and only the last site may attack. */
  readonly offline?: number
  /** Adds to every attack on this task. */
  readonly extendAttack?: (attack: Attack) => Attack
  /** Returns the paths of the data. It may write files into the empty folder `scratch`. */
  prepare(data: string, scratch: string, isPooled: boolean): Promise<Pick<Data, 'data' | 'datasets'>>
}

const curvePoints = 20

export class BuiltInTask implements Task {
  readonly #options: BuiltInOptions
  readonly #prepared = new Map<boolean, Data>()
  readonly #scratch: string[] = []

  constructor(options: BuiltInOptions) {
    this.#options = options
  }

  get honestSites(): number {
    const { n, byzantine } = this.settings(parseMethod('default'))
    return n - byzantine
  }

  settings(method: Method) {
    const { set, split, speeds, network, offline } = this.#options
    const assignments = assignmentsOf(method, ['task.data=own', ...set])
    const written = withExplicitOptimiser(initScenario(assignments))
    const { n, f } = written
    const swarm = {
      ...changeSettings(written, method),
      ...(network && { network }),
      task: { ...split },
      byzantine: offline === undefined ? f : 1,
      // Attacks amplify rounding errors, and only this backend gives the same bits on every machine.
      backend: 'wasm' as const,
    }
    if (method.sites === 'honest' || offline !== undefined) {
      // The split depends on n, so absent sites stay in the swarm. With f = 0, the others would wait for them.
      const agreement = { ...swarm.agreement, ...(method.isBaseline && { rule: meanBySize }) }
      // Without `workMs`, those sites would finish their first round at the moment of the crash.
      return { ...swarm, f, agreement, workMs: 1 }
    }
    // With equal latencies, an attacker's own message arrives before the copies that others forward.
    if (method.hasLowAttackerIds)
      return {
        ...swarm,
        agreement: withAttackersFirst(swarm.agreement),
        network: { latency: 'constant' as const },
      }
    if (method.sites === 'all') return { ...swarm, ...(asksForCommitments(swarm) && speeds) }
    // The pooled model takes as many steps as all sites together.
    const local = n * Number(parseProtocol(swarm.agreement.protocol).localSteps)
    const agreement = { ...swarm.agreement, protocol: `local-steps:local=${local}` }
    // Sites with test samples of their own each get all training samples instead.
    const pool = split === undefined ? {} : { n: 1, byzantine: 0, task: { split: 'iid' as const } }
    return { ...swarm, agreement, ...pool }
  }

  async run({ method, seed, attack, ignoredSite, records }: Run, data: string): Promise<Outcome> {
    const { split, offline = 0, extendAttack = (plain: Attack) => plain } = this.#options
    const settings = this.settings(method)
    const honest = settings.n - settings.byzantine
    const absent = [
      ...Array.from({ length: offline }, (_, i) => (seed + i) % honest),
      ...Array.from({ length: method.sites === 'honest' ? settings.byzantine : 0 }, (_, i) => honest + i),
    ]
    // With one test set, the honest members' models are equal or nearly so, and one measurement is enough.
    const measured = split === undefined ? honest : 1
    const [arm] = defineScenario({
      ...settings,
      ...(ignoredSite !== undefined && {
        agreement: { ...settings.agreement, rule: meanBySizeWithout(ignoredSite) },
      }),
      name: 'robustness',
      defaults: 'plain',
      task: { ...settings.task, ...(await this.#prepare(data, method.sites === 'pooled')) },
      attack:
        attack === undefined ? 'none' : extendAttack(method.hasLowAttackerIds ? withLowIds(attack) : attack),
      crashes: absent.map((site) => ({ members: [site], atMs: 0 })),
      seed,
      evaluation: {
        everySteps: records.curve ? Math.max(2, Math.ceil(settings.training.steps / curvePoints)) : 0,
        // Under attack, the curve is only drawn. Otherwise it decides when a run reaches FedAvg's score.
        samples: attack === undefined ? 10_000 : 2000,
        members: measured,
      },
      outsideProof: true,
    }).arms
    if (arm === undefined) throw new Error('The scenario has no arm.')
    const sites = arm.settings.task.datasets?.slice(0, measured)
    const results: Evaluation[] = []
    let model: string | undefined
    await using observer = records.rounds ? new RoundRecorder() : undefined
    const run = await runArm(
      { ...arm.settings, seed, evaluation: { ...arm.settings.evaluation, ...(sites && { sites }) } },
      {
        observer,
        async onTrained(position, learner) {
          model ??= digestOf(await learner.parameters())
          if (position < honest && results.length < measured) results.push(await learner.evaluate())
        },
      },
    )
    const { outcome, sentence, final, steps, attackers = [] } = run
    if (outcome === 'refused') throw new Error(`The simulator refuses the run: ${sentence}`)
    const points = final ? [...run.curve, { ...final, step: steps }] : run.curve
    const curve = points.map(({ step, accuracy }) => [step, accuracy ?? 0] as const)
    const rounds = observer?.rounds ?? []
    if (outcome !== 'done')
      return { score: null, failure: `${outcome}: ${sentence}`, curve, attackers, rounds }
    const auc = overSamples(results, ({ figures }) => figures?.auc)
    const hasAuc = sites !== undefined && !Number.isNaN(auc)
    return {
      score: overSamples(results, ({ accuracy }) => accuracy),
      ...(hasAuc && { auc }),
      ...(final?.backdoorSuccess && { backdoorSuccess: Math.max(...final.backdoorSuccess.map(Number)) }),
      ...(model && { model }),
      ...('slow' in settings && { virtualMinutes: Math.round(run.virtualMs / 60_000) }),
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
