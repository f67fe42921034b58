/** Receives the workers' gradients for Kardam's server, also while the server is busy with an update. */
import { f32 } from '../../../messaging/codec.ts'
import type { FaultKind } from '../../../messaging/fault.ts'
import type { Delivery, Mesh, PeerId, Step } from '../../../messaging/mesh.ts'
import { gradientTag } from '../../../protocols/tags.ts'
import { abortable } from '../../../util/signal.ts'
import type { WorkerGradient } from './filters.ts'
import type { GradientQueue } from './gradient-queue.ts'

export interface GradientReceiverOptions {
  readonly workers: readonly PeerId[]
  /** The server's recent models, by step. The server keeps this map up to date. */
  readonly models: ReadonlyMap<Step, Float32Array>
  readonly queue: GradientQueue
  readonly signal: AbortSignal
}

export class GradientReceiver {
  readonly #mesh: Mesh
  readonly #options: GradientReceiverOptions
  readonly #end = new AbortController()
  readonly #signal: AbortSignal
  #isListening = false
  #wake = () => {}

  constructor(mesh: Mesh, options: GradientReceiverOptions) {
    this.#mesh = mesh
    this.#options = options
    this.#signal = AbortSignal.any([options.signal, this.#end.signal])
  }

  /** Waits for the next gradient for the update of `step`. Skips gradients whose model the server no longer has. */
  async next(step: Step): Promise<WorkerGradient> {
    // Not earlier: a gradient can be checked only once the server has a model.
    if (!this.#isListening) this.#listen().catch((error: unknown) => this.#end.abort(error))
    const { queue, models } = this.#options
    for (;;) {
      this.#signal.throwIfAborted()
      const queued = queue.take(step)
      if (queued === undefined) await this.#nextArrival()
      else {
        const model = models.get(queued.step)
        if (model !== undefined) return { ...queued, model }
      }
    }
  }

  close(): void {
    this.#end.abort(new DOMException('no longer needed', 'AbortError'))
  }

  #nextArrival(): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>()
    this.#wake = resolve
    return abortable(promise, this.#signal)
  }

  async #listen(): Promise<void> {
    this.#isListening = true
    const { phase, kind, round } = gradientTag(0)
    for await (const delivery of this.#mesh.listen({ phase, kind, round }, { signal: this.#signal })) {
      this.#receive(delivery)
      this.#wake()
    }
    this.close()
  }

  /** Queues a valid gradient of a recent model. Blames a worker that names a model that is not published yet. */
  #receive({ from: worker, tag, payload }: Delivery): void {
    const { workers, models, queue } = this.#options
    const { step } = tag
    const blame = (kind: FaultKind) => this.#mesh.blame({ peer: worker, kind, tag })
    const model = models.get(step)
    if (!workers.includes(worker)) blame('AGREEMENT_WRONG_ROLE')
    else if (step > Math.max(...models.keys())) blame('AGREEMENT_UNSAID_MODEL')
    else if (model !== undefined) {
      const decoded = f32(model.length).decode(payload)
      // A copy, because the queue and the filters keep gradients longer than the mesh keeps payloads.
      if ('value' in decoded) queue.add({ worker, step, gradient: decoded.value.slice() })
      else blame(decoded.fault)
    }
  }
}
