/** Trains a neural network, given as a graph of ONNX operations, on one member's data. */

import { setImmediate } from 'node:timers/promises'
import { CaseRecorder } from '../../data/case-recorder.ts'
import { LabelChecker } from '../../data/label-check.ts'
import { countLabelled, logitMetrics } from '../../data/label-metrics.ts'
import type { LogitLayout } from '../../data/logit-layout.ts'
import { type MetricsAccumulator, metricsFor } from '../../data/metrics.ts'
import {
  type Dataset,
  readAhead,
  readClasses,
  type Samples,
  subsetOf,
  type TargetSpec,
} from '../../data/samples.ts'
import {
  type DrawKind,
  drawBalancedBatch,
  drawBatch,
  drawFullBatch,
  findOwnClasses,
  isBalanced,
  type OwnClasses,
} from '../../data/sampling/batches.ts'
import type { TrainingSamples } from '../../data/sampling/poison.ts'
import { copyVector } from '../../util/block-pass.ts'
import { freeArray } from '../../util/typed-array.ts'
import { type Calibration, calibrated, countsBehind } from '../calibration.ts'
import type { NamedTensors } from '../engines/engine.ts'
import { requireLength } from '../flatten.ts'
import type { Graph, Tensor } from '../graph/graph.ts'
import type { Loss } from '../graph/losses.ts'
import type { EvaluateOptions, Evaluation, GradientOptions, ProbeFunction, StepsOptions } from '../learner.ts'
import { initialState, type Optimiser, type OptimiserState, takeStep } from '../optimisers.ts'
import { type LearningRateSchedule, learningRate } from '../schedule.ts'
import { type Batch, excludedLogit } from './feeds.ts'
import type { GraphNetwork } from './graph-network.ts'
import type { LearnerWithMean, RunningMean } from './momentum.ts'
import { networkProbe } from './probe.ts'
import { stepNumbers } from './step-graph.ts'

export interface GraphLearnerOptions extends TrainingSamples {
  /** The neural network to train. Several learners can share it, so `GraphLearner.close` leaves it open. */
  readonly network: GraphNetwork
  readonly test: Dataset
  /** Test samples that all members have. */
  readonly common?: Dataset | undefined
  /** The seed of the batches. This seed, the member and the step determine the samples of a batch. */
  readonly seed: number
  /** This member's index in the member list, counted from 0. */
  readonly member: number
  /** Number of samples in a batch. */
  readonly batch: number
  /** How the samples of a batch are drawn. @default uniform */
  readonly batches?: DrawKind | undefined
  /** See `LearnerOptions.minClassSamples`. */
  readonly minClassSamples?: number | undefined
  /** See `LearnerOptions.softMask`. */
  readonly softMask?: number | undefined
  /** Applied to the logits on `test`, and never on `common`. */
  readonly calibration?: Calibration | undefined
  readonly optimiser: Optimiser
  readonly schedule: LearningRateSchedule
}

/**
 * An evaluation batch is this many times as large as a training batch: evaluation needs less memory for each sample.
 */
const evaluatedBatches = 4

/** The number of batches from which the statistics of batch normalisation are estimated. */
const statisticsBatches = 8

/** The label check reads this many training samples. A mask or a text holds many records. */
const [checkedRecords, checkedMasks] = [500, 32]

export class GraphLearner implements LearnerWithMean {
  readonly dimension: number
  readonly takeSteps?: (options: StepsOptions) => Promise<void>
  readonly takeStepsAlong?: (mean: RunningMean, options: StepsOptions) => Promise<void>
  readonly probe: ProbeFunction
  readonly poisonsData: boolean
  readonly #options: GraphLearnerOptions
  readonly #parameters: Float32Array
  #state: OptimiserState
  /** Caches which training samples belong to each class, for drawing class-balanced batches. Set on first use. */
  readonly #classesOf = new Map<Dataset, Promise<LossClasses>>()
  /** The classes from which the latest batch was drawn; undefined if it was not balanced. */
  #ownClasses: Promise<LossClasses> | undefined

  /** Creates a learner that starts from the weights in the model file. */
  constructor(options: GraphLearnerOptions) {
    this.#options = options
    this.#parameters = options.network.initialParameters()
    this.dimension = this.#parameters.length
    this.#state = initialState(options.optimiser, this.dimension)
    this.probe = networkProbe(options)
    this.poisonsData = options.poisoning !== undefined
    if (!options.network.keepsTensors) return
    this.takeSteps = (steps) => this.#takeSteps(steps)
    this.takeStepsAlong = (mean, steps) => this.#takeSteps(steps, mean)
  }

  /**
   * Draws the batch of `step` from the training samples, and returns the gradient of the loss on that batch.
   *
   * @throws DATA_BATCH_TOO_LARGE if `batch` exceeds both the learner's own batch and its training samples
   * @throws MODEL_* if the model cannot be trained on the samples
   */
  async gradient(options: GradientOptions): Promise<Float32Array> {
    const { samples, offsets } = await this.#batchOf(options)
    const gradient = await this.#options.network.gradient(this.#parameters, samples, offsets)
    freeInputs(samples)
    return gradient
  }

  async #batchOf({ step, batch = this.#options.batch, isClean }: GradientOptions): Promise<Batch> {
    const { train, classes, offsets } = await this.#source(isClean)
    const { seed, member } = this.#options
    const indices = (step: number) =>
      classes
        ? drawBalancedBatch({ seed, member, step }, classes.positions, batch)
        : this.#uniformIndices(step, batch)
    const next = train.prefetch && indices(step + 1)
    const samples = await readAhead(train, indices(step), next)
    return { samples, ...(offsets && { offsets }) }
  }

  /** Returns the samples from which a batch is drawn. An attacker has poisoned and clean ones. */
  async #source(isClean = false): Promise<BatchSource> {
    const { network, batches, poisoning } = this.#options
    const train = isClean && poisoning ? poisoning.clean : this.#options.train
    const keepsShare = !isClean && poisoning?.share !== undefined
    this.#ownClasses = isBalanced(batches, train) && !keepsShare ? this.#classes(train) : undefined
    const classes = await this.#ownClasses
    return { train, classes, offsets: network.loss.kind === 'cross-entropy' ? classes?.offsets : undefined }
  }

  #classes(train: Dataset): Promise<LossClasses> {
    const classes = this.#classesOf.get(train) ?? ownClassesOf(train, this.#options)
    this.#classesOf.set(train, classes)
    return classes
  }

  async #takeSteps({ batches, step, signal }: StepsOptions, mean?: RunningMean): Promise<void> {
    const { network, schedule } = this.#options
    const hasOffsets = (await this.#source(batches[0]?.isClean)).offsets !== undefined
    const optimiser = await this.#optimiser()
    const { steps, momentum, squares } = this.#state
    const rate = learningRate(schedule, step)
    await network.takeSteps({
      optimiser,
      hasMean: mean !== undefined,
      hasOffsets,
      vectors: { parameter: this.#parameters, momentum, squares, ...(mean && { mean: mean.vector }) },
      batches: each(batches, signal, async (options, index) => ({
        ...(await this.#batchOf(options)),
        numbers: stepNumbers(optimiser, {
          rate,
          steps: steps + index + 1,
          beta: mean?.betaFor(options) ?? 0,
        }),
      })),
      onStep: (samples) => {
        this.#state = { ...this.#state, steps: this.#state.steps + 1 }
        freeInputs(samples)
      },
    })
  }

  /** @throws MODEL_WRONG_LENGTH */
  async apply(direction: Float32Array, step: number): Promise<void> {
    requireLength(direction, this.dimension)
    const { schedule } = this.#options
    const update = { parameters: this.#parameters, direction, rate: learningRate(schedule, step) }
    this.#state = takeStep(await this.#optimiser(), this.#state, update)
  }

  /** Returns the optimiser, with the weight decay that suits this learner's samples. */
  async #optimiser(): Promise<Optimiser> {
    const { optimiser, train } = this.#options
    if (optimiser.kind !== 'sgd' || !optimiser.weightPrior || train.size === 0) return optimiser
    // Balanced batches of one class have little or no gradient. Such a member would mainly pull the model towards 0.
    if ((await this.#ownClasses)?.positions.size === 1) return optimiser
    return { ...optimiser, weightDecay: optimiser.weightDecay + optimiser.weightPrior / train.size }
  }

  async parameters(into?: Float32Array): Promise<Float32Array> {
    return copyVector(this.#parameters, into)
  }

  /** @throws MODEL_WRONG_LENGTH */
  async load(parameters: Float32Array): Promise<void> {
    requireLength(parameters, this.dimension)
    this.#parameters.set(parameters)
  }

  async evaluate({
    samples = Number.POSITIVE_INFINITY,
    checksLabels = false,
    keepsCases = false,
    calibratesCases = true,
    trial,
  }: EvaluateOptions = {}): Promise<Evaluation> {
    const { network, train, test, common, calibration } = this.#options
    // Copy the parameters, because `apply` can change them between two batches.
    const parameters = trial ?? this.#parameters.slice()
    const statistics = await this.#statistics(parameters)
    const measure = (data: Dataset, options: MeasureOptions = {}) =>
      this.#measure(sampleOf(data, samples), parameters, statistics, options)
    if (trial !== undefined) return measure(train)
    const layout = checksLabels ? labelLayout(network, test.target) : undefined
    const checkers = layout ? [new LabelChecker(layout), new LabelChecker(layout)] : []
    const own = await measure(test, { calibration, checker: checkers[0], keepsCases, calibratesCases })
    const result = { ...own, ...(common && { common: await measure(common) }) }
    if (layout === undefined) return result
    const records = sampleOf(train, layout.mask.length > 0 ? checkedMasks : checkedRecords)
    // Training may never draw a record that cannot be read, so the check must not end the run for it.
    await measure(records, { checker: checkers[1] }).catch(() => {})
    return { ...result, labelChecks: checkers.map((checker) => checker.result()) }
  }

  async #measure(
    test: Dataset,
    parameters: Float32Array,
    statistics: NamedTensors,
    { calibration, checker, keepsCases, calibratesCases }: MeasureOptions,
  ): Promise<Evaluation> {
    const { network, batch, train } = this.#options
    const end = test.size
    if (end === 0) return { loss: Number.NaN, accuracy: Number.NaN, samples: 0 }
    const newMetrics = () =>
      network.logits ? logitMetrics(network.logits) : metricsOf(network.loss, test.target)
    const metrics = newMetrics()
    const recorder = keepsCases ? new CaseRecorder(end) : undefined
    const uncalibrated = recorder && calibration && !calibratesCases ? newMetrics() : undefined
    let total = 0
    let measured = 0
    const chunkSize = evaluatedBatches * batch
    const starts = Array.from({ length: Math.ceil(end / chunkSize) }, (_, index) => index * chunkSize)
    const chunkAt = (start: number) =>
      Uint32Array.from({ length: Math.min(chunkSize, end - start) }, (_, i) => start + i)
    const chunks = each(starts, undefined, async (start) => ({
      samples: await readAhead(
        test,
        chunkAt(start),
        start + chunkSize < end ? chunkAt(start + chunkSize) : undefined,
      ),
    }))
    await network.evaluateAll(parameters, chunks, statistics, (chunk, { loss, outputs }) => {
      total += loss * chunk.size
      measured += network.logits && chunk.target ? countLabelled(chunk.target) : chunk.size
      if (chunk.target) {
        const scores = calibration ? calibrated(outputs, chunk.size, calibration) : outputs
        recorder?.beginBatch(chunk.target)
        metrics?.add(scores, chunk.target, uncalibrated ? undefined : recorder)
        uncalibrated?.add(outputs, chunk.target, recorder)
        checker?.add(outputs, chunk.target.data)
      }
      freeInputs(chunk)
    })
    const figures = metrics?.figures
    const recorded = recorder?.cases
    const cases =
      calibration && uncalibrated && recorded?.scored
        ? {
            ...recorded,
            scored: {
              ...recorded.scored,
              offsets: calibration.offsets,
              trainedSizes: countsBehind(calibration, train.size),
            },
          }
        : recorded
    return {
      loss: figures?.loss ?? total / end,
      accuracy: figures?.accuracy ?? Number.NaN,
      samples: measured,
      ...(figures && { figures }),
      ...(cases && { cases }),
    }
  }

  /**
   * Returns the model with the current parameters. The statistics of batch normalisation are computed for these
   * parameters.
   */
  async trainedModel(): Promise<Graph> {
    const parameters = this.#parameters.slice()
    return this.#options.network.modelWith(parameters, await this.#statistics(parameters))
  }

  async close(): Promise<void> {}

  #uniformIndices(step: number, batch: number): Uint32Array {
    const { train, seed, member } = this.#options
    const draw = batch <= this.#options.batch ? drawFullBatch : drawBatch
    return draw({ seed, member, step }, train.size, batch)
  }

  /**
   * Returns the statistics of batch normalisation for evaluation. They are averages over `statisticsBatches`
   * batches of training samples.
   */
  async #statistics(parameters: Float32Array): Promise<NamedTensors> {
    const { network, train, batch } = this.#options
    if (!network.estimatesStatistics || train.size === 0) return network.storedStatistics
    // Training uses the steps from 1 on. Steps up to 0 give different batches.
    const steps = Array.from({ length: statisticsBatches }, (_, index) => 0 - index)
    const batches = each(steps, undefined, async (step) => ({
      samples: await train.read(this.#uniformIndices(step, batch)),
    }))
    const found = await network.statistics(parameters, batches)
    return new Map(
      Array.from(network.storedStatistics, ([name, stored]) => [name, meanOf(name, stored, found)]),
    )
  }
}

/** Yields one batch for each item, and reads it only when it is needed. Ends early if `signal` aborts. */
async function* each<Item>(
  items: readonly Item[],
  signal: StepsOptions['signal'],
  read: (item: Item, index: number) => Promise<Batch>,
): AsyncGenerator<Batch> {
  for (const [index, item] of items.entries()) {
    // An abort can come from another thread, and arrives only in a turn of the event loop.
    if (signal) await setImmediate()
    if (signal?.aborted) return
    yield await read(item, index)
  }
}

function freeInputs({ inputs }: Samples): void {
  for (const { data } of inputs) freeArray(data)
}

/** Returns a fixed random subset of at most `size` samples. It is random because files are often sorted by class. */
function sampleOf(data: Dataset, size: number): Dataset {
  if (size >= data.size) return data
  return subsetOf(data, drawBatch({ seed: 0, member: 0, step: 0 }, data.size, size).sort())
}

interface MeasureOptions {
  readonly calibration?: Calibration | undefined
  readonly checker?: LabelChecker | undefined
  readonly keepsCases?: boolean
  readonly calibratesCases?: boolean
}

interface BatchSource {
  readonly train: Dataset
  /** Undefined if batches are drawn uniformly. */
  readonly classes: LossClasses | undefined
  readonly offsets: Float32Array | undefined
}

/** The classes that occur in a learner's training samples. */
interface LossClasses {
  readonly positions: OwnClasses
  /**
   * A mask that is added to the logits. It holds a negative number for the classes on which this learner does not
   * train, and 0 for the others. Without `softMask`, the number is so large that the softmax ignores those classes.
   */
  readonly offsets: Float32Array
}

async function ownClassesOf(
  train: Dataset,
  { minClassSamples, softMask }: GraphLearnerOptions,
): Promise<LossClasses> {
  const positions = findOwnClasses(await readClasses(train), minClassSamples)
  const classes = train.target?.classes ?? []
  const lacking = softMask === undefined ? excludedLogit : -softMask
  return {
    positions,
    offsets: Float32Array.from(classes, (_, label) => (positions.has(label) ? 0 : lacking)),
  }
}

function meanOf(name: string, stored: Tensor, found: readonly NamedTensors[]): Tensor {
  const all = found.flatMap((values) => values.get(name) ?? [])
  if (all.length === 0 || stored.type !== 'float32') return stored
  const data = stored.data.map((_, i) => all.reduce((sum, one) => sum + Number(one.data[i]), 0) / all.length)
  return { ...stored, data }
}

/** Returns how the outputs score the classes or tokens; undefined if the model predicts neither. */
function labelLayout(
  { logits, loss }: GraphNetwork,
  target: TargetSpec | undefined,
): LogitLayout | undefined {
  if (logits || loss.kind === 'mse' || loss.kind === 'output') return logits
  const { classes, cardinalities = [], shape = [] } = target ?? {}
  const names = classes ?? Array.from({ length: cardinalities[0] ?? 0 }, (_, token) => `${token}`)
  return { isExclusive: true, names, mask: classes ? [] : shape, stride: 1 }
}

/** Returns an accumulator for the metrics that fit the task; undefined if the loss is the only metric. */
function metricsOf({ kind }: Loss, target: TargetSpec | undefined): MetricsAccumulator | undefined {
  if (target === undefined || kind === 'output') return undefined
  const isQuantity = target.classes === undefined && target.cardinalities === undefined
  return isQuantity === (kind === 'mse') ? metricsFor(target) : undefined
}
