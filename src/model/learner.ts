/** The learner: the interface between protocols and training. Gradients and parameters are flat vectors. */

import type { Cases } from '../data/cases.ts'
import type { LabelCheck } from '../data/label-check.ts'
import type { ClassFigures, Figures } from '../data/metrics.ts'
import type { StoredBytes } from '../util/stored-data.ts'
import { modelError } from './errors.ts'
import type { Layout } from './flatten.ts'
import type { ScriptPrivacy } from './trainer/messages.ts'

export interface GradientOptions {
  /** The learning step, counted from 1. The step and the learner's seed determine the samples of the batch. */
  readonly step: number
  /** The protocol's step, under protocols that compute several gradients in one step. @default `step` */
  readonly round?: number
  /** Samples in the batch. @default the learner's own batch size */
  readonly batch?: number
  /** Whether this is the first gradient after an absence. Momentum then starts anew. @default false */
  readonly isReturning?: boolean
  /** Whether a learner with `poisonsData` must draw this batch from its clean samples. @default false */
  readonly isClean?: boolean
  /** Whether to measure the running statistics afresh, and leave the weights as they are. @default false */
  readonly isMeasuring?: boolean
  /** Whether the next `apply` must round alike at all members, whatever their own gradients were. @default false */
  readonly keepsModelsEqual?: boolean
}

export interface StepsOptions {
  /** The batch of each local step. */
  readonly batches: readonly GradientOptions[]
  /** The step whose learning rate all local steps use. */
  readonly step: number
  /** Once it is aborted, the call leaves out the remaining batches and resolves. */
  readonly signal?: AbortSignal | undefined
}

export interface LoadOptions {
  /**
   * Lets the learner keep the vector instead of a copy. The caller must not change it until a later `load` has resolved,
   * and never if the learner has declared it frozen by then. @default false
   */
  readonly isLent?: boolean
}

export interface EvaluateOptions {
  readonly samples?: number
  readonly checksLabels?: boolean
  /** Whether the result has `cases`, if the learner knows them. @default false */
  readonly keepsCases?: boolean
  /** Whether `cases` include the member's own calibration, as the metrics do. @default true */
  readonly calibratesCases?: boolean
  /**
   * Parameters to measure instead of the learner's, on its training samples: a rule must not see the test samples. Only
   * medoid's own learners get this option.
   */
  readonly trial?: Float32Array
}

/** What an attacker asks its own learner. */
export interface ProbeOptions {
  /** The parameters at which to differentiate. The learner's own model and optimiser stay as they are. */
  readonly model: Float32Array
  /**
   * `loss` is the training loss. `margin` is a smoothed error rate, which spends no effort on samples that are wrong
   * already. A model without classes answers with its loss.
   */
  readonly objective: 'loss' | 'margin'
  /**
   * `eval` runs the model as it predicts: BatchNorm uses the running statistics, and Dropout is off. `train` runs it as
   * it trains. Only scripts have both. Built-in and ONNX models normalise as in training, without Dropout.
   * @default eval
   */
  readonly mode?: 'eval' | 'train'
  /** Selects the samples: calls with the same number use the same ones. A learner may ignore it. @default 0 */
  readonly draw?: number
  /**
   * About how many samples to use. A learner may ignore it. Built-in and ONNX models draw whole batches, which are
   * balanced if those of the training are. Scripts draw whole batches, with their classes equally often.
   * @default 200
   */
  readonly samples?: number
}

export const probedSamples = 200

/** Resolves with undefined if no gradient is available. */
export type ProbeFunction = (options: ProbeOptions) => Promise<Probe | undefined>

/** The mean of an objective over about 200 of the learner's training samples. Higher values are worse. */
export interface Probe {
  /** NaN if it is unknown, as for a script that cannot replay its batches. */
  readonly loss: number
  /** The raw gradient, before any optimiser. It is 0 in buffers. It uses no class mask. */
  readonly gradient: Float32Array
  /** True if train mode was requested, and the learner has only one mode. The run then warns of it. */
  readonly ignoresMode?: boolean
}

export interface Evaluation {
  /** The mean loss over the samples. For a classifier it is the cross-entropy, in nats. NaN if it is unknown. */
  readonly loss: number
  /** The share of samples that are classified correctly, from 0 to 1. NaN if the model does not predict classes. */
  readonly accuracy: number
  readonly samples: number
  /** All metrics that fit the task; absent if the task is unknown to the learner. */
  readonly figures?: Figures
  /** The label check on test records, then on training records. Absent without classes, or without `checksLabels`. */
  readonly labelChecks?: readonly LabelCheck[]
  /** Each test case's scores or loss, with `keepsCases`. They must not leave the member. */
  readonly cases?: Cases
  /** Present if a training script reported these figures. */
  readonly fromScript?: {
    /** `training` if the figures are those of the script's last training, because it could not evaluate. */
    readonly source: 'evaluation' | 'training'
    /** The script's metrics besides loss and accuracy, such as `dice`. */
    readonly metrics: Readonly<Record<string, number>>
    /** For the source `training`: the number of samples of that training. */
    readonly trainedSamples?: number
    /** The metrics that were NaN or infinite. This tells such a loss from one that the script has not reported. */
    readonly notFinite?: readonly string[]
    /** The metrics that each describe one class or group. */
    readonly perClass?: readonly string[]
    /** The number of samples of each class, from a script without the label check. It must not leave the member. */
    readonly classSizes?: readonly number[]
    /** The same by class number, from a rehearsed script without the balanced loss. */
    readonly labelCounts?: readonly number[]
    /** What medoid has computed from the script's labels and scores, and the script has not reported. It is not published. */
    readonly computed?: Readonly<Record<string, number>>
    /** The figures of each class, from the same labels and scores. */
    readonly byClass?: readonly ClassFigures[]
  }
  /**
   * For a private learner: the share of the sampled records so far that counted as 0, because reading or the model failed.
   * It must not leave the member.
   */
  readonly skippedShare?: number
  /** The result on the test set that all members share; absent if the learner has no such set. */
  readonly common?: Omit<Evaluation, 'common'>
}

export interface Learner {
  /** The number of parameters, d. All vectors of this interface have this length. */
  readonly dimension: number
  /**
   * Returns the gradient of the mean loss over one batch, with one value for each parameter. The model does not change.
   * The caller may overwrite the returned vector.
   */
  gradient(options: GradientOptions): Promise<Float32Array>
  /** Takes back a result of `gradient` that nobody reads any more. Only medoid's own learners get this call. */
  readonly releaseGradient?: ((gradient: Float32Array) => void) | undefined
  /**
   * Changes the parameters: theta = theta - eta * (direction + weightDecay * theta). Here theta are the
   * parameters, and eta is the learning rate of `step`. Learners with their own optimiser may use another
   * formula.
   */
  apply(direction: Float32Array, step: number): Promise<void>
  /**
   * Does `apply(await gradient(batch), step)` for each batch, while the vectors stay where they are: on a GPU, in the
   * learner's thread, or in a script's shared memory. A learner that changes another learner's `gradient` or `apply` must not pass it on.
   */
  readonly takeSteps?: ((options: StepsOptions) => Promise<void>) | undefined
  /** Returns the number of training records, or 0 if it is unknown. A rule that weighs sizes tells it to all members. */
  readonly size?: (() => number) | undefined
  /** Returns a copy of the parameters, as one flat vector. A learner may fill and return `into` instead of a new vector. */
  parameters(into?: Float32Array): Promise<Float32Array>
  /** Calls `use` with the parameters where they are, such as in a script's shared memory. `use` must not change them, or call the learner. */
  readonly readInPlace?:
    | (<T>(use: (parameters: Float32Array | StoredBytes) => Promise<T>) => Promise<T>)
    | undefined
  /** Replaces the parameters. */
  load(parameters: Float32Array, options?: LoadOptions): Promise<void>
  /**
   * Evaluates the model on at most `samples` test samples, the same ones at every call.
   * @default all test samples
   */
  evaluate(options?: EvaluateOptions): Promise<Evaluation>
  /** True if the learner trains on poisoned samples, except for batches with `GradientOptions.isClean`. */
  readonly poisonsData?: boolean | undefined
  /** For attacks: differentiates an objective. Resolves with undefined if the learner cannot. */
  readonly probe?: ProbeFunction | undefined
  /** Resolves when the learner asks for an early end of the run, as a script does that leaves its loop. Never rejects. */
  readonly wantsToEnd?: Promise<void> | undefined
  close(): Promise<void>
}

/**
 * A learner that trains in another process, such as a user's script. The process can fail and restart, so
 * `gradient` can take long. The other methods may be called while `gradient` is pending.
 */
export interface ExternalLearner extends Learner {
  /** The names and shapes of the model's tensors, and their positions in the flat vector. */
  readonly layout: Layout
  /** The names of the look-up tables in `layout`. */
  readonly tables?: readonly string[] | undefined
  /** The SHA-256 digest of `layout` and the initial weights. It must be the same for all members. */
  readonly firstModel: string
  /** More that must be the same for all members. Absent in a swarm whose settings have no `scriptModel`. */
  readonly script?: ScriptModel | undefined
  /** Whether the process declares that it trains only by the private mechanism. */
  readonly isPrivate?: boolean | undefined
  /** Sends the result of `choose` with every later request to train. `choose` gets the true number of records. */
  readonly keepPrivate?: ((choose: (records: number) => ScriptPrivacy) => Promise<void>) | undefined
  /** Resolves when the process can train: at once, or after its restart. */
  whenReady?(): Promise<void>
  health?(): ScriptHealth
  /**
   * Lets no further training begin. Returns a promise if the process still trains or restarts. That resolves when the
   * process can take the final model, or never will.
   */
  endRounds?(): Promise<void> | undefined
  /**
   * Tells the process its member's number, once the roster is known. Resolves when it can train.
   *
   * @param shares the members' numbers in the order of their shares of the data
   */
  setMember?(member: number, shares?: string): Promise<void>
  /**
   * Does `apply(await gradient(options), ...)` without a vector for the gradient, and returns undefined. If the process
   * answers too late, or after a change of the parameters, the method leaves them as they are and returns the gradient.
   * `apply` takes over the memory of that vector.
   */
  descend?(options: GradientOptions, isLate: () => boolean): Promise<Float32Array | undefined>
  /** Calls `use` with the parameters, without a copy. `use` must not change them. */
  readParameters?<T>(use: (parameters: Float32Array) => Promise<T>): Promise<T>
  /** Whether its last result may depend on steps of an earlier process, through a state that it has loaded. @default false */
  mayRecallLostSteps?(): boolean
}

/**
 * `retrying`: the script has restarted after a failure, and has not finished a training since.
 * `left`: it has left its loop, and trains no more.
 */
export type ScriptHealth = 'sound' | 'restarting' | 'retrying' | 'left'

/** The parts of a training script's model that are not parameters. */
export interface ScriptModel {
  /** How many of the flat vector's last coordinates are buffers. */
  readonly buffers: number
  /** The SHA-256 digest of the weights that are not exchanged, or `none`. */
  readonly frozen: string
  /** The tensors of `exact=`. They count as the first buffers. */
  readonly exact?: ExactTensors | undefined
}

export interface ExactTensors {
  readonly values: number
  /** Their names. A long list ends with a digest, so different lists always give different texts. */
  readonly names: string
}

/** Returns how many of the last coordinates are buffers, without the exact tensors. */
export const untrainedLength = (script: ScriptModel | undefined): number =>
  (script?.buffers ?? 0) - (script?.exact?.values ?? 0)

export function isExternal(learner: Learner): learner is ExternalLearner {
  return 'firstModel' in learner
}

/**
 * Returns a learner with the methods in `changes`. All other methods are those of `learner`. If `gradient` or `apply`
 * changes, the result lacks `learner.takeSteps`, which would bypass the change. The same holds for `parameters` and
 * `readInPlace`.
 */
export function wrapLearner(learner: Learner, changes: Partial<Omit<Learner, 'dimension'>>): Learner {
  return {
    dimension: learner.dimension,
    gradient: (options) => learner.gradient(options),
    releaseGradient: learner.releaseGradient?.bind(learner),
    apply: (direction, step) => learner.apply(direction, step),
    size: learner.size?.bind(learner),
    parameters: (into) => learner.parameters(into),
    readInPlace: changes.parameters ? undefined : learner.readInPlace?.bind(learner),
    load: (parameters, options) => learner.load(parameters, options),
    evaluate: (options) => learner.evaluate(options),
    probe: learner.probe?.bind(learner),
    poisonsData: learner.poisonsData,
    wantsToEnd: learner.wantsToEnd,
    close: () => learner.close(),
    takeSteps: changes.gradient || changes.apply ? undefined : learner.takeSteps?.bind(learner),
    ...changes,
  }
}

/** Returns a learner for a server. A server has no data, so `gradient` rejects with MODEL_NO_DATA. */
export function withoutData(learner: Learner): Learner {
  return wrapLearner(learner, {
    gradient: async () => {
      throw modelError({ code: 'MODEL_NO_DATA' })
    },
    probe: undefined,
  })
}
