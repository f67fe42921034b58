/** Trains and evaluates with one process of a script, outside the swarm. A model here also has the local tensors. */
import { heldLength, measuringStepOf, needsMeasuring } from '../../agreement/measuring-round.ts'
import { figuresOfCases } from '../../data/class-figures.ts'
import { readModel } from '../../model/files/model-file.ts'
import { layoutOf } from '../../model/flatten.ts'
import type { TrainerReport } from '../../model/trainer/messages.ts'
import { freezeFact } from '../../model/trainer/stated-facts.ts'
import type { TrainerScript } from '../../model/trainer/trainer-script.ts'
import type { ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import { modelPath } from '../state/state-directory.ts'
import type { BlendLayout } from './blends.ts'
import { LentTensors } from './lent-tensors.ts'
import { fieldsOfFigures, type Tested } from './scores.ts'

interface LoneTraining {
  readonly rounds: number
  /** Whether the script keeps the local tensors with which it has started. @default false */
  readonly isFromStart?: boolean
  /** Whether the last of the rounds measures, if that of the swarm does. @default false */
  readonly measuresLast?: boolean
  /** Whether the script gets the same evaluations as in the swarm, because it may act on them. @default false */
  readonly evaluates?: boolean
  /** Called after each round that has trained. */
  readonly onRound?: ((round: number) => void) | undefined
}

export interface LoneResult {
  /** The different numbers of samples that the script has reported. */
  readonly counts: ReadonlySet<number>
  /** Whether the training has ended with a measuring round. */
  readonly isMeasured: boolean
}

interface Pass {
  readonly step: number
  /** The rounds of this process. */
  readonly rounds: number
  /** Whether the script needs the model's local tensors, because it holds others. */
  readonly givesLocal: boolean
  readonly measure?: true
}

export class LoneRun {
  readonly script: TrainerScript
  /** The exchanged tensors, and then the local ones. */
  readonly tensors: BlendLayout & { readonly dimension: number }
  /** The last answer in which the script has admitted that it did not measure all statistics. */
  unmeasured: TrainerReport | undefined
  readonly #data: string
  readonly #swarm: ResolvedSwarm
  readonly #local: LentTensors | undefined
  readonly #localSteps: number

  private constructor(script: TrainerScript, data: string, swarm: ResolvedSwarm, local?: LentTensors) {
    this.script = script
    this.#data = data
    this.#swarm = swarm
    this.#local = local
    this.#localSteps = swarm.protocol.localSteps ?? 1

    const { layout: exchanged, dimension, script: { buffers = 0, exact } = {} } = script.tensors
    const [from, to] = [dimension - buffers, dimension - buffers + (exact?.values ?? 0)]
    const exactNames = exchanged.filter(({ start }) => start >= from && start < to).map(({ name }) => name)
    const layout = layoutOf([...exchanged, ...(local?.layout ?? [])])
    this.tensors = { layout, exact: new Set(exactNames), dimension: layout.at(-1)?.end ?? 0 }
  }

  /**
   * @param data the member's state directory
   * @param state the temporary one of this process
   * @throws MODEL_FILE_FAILED, MODEL_FILE_DAMAGED
   */
  static async open(
    script: TrainerScript,
    swarm: ResolvedSwarm,
    data: string,
    state: string,
  ): Promise<LoneRun> {
    return new LoneRun(
      script,
      data,
      swarm,
      script.lendsLocal ? await LentTensors.open(data, state) : undefined,
    )
  }

  /** Whether the script trains local tensors, and those of the swarm's run are lost. */
  get lacksLocalTensors(): boolean {
    return this.script.lendsLocal && this.script.trainsLocal && this.#local === undefined
  }

  /**
   * Whether the model has running statistics to measure. They lag behind the weights even without an attacker, so this
   * also holds in a swarm without a measuring round, unless its settings or its script decline one.
   */
  get needsMeasuring(): boolean {
    const { plan, settings } = this.#swarm
    const measuringRound = settings.agreement.measuringRound !== false && !(freezeFact in this.script.facts)
    return needsMeasuring({ ...plan, measuringRound }, this.script.tensors.layout)
  }

  /** Returns the exchanged tensors, followed by the local ones of the swarm's run. */
  withLocal(exchanged: Float32Array): Float32Array {
    if (this.#local === undefined) return exchanged
    const model = new Float32Array(this.tensors.dimension)
    model.set(exchanged)
    model.set(this.#local.ofSwarm, exchanged.length)
    return model
  }

  /** @throws MODEL_FILE_FAILED */
  async readGlobalModel(): Promise<Float32Array> {
    const shape = { name: 'model of the script', ...this.script.tensors }
    return this.withLocal((await readModel(modelPath(this.#data), shape)).parameters)
  }

  /** The file of a personalised model has the local tensors too. @throws MODEL_FILE_FAILED */
  async readOwnModel(path: string): Promise<Float32Array> {
    return (await readModel(path, { name: 'model of the script', ...this.tensors })).parameters
  }

  /** @throws MODEL_TRAINER_* */
  async evaluate(model: Float32Array, kind: 'evaluate' | 'validate' = 'evaluate'): Promise<Tested> {
    const [exchanged, local] = this.#partsOf(model)
    return testedOf(await this.script.evaluate(exchanged, kind, await this.#local?.give(local)))
  }

  /** Trains `model` in place. @throws MODEL_TRAINER_* */
  async train(model: Float32Array, training: LoneTraining): Promise<LoneResult> {
    const { rounds, isFromStart = false, measuresLast = false, evaluates = false, onRound } = training
    const { plan, settings } = this.#swarm
    const { layout } = this.script.tensors
    const measures = measuresLast && measuringStepOf(plan, { layout, steps: rounds }) !== undefined
    const { everySteps } = settings.evaluation
    const counts = new Set<number>()
    for (let step = 1; step <= (measures ? rounds - 1 : rounds) * this.#localSteps; step++) {
      const round = Math.ceil(step / this.#localSteps)
      const report = await this.#pass(model, model, { step, rounds, givesLocal: step === 1 && !isFromStart })
      if (report.left) {
        if ((step - 1) % this.#localSteps > 0) onRound?.(round)
        return { counts, isMeasured: false }
      }
      counts.add(report.samples)
      if (step % this.#localSteps > 0) continue
      onRound?.(round)
      const isDue = everySteps > 0 && round % everySteps === 0 && round < rounds
      if (evaluates && isDue && this.script.evaluates) await this.script.evaluate(this.#partsOf(model)[0])
    }
    return { counts, isMeasured: measures && (await this.measure(model, rounds, rounds)) }
  }

  /**
   * Makes `round` a measuring round: the weights of `model` stay, and its running statistics become the mean of each
   * pass's. Returns false if the script has left its loop.
   *
   * @throws MODEL_TRAINER_*
   */
  async measure(model: Float32Array, round: number, rounds: number): Promise<boolean> {
    const held = heldLength(this.script.tensors.dimension, this.#swarm.plan)
    const sums = new Float64Array(model.length - held)
    const result = model.slice()
    for (let i = 1; i <= this.#localSteps; i++) {
      const step = (round - 1) * this.#localSteps + i
      const report = await this.#pass(model, result, { step, rounds, givesLocal: true, measure: true })
      if (report.left) return false
      if (report.measured === false || report.notMeasured !== undefined) this.unmeasured = report
      for (let k = 0; k < sums.length; k++) sums[k] = (sums[k] as number) + (result[held + k] as number)
    }
    for (let k = 0; k < sums.length; k++) model[held + k] = (sums[k] as number) / this.#localSteps
    return true
  }

  /** One pass through the script's loop, from `model` into `result`. */
  async #pass(model: Float32Array, result: Float32Array, pass: Pass): Promise<TrainerReport> {
    const { step, rounds, givesLocal, measure } = pass
    const [exchanged, local] = this.#partsOf(model)
    const request = {
      step,
      round: Math.ceil(step / this.#localSteps),
      last: step === rounds * this.#localSteps,
      ...(measure && { measure }),
      ...(givesLocal && (await this.#local?.give(local))),
      ...this.#local?.wanted,
      ...this.#withoutNoise(),
    }
    return this.script.train(exchanged, request, async ({ read, report }) => {
      if (report.left) return report
      const [trained, trainedLocal] = this.#partsOf(result)
      await read(trained)
      await this.#local?.take(trainedLocal)
      return report
    })
  }

  #partsOf(model: Float32Array): [exchanged: Float32Array, local: Float32Array] {
    const { dimension } = this.script.tensors
    return [model.subarray(0, dimension), model.subarray(dimension)]
  }

  /** A private script samples and clips as in the swarm. No ledger pays, because it adds no noise and sends nothing. */
  #withoutNoise() {
    const [{ privacy }, records] = [this.#swarm.settings, this.script.privateRecords]
    if (privacy === undefined || records === undefined) return {}
    return { privacy: { sampling: privacy.sampling, clip: privacy.clip, noise: 0, records, steps: 1 } }
  }
}

function testedOf(report: TrainerReport): Tested {
  const { samples, nanOutput, classSizes, cases } = report
  const { accuracy = null, loss = null, ...others } = report.metrics
  const metrics = Object.entries(others).filter((entry): entry is [string, number] => entry[1] !== null)
  const hasDiverged = nanOutput || report.metrics.accuracy === null || report.metrics.loss === null
  const reported = Object.keys(report.metrics)
  return {
    ...{ samples, accuracy, loss, metrics: Object.fromEntries(metrics), reported, hasDiverged },
    ...{ classSizes, cases },
    ...(cases?.scored && fieldsOfFigures(figuresOfCases(cases.scored))),
  }
}
