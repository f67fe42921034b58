/**
 * Kardam's two filters decide which of the workers' gradients the server accepts. The server updates its model after
 * every M accepted gradients, where M <= n - 3f.
 *
 * - The Lipschitz filter computes the *growth* of a gradient: the change of the gradient divided by the change of the
 *   model. It rejects a gradient whose growth is higher than is usual among the workers.
 * - The frequency filter rejects a gradient if its worker sent one of the last 2f accepted gradients.
 *
 * The Lipschitz filter can reject honest gradients too, which could stall training. So a fallback steps in if n - f
 * workers have answered and there is still no update. It accepts gradients that failed only the Lipschitz filter, and
 * shortens them to the median norm.
 *
 * Guarantees:
 * 1. Any 2f+1 consecutive accepted gradients come from different workers.
 * 2. A gradient that passes the Lipschitz filter has no higher growth than some honest worker's gradient.
 * 3. A gradient from the fallback is no longer than some honest gradient that arrived since the last update.
 * 4. f silent workers cannot stop the run. The frequency filter blocks at most 2f more workers. That leaves n - 3f
 *    gradients, which is enough for an update.
 */
import type { PeerId, Step } from '../../../messaging/mesh.ts'
import { distance } from '../../../protocols/vectors.ts'

export interface FilterSizes {
  readonly n: number
  readonly f: number
  /** How many gradients the server collects before it updates the model; at most n - 3f. */
  readonly perUpdate: number
}

/** A gradient, and the model at which its worker claims to have computed it. */
export interface WorkerGradient {
  readonly worker: PeerId
  readonly gradient: Float32Array
  readonly step: Step
  readonly model: Float32Array
}

/** The server's model, and its model before the last update. `before` is undefined until the first update. */
export interface ModelChange {
  readonly model: Float32Array
  readonly before: Float32Array | undefined
}

/**
 * The result of the filters for one gradient:
 * - `passes`: the gradient is accepted.
 * - `grows-too-fast`: rejected, because the gradient changed too much for the distance that the model moved.
 * - `no-bound`: rejected, because there is no limit on that change yet. To set the limit, the server must first have
 *   seen how the gradients of f + 1 workers change.
 * - `too-frequent`: rejected, because the same worker sent one of the last 2f accepted gradients.
 */
export type FilterVerdict = 'passes' | 'grows-too-fast' | 'no-bound' | 'too-frequent'

export interface AcceptedGradient extends WorkerGradient {
  /**
   * True if the Lipschitz filter rejected the gradient, but it was accepted anyway because too few gradients passed.
   */
  readonly isFallback: boolean
}

export interface FilterResult {
  /** The verdict on the gradient that was judged. */
  readonly verdict: FilterVerdict
  /**
   * The gradients that were accepted just now; possibly none. The list can include older gradients, because the server
   * takes back rejections when training would otherwise stall.
   */
  readonly accepted: readonly AcceptedGradient[]
}

interface RejectedGradient {
  readonly candidate: WorkerGradient
  readonly growth: number
}

export class GradientFilters {
  readonly #sizes: FilterSizes
  readonly #lipschitz: LipschitzEstimates
  readonly #frequency: FrequencyFilter
  #lastAccepted: Float32Array | undefined
  // `begin` resets the following fields after each update of the model.
  /** The workers that have sent a gradient since the model was last updated, each with the norm of its newest one. */
  #norms = new Map<PeerId, number>()
  /** Gradients that failed only the Lipschitz filter. `#fallBack` may still accept them. */
  #rejected = new Map<PeerId, RejectedGradient>()
  #count = 0

  constructor(sizes: FilterSizes, coefficient?: WorkerCoefficient) {
    this.#sizes = sizes
    this.#lipschitz = new LipschitzEstimates(coefficient)
    this.#frequency = new FrequencyFilter(sizes.f)
  }

  /** Whether enough gradients have been accepted for the next update of the model. */
  get isFull(): boolean {
    return this.#count === this.#sizes.perUpdate
  }

  /** Whether `worker` has sent a gradient since the model was last updated. */
  hasAnswered(worker: PeerId): boolean {
    return this.#norms.has(worker)
  }

  /** Starts collecting gradients for the next update of the model. */
  begin(): void {
    this.#norms = new Map()
    this.#rejected = new Map()
    this.#count = 0
  }

  /**
   * Runs both filters on the gradient `candidate`. Must not be called once enough gradients are accepted (`isFull`).
   *
   * This object stores `candidate` without copying it, so the caller must not change it afterwards.
   */
  judge(candidate: WorkerGradient, change: ModelChange): FilterResult {
    this.#lipschitz.add(candidate)
    this.#norms.set(candidate.worker, norm(candidate.gradient))
    const growth = this.#growthOf(candidate, change)
    const verdict = this.#verdictOn(candidate, growth)
    if (verdict === 'passes')
      return { verdict, accepted: [this.#accept(candidate, false), ...this.#fallBack()] }
    if (verdict !== 'too-frequent') this.#rejected.set(candidate.worker, { candidate, growth })
    return { verdict, accepted: this.#fallBack() }
  }

  #verdictOn({ worker }: WorkerGradient, growth: number): FilterVerdict {
    if (!this.#frequency.passes(worker)) return 'too-frequent'
    const bound = this.#lipschitz.bound(this.#sizes.f)
    if (bound === undefined) return 'no-bound'
    return growth <= bound ? 'passes' : 'grows-too-fast'
  }

  /**
   * Returns how fast the gradient changes: |gradient - last accepted gradient| / |model - previous model|. Returns
   * |gradient| if there is no earlier gradient or model.
   */
  #growthOf({ gradient }: WorkerGradient, { model, before }: ModelChange): number {
    if (this.#lastAccepted === undefined || before === undefined) return norm(gradient)
    const change = distance(gradient, this.#lastAccepted)
    return change === 0 ? 0 : change / distance(model, before)
  }

  #accept(gradient: WorkerGradient, isFallback: boolean): AcceptedGradient {
    this.#frequency.recordAccepted(gradient.worker)
    this.#rejected.delete(gradient.worker)
    this.#lastAccepted = gradient.gradient
    this.#count += 1
    return { ...gradient, isFallback }
  }

  /**
   * Keeps training going when the Lipschitz filter has rejected too many gradients. Once n - f workers have sent a
   * gradient, the method accepts rejected gradients after all, until the next update has enough. It starts with the
   * least suspicious ones.
   *
   * Returns the newly accepted gradients, each shortened to at most the median norm.
   */
  #fallBack(): AcceptedGradient[] {
    const { n, f } = this.#sizes
    const accepted: AcceptedGradient[] = []
    while (!this.isFull && this.#norms.size >= n - f) {
      const [slowest] = [...this.#rejected.values()].sort((a, b) => a.growth - b.growth)
      if (slowest === undefined) return accepted
      const { candidate } = slowest
      const gradient = clipToNorm(candidate.gradient, this.#medianNorm())
      accepted.push(this.#accept({ ...candidate, gradient }, true))
    }
    return accepted
  }

  /**
   * Returns the median norm of the gradients that arrived since the model was last updated.
   *
   * Each worker counts only once, with its newest gradient. Attackers therefore supply a minority of the norms, and
   * cannot raise the median above the largest honest norm.
   */
  #medianNorm(): number {
    const norms = Float64Array.from(this.#norms.values()).sort()
    return norms[Math.floor((norms.length - 1) / 2)] ?? 0
  }
}

/**
 * Rejects gradients of workers that sent one of the last 2f accepted gradients. So any 2f+1 consecutive accepted
 * gradients come from different workers, and at least f+1 of these workers are honest.
 */
class FrequencyFilter {
  readonly #memory: number
  /** The workers that are blocked for now, because they sent the last 2f accepted gradients. Oldest first. */
  readonly #recent: PeerId[] = []

  constructor(f: number) {
    this.#memory = 2 * f
  }

  passes(worker: PeerId): boolean {
    return !this.#recent.includes(worker)
  }

  recordAccepted(worker: PeerId): void {
    this.#recent.push(worker)
    if (this.#recent.length > this.#memory) this.#recent.shift()
  }
}

/**
 * The server measures how fast each worker's gradient changes (the Lipschitz coefficient). It keeps this many recent
 * measurements per worker. The code of Kardam's authors takes the largest of 26, and their paper only the latest.
 */
const keptCoefficients = { largest: 26, latest: 1 }

/** Which of a worker's Lipschitz coefficients counts for the filter's bound. */
export type WorkerCoefficient = keyof typeof keptCoefficients

/**
 * Tracks how fast each worker's gradient changes. The measure is the empirical Lipschitz coefficient: the distance
 * between two consecutive gradients, divided by the distance between their models. Attackers choose their gradients, so
 * their coefficients can have any value.
 */
export class LipschitzEstimates {
  readonly #last = new Map<PeerId, WorkerGradient>()
  readonly #coefficients = new Map<PeerId, number[]>()
  readonly #kept: number

  constructor(coefficient: WorkerCoefficient = 'largest') {
    this.#kept = keptCoefficients[coefficient]
  }

  add(answer: WorkerGradient): void {
    const { worker, gradient, step, model } = answer
    const before = this.#last.get(worker)
    this.#last.set(worker, answer)
    if (before === undefined || before.step === step) return
    const moved = distance(model, before.model)
    if (moved === 0) return
    const coefficients = this.#coefficients.get(worker) ?? []
    coefficients.push(distance(gradient, before.gradient) / moved)
    if (coefficients.length > this.#kept) coefficients.shift()
    this.#coefficients.set(worker, coefficients)
  }

  /**
   * Returns the largest Lipschitz coefficient that the filter lets pass. The coefficient is the change of the gradient
   * divided by the change of the model. Returns undefined until f+1 workers have a coefficient.
   *
   * The function takes the highest recent coefficient of each worker, and returns the (f+1)-th largest of these. At
   * least one of the f+1 largest belongs to an honest worker. So the limit never exceeds the highest honest
   * coefficient.
   */
  bound(f: number): number | undefined {
    const largest = Float64Array.from(this.#coefficients.values(), (ks) => Math.max(...ks)).sort()
    return largest[largest.length - 1 - f]
  }
}

/** Returns the L2 norm. */
function norm(vector: Float32Array): number {
  return Math.sqrt(vector.reduce((sum, x) => sum + x * x, 0))
}

/** Returns `vector`, scaled down to the norm `maxNorm` if its norm is larger. */
function clipToNorm(vector: Float32Array, maxNorm: number): Float32Array {
  const length = norm(vector)
  return length <= maxNorm ? vector : vector.map((x) => (x * maxNorm) / length)
}
