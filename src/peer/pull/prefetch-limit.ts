/**
 * Limits prefetching: the download of payloads for which the protocol does not listen yet. Without this limit
 * (`TagDescription.maxPrefetched`), an attacker could fill the disk by sending large, valid messages for every step of
 * the window.
 */
import type { PeerId, Step, Tag, TagPattern } from '../../messaging/mesh.ts'
import { matchesTag } from '../../messaging/tag.ts'
import { abortable } from '../../util/signal.ts'

export class PrefetchLimit {
  /** The payloads that count towards their sender's limit, because they were fetched before they were needed. */
  #prefetched: { readonly from: PeerId; readonly step: Step }[] = []
  #wanted: TagPattern[] = []
  #change = Promise.withResolvers<void>()

  /**
   * Exempts the tags that match `pattern` from the limit, because the protocol now listens for them. Does nothing if
   * `pattern` names no step or no kind.
   */
  want(pattern: TagPattern): void {
    if (pattern.step === undefined || pattern.kind === undefined) return
    this.#wanted.push(pattern)
    this.#notify()
  }

  /**
   * Waits until this peer may download the payload that `from` has announced under `tag`.
   * - If the protocol already listens for `tag`, the download may start immediately.
   * - Otherwise the download is a prefetch. Each sender has `limit` slots for prefetches. This method takes a slot, or
   *   waits until a slot is free or the protocol starts to listen.
   */
  async waitForRoom(
    from: PeerId,
    tag: Tag,
    limit: number,
    signal: AbortSignal,
    onWait?: () => void,
  ): Promise<void> {
    let hasWaited = false
    while (!this.#wanted.some((pattern) => matchesTag(pattern, tag))) {
      signal.throwIfAborted()
      if (this.#prefetched.filter((one) => one.from === from).length < limit) {
        this.#prefetched.push({ from, step: tag.step })
        return
      }
      if (!hasWaited) onWait?.()
      hasWaited = true
      await abortable(this.#change.promise, signal)
    }
  }

  /** Forgets the steps before `first`, so that their payloads no longer count towards the limit. */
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
