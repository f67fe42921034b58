/** Tasks that Python trains, while the simulator runs the swarm of `medoid init --script`. */
import { join } from 'node:path'
import type { TensorRange } from '../../src/gar/leeway.ts'
import type { Layout } from '../../src/model/flatten.ts'
import { type Learner, type ProbeOptions, probedSamples, wrapLearner } from '../../src/model/learner.ts'
import type { AttackerResult } from '../../src/research/results.ts'
import { runSimulatedSwarm } from '../../src/research/runs/simulated-swarm.ts'
import { simulationOptions } from '../../src/research/runs/simulation-options.ts'
import { resolveSwarm } from '../../src/swarm-file/resolve-swarm.ts'
import { isCodedError } from '../../src/util/coded-error.ts'
import {
  differenceLearner,
  newScriptSwarm,
  type ScriptShape,
  scriptLearner,
  withScriptTables,
} from '../fedavg/script-swarm.ts'
import { digestOf } from './journal.ts'
import { assignmentsOf, changeSettings, type Method, withExplicitOptimiser } from './methods.ts'
import { PythonSites } from './python-sites.ts'
import { RoundRecorder } from './round-recorder.ts'
import type { Outcome, Run, Task } from './task.ts'

export interface ScriptOptions {
  /** The module in the folder `scripts`. */
  readonly module: string
  /** The name of the data set's folder. */
  readonly folder: string
  readonly n: number
  /** The number of attackers, and the setting `f` unless `init` derives that. */
  readonly f: number
  readonly derivesF?: boolean
  readonly rounds: number
  /** Whether the sites train with `medoid.balanced_loss`. */
  readonly balanced?: boolean
  /** The round after which the sites freeze the statistics of BatchNorm, as with `freeze_batch_norm`. */
  readonly frozenAfter?: number
  /** The number of rounds between two points of the curve. @default 2 */
  readonly scoredEvery?: number
}

interface Started {
  readonly sizes: readonly number[]
  readonly layout: Layout
  readonly tables: readonly TensorRange[]
  readonly buffers: number
}

export class ScriptTask implements Task {
  readonly #options: ScriptOptions
  #python: PythonSites | undefined

  constructor(options: ScriptOptions) {
    this.#options = options
  }

  get honestSites(): number {
    return this.#options.n - this.#options.f
  }

  /** Only Python knows the model's shape. It is the same in all runs, so any shape can stand for it here. */
  settings(method: Method, shape: ScriptShape = { dimension: 1, buffers: 0 }) {
    if (method.hasLowAttackerIds)
      throw new Error(`The method ${method.label} needs a task with a built-in model.`)
    const { n, f, derivesF, rounds } = this.#options
    const set = [`n=${n}`, ...(derivesF ? [] : [`f=${f}`]), `training.steps=${rounds}`]
    const written = newScriptSwarm(assignmentsOf(method, set, true), shape)
    const members = { all: n, honest: n - f - (method.lacksHonestSite ? 1 : 0), pooled: 1 }[method.sites]
    return { ...changeSettings(withExplicitOptimiser(written.settings), method), n: members }
  }

  async run({ method, seed, attack, ignoredSite, records }: Run, data: string): Promise<Outcome> {
    const { module, folder, n, f, balanced = false, frozenAfter, scoredEvery = 2 } = this.#options
    if (attack?.poison) throw new Error(`${attack.text} changes the data, which only Python has.`)
    this.#python ??= new PythonSites(module, join(data, folder))
    const python = this.#python
    const start = {
      call: 'start',
      seed,
      sites: n,
      honest: n - f,
      pooled: method.sites === 'pooled',
      balanced,
      frozen_after: frozenAfter,
    }
    const { fields, vector: first } = await python.call<Started>(start)
    const { sizes, layout, tables, buffers } = fields
    const written = resolveSwarm(this.settings(method, { dimension: first.length, buffers }))
    const swarm = withScriptTables(written, tables)
    const createLearner = method.learn ? differenceLearner : scriptLearner
    const learners = sizes
      .map((size, site) => {
        const train = async (model: Float32Array) =>
          (await python.call({ call: 'train', site }, model)).vector
        return wrapLearner(createLearner(first, size, train), { probe: probeOf(python, [site]) })
      })
      .filter((_, site) => site !== ignoredSite)
    const curve: [number, number][] = []
    const measure = async (round: number, model: Float32Array | undefined) => {
      const { fields } = await python.call<{ score: number }>({ call: 'score' }, model)
      curve.push([round, fields.score])
      return fields.score
    }
    const measureFinal = async (model: Float32Array | undefined) => {
      const { fields } = await python.call<Partial<Outcome>>({ call: 'figures' }, model)
      return { ...fields, score: await measure(steps, model), model: digestOf(model) }
    }
    const { steps } = swarm.settings.training
    let attackers: readonly AttackerResult[] = []
    await using observer = records.rounds ? new RoundRecorder() : undefined
    const result = await runSimulatedSwarm({
      ...simulationOptions(swarm),
      seed,
      layout,
      learner: (site) => learners[site] as Learner,
      attacks: new Map(attack && Array.from({ length: f }, (_, i) => [n - f + i, attack])),
      jointProbe: (members) => probeOf(python, members),
      measure: 'nothing',
      observer,
      onStep(site, { step }) {
        if (!records.curve || site > 0 || step >= steps || step % scoredEvery > 0) return undefined
        return learners[0]?.parameters().then(async (model) => void (await measure(step, model)))
      },
      onEnd(counts) {
        attackers = counts.attackers ?? []
      },
    }).then(({ models }) => measureFinal(models.get(0)), withoutScore)
    const { fields: cost } = await python.call<{ seconds: number }>({ call: 'cost' })
    return { ...result, curve, attackers, rounds: observer?.rounds ?? [], scriptSeconds: cost.seconds }
  }

  async close(): Promise<void> {
    await this.#python?.close()
    this.#python = undefined
  }
}

/** Returns a probe on the joint training samples of some sites. */
function probeOf(python: PythonSites, members: readonly number[]) {
  return async ({ model, objective, draw = 0, samples = probedSamples }: ProbeOptions) => {
    const request = { call: 'probe', members, objective, draw, samples }
    const { fields, vector } = await python.call<{ loss: number | null }>(request, model)
    return { loss: fields.loss ?? Number.NaN, gradient: vector }
  }
}

/** These errors mean that the attackers have won. */
function withoutScore(error: unknown): Pick<Outcome, 'score' | 'failure'> {
  if (isCodedError(error, 'AGREEMENT_DIVERGED')) return { score: null, failure: `diverged: ${error.message}` }
  if (isCodedError(error, 'SIM_STALLED')) return { score: null, failure: `stalled: ${error.message}` }
  throw error
}
