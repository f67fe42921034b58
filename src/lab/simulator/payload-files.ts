/**
 * Keeps large payloads in files. A member that lags may ask for a payload many steps later, but hardly any does. So
 * only those of the newest step also stay in memory.
 */
import type { Step } from '../../messaging/mesh.ts'
import { loadBytes, type StoredBytes } from '../../util/stored-data.ts'

/** A smaller payload is not worth a file. */
const minFileBytes = 2 ** 17

export type StorePayload = (payload: Uint8Array) => StoredBytes

export interface PayloadFile {
  readonly file: StoredBytes
  readonly load: () => Uint8Array
}

export class PayloadFiles {
  readonly #store: StorePayload
  readonly #recent = new Map<Uint8Array, { readonly step: Step; readonly file: StoredBytes }>()

  constructor(store: StorePayload) {
    this.#store = store
  }

  /** Returns undefined for a small payload. */
  add(payload: Uint8Array, step: Step): PayloadFile | undefined {
    if (payload.byteLength < minFileBytes) return undefined

    const file = this.#findFile(payload) ?? this.#store(payload)
    this.#recent.set(payload, { step, file })
    return { file, load: cachedLoader(file, new WeakRef(payload)) }
  }

  unloadBefore(newest: Step): void {
    for (const [payload, { step }] of this.#recent) if (step < newest) this.#recent.delete(payload)
  }

  #findFile(payload: Uint8Array): StoredBytes | undefined {
    for (const [other, { file }] of this.#recent) if (Buffer.compare(other, payload) === 0) return file
    return undefined
  }
}

/** All readers get the same array, as long as one of them keeps it. */
function cachedLoader(file: StoredBytes, original: WeakRef<Uint8Array>): () => Uint8Array {
  let loaded = original
  return () => {
    const payload = loaded.deref() ?? loadBytes(file)
    loaded = new WeakRef(payload)
    return payload
  }
}
