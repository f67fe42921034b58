/** Decides whether the steps of a member that exchanges models are long enough for a write to disk in each. */

import type { Clock, Milliseconds } from '../../messaging/mesh.ts'
import { shortestSavedMs } from '../saved-rounds/saving-cost.ts'

/** A block is reserved only after this many short steps in a row. One alone may just have lacked the slowest member. */
const shortStepsForBlock = 3

/** Shorter steps are cheap to repeat, so `saveEverySteps` alone decides on their checkpoints. */
const shortestCheckpointedMs: Milliseconds = 1_000

/**
 * A step must last this many times as long as a saved round, or its checkpoint adds a third to its CPU time.
 *
 * That makes 0.8 s, plus 0.64 s for each million parameters.
 */
const checkpointMargin = 4

export class StepLengths {
  readonly #clock: Pick<Clock, 'now'>
  readonly #checkpointedMs: Milliseconds
  #since: Milliseconds
  #shortSteps = 0

  constructor(clock: Pick<Clock, 'now'>, modelBytes: number) {
    this.#clock = clock
    this.#checkpointedMs = Math.max(shortestCheckpointedMs, checkpointMargin * shortestSavedMs(modelBytes))
    this.#since = clock.now()
  }

  /** Whether steps are reserved one by one. They are at first, because a member does not know the others' pace. */
  get areStepsLong(): boolean {
    return this.#shortSteps < shortStepsForBlock
  }

  beginStep(): void {
    this.#since = this.#clock.now()
  }

  /** Returns whether the step is worth a checkpoint. */
  endStep(): boolean {
    const ms = this.#clock.now() - this.#since
    this.#shortSteps = ms < shortestSavedMs(0) ? this.#shortSteps + 1 : 0
    return ms >= this.#checkpointedMs
  }
}
