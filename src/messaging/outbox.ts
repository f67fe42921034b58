/**
 * The outbox holds this peer's outgoing payloads for a window of steps, and answers members that ask for one.
 *
 * Who may ask for a payload depends on how the payload entered the outbox:
 * - Published: only its recipients.
 * - Offered: any member. If the offer is a function, the function can refuse a member.
 * - Sent only over a lossy channel, such as UDP: nobody. The outbox stores only the tag and the recipients.
 *
 * Invariants:
 * 1. At most one payload is published per tag and recipient.
 * 2. A stored payload never changes: it is a copy, unless the caller promises not to change the original.
 */

import { getOrCreate } from '../util/get-or-create.ts'
import { abortable } from '../util/signal.ts'
import type { BytesOrFile, StoredBytes } from '../util/stored-data.ts'
import { copyBytes } from '../util/typed-array.ts'
import { meshError } from './errors.ts'
import type { PeerId, Step, Tag } from './mesh.ts'
import { formatTag } from './tag.ts'

export type Offer = Uint8Array | ((asker: PeerId) => BytesOrFile | undefined)

interface OutboxEntry {
  readonly payloads: Map<PeerId, BytesOrFile>
  payloadForAll: BytesOrFile | undefined
  offer: Offer | undefined
  readonly waiting: Set<() => void>
}

export class Outbox {
  readonly #entries = new Map<Step, Map<string, OutboxEntry>>()
  /**
   * The recipients of messages sent over a lossy channel such as UDP, by step and tag. Used to reject a second message
   * with the same tag and recipient. Kept out of `#entries`, because a step can have thousands of these messages.
   */
  readonly #lossyRecipients = new Map<Step, Map<string, readonly PeerId[]>>()
  readonly #window: number
  readonly #store: (payload: Uint8Array) => Uint8Array

  /** @param copies whether to store a copy of each payload. Pass false only if published payloads never change */
  constructor(window: number, { copies = true } = {}) {
    this.#window = window
    this.#store = copies ? copyBytes : aligned
  }

  /** Stores a message for its recipients. Returns the stored payload, aligned to 8 bytes. */
  publish(tag: Tag, payload: Uint8Array, recipients: readonly PeerId[]): Uint8Array {
    return this.publishStored(tag, this.#store(payload), recipients)
  }

  /** Like `publish`, for a payload that needs no copy: a file, or memory that nobody changes. */
  publishStored<T extends BytesOrFile>(tag: Tag, stored: T, recipients: readonly PeerId[]): T {
    this.#assertUnpublished(tag, recipients)
    const entry = this.#entry(tag)
    for (const peer of recipients) entry.payloads.set(peer, stored)
    wake(entry)
    return stored
  }

  /** Like `publish`, for a message to all members. Stores a single entry instead of one for each recipient. */
  publishToAll(tag: Tag, payload: Uint8Array): Uint8Array {
    const entry = this.#entry(tag)
    const [before = entry.payloadForAll && 'everyone'] = [
      ...entry.payloads.keys(),
      ...this.#lossyRecipientsOf(tag),
    ]
    if (before !== undefined) throw alreadyPublished(tag, before)
    entry.payloadForAll = this.#store(payload)
    wake(entry)
    return entry.payloadForAll
  }

  /**
   * Records a message that is sent over a lossy channel, such as UDP.
   *
   * @param recipients the members that get the message over the lossy channel. They cannot ask for a lost message
   * @param reliable the members that get the message over a stream instead. They can ask for it, as for any published
   *   message
   */
  publishLossy(
    tag: Tag,
    payload: Uint8Array,
    recipients: readonly PeerId[],
    reliable: readonly PeerId[] = [],
  ): Uint8Array {
    this.#assertUnpublished(tag, [...recipients, ...reliable])
    const stored = reliable.length > 0 ? this.publish(tag, payload, reliable) : this.#store(payload)
    const ofStep = getOrCreate(this.#lossyRecipients, tag.step, () => new Map())
    ofStep.set(formatTag(tag), [...this.#lossyRecipientsOf(tag), ...recipients])
    return stored
  }

  /** From now on, answers with `file` in place of the stored `payload`. Both must have the same bytes. */
  replaceByFile(tag: Tag, payload: Uint8Array, file: StoredBytes): void {
    const entry = this.#entry(tag)
    if (entry.payloadForAll === payload) entry.payloadForAll = file
    for (const [peer, stored] of entry.payloads) if (stored === payload) entry.payloads.set(peer, file)
  }

  offer(tag: Tag, offer: Offer): void {
    const entry = this.#entry(tag)
    entry.offer = typeof offer === 'function' ? offer : copyBytes(offer)
    wake(entry)
  }

  /**
   * Returns the payload under `tag` for `asker`, or undefined if there is none that `asker` may read. If the tag has
   * both an offered payload (sent only on request) and a published one, the offered payload wins.
   */
  answer(asker: PeerId, tag: Tag): BytesOrFile | undefined {
    const entry = this.#entries.get(tag.step)?.get(formatTag(tag))
    if (entry === undefined) return undefined
    const { offer } = entry
    if (offer === undefined) return payloadFor(entry, asker)
    return typeof offer === 'function' ? offer(asker) : offer
  }

  async waitForAnswer(
    asker: PeerId,
    tag: Tag,
    { signal }: { readonly signal: AbortSignal },
  ): Promise<BytesOrFile> {
    for (;;) {
      signal.throwIfAborted()
      const answer = this.answer(asker, tag)
      if (answer !== undefined) return answer
      const { waiting } = this.#entry(tag)
      const { promise, resolve } = Promise.withResolvers<void>()
      waiting.add(resolve)
      try {
        await abortable(promise, signal)
      } finally {
        waiting.delete(resolve)
        this.#deleteIfEmpty(tag)
      }
    }
  }

  *publishedTo(recipient: PeerId): Generator<{ readonly tag: string; readonly payload: BytesOrFile }> {
    for (const entries of this.#entries.values())
      for (const [tag, entry] of entries) {
        const payload = payloadFor(entry, recipient)
        if (payload !== undefined) yield { tag, payload }
      }
  }

  advance(step: Step): void {
    for (const stored of [this.#entries, this.#lossyRecipients])
      for (const old of stored.keys()) if (old < step - this.#window) stored.delete(old)
  }

  #assertUnpublished(tag: Tag, recipients: readonly PeerId[]): void {
    const entry = this.#entries.get(tag.step)?.get(formatTag(tag))
    const lossy = this.#lossyRecipientsOf(tag)
    const twice = recipients.find(
      (peer) => lossy.includes(peer) || (entry !== undefined && payloadFor(entry, peer) !== undefined),
    )
    if (twice !== undefined) throw alreadyPublished(tag, twice)
  }

  #lossyRecipientsOf(tag: Tag): readonly PeerId[] {
    return this.#lossyRecipients.get(tag.step)?.get(formatTag(tag)) ?? []
  }

  /** Deletes an entry that holds nothing. Otherwise requests for unknown tags could fill the memory. */
  #deleteIfEmpty(tag: Tag): void {
    const entries = this.#entries.get(tag.step)
    const key = formatTag(tag)
    const entry = entries?.get(key)
    if (entry === undefined || entry.offer !== undefined || entry.payloadForAll !== undefined) return
    if (entry.payloads.size + entry.waiting.size > 0) return
    entries?.delete(key)
    if (entries?.size === 0) this.#entries.delete(tag.step)
  }

  #entry(tag: Tag): OutboxEntry {
    const entries = getOrCreate(this.#entries, tag.step, () => new Map())
    return getOrCreate(entries, formatTag(tag), () => ({
      payloads: new Map(),
      payloadForAll: undefined,
      offer: undefined,
      waiting: new Set(),
    }))
  }
}

function payloadFor({ payloads, payloadForAll }: OutboxEntry, recipient: PeerId): BytesOrFile | undefined {
  return payloadForAll ?? payloads.get(recipient)
}

function alreadyPublished(tag: Tag, recipient: PeerId): Error {
  return meshError({ code: 'MESH_ALREADY_SAID', tag: formatTag(tag), recipient })
}

function aligned(payload: Uint8Array): Uint8Array {
  return payload.byteOffset % 8 === 0 ? payload : copyBytes(payload)
}

function wake(entry: OutboxEntry): void {
  for (const resolve of entry.waiting) resolve()
  entry.waiting.clear()
}
