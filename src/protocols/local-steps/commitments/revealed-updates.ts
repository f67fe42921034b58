/** Compares the updates of one round with the commitments that hold. */
import { type Decoder, decodeDelivery } from '../../../messaging/codec.ts'
import type { Delivery, Mesh, PeerId, Step } from '../../../messaging/mesh.ts'
import type { Quorums } from '../../../messaging/quorums.ts'
import type { RoundWait } from '../../../messaging/waiting/round-wait.ts'
import { finishPass } from '../../../util/block-pass.ts'
import { sha256, toHex } from '../../../util/digest.ts'
import type { BytesOrFile } from '../../../util/stored-data.ts'
import { updateTags } from '../updates/positions.ts'
import { digestPass, sameBytesPass } from '../updates/update-passes.ts'
import type { Update } from '../updates/updates.ts'
import type { Closings } from './closings.ts'
import { commitmentTo } from './commitment-messages.ts'

/** A member that streams hashes on another thread. */
export async function commitmentFor(
  { scratch }: Pick<Mesh, 'scratch'>,
  update: BytesOrFile,
  sender: PeerId,
  step: Step,
): Promise<Uint8Array> {
  const digest = scratch
    ? await scratch.run(digestPass, { bytes: update })
    : toHex(sha256(update as Uint8Array))
  return commitmentTo(digest, sender, step)
}

export interface OwnUpdate {
  readonly update: Uint8Array
  readonly commitment: Uint8Array
}

interface RevealedUpdatesOptions {
  readonly mesh: Mesh
  readonly step: Step
  readonly quorums: Quorums
  readonly decoder: Decoder<Update>
  readonly closings: Closings
  /** This member's update and its commitment, which saves hashing it again. */
  readonly own?: OwnUpdate
  /** Gets each verdict. */
  readonly wait: Pick<RoundWait, 'addUpdate' | 'accept' | 'refuse'>
  readonly onChange: () => void
}

export class RevealedUpdates {
  /** The updates that match a commitment that holds. */
  readonly holding: { readonly peer: PeerId; readonly value: Update }[] = []
  readonly #options: RevealedUpdatesOptions
  /** Each update, with the commitment that it matches in hexadecimal. */
  readonly #arrived = new Map<PeerId, { readonly value: Update; readonly commitment: string }>()
  /** The trainers whose update may still match a commitment. */
  readonly #undecided: Set<PeerId>

  constructor(options: RevealedUpdatesOptions) {
    this.#options = options
    this.#undecided = new Set(options.quorums.trainers)
    this.review()
  }

  /** Resolves when `signal` aborts. A further call goes on with the undecided updates. */
  async follow(signal: AbortSignal): Promise<void> {
    const { mesh, step, quorums, decoder, wait, onChange } = this.#options
    for await (const delivery of mesh.listen({ ...updateTags, step }, { signal })) {
      const { from, tag } = delivery
      const decoded = decodeDelivery(decoder, delivery)
      if ('fault' in decoded) {
        mesh.blame({ peer: from, kind: decoded.fault, tag })
        this.#refuse(from)
      } else if (quorums.isTrainer(from)) {
        const commitment = await this.#commitmentTo(delivery)
        if (signal.aborted) return
        this.#arrived.set(from, { value: decoded.value, commitment: toHex(commitment) })
        wait.addUpdate(from)
        this.#decide(from)
      }
      onChange()
    }
  }

  /** Call this when the list of a further closing is known. */
  review(): void {
    for (const peer of this.#undecided) this.#decide(peer)
  }

  async #commitmentTo(delivery: Delivery): Promise<Uint8Array> {
    const { mesh, step, own } = this.#options
    const sender = delivery.from
    if (delivery.sha256 !== undefined) return commitmentTo(toHex(delivery.sha256), sender, step)
    const update = delivery.stored ?? delivery.payload
    if (own !== undefined && sender === mesh.self) {
      const both = { one: update, other: own.update }
      const isSame = mesh.scratch
        ? await mesh.scratch.run(sameBytesPass, both)
        : finishPass(sameBytesPass, both)
      if (isSame) return own.commitment
    }
    return commitmentFor(mesh, update, sender, step)
  }

  #decide(peer: PeerId): void {
    if (!this.#undecided.has(peer)) return
    const { mesh, step, closings, wait } = this.#options
    if (closings.isTooLate(peer)) this.#refuse(peer)
    const holding = closings.commitmentOf(peer)
    const update = this.#arrived.get(peer)
    if (holding === undefined || update === undefined) return
    if (update.commitment === holding) {
      this.#undecided.delete(peer)
      this.holding.push({ peer, value: update.value })
      wait.accept(peer)
      return
    }
    this.#refuse(peer)
    // A staged attacker's own protocol code may get another update than it has sent.
    if (peer !== mesh.self)
      mesh.blame({ peer, kind: 'AGREEMENT_BROKEN_COMMITMENT', tag: { ...updateTags, step } })
  }

  #refuse(peer: PeerId): void {
    if (this.#undecided.delete(peer)) this.#options.wait.refuse(peer)
  }
}
