/**
 * A trainer's model, in one vector that changes in place. A change takes several turns of the event loop, so readers
 * wait for it. A change never waits for readers, because a training can take hours: it moves to new memory instead.
 */
export class CurrentModel {
  #vector: Float32Array
  /** The vector of each reader that has not finished. */
  readonly #readers = new Map<object, Float32Array>()
  /** Settles when the latest change has ended. Never rejects. */
  #changed: Promise<unknown> = Promise.resolve()
  /** The number of changes so far, including those that have not ended. */
  version = 0

  constructor(vector: Float32Array) {
    this.#vector = vector
  }

  /** Calls `use` with the model after all earlier changes. It stays unchanged until `use` settles or calls `release`. */
  async read<T>(use: (model: Float32Array, release: () => void) => Promise<T>): Promise<T> {
    const release = () => void this.#readers.delete(release)
    const model = await this.#inTurn(async () => {
      this.#readers.set(release, this.#vector)
      return this.#vector
    })
    return use(model, release).finally(release)
  }

  /** @param write must fill `into`, which may be the same vector as `old` */
  change(write: (into: Float32Array, old: Float32Array) => Promise<unknown>): Promise<void> {
    this.version += 1
    return this.#inTurn(async () => {
      const old = this.#vector
      const into = [...this.#readers.values()].includes(old) ? new Float32Array(old.length) : old
      await write(into, old)
      this.#vector = into
    })
  }

  #inTurn<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#changed.then(work)
    this.#changed = result.catch(() => {})
    return result
  }
}
