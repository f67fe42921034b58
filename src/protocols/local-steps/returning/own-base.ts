/** Decides whether a member's update is relative to its position, or to the model of the round (rebased-update.ts). */
import type { Step } from '../../../messaging/mesh.ts'
import type { LocalStepsRun } from '../stages.ts'

export class OwnBase {
  readonly #run: LocalStepsRun
  /** Whether the others may not know this member's position: that of a new process, or a rebased one that no round has used. */
  #lacksPosition: boolean
  #usedStep: Step

  constructor(run: LocalStepsRun) {
    const { firstStep = 1, resumed } = run.options
    const hasPosition = resumed?.senders.includes(run.mesh.self)
    this.#run = run
    this.#lacksPosition = firstStep > 1 && !hasPosition
    this.#usedStep = hasPosition ? Math.max(1, firstStep - 1) : firstStep
  }

  async rebasesIn(step: Step): Promise<boolean> {
    const { mesh, store, exchange, timer, options } = this.#run
    const { returns, evaluators, signal } = options
    // An exact update does not depend on its base.
    if (store.format.isExact) return false
    if (this.#lacksPosition) return true
    if (returns === undefined || evaluators?.has(mesh.self)) return false
    const question = { step, usedStep: this.#usedStep, until: exchange.spareUntil, signal }
    this.#lacksPosition = await timer.exchange(() => returns.shouldRebase(question))
    return this.#lacksPosition
  }

  /** Call this after a round that has used this member's update. A late one finds its base gone at the others. */
  noteUsed(step: Step): void {
    this.#lacksPosition = false
    this.#usedStep = step
  }
}
