/** The types of `join`, and of the swarm that it returns. */
import type { FieldsOf } from './plain-object.ts'

/** A number, a tensor with one entry, or up to 32 of them in a list or an object, such as one for each class. */
export type Metric =
  | number
  | { dataSync(): ArrayLike<number> }
  | ArrayLike<Metric>
  | { readonly [entry: string]: Metric }
  | undefined

/** Metrics by name, such as `{ samples: 600, loss: 0.3 }`. `samples` is the number of samples, and `acc` counts as `accuracy`. */
export type Metrics = Readonly<Record<string, Metric>>

/** `Metrics`, or a `Given` type with the same kinds of fields. An interface lacks the index signature of `Metrics`. */
export type MetricsInput<Given> = Metrics | (Given & FieldsOf<Given, Metric>)

/** Every interface matches this type. It lets a program's own implementation of `send` read any metric. */
// biome-ignore lint/suspicious/noExplicitAny: no other index signature accepts an interface
type AnyFields = Readonly<Record<string, any>>

/** Measures the model. medoid disposes of the tensors that it returns, except `labels`, `scores` and `losses` made before the call. */
export type Evaluate<Given = never> = () => MetricsInput<Given> | Promise<MetricsInput<Given>>

/**
 * The lists name tensors, and a `*` matches any text. A layer's tensor has the name `2.kernel` by the layer's position,
 * and also matches `head/kernel` if the layer is named `head`.
 */
export interface ClientOptions<Evaluated = never, Validated = never> {
  /**
   * Measures the global model. medoid calls it periodically within `receive`. Besides metrics, its result may have
   * these lists, as arrays, typed arrays, tensors, or arrays of batches. They stay on this machine.
   *
   * - `labels` has a class number or a one-hot row for each sample. The label -100 skips the sample. The minimum
   *   count needs them before a site publishes per-class metrics.
   * - `scores` has probabilities or logits: a row for each sample, or only the score of class 1. With `labels`, medoid
   *   checks your labels for mistakes, and computes each class's AUC, sensitivity and precision.
   * - `scale` may state what the scores are: `'logits'`, `'probabilities'` or `'log-probabilities'`.
   * - `classes` is an array with the names of the classes.
   * - `losses` has one loss for each sample, with or without classes. It gives `loss` and `samples` if they are missing.
   */
  readonly evaluate?: Evaluate<Evaluated> | undefined
  /** Like `evaluate`, on held-out training samples. After the run, medoid uses it to select a personalised model. */
  readonly validate?: Evaluate<Validated> | undefined
  /**
   * Values that must be equal at all members, by name, such as `{ vocabulary, classes }`. They are not secret. A fact is
   * a text, a number, a tensor, or a list, set, map or plain object of these. The order of lists and sets counts, but not
   * that of keys. Floats may differ by about 0.1 %: those of a tensor or a typed array, and all of a list that has a fraction.
   */
  readonly facts?: Readonly<Record<string, unknown>> | undefined
  /** Tensors to exchange although they are frozen. */
  readonly exchange?: readonly string[] | undefined
  /** Tensors that each member keeps for itself, in its state directory. */
  readonly local?: readonly string[] | undefined
  /** Embedding tables, in addition to the weights of `tf.layers.embedding`. */
  readonly tables?: readonly string[] | undefined
  /** Tensors that must keep their signs, zeros or bounds. They get no quantisation and no server optimiser. */
  readonly exact?: readonly string[] | undefined
  /**
   * Names a model's weights `w0.kernel`, `w1.bias` and so on, whether it is sequential, functional or nested. All members
   * must agree on it, so it needs a new swarm. Without it, a layer's position counts an input layer, which `tf.model`
   * and converted models list, and most sequential ones do not. `loadWeights` reads both kinds of names.
   * @default false
   */
  readonly stableNames?: boolean | undefined
  /**
   * The number of training records. With it, the script promises to train only by `privateStep`, and BatchNorm's
   * statistics count as frozen. A private swarm needs this option, and any other swarm refuses it.
   */
  readonly privateRecords?: number | undefined
}

/** This member's connection to the swarm. */
export interface Swarm {
  /** The current round, from 1. It is 0 before the first one. */
  readonly round: number
  /** The number of rounds. It is 0 before the first one. */
  readonly rounds: number
  /** The number of passes through the loop in the whole run: `rounds` times the protocol's parameter `local`. */
  readonly steps: number
  /** Whether this round must keep the weights, and only measure BatchNorm's statistics. The client does that for layers. */
  readonly isMeasuring?: boolean
  /**
   * Waits for the global model and loads it into yours. Resolves with false when training is over, and your model is
   * the final one. Rejects with medoid's error code if medoid refuses this member or the run fails.
   */
  receive(): Promise<boolean>
  /** Sends the trained model, with the number of samples and with metrics such as the loss. A metric may be a tensor. */
  send<Given extends AnyFields = never>(metrics?: MetricsInput<Given>): Promise<void>
  /** Votes to end the run. The loop goes on until enough members have voted. */
  stop(): void
  /**
   * Votes to end the run, trains no more, and waits for the final model. Call it after a loop that may `break`, because
   * a script that exits early without it counts as failed (CLIENT_LEFT_LOOP).
   */
  leave(): Promise<void>
}

/** A `tf.Optimizer`, such as `tf.train.sgd(0.5)`. */
export interface Optimizer {
  readonly iterations: number
  applyGradients(gradients: never): void
}

/** Returns the loss of the training record with this index, as a tensor with one entry. medoid disposes of its tensors. */
export type LossOfRecord = (record: number) => { dataSync(): ArrayLike<number> }

/** The `Swarm` of a script that has joined with `privateRecords`. docs/guides/privacy.md has the rules for such a script. */
export interface PrivateSwarm extends Swarm {
  /**
   * Takes one step of DP-SGD. It samples records in secret, clips the gradient of each, adds noise to their sum, and lets
   * `optimizer` apply the result. Await it once between `receive` and `send`, which refuses any other change of the
   * model (CLIENT_NOT_PRIVATE). A record counts as 0 if its loss throws or changes a variable, or if its gradient is not
   * finite. The step rejects if that holds for nearly all records, or if WebGPU fails (CLIENT_GPU_FAILED). It returns no
   * loss, because that would have no noise. Without medoid, it adds no noise.
   */
  privateStep(optimizer: Optimizer, lossOfRecord: LossOfRecord): Promise<void>
}
