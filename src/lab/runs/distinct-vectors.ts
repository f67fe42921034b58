/** Honest members mostly compute equal vectors. In one process, they need only one copy of each. */
import { bytesOf } from '../../util/typed-array.ts'

export class DistinctVectors {
  readonly #buffers = new Set<WeakRef<ArrayBufferLike>>()

  /**
   * Returns a new view of an earlier vector with the same bits, or else `vector` itself. Nobody may change either
   * afterwards. The view is new because protocols tell vectors apart by their identity.
   */
  share(vector: Float32Array): Float32Array {
    for (const reference of this.#buffers) {
      const buffer = reference.deref()
      if (buffer === undefined) this.#buffers.delete(reference)
      else if (Buffer.from(buffer).equals(bytesOf(vector))) return new Float32Array(buffer)
    }

    if (vector.byteLength === vector.buffer.byteLength) this.#buffers.add(new WeakRef(vector.buffer))
    return vector
  }
}
