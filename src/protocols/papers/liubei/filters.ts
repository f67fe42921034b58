/**
 * LiuBei's two filters. A worker applies them to a model that it received from a server, to find out whether the server
 * is Byzantine.
 */
import type { Step } from '../../../messaging/mesh.ts'
import { distance } from '../../../protocols/vectors.ts'
import { allFinite } from '../../../util/typed-array.ts'

/**
 * The gradient step that the worker would take alone. The filters use it to judge whether a server's model is
 * plausible.
 */
export interface LocalStep {
  readonly step: Step
  /** The gradient at the worker's current model. */
  readonly gradient: Float32Array
  /** The worker's prediction of the next model: its current model minus the learning rate times `gradient`. */
  readonly guess: Float32Array
  /** The distance from the worker's current model to its predicted next model (`guess`). */
  readonly stepLength: number
  /**
   * The unit in which the worker measures distances between models. It is the length of the worker's first gradient
   * step after the servers last synchronised.
   */
  readonly referenceLength: number
}

export interface FilterOptions {
  readonly n: number
  readonly f: number
  /** The number of steps between two model exchanges among the servers. */
  readonly gather: number
  readonly filters: 'both' | 'models' | 'lipschitz' | 'none'
  readonly lipschitz: LipschitzFilter
  /** Computes a gradient at `model`, over the batch of `step`. */
  readonly gradientAt: (model: Float32Array, step: Step) => Promise<Float32Array>
}

/**
 * Why a worker rejected a server's model:
 * - `too far`: the model is too far from the one that the worker predicted.
 * - `too steep`: the gradient at the model differs too much from the worker's last gradient, or is not finite.
 */
export type Rejection = 'too far' | 'too steep'

export interface ModelCheck {
  /** The reason why a filter rejected the model. Undefined if the model passes. */
  readonly rejection?: Rejection
  /** The gradient at the received model, if it was computed. */
  readonly gradient?: Float32Array
}

export async function applyFilters(
  model: Float32Array,
  own: LocalStep,
  { filters, lipschitz, gradientAt, ...sizes }: FilterOptions,
): Promise<ModelCheck> {
  if (filters === 'both' || filters === 'models') {
    const isNear = distance(own.guess, model) < own.referenceLength * maxModelDistance(own.step, sizes)
    if (!isNear) return { rejection: 'too far' }
  }
  const gradient = await gradientAt(model, own.step + 1)
  const k = lipschitzCoefficient(gradient, own)
  const passes =
    filters === 'both' || filters === 'lipschitz' ? allFinite(gradient) && lipschitz.accepts(k) : k < Infinity
  lipschitz.keep(k)
  return passes ? { gradient } : { gradient, rejection: 'too steep' }
}

/**
 * Returns the Lipschitz coefficient of a received model, which says how fast the gradient changes:
 *
 *     |gradient - own.gradient| / own.stepLength
 *
 * @param gradient the gradient at the received model. If it is not finite, the result is infinity
 * @param own the step that the worker would have taken alone
 */
export function lipschitzCoefficient(gradient: Float32Array, own: LocalStep): number {
  if (!allFinite(gradient)) return Number.POSITIVE_INFINITY
  const change = distance(gradient, own.gradient)
  return change === 0 ? 0 : change / own.stepLength
}

/**
 * Returns how far a server's model may be from the model that the worker predicted. The unit is the length of one
 * gradient update. For f = 0 the result is infinity.
 *
 * The servers synchronise only every `gather` steps, and drift apart in between. So the allowed distance grows with
 * each step, and is reset when they synchronise.
 */
export function maxModelDistance(
  step: Step,
  { n, f, gather }: Pick<FilterOptions, 'n' | 'f' | 'gather'>,
): number {
  if (f === 0) return Number.POSITIVE_INFINITY
  return ((3 * gather + 2) * (n - f)) / (4 * f) + 2 * ((step - 1) % gather)
}

export interface LipschitzFilterOptions {
  readonly servers: number
  /** The number of Byzantine servers to tolerate. The filter rejects about `serverF / servers` of all models. */
  readonly serverF: number
  /** Number of recently checked models with which the filter compares a new model. */
  readonly window: number
}

/**
 * Rejects a server's model if the gradient at that model differs unusually much from the worker's last gradient.
 *
 * The filter scores each model by this difference (`lipschitzCoefficient`), and remembers the recent scores. A model is
 * rejected if its score is among the highest, for example in the top 20 %.
 *
 * The filter remembers the scores of rejected models too. Otherwise only low scores would remain, and the threshold
 * would fall until hardly any model passes (src/protocols/papers/liubei/README.md).
 */
export class LipschitzFilter {
  readonly #options: LipschitzFilterOptions
  /** The Lipschitz coefficients of recent models, oldest first. The filter derives its threshold from them. */
  readonly #coefficients: number[] = []

  constructor(options: LipschitzFilterOptions) {
    this.#options = options
  }

  /**
   * Returns whether a model with the Lipschitz coefficient `k` passes: k <= `bound`. At first every model passes, until
   * the filter has seen as many models as there are servers.
   */
  accepts(k: number): boolean {
    return this.#coefficients.length < this.#options.servers || k <= this.bound
  }

  /**
   * The largest Lipschitz coefficient that passes the filter; 0 before any model has been checked.
   *
   * The bound is the quantile 1 - serverF / servers of the recent coefficients. For example, if 1 of 5 servers may be
   * Byzantine, the bound is the 80th percentile.
   */
  get bound(): number {
    const { servers, serverF } = this.#options
    const ascending = [...this.#coefficients].sort((a, b) => a - b)
    return ascending[Math.ceil(((servers - serverF) * ascending.length) / servers) - 1] ?? 0
  }

  keep(k: number): void {
    this.#coefficients.push(k)
    if (this.#coefficients.length > this.#options.window) this.#coefficients.shift()
  }
}
