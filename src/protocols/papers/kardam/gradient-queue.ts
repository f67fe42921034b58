/**
 * The gradients that wait for Kardam's server.
 *
 * In asynchronous SGD, a worker gets its next model only when the server has taken its last gradient. So at most n
 * gradients are outstanding, and their mean staleness is about n/M updates. Here the server publishes every model, and
 * the workers never wait. Without flow control, two backlogs would grow until the end of the run:
 *
 * - Gradients pile up at a server that is slower than its workers. So each worker has only one place in the queue, and
 *   its newer gradient replaces the waiting one.
 * - Models pile up on links that are slower than the server. So the server takes gradients only while it is fewer than
 *   `maxLead` updates ahead of the newest model that f + 1 workers have answered. One of them is honest, so attackers
 *   cannot lift this limit.
 *
 * Neither rule limits the staleness of a single gradient: a slow worker gets its turn like any other. Neither can stall
 * the run, because all honest workers eventually answer the current model.
 */
import type { PeerId, Step } from '../../../messaging/mesh.ts'
import type { FilterSizes } from './filters.ts'

export interface QueuedGradient {
  readonly worker: PeerId
  /** The step of the model at which the worker claims to have computed the gradient. */
  readonly step: Step
  readonly gradient: Float32Array
}

export class GradientQueue {
  readonly #f: number
  /** The number of updates that one gradient of each worker supplies. */
  readonly #maxLead: number
  /** In the order in which the workers began to wait. */
  readonly #waiting = new Map<PeerId, QueuedGradient>()
  /** The newest model that each worker has answered. */
  readonly #answered = new Map<PeerId, Step>()
  readonly #firstStep: Step

  /** @param firstStep the step of the first model that the server publishes */
  constructor({ n, f, perUpdate }: FilterSizes, firstStep: Step) {
    this.#f = f
    this.#maxLead = Math.ceil(n / perUpdate)
    this.#firstStep = firstStep
  }

  /** Ignores a gradient that a newer one of the same worker has overtaken. */
  add(queued: QueuedGradient): void {
    const { worker, step } = queued
    if (step <= (this.#answered.get(worker) ?? 0)) return
    this.#answered.set(worker, step)
    this.#waiting.set(worker, queued)
  }

  /** Removes and returns the next gradient for the update of `step`. Returns undefined if the server must wait. */
  take(step: Step): QueuedGradient | undefined {
    if (step - this.#deliveredStep() >= this.#maxLead) return undefined
    const [next] = this.#waiting.values()
    if (next !== undefined) this.#waiting.delete(next.worker)
    return next
  }

  /** Returns the newest step whose model has certainly reached an honest worker; at first, the first step. */
  #deliveredStep(): Step {
    const newestFirst = [...this.#answered.values()].sort((a, b) => b - a)
    return newestFirst[this.#f] ?? this.#firstStep
  }
}
