/** A restart needs only the checkpoint. So during fast rounds, a large model is not also written for the user each time. */

/** From this many parameters on, writing a model is a notable share of a round's CPU time. */
export const largeModelParameters = 2 ** 20

const pauseMs = 60_000

export class ModelFilePace {
  readonly #isLarge: boolean
  readonly #clock: { now(): number }
  #writtenAt = Number.NEGATIVE_INFINITY

  constructor(dimension: number, clock: { now(): number }) {
    this.#isLarge = dimension >= largeModelParameters
    this.#clock = clock
  }

  /** Whether `model.safetensors` must accompany the next checkpoint. */
  get isDue(): boolean {
    return !this.#isLarge || this.#clock.now() - this.#writtenAt >= pauseMs
  }

  noteWritten(): void {
    this.#writtenAt = this.#clock.now()
  }
}
