/** Counts the members without an update in each recent round. Each of them uses up one of the f tolerated faults. */
import type { PeerId, Step } from '../../messaging/mesh.ts'
import { maxNotedSteps } from '../../peer/limits/notes.ts'
import { isMiss, type Mark } from '../status/member-history.ts'

export class MissingUpdates {
  readonly #awaitsAll: boolean
  readonly #missing = new Map<Step, Set<PeerId>>()

  /** @param awaitsAll false if rounds go on without the slowest members by design, so that being late is no fault */
  constructor(awaitsAll: boolean) {
    this.#awaitsAll = awaitsAll
  }

  /** Returns the number of members that `step` lacks. */
  addRound(step: Step, marks: ReadonlyMap<PeerId, Mark>): number {
    for (const old of this.#missing.keys()) if (old <= step - maxNotedSteps) this.#missing.delete(old)
    for (const [peer, mark] of marks)
      if (isMiss(mark) && (this.#awaitsAll || mark !== 'late')) this.add(step, peer)
    return this.#missing.get(step)?.size ?? 0
  }

  /** Returns the number of members that `step` lacks. */
  add(step: Step, peer: PeerId): number {
    const missing = this.#missing.get(step) ?? new Set()
    this.#missing.set(step, missing.add(peer))
    return missing.size
  }
}
