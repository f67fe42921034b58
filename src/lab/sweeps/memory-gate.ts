/**
 * Starts only as many runs at once as fit into memory. A run with scripts has a process for each member, whose size
 * nothing tells beforehand. So runs start one by one, and each is measured after its first round.
 */

/** A run still grows after its first round. */
const growth = 1.5

export interface Admission extends Disposable {
  /** Reports the run's memory, or undefined if it cannot be measured. No other run starts before that. */
  setBytes(bytes: number | undefined): void
}

export class MemoryGate {
  readonly #freeBytes: number
  readonly #onLimit: (jobs: number, bytesPerRun: number) => void
  readonly #maxRuns: number
  readonly #unmeasured = new Set<Admission>()
  #running = 0
  #largestBytes = 0
  #hasLimited = false
  #changed = Promise.withResolvers<void>()

  /**
   * @param onLimit called once, when a run first has to wait for memory. An unknown size is infinite
   * @param maxRuns as many as the cores allow
   */
  constructor(
    freeBytes: number,
    onLimit: (jobs: number, bytesPerRun: number) => void,
    maxRuns = Number.POSITIVE_INFINITY,
  ) {
    this.#freeBytes = freeBytes
    this.#onLimit = onLimit
    this.#maxRuns = maxRuns
  }

  /** Resolves when a run may start. Dispose of the result when it has ended. */
  async enter(): Promise<Admission> {
    while (this.#unmeasured.size > 0 || this.#running >= this.#maxRuns || this.#isFull())
      await this.#changed.promise

    const admission: Admission = {
      setBytes: (bytes = Number.POSITIVE_INFINITY) => {
        if (!this.#unmeasured.delete(admission)) return
        this.#largestBytes = Math.max(this.#largestBytes, bytes)
        this.#wake()
      },
      [Symbol.dispose]: () => {
        this.#unmeasured.delete(admission)
        this.#running -= 1
        this.#wake()
      },
    }
    this.#unmeasured.add(admission)
    this.#running += 1
    return admission
  }

  #isFull(): boolean {
    if (this.#running === 0 || (this.#running + 1) * growth * this.#largestBytes <= this.#freeBytes)
      return false

    if (!this.#hasLimited) this.#onLimit(this.#running, this.#largestBytes)
    this.#hasLimited = true
    return true
  }

  #wake(): void {
    this.#changed.resolve()
    this.#changed = Promise.withResolvers()
  }
}
