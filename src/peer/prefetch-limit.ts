/**
 * Enforces `TagDescription.maxPrefetched`. Some large messages are valid in every step, although honest members rarely
 * send them. Without this limit, an attacker could fill a disk with such messages for every step of the window.
 */
import type { PeerId, Step, Tag, TagPattern } from '../mesh/mesh.ts'
import { matchesTag } from '../mesh/tag.ts'
import { abortable } from '../util/signal.ts'

export class PrefetchLimit {
  /** The payloads that were fetched before the protocol listened for them. */
  #prefetched: { readonly from: PeerId; readonly step: Step }[] = []
  #wanted: TagPattern[] = []
  #change = Promise.withResolvers<void>()

  /** Records that the protocol listens for `pattern`. A pattern without a step does not count. */
  want(pattern: TagPattern): void {
    if (pattern.step === undefined) return
    this.#wanted.push(pattern)
    this.#notify()
  }

  /** Waits until the protocol listens for `tag`, or fewer than `limit` payloads of `from` are prefetched. */
  async waitForRoom(from: PeerId, tag: Tag, limit: number, signal: AbortSignal): Promise<void> {
    while (!this.#wanted.some((pattern) => matchesTag(pattern, tag))) {
      signal.throwIfAborted()
      if (this.#prefetched.filter((one) => one.from === from).length < limit) {
        this.#prefetched.push({ from, step: tag.step })
        return
      }
      await abortable(this.#change.promise, signal)
    }
  }

  /** Frees the room of all steps before `first`. */
  forgetBefore(first: Step): void {
    this.#prefetched = this.#prefetched.filter(({ step }) => step >= first)
    this.#wanted = this.#wanted.filter(({ step = 0 }) => step >= first)
    this.#notify()
  }

  #notify(): void {
    this.#change.resolve()
    this.#change = Promise.withResolvers()
  }
}
