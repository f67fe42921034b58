/**
 * Finds out which commitments each closing of a round lists.
 *
 * A closing has only their senders and a digest, so that a round's traffic grows linearly with n. Usually this member
 * has the same commitments, and rebuilds the list. If a sender has committed twice, or not to this member, it asks the
 * closing member for the list.
 */
import type { Delivery, Mesh, PeerId, Step } from '../../../messaging/mesh.ts'
import { toHex } from '../../../util/digest.ts'
import { closingFor, closingListTags, decodeList, encodeList, sendersIn } from './commitment-messages.ts'

/** The commitment of each listed trainer, in hexadecimal. */
export type ListedCommitments = ReadonlyMap<PeerId, string>

/** A closing, with all members that have sent these same bytes. */
interface SharedClosing {
  readonly closers: PeerId[]
  readonly senders: readonly PeerId[]
  listed?: ListedCommitments
  isRebuilt?: true
}

export class ClosingLists {
  readonly #mesh: Mesh
  readonly #step: Step
  readonly #trainers: readonly PeerId[]
  readonly #onList: (listed: ListedCommitments) => void
  readonly #commitments = new Map<PeerId, Uint8Array>()
  /** By their bytes in hexadecimal. */
  readonly #closings = new Map<string, SharedClosing>()
  #asking: AbortSignal | undefined

  /** @param onList is called once for each member's closing, as soon as its list is known */
  constructor(
    mesh: Mesh,
    step: Step,
    trainers: readonly PeerId[],
    onList: (listed: ListedCommitments) => void,
  ) {
    this.#mesh = mesh
    this.#step = step
    this.#trainers = trainers
    this.#onList = onList
  }

  /** @param delivery a commitment of the right length */
  addCommitment({ from, payload }: Pick<Delivery, 'from' | 'payload'>): void {
    this.#commitments.set(from, payload)
    for (const closing of this.#closings.values()) this.#rebuild(closing)
  }

  /** Returns the list of all commitments that have arrived so far. */
  ownList(): Uint8Array {
    return encodeList(this.#trainers, this.#commitments)
  }

  /** @param delivery a closing of the right length */
  add({ from, payload }: Pick<Delivery, 'from' | 'payload'>): void {
    const key = toHex(payload)
    const closing = this.#closings.get(key) ?? { closers: [], senders: sendersIn(this.#trainers, payload) }
    this.#closings.set(key, closing)
    this.#rebuild(closing)
    closing.closers.push(from)
    if (closing.listed !== undefined) this.#onList(closing.listed)
    else if (this.#asking !== undefined) this.#ask(from, this.#asking)
  }

  /** From now on, asks for the lists that are unknown. Until the reveal, missing commitments may be on their way. */
  startAsking(signal: AbortSignal): void {
    this.#asking = signal
    for (const { closers, listed } of this.#closings.values())
      if (listed === undefined) for (const closer of closers) this.#ask(closer, signal)
  }

  #rebuild(closing: SharedClosing): void {
    const { senders, listed, isRebuilt } = closing
    if (listed !== undefined || isRebuilt || !senders.every((peer) => this.#commitments.has(peer))) return
    closing.isRebuilt = true
    const own = new Map(this.#commitments.entries().filter(([peer]) => senders.includes(peer)))
    this.#learn(encodeList(this.#trainers, own))
  }

  #ask(closer: PeerId, signal: AbortSignal): void {
    this.#mesh.ask(closer, { ...closingListTags, step: this.#step }, { signal }).then(
      (list) => this.#learn(list),
      // The round is over.
      () => {},
    )
  }

  /** The digest in a closing proves the list, whoever has supplied it. */
  #learn(list: Uint8Array): void {
    const closing = this.#closings.get(toHex(closingFor(this.#trainers, list)))
    if (closing === undefined || closing.listed !== undefined) return
    closing.listed = decodeList(this.#trainers, list)
    for (const _ of closing.closers) this.#onList(closing.listed)
  }
}
