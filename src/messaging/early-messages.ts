/**
 * Remembers messages that came for a step beyond the window, until the window reaches them. Members relay a message only
 * while it is new, so it may never come again.
 */
import type { MessageClaim } from './inbox.ts'
import type { PeerId, Step } from './mesh.ts'
import { formatTag } from './tag.ts'

/** Maximum number of early messages of one sender. The oldest makes room for a new one. */
export const maxEarlyMessages = 64

export class EarlyMessages<M extends MessageClaim> {
  readonly #bySender = new Map<PeerId, Map<string, M>>()

  /** Returns the message that had to make room, if any. */
  add(message: M): M | undefined {
    const kept = this.#bySender.get(message.from) ?? new Map<string, M>()
    this.#bySender.set(message.from, kept)
    kept.set(`${formatTag(message.tag)} ${message.identity}`, message)
    const [oldest] = kept
    if (oldest === undefined || kept.size <= maxEarlyMessages) return undefined
    kept.delete(oldest[0])
    return oldest[1]
  }

  /** Removes and returns the messages of the steps up to `last`. */
  takeUpTo(last: Step): readonly M[] {
    const due: M[] = []
    for (const kept of this.#bySender.values())
      for (const [key, message] of kept) if (message.tag.step <= last && kept.delete(key)) due.push(message)
    return due
  }
}
