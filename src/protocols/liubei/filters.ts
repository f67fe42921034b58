/**
 * LiuBei's two filters. A worker applies them to a model that it received from a server, to find out whether the server
 * is Byzantine.
 */
import type { Step } from '../../mesh/mesh.ts'
import { allFinite } from '../../util/typed-array.ts'
import { distance } from '../vectors.ts'

/**
 * The gradient step that the worker would take alone. The filters use it to judge whether a server's model is
 * plausible.
 */
export interface LocalStep {
  readonly step: Step
  /** g_t, the gradient at the worker's model theta_t. */
  readonly gradient: Float32Array
  /** The worker's prediction of the next model: its current model minus the learning rate times `gradient`. */
  readonly guess: Float32Array
  /** The length of the step: the distance from the worker's current model to `guess`. */
  readonly length: number
  /**
   * The length of the worker's first gradient step after the servers last exchanged models. The limit on how far a
   * received model may be from `guess` is a multiple of this length.
   */
  readonly reach: number
}

export interface FilterOptions {
  readonly n: number
  readonly f: number
  /** T: servers exchange models after every T steps. */
  readonly gather: number
  readonly filters: 'both' | 'models' | 'lipschitz' | 'none'
  readonly lipschitz: LipschitzFilter
  /** Computes a gradient at `model`, over the batch of `step`. */
  readonly gradientAt: (model: Float32Array, step: Step) => Promise<Float32Array>
}

/** Why a model was rejected: the models filter found it `too far`, or the Lipschitz filter found it `too steep`. */
export type Rejection = 'too far' | 'too steep'

export interface Verdict {
  /** The reason why a filter rejected the model. Undefined if the model passes. */
  readonly rejection?: Rejection
  /** The gradient at the received model, if it was computed. */
  readonly gradient?: Float32Array
}

export async function applyFilters(
  model: Float32Array,
  own: LocalStep,
  { filters, lipschitz, gradientAt, ...sizes }: FilterOptions,
): Promise<Verdict> {
  if (filters === 'both' || filters === 'models') {
    const isNear = distance(own.guess, model) < own.reach * modelsFilterBound(own.step, sizes)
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
 * Returns the Lipschitz coefficient of a received model: how much the gradient changed, relative to the length of the
 * worker's own step. The formula is |gradient - own.gradient| / own.length.
 *
 * @param gradient the gradient at the received model. If it is not finite, the result is infinity
 */
export function lipschitzCoefficient(gradient: Float32Array, own: LocalStep): number {
  if (!allFinite(gradient)) return Number.POSITIVE_INFINITY
  const change = distance(gradient, own.gradient)
  return change === 0 ? 0 : change / own.length
}

/**
 * Returns how far a server's model may be from the model that the worker predicted. The unit is the length of one
 * gradient step, `LocalStep.reach`.
 *
 * The limit grows with each step, and is reset every `gather` steps, when the servers exchange models. It is infinite
 * for f = 0.
 */
export function modelsFilterBound(
  step: Step,
  { n, f, gather }: Pick<FilterOptions, 'n' | 'f' | 'gather'>,
): number {
  if (f === 0) return Number.POSITIVE_INFINITY
  return ((3 * gather + 2) * (n - f)) / (4 * f) + 2 * ((step - 1) % gather)
}

export interface LipschitzFilterOptions {
  readonly servers: number
  /** The largest number of Byzantine servers. With 1 of 5 servers, the filter rejects about 1 in 5 models. */
  readonly serverF: number
  /** Number of recently checked models with which the filter compares a new model. */
  readonly window: number
}

/**
 * Rejects a server's model if the gradient at that model differs unusually much from the worker's last gradient.
 * `lipschitzCoefficient` measures the difference. The bound is a quantile of the coefficients of recent models.
 *
 * The filter keeps the coefficients of rejected models too. If it kept only coefficients below the bound, the bound
 * would fall until hardly any model passes (docs/protocols/liubei.md).
 */
export class LipschitzFilter {
  readonly #options: LipschitzFilterOptions
  /** The most recent coefficients, in order of arrival. */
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
   * The limit on a model's Lipschitz coefficient: a quantile of the recent coefficients, or 0 if there are none. If 1
   * of 5 servers may be Byzantine, this is the 4/5 quantile.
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
