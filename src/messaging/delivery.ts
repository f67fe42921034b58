import { type BytesOrFile, loadBytes } from '../util/stored-data.ts'
import type { Delivery, PeerId, Tag } from './mesh.ts'

/** Wraps a payload in the `Delivery` that a protocol receives. */
export function deliveryOf(from: PeerId, tag: Tag, bytes: BytesOrFile, sha256?: Uint8Array): Delivery {
  if (bytes instanceof Uint8Array) return { from, tag, payload: bytes, ...(sha256 && { sha256 }) }
  return {
    from,
    tag,
    stored: bytes,
    get payload() {
      return loadBytes(bytes)
    },
  }
}
