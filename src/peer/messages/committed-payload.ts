/**
 * Uses the wait between a commitment and its reveal to copy the payload, hash it, and pack its first chunk. Nothing is
 * signed, and no request can reach the payload until the protocol publishes it.
 */
import { setImmediate } from 'node:timers/promises'
import { chunkAt, hashAt, sameBytes } from '../../gossip/chunks.ts'
import { copyBytes } from '../../util/typed-array.ts'
import type { PackedChunks } from '../pull/packed-chunks.ts'
import type { Publisher } from './publications.ts'

export class CommittedPayload {
  readonly #publisher: Publisher
  readonly #packed: PackedChunks
  #copy: Uint8Array | undefined

  constructor(publisher: Publisher, packed: PackedChunks) {
    this.#publisher = publisher
    this.#packed = packed
  }

  async prepare(payload: Uint8Array): Promise<void> {
    const copy = copyBytes(payload)
    this.#copy = copy
    // The commitment leaves first.
    await setImmediate()
    const hashes = await this.#publisher.hash(copy)
    this.#packed.pack(chunkAt(copy, 0), hashAt(hashes, 0))
  }

  /** Hands over the prepared copy, if it equals `payload`. */
  take(payload: Uint8Array): Uint8Array | undefined {
    const copy = this.#copy
    if (copy === undefined || !sameBytes(copy, payload)) return undefined
    this.#copy = undefined
    return copy
  }
}
