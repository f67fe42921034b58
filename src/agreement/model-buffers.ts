/**
 * The memory for a large model. Two vectors take turns: one holds the model of the last report, which the daemon
 * saves and returns to. The other holds the rule's result, this member's trained model, and in the end the next
 * model.
 */

import type { Learner } from '../model/learner.ts'
import type { ScratchSpace } from '../util/stored-data.ts'
import { isFrozen } from '../util/typed-array.ts'

/** From about here on, allocating and copying whole vectors costs more than the rule. */
export const isLargeModel = (dimension: number): boolean => dimension >= 2 ** 18

export class ModelBuffers {
  readonly #memory: Pick<ScratchSpace, 'allocate'>
  #buffers: Float32Array[]
  #reported: Float32Array
  #lent: Float32Array | undefined

  /** @param model the model before the first round. Its memory is reused after the first report, if threads share it */
  constructor(memory: Pick<ScratchSpace, 'allocate'>, model: Float32Array) {
    this.#memory = memory
    this.#reported = model
    this.#buffers = model.buffer instanceof SharedArrayBuffer ? [model] : []
  }

  /** Returns a vector with arbitrary content that is not reported, not lent, not frozen, and none of `inUse`. */
  take(...inUse: readonly Float32Array[]): Float32Array {
    this.#buffers = this.#buffers.filter((buffer) => !isFrozen(buffer))
    const free = this.#buffers.find((buffer) => this.#isOwn(buffer) && !inUse.includes(buffer))
    if (free !== undefined) return free
    const added = this.inPlaceOf()
    this.#buffers.push(added)
    return added
  }

  inPlaceOf(replaced?: Float32Array): Float32Array {
    if (replaced !== undefined && this.#isOwn(replaced)) return replaced
    return new Float32Array(this.#memory.allocate(this.#reported.byteLength))
  }

  async lend(model: Float32Array, learner: Learner): Promise<void> {
    await learner.load(model, { isLent: true })
    this.#lent = model
  }

  /** Gives up a third vector, which only catching up needs. */
  report(model: Float32Array): void {
    this.#reported = model
    const spare = this.#buffers.find((buffer) => buffer !== model)
    this.#buffers = this.#buffers.filter((buffer) => buffer === model || buffer === spare)
  }

  #isOwn(model: Float32Array): boolean {
    return model !== this.#reported && model !== this.#lent && this.#buffers.includes(model)
  }
}
