/** Collects cleanup functions, and runs them in reverse order. */
export class Cleanup {
  readonly #steps: (() => Promise<void> | void)[] = []

  add(undo: () => Promise<void> | void): void {
    this.#steps.push(undo)
  }

  /** Runs every cleanup function, even if one fails. Afterwards rejects with the first failure, if there was any. */
  async run(): Promise<void> {
    const failures: unknown[] = []
    for (const undo of this.#steps.splice(0).reverse())
      try {
        await undo()
      } catch (error) {
        failures.push(error)
      }
    if (failures.length > 0) throw failures[0]
  }
}

/** How long some resources live: `signal` aborts when their work must stop, and `cleanup` then releases them. */
export interface Lifetime {
  readonly cleanup: Cleanup
  readonly signal: AbortSignal
}
