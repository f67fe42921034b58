/**
 * Starts garbage collections for a peer with a large model. V8 schedules them by the JavaScript heap, which is tiny
 * beside the files and buffers that its objects keep alive.
 */
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'

/** A temporary file is freed only when its object is collected, so the disk could fill up before that happens by itself. */
export const maxUncollectedBytes = 2 ** 29
const fullAfter = { bytes: maxUncollectedBytes, files: 256 }

/**
 * Each byte on the network leaves about three in short-lived buffers. Collecting these while they are young takes a
 * millisecond. Otherwise they pile up, and V8 marks the whole heap again and again.
 */
const youngAfterBytes = 2 ** 22

/** V8 does not count shared memory. So a collection precedes each allocation of this much, and frees its predecessors. */
const fullAfterSharedBytes = 2 ** 24

/** About four vectors of 2 million parameters. A full collection takes as long as filling them. */
const fullAfterBufferBytes = 2 ** 25

export class Collector {
  readonly #collect: (options?: { readonly type: 'minor' }) => void
  #added = { bytes: 0, files: 0 }
  #moved = 0
  #shared = 0
  #leastBufferBytes = 0

  constructor() {
    setFlagsFromString('--expose-gc')
    // By default the limit of a small heap is so close to its size that V8 begins one full collection after another.
    setFlagsFromString('--heap-growing-percent=200')
    this.#collect = runInNewContext('gc')
  }

  collectAll(): void {
    this.#added = { bytes: 0, files: 0 }
    this.#collect()
  }

  /** Frees young buffers, and also old ones if all buffers together have grown since the last such collection. */
  collectBuffers(): void {
    const bytes = this.#collectYoungBuffers()
    this.#leastBufferBytes = Math.min(this.#leastBufferBytes, bytes)
    if (bytes < this.#leastBufferBytes + fullAfterBufferBytes) return

    this.collectAll()
    this.#leastBufferBytes = this.#collectYoungBuffers()
  }

  /** Returns the remaining bytes. V8 frees buffers in the background, and each collection waits for the one before. */
  #collectYoungBuffers(): number {
    this.#collect({ type: 'minor' })
    this.#collect({ type: 'minor' })
    return process.memoryUsage().arrayBuffers
  }

  /** @param onCollect lets other threads drop their references too */
  allocateShared(byteLength: number, onCollect?: () => void): SharedArrayBuffer {
    this.#shared += byteLength
    if (this.#shared >= fullAfterSharedBytes) {
      this.#shared = 0
      this.collectAll()
      onCollect?.()
    }
    return new SharedArrayBuffer(byteLength)
  }

  beforeNewFile(): void {
    if (this.#added.bytes >= fullAfter.bytes || this.#added.files >= fullAfter.files) this.collectAll()
    this.#added.files += 1
  }

  countStored(bytes: number): void {
    this.#added.bytes += bytes
  }

  /** Counts bytes on their way from or to the network. */
  countMoved(bytes: number): void {
    this.#moved += bytes
    if (this.#moved < youngAfterBytes) return
    this.#moved = 0
    this.#collect({ type: 'minor' })
  }
}
