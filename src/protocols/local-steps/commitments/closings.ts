/**
 * Counts the closings of one round. A trainer *witnesses* the commitments that its closing lists.
 *
 * No honest member reveals before n - f trainers have closed, and a commitment holds only with more than (n + f) / 2
 * witnesses. These two groups share an honest member. So a commitment that holds was made before any honest update
 * was revealed. Any two groups of witnesses share an honest member too, so at most one commitment of each sender holds.
 * src/agreement/PROOFS.md has the proof.
 */
import type { Delivery, PeerId } from '../../../messaging/mesh.ts'
import type { Quorums } from '../../../messaging/quorums.ts'
import type { ListedCommitments } from './closing-lists.ts'
import { closingCodec } from './commitment-messages.ts'

export class Closings {
  readonly #trainers: readonly PeerId[]
  readonly #needed: number
  readonly #closed = new Set<PeerId>()
  /** The number of closings whose list is known. */
  #counted = 0
  /** For each trainer, the number of witnesses of each of its commitments. */
  readonly #witnesses: ReadonlyMap<PeerId, Map<string, number>>

  constructor({ trainers, witnesses }: Quorums) {
    this.#trainers = trainers
    this.#needed = witnesses
    this.#witnesses = new Map(trainers.map((peer) => [peer, new Map()]))
  }

  /** The trainers whose closing is missing. */
  get open(): PeerId[] {
    return this.#trainers.filter((peer) => !this.#closed.has(peer))
  }

  /** Ignores the closing of an evaluator, and one of the wrong length. Returns whether this one counts. */
  add({ from, payload }: Pick<Delivery, 'from' | 'payload'>): boolean {
    const closing = closingCodec(this.#trainers.length).decode(payload)
    if ('fault' in closing || !this.#witnesses.has(from) || this.#closed.has(from)) return false
    this.#closed.add(from)
    return true
  }

  /** Counts the list of one closing that `add` has accepted. */
  count(listed: ListedCommitments): void {
    this.#counted += 1
    for (const [peer, commitment] of listed) {
      const counts = this.#witnesses.get(peer)
      counts?.set(commitment, (counts.get(commitment) ?? 0) + 1)
    }
  }

  /** Returns the commitment of `peer` that holds, in hexadecimal; undefined if none does so far. */
  commitmentOf(peer: PeerId): string | undefined {
    return this.#witnesses
      .get(peer)
      ?.entries()
      .find(([, count]) => count >= this.#needed)?.[0]
  }

  /** Whether no commitment of `peer` can hold any more, whatever the missing closings list. */
  isTooLate(peer: PeerId): boolean {
    const most = Math.max(0, ...(this.#witnesses.get(peer)?.values() ?? []))
    return most + this.#trainers.length - this.#counted < this.#needed
  }
}
