/**
 * A learner whose model is trained by a user's own script, in a separate process.
 *
 * In each step the script receives the model, trains it, and returns the trained model. The gradient is the
 * model before the training minus the model after it. `apply` subtracts the aggregate from the model, without a
 * learning rate. So without momentum, a swarm of one peer trains exactly like the script alone.
 *
 * While a failed script is restarted, `gradient` waits. Once the script has left its loop, gradients are 0.
 */
import { type CodedError, isCodedError } from '../../util/coded-error.ts'
import type { Log } from '../../util/log.ts'
import type { StoredBytes } from '../../util/stored-data.ts'
import { type ModelProblem, modelError } from '../errors.ts'
import { type Layout, requireLength } from '../flatten.ts'
import type {
  EvaluateOptions,
  Evaluation,
  ExternalLearner,
  GradientOptions,
  LoadOptions,
  Probe,
  ProbeOptions,
  ScriptHealth,
  ScriptModel,
} from '../learner.ts'
import { computedFiguresOf } from './computed-figures.ts'
import { ConstraintWatch } from './constraint-watch.ts'
import { CurrentModel } from './current-model.ts'
import type { FeatureStatistics } from './feature-statistics.ts'
import type { ScriptPrivacy, TrainerReport } from './messages.ts'
import { ScriptDevice } from './script-device.ts'
import { ScriptGradients } from './script-gradients.ts'
import { ScriptSupervisor, type TrainerOptions } from './script-supervisor.ts'
import { firstModelDigest } from './script-tensors.ts'
import { moveModel, replaceByGradient, subtractInto } from './script-update.ts'
import { type ScriptUsage, ScriptUsageTracker } from './script-usage.ts'
import type { ScriptWarnings } from './script-warnings.ts'
import { SpareVectors } from './spare-vectors.ts'
import { freezeFact, type StatedFacts } from './stated-facts.ts'
import type { TrainerScript, Training } from './trainer-script.ts'

export type { TrainerOptions }

/** A private script may fail in this many paid steps. `steadySteps` answers in a row clear its account. */
const maxLostSteps = 3
const steadySteps = 10

/**
 * Starts the script, and resolves when it can train.
 *
 * @throws StatisticsRequest if the script asks for common statistics, and `options` has none
 * @throws MODEL_TRAINER_* if the script fails before it can train
 * @throws `options.signal.reason` if the caller aborts
 */
export async function startTrainer(options: TrainerOptions): Promise<Trainer> {
  const supervisor = new ScriptSupervisor(options)
  const script = await supervisor.start()
  const model = await script.readFirstModel().catch(async (error: unknown) => {
    await supervisor.end(async () => undefined)
    throw error
  })
  return new Trainer(script, model, supervisor, options.log, options.gpu)
}

interface TrainingOptions extends GradientOptions {
  /** Whether this is the last step of a trial. */
  readonly last?: boolean
}

/** The model from which a training began. */
interface TrainingStart {
  readonly before: Float32Array
  readonly version: number
  /** Allows `before` to be overwritten. */
  readonly release: () => void
}

export class Trainer implements ExternalLearner {
  readonly layout: Layout
  readonly tables: readonly string[] | undefined
  readonly firstModel: string
  readonly dimension: number
  readonly script: ScriptModel | undefined
  /** What the script has stated at its first start. */
  readonly facts?: StatedFacts
  /** Those of this member's samples, if the script asks for common statistics. */
  readonly ownStatistics: FeatureStatistics | undefined
  readonly warnings: ScriptWarnings
  readonly isPrivate: boolean
  /** The true number of records that a private script declared at its first start. */
  readonly privateRecords: number | undefined
  readonly wantsToEnd: Promise<void>
  readonly #supervisor: ScriptSupervisor
  readonly #log: Log
  readonly #device: ScriptDevice
  /** Whether the script can measure the model. */
  readonly evaluates: boolean
  /** Whether the script trains tensors that it keeps at this member. */
  readonly trainsLocal?: boolean
  /** Whether the script is written for plain FedAvg, as a Flower app is. */
  readonly expectsFedAvg?: boolean
  /** Whether the script has reported weights that may differ between members. */
  keepsWeights?: boolean
  /** Gets the metrics that the script has passed to `send`. They must not leave the member. */
  onTrained?: (round: number, metrics: TrainerReport['metrics']) => void
  /** Whether the latest training has changed the statistics of BatchNorm, and the script neither freezes nor has measured them. */
  movesStatistics?: boolean
  /** Only the wording of advice depends on this. */
  readonly isJavaScript: boolean
  readonly #validates: boolean
  readonly #model: CurrentModel
  readonly #usage = new ScriptUsageTracker()
  /** Settles when the script has answered its latest request, or has failed. Never rejects. */
  #answered: Promise<unknown> = Promise.resolve()
  #lastReport: TrainerReport = { samples: 0, metrics: {}, nanOutput: false }
  #lastStep = 0
  #steadySamples: number | null | undefined
  /** Whether the latest request to train has had a result. */
  #hasTrained = false
  #hasSkipped = false
  /** Whether the script was away for the latest evaluation. */
  #owesEvaluation = false
  #privacy: ScriptPrivacy | undefined
  /** Undefined unless this member stages an attack that may ask for gradients. */
  #gradients: ScriptGradients | undefined
  #constraints: ConstraintWatch | undefined
  #lostSteps = 0
  #answersInRow = 0
  /** The script's result for the last `gradient`, until the model changes. With `keepsModelsEqual`, only its buffers. */
  #trained: Float32Array | undefined
  readonly #spare: SpareVectors
  /** The gradients that `descend` has returned. */
  readonly #late = new WeakSet<Float32Array>()

  constructor(
    script: TrainerScript,
    model: Float32Array,
    supervisor: ScriptSupervisor,
    log: Log,
    gpu?: number,
  ) {
    this.tables = script.tensors.tables
    this.layout = script.tensors.layout
    this.dimension = script.tensors.dimension
    this.script = script.tensors.script
    this.firstModel = firstModelDigest(script.tensors, model)
    this.facts = script.facts
    this.ownStatistics = script.ownStatistics
    this.warnings = supervisor.warnings
    this.#device = new ScriptDevice(gpu, log, this.warnings)
    this.isPrivate = script.privateRecords !== undefined
    this.privateRecords = script.privateRecords
    this.evaluates = script.evaluates
    this.trainsLocal = script.trainsLocal
    this.expectsFedAvg = script.expectsFedAvg
    this.#validates = script.validates
    this.isJavaScript = script.isJavaScript
    this.wantsToEnd = supervisor.wantsToEnd
    this.#supervisor = supervisor
    this.#log = log
    this.#spare = new SpareVectors(this.dimension)
    this.#model = new CurrentModel(model, (vector) => this.#spare.release(vector))
    // Reading moves the model out of the shared memory. If the script has destroyed that, its last training is lost.
    supervisor.beforeFreeing = () => this.#model.read(async () => {}).catch(() => {})
  }

  /** Whether the script asks for a model of its own, and is not known to save after a `break`. Read it after `finish`. */
  get validates(): boolean {
    return this.#validates && !this.#supervisor.leftMark.isSet
  }

  /** The names of the functions that the script has passed to `join`. */
  get functions(): string[] {
    return [...(this.evaluates ? ['evaluate'] : []), ...(this.#validates ? ['validate'] : [])]
  }

  /** Unlike `warnings`, these end when the script works again. */
  get repeatedFailures(): CodedError[] {
    return this.#supervisor.failures.warnings
  }

  watchFacts(onFacts: ScriptSupervisor['onFacts']): void {
    this.#supervisor.onFacts = onFacts
  }

  setMember(member: number, shares?: string): Promise<void> {
    return this.#supervisor.setMember(member, shares)
  }

  /** The member's part of a divided data set, as the script knows it. */
  get partition(): number | undefined {
    return this.#supervisor.partition
  }

  /** The number of members, as the script knows it. */
  get members(): number {
    return this.#supervisor.members
  }

  /** The metadata by which a client checks the frozen weights. Files of 0.11.0 and earlier lack `frozenStart`. */
  get frozenNotes(): Record<string, string> {
    const { frozen = 'none' } = this.script ?? {}
    return frozen === 'none' ? {} : { frozen, ...(this.ownStatistics && { frozenStart: 'with statistics' }) }
  }

  /** Returns the model that the script has built, whatever was loaded since. Call it before the first request. */
  async readBuiltModel(): Promise<Float32Array | undefined> {
    return (await this.#supervisor.running)?.readFirstModel()
  }

  async keepPrivate(choose: (records: number) => ScriptPrivacy): Promise<void> {
    this.#privacy = choose((await this.#supervisor.running)?.privateRecords ?? this.privateRecords ?? 0)
  }

  /** From now on, warns of parameters that come back without their signs, zeros or bounds. */
  watchConstraints(): void {
    const parameters = this.layout.filter(({ end }) => end <= this.dimension - (this.script?.buffers ?? 0))
    this.#constraints ??= new ConstraintWatch(parameters, (tensors, endangered) =>
      this.warnings.add(modelError({ code: 'MODEL_TRAINER_LOST_CONSTRAINT', tensors, endangered })),
    )
  }

  /** Lets `probe` answer after the next training. A private script is never asked, because a raw gradient has no noise. */
  recordGradients(): void {
    if (!this.isPrivate) this.#gradients ??= new ScriptGradients(this.warnings)
  }

  /**
   * Waits for a training that is under way, because a script answers from the batches that it has trained.
   *
   * @throws MODEL_TRAINER_*
   */
  async probe(options: ProbeOptions): Promise<Probe | undefined> {
    const gradients = this.#gradients
    if (gradients === undefined) return undefined
    requireLength(options.model, this.dimension)

    await this.#answered
    // Reading moves this learner's own model out of the shared memory.
    return this.#model.read(() => gradients.probe(options))
  }

  async whenReady(): Promise<void> {
    await this.#supervisor.running
  }

  health(): ScriptHealth {
    const { health, isOver } = this.#supervisor
    // A script that leaves right after its answer has trained that round. A ledger must learn of it at once.
    return health === 'left' && this.#hasTrained && !isOver && !this.isPrivate ? 'sound' : health
  }

  endRounds(): Promise<void> | undefined {
    this.#supervisor.endRounds()
    const isDue = this.#supervisor.isBusy || this.#owesEvaluation
    return isDue ? this.#answered.then(() => this.whenReady()) : undefined
  }

  async gradient(options: GradientOptions): Promise<Float32Array> {
    const gradient = await this.#train(options, async ({ read }, { before, version }) => {
      const after = await read(this.#spare.take())
      if (options.keepsModelsEqual) {
        const buffers = await replaceByGradient(after, before, this.script?.buffers ?? 0)
        this.#trained = version === this.#model.version ? buffers : undefined
        return after
      }
      const gradient = await subtractInto(this.#spare.take(), before, after)
      this.#trained = version === this.#model.version ? after : undefined
      return gradient
    })
    if (options.isMeasuring && gradient === undefined && this.health() === 'left') this.#warnOfNoMeasurement()
    return gradient ?? new Float32Array(this.dimension)
  }

  releaseGradient(gradient: Float32Array): void {
    this.#spare.release(gradient)
  }

  descend(options: TrainingOptions, isLate: () => boolean): Promise<Float32Array | undefined> {
    return this.#train(options, async (training, start) => {
      this.#trained = undefined
      if (isLate() || start.version !== this.#model.version) {
        const after = await training.read(new Float32Array(this.dimension))
        this.#late.add(after)
        return subtractInto(after, start.before, after)
      }
      start.release()
      await this.#model.adopt(training)
      return undefined
    })
  }

  /**
   * Returns undefined if the script trains no more. Also if a private script fails: another try would be a step that
   * nobody has paid for.
   *
   * @throws MODEL_TRAINER_WASTES_BUDGET
   */
  async #train<T>(
    { step, round = step, last, isMeasuring = false }: TrainingOptions,
    take: (training: Training, start: TrainingStart) => Promise<T>,
  ): Promise<T | undefined> {
    const supervisor = this.#supervisor
    const { signal } = supervisor
    const privacy = this.#privacy
    const gradients = this.#gradients
    const request = {
      step,
      round,
      last,
      ...(privacy && { privacy }),
      ...(isMeasuring && { measure: true as const }),
      ...gradients?.requestFor(round),
    }
    this.#hasTrained = false
    let hasFailed = false
    const giveUp = () => {
      if (hasFailed) this.warnings.add(modelError({ code: 'MODEL_TRAINER_LOST_ROUND', round }))
      return undefined
    }
    for (;;) {
      signal.throwIfAborted()
      const script = supervisor.trains ? (supervisor.idle ?? (await supervisor.running)) : undefined
      if (script === undefined || !supervisor.trains) return giveUp()
      supervisor.idle = undefined
      supervisor.failures.noteRequest('train')
      const { version } = this.#model
      try {
        return await this.#ask((before, release) =>
          script.train(
            before,
            request,
            async (training) => {
              const { left = false } = training.report
              supervisor.onTrained(script, left)
              if (left) return undefined
              if (request.probe) gradients?.keep(round, await training.readGradients())
              gradients?.noteReport(script, training.report)
              this.#record(training, step, round, isMeasuring)
              if (isMeasuring) this.#checkMeasurement(training)
              return take(training, { before, version, release })
            },
            this.#constraints,
          ),
        )
      } catch (error) {
        // If the script has failed, the supervisor starts a new one, so try again. Pass all other errors on.
        if (signal.aborted || !isCodedError(error)) throw error
        hasFailed ||= error.code !== 'MODEL_TRAINER_LEFT'
        if (hasFailed) this.#constraints?.fail()
        if (privacy === undefined || !supervisor.trains) continue
        this.#answersInRow = 0
        if (++this.#lostSteps < maxLostSteps) return giveUp()
        throw modelError({
          code: 'MODEL_TRAINER_WASTES_BUDGET',
          steps: this.#lostSteps,
          reason: error.message,
        })
      }
    }
  }

  #ask<T>(request: (model: Float32Array, release: () => void) => Promise<T>): Promise<T> {
    const answer = this.#model.read(request)
    // Without its value, which may be a whole model.
    this.#answered = Promise.allSettled([answer]).then(() => {})
    return answer
  }

  #record(
    { report, hasMoved, hasMovedStatistics, ignoresModel }: Training,
    step: number,
    round: number,
    isMeasuring: boolean,
  ): void {
    if (++this.#answersInRow >= steadySteps) this.#lostSteps = 0
    this.#hasTrained = true
    this.#hasSkipped = !hasMoved && report.samples === 0 && !isMeasuring
    this.#lastReport = report
    this.#lastStep = round
    const { samples, metrics } = report
    if (!report.left && !isMeasuring)
      this.#steadySamples =
        this.#steadySamples === undefined || this.#steadySamples === samples ? samples : null
    this.#log.debug('trained', { step, samples, metrics: JSON.stringify(metrics) })
    this.onTrained?.(round, metrics)
    this.#device.observe(report)
    if (!isMeasuring) this.warnings.addStep(hasMoved, round)
    this.warnings.addReport(report, round)
    this.#usage.add(report, 'training')
    if (report.keepsWeights || this.trainsLocal) this.keepsWeights = true
    if (hasMoved) this.movesStatistics = hasMovedStatistics && this.facts?.[freezeFact] === undefined
    if (ignoresModel) this.warnings.add(modelError({ code: 'MODEL_TRAINER_IGNORES_MODEL', round }))
  }

  #checkMeasurement({ report, hasMoved, hasMovedStatistics }: Training): void {
    if (this.movesStatistics === false && !hasMovedStatistics && !report.measured)
      this.#log.info(
        "the script's BatchNorm statistics are frozen, so the measuring round has no effect. With agreement.measuringRound: false, the last round trains",
      )

    // Statistics that training does not move are frozen, and stay so.
    const isMeasured = hasMovedStatistics
      ? !hasMoved && report.measured !== false
      : report.measured || !this.movesStatistics

    if (isMeasured && report.notMeasured === undefined) this.movesStatistics = false
    else this.#warnOfNoMeasurement(report)
  }

  /** @param report is missing if the script has left its loop */
  #warnOfNoMeasurement(report?: TrainerReport): void {
    if (this.movesStatistics === false) return

    this.warnings.add(
      modelError({
        code: 'MODEL_TRAINER_NOT_MEASURED',
        hasLeft: report === undefined,
        isJavaScript: this.isJavaScript,
        ...(report && report.measured === undefined && { isOldClient: true }),
        ...(report?.notMeasured && { reason: report.notMeasured }),
      }),
    )
  }

  async apply(direction: Float32Array): Promise<void> {
    requireLength(direction, this.dimension)
    const trained = this.#trained
    this.#trained = undefined
    const write = (model: Float32Array, before: Float32Array) =>
      moveModel(model, before, trained ?? before, direction)
    const room = trained && trained.length < this.dimension ? this.#spare.take() : trained
    await this.#model.change(write, this.#late.delete(direction) ? direction : room)
  }

  /** Whether the script's last answer had no samples and no change. With samples, it may have converged instead. */
  get hasSkipped(): boolean {
    return this.#hasSkipped
  }

  get usage(): ScriptUsage {
    return this.#usage.usage
  }

  /** Where the script trains, if it has said so. */
  get device(): string | undefined {
    return this.#device.name
  }

  /** `device` for users, with the adapter of WebGPU. */
  get deviceDescription(): string | undefined {
    return this.#device.description
  }

  /** The `samples` that every training has had; null if they varied, and undefined before the first. */
  get steadySamples(): number | null | undefined {
    return this.#steadySamples
  }

  mayRecallLostSteps(): boolean {
    // A client stores its local tensors after each step, and loads them at its next start.
    return this.#lastReport.freshOptimiser !== true || this.trainsLocal === true
  }

  /** Returns the `samples` of the script's last training. */
  size(): number {
    return this.#lastReport.samples
  }

  parameters(into: Float32Array = new Float32Array(this.dimension)): Promise<Float32Array> {
    return this.#model.copyTo(into)
  }

  readInPlace<T>(use: (parameters: Float32Array | StoredBytes) => Promise<T>): Promise<T> {
    return this.#model.readInPlace(use)
  }

  readParameters<T>(use: (parameters: Float32Array) => Promise<T>): Promise<T> {
    return this.#model.read((model) => use(model))
  }

  async load(parameters: Float32Array, { isLent = false }: LoadOptions = {}): Promise<void> {
    requireLength(parameters, this.dimension)
    this.#trained = undefined
    await this.#model.replace(parameters, isLent)
  }

  /**
   * Evaluates the model with the script. If the script is busy or does not support evaluation, returns the
   * metrics of its last training instead, with `samples` 0.
   */
  async evaluate({ keepsCases = false }: EvaluateOptions = {}): Promise<Evaluation> {
    const supervisor = this.#supervisor
    const script = supervisor.idle
    this.#owesEvaluation = script === undefined
    if (script?.evaluates) {
      supervisor.idle = undefined
      supervisor.failures.noteRequest('evaluate')
      try {
        const report = await this.#ask((model) => script.evaluate(model))
        supervisor.failures.noteAnswer()
        if (!script.hasFailed) supervisor.idle = script
        this.warnings.addReport(report, this.#lastStep)
        this.#usage.add(report, 'evaluation')
        const { cases } = report
        return { ...evaluationOf(report, 'evaluation'), ...(keepsCases && cases && { cases }) }
      } catch (error) {
        if (!isCodedError(error)) throw error
        this.#owesEvaluation = true
        // A script may leave its loop after the last round. Its starts are then limited.
        if (error.code === 'MODEL_TRAINER_LEFT' && supervisor.isOver)
          return this.whenReady().then(() => this.evaluate({ keepsCases }))
      }
    }
    return { ...evaluationOf(this.#lastReport, 'training'), samples: 0 }
  }

  /**
   * Gives the script the final model, after its training or restart if necessary, and waits until it has run to its end.
   * Returns an error if that fails.
   *
   * @throws the reason of the caller's signal
   */
  async finish(): Promise<CodedError | undefined> {
    await this.endRounds()
    const failure = await this.#supervisor.end(async (script) => {
      const error = await this.#model.read((model) => {
        this.#constraints?.receive(model)
        return script.end(model, false)
      })
      if (error !== undefined) this.#supervisor.signal.throwIfAborted()
      return error
    }, true)
    if (this.#validates && !this.validates) this.warnings.add(modelError({ code: 'MODEL_TRAINER_UNGUARDED' }))
    return failure
  }

  /** Ends the script. An idle script first receives the model, and has some time to save its own files. */
  async close(): Promise<void> {
    const { isOver } = this.#supervisor
    const warning = await this.#supervisor.end((script) =>
      this.#model.read((model) => script.end(model, true)),
    )
    if (warning === undefined) return
    // The supervisor's sentences speak of the final model, which a run that is stopped midway does not have.
    const { problem } = warning as CodedError<ModelProblem>
    const isOfEnd =
      problem.code === 'MODEL_TRAINER_NO_FINAL_MODEL' || problem.code === 'MODEL_TRAINER_BAD_END'
    this.warnings.add(isOfEnd && !isOver ? modelError({ ...problem, isStopped: true }) : warning)
  }

  /** Ends the script without telling it that training is over, so that it saves no final model. */
  async abort(reason?: string): Promise<void> {
    await this.#supervisor.end(async (script) => void (await script.abort(reason)))
  }
}

export function evaluationOf(report: TrainerReport, source: 'evaluation' | 'training'): Evaluation {
  const { samples, metrics: all, labelled, perClass, classSizes, labelCounts } = report
  const { loss, accuracy, ...others } = all
  const metrics = Object.fromEntries(
    Object.entries(others).map(([name, value]) => [name, value ?? Number.NaN]),
  )
  const notFinite = Object.keys(all).filter((name) => all[name] === null)
  return {
    loss: loss ?? Number.NaN,
    accuracy: accuracy ?? Number.NaN,
    samples,
    fromScript: {
      source,
      metrics,
      ...(source === 'training' && samples > 0 && { trainedSamples: samples }),
      ...(notFinite.length > 0 && { notFinite }),
      ...(perClass && { perClass }),
      ...(classSizes && { classSizes }),
      ...(labelCounts && { labelCounts }),
      ...computedFiguresOf(report),
    },
    ...(labelled && { labelChecks: [labelled] }),
  }
}
