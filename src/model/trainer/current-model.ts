/**
 * A trainer's model. It stays where it was made: in the vector that a caller has lent, or in the memory that is shared
 * with the script. It moves to a vector of its own only when somebody needs that.
 *
 * A change takes several turns of the event loop, so readers wait for it. A change never waits for readers, because a
 * training can take hours: it freezes their vector, and moves to other memory.
 */
import { copyVector } from '../../util/block-pass.ts'
import type { StoredBytes } from '../../util/stored-data.ts'
import { declareFrozen, freeArray, isFrozen } from '../../util/typed-array.ts'
import type { ScriptResult } from './trainer-script.ts'

export class CurrentModel {
  /** The model, or the one from which `#trained` was trained. */
  #vector: Float32Array
  #trained: ScriptResult | undefined
  /** The only vector that this class writes to. */
  #own: Float32Array | undefined
  readonly #free: (vector: Float32Array) => void
  /** The vector of each reader that has not finished. */
  readonly #readers = new Map<object, Float32Array>()
  /** Settles when the latest change has ended. Never rejects. */
  #changed: Promise<unknown> = Promise.resolve()
  /** The number of changes so far, including those that have not ended. */
  version = 0

  /** @param free gets each vector of this class that nobody reads any more */
  constructor(vector: Float32Array, free: (vector: Float32Array) => void = freeArray) {
    this.#vector = vector
    this.#free = free
  }

  /**
   * Calls `use` with the model after all earlier changes. It stays unchanged until `use` settles or calls `release`.
   * `use` may overwrite the shared memory.
   */
  async read<T>(use: (model: Float32Array, release: () => void) => Promise<T>): Promise<T> {
    const release = () => void this.#readers.delete(release)
    const model = await this.#inTurn(async () => {
      await this.#fetchTrained()
      this.#readers.set(release, this.#vector)
      return this.#vector
    })
    return use(model, release).finally(release)
  }

  /** Calls `use` with the model where it is. All other calls wait for `use`. */
  readInPlace<T>(use: (model: Float32Array | StoredBytes) => Promise<T>): Promise<T> {
    return this.#inTurn(() => use(this.#trained?.bytes ?? this.#vector))
  }

  copyTo(into: Float32Array): Promise<Float32Array> {
    return this.#inTurn(() => this.#trained?.read(into) ?? copyVector(this.#vector, into))
  }

  /**
   * @param write must fill `into`, which may be the same vector as `old`
   * @param gift a vector that becomes `into`, and that the caller gives up
   */
  change(
    write: (into: Float32Array, old: Float32Array) => Promise<unknown>,
    gift?: Float32Array,
  ): Promise<void> {
    return this.#changeInTurn(async () => {
      await this.#fetchTrained()
      const replaced = this.#own
      this.#own = gift ?? replaced
      await this.#write(write)
      this.#freeIfUnused(replaced)
    })
  }

  /** @param isLent whether to keep `vector` itself (see `LoadOptions`) */
  replace(vector: Float32Array, isLent: boolean): Promise<void> {
    return this.#changeInTurn(async () => {
      this.#trained = undefined
      if (!isLent) return this.#write((into) => copyVector(vector, into))
      if (vector !== this.#vector) this.#freezeIfRead()
      this.#vector = vector
      this.#freeIfUnused(this.#own)
      this.#own = undefined
    })
  }

  /** Makes the script's result the model. It stays in the shared memory, unless a reader may overwrite that. */
  adopt(trained: ScriptResult): Promise<void> {
    return this.#changeInTurn(async () => {
      this.#trained = trained
      if (this.#readers.size > 0) await this.#fetchTrained()
    })
  }

  async #fetchTrained(): Promise<void> {
    const trained = this.#trained
    this.#trained = undefined
    if (trained !== undefined) await this.#write(trained.read)
  }

  async #write(write: (into: Float32Array, old: Float32Array) => Promise<unknown>): Promise<void> {
    this.#freezeIfRead()
    if (this.#own === undefined || isFrozen(this.#own)) this.#own = new Float32Array(this.#vector.length)
    await write(this.#own, this.#vector)
    this.#vector = this.#own
  }

  #freeIfUnused(own: Float32Array | undefined): void {
    if (own !== undefined && own !== this.#vector && !isFrozen(own)) this.#free(own)
  }

  #freezeIfRead(): void {
    if ([...this.#readers.values()].includes(this.#vector)) declareFrozen(this.#vector)
  }

  #changeInTurn(work: () => Promise<void>): Promise<void> {
    this.version += 1
    return this.#inTurn(work)
  }

  #inTurn<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#changed.then(work)
    this.#changed = Promise.allSettled([result]).then(() => {})
    return result
  }
}
