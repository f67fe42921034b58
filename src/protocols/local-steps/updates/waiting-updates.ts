import type { Step } from '../../../messaging/mesh.ts'
import { copyInto } from '../../../util/typed-array.ts'
import type { Update } from './updates.ts'

/**
 * The updates of one member that have arrived and are not applied yet.
 *
 * The mesh reuses the memory of a payload when its step is old, and an update may wait longer than that. So this class
 * owns a copy, from `add` until `delete`. The member's next update then overwrites the copy.
 */
export class WaitingUpdates {
  readonly #updates = new Map<Step, Update>()
  /** The update from which each waiting one was copied. */
  readonly #sources = new WeakMap<Update, Update>()
  #spare: Uint8Array | undefined

  get byStep(): ReadonlyMap<Step, Update> {
    return this.#updates
  }

  /** 0 if no update waits. */
  get newestStep(): Step {
    return this.#updates.size === 0 ? 0 : Math.max(...this.#updates.keys())
  }

  add(step: Step, update: Update): void {
    const waiting = this.#updates.get(step)
    if (waiting !== undefined && this.#sources.get(waiting) === update) return
    const { payload } = update
    const kept = payload instanceof Uint8Array ? { ...update, payload: this.#copy(payload) } : update
    this.#sources.set(kept, update)
    this.#updates.set(step, kept)
  }

  /** No pass may read the update's payload during or after this call. */
  delete(step: Step): void {
    const payload = this.#updates.get(step)?.payload
    if (payload instanceof Uint8Array) this.#spare = payload
    this.#updates.delete(step)
  }

  /** All updates of a swarm have the same length. */
  #copy(payload: Uint8Array): Uint8Array {
    const copy = this.#spare ?? new Uint8Array(payload.length)
    this.#spare = undefined
    copyInto(payload, copy)
    return copy
  }
}
