/** Tasks without BatchNorm that one Python process trains, while the simulator runs the swarm of `medoid init --script`. */
import { join } from 'node:path'
import type { TensorRange } from '../../src/gar/leeway.ts'
import type { AttackerResult } from '../../src/lab/results.ts'
import { runSimulatedSwarm } from '../../src/lab/runs/simulated-swarm.ts'
import { simulationOptions } from '../../src/lab/runs/simulation-options.ts'
import type { Layout } from '../../src/model/flatten.ts'
import { type Learner, type ProbeOptions, probedSamples, wrapLearner } from '../../src/model/learner.ts'
import { resolveSwarm } from '../../src/settings/swarm-file/resolve-swarm.ts'
import { isCodedError } from '../../src/util/coded-error.ts'
import { differenceLearner, scriptLearner, withScriptTables } from '../fedavg/script-swarm.ts'
import { digestOf } from './journal.ts'
import type { Method } from './methods.ts'
import { PythonSites } from './python-sites.ts'
import { RoundRecorder } from './round-recorder.ts'
import { type ScriptSwarmOptions, scriptSettings } from './script-settings.ts'
import type { Outcome, Run, Task } from './task.ts'

export interface ScriptOptions extends ScriptSwarmOptions {
  /** The module in the folder `scripts`. */
  readonly module: string
}

interface Started {
  readonly sizes: readonly number[]
  readonly layout: Layout
  readonly tables: readonly TensorRange[]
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

  settings(method: Method) {
    return scriptSettings(this.#options, method)
  }

  async run({ method, seed, attack, ignoredSite, records }: Run, data: string): Promise<Outcome> {
    const { module, folder, n, f, balanced = false, scoredEvery = 2 } = this.#options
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
    }
    const { fields, vector: first } = await python.call<Started>(start)
    const { sizes, layout, tables } = fields
    const written = resolveSwarm({
      ...scriptSettings(this.#options, method, first.length),
      defaults: 'plain',
    })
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
