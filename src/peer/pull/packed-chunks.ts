import { packChunk } from '../../gossip/packing.ts'
import { toHex } from '../../util/digest.ts'

const keptChunks = 8

/** Members pull a payload at about the same time, so a few packed chunks are kept for the next one. */
export class PackedChunks {
  /** By hash, the oldest first. */
  readonly #frames = new Map<string, Uint8Array>()

  pack(chunk: Uint8Array, hash: Uint8Array): Uint8Array {
    const key = toHex(hash)
    const frame = this.#frames.get(key) ?? packChunk(chunk)
    const [oldest = key] = this.#frames.set(key, frame).keys()
    if (this.#frames.size > keptChunks) this.#frames.delete(oldest)
    return frame
  }
}
