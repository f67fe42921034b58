import type { PeerId, Step } from '../../../messaging/mesh.ts'
import type { Update } from '../updates/updates.ts'

type Committed = Pick<Update, 'after' | 'size'>

/** What the members have fixed in time in the latest round with commitments. It decides whose positions the rule gets. */
export class CommittedUpdates {
  #step: Step = 0
  #updates: ReadonlyMap<PeerId, Committed> = new Map()
  /** The latest step that may use late updates. */
  #lateStep: Step = 0
  #needsLate = false

  admit(step: Step, updates: readonly { readonly peer: PeerId; readonly value: Update }[]): void {
    this.#step = step
    this.#updates = new Map(updates.map(({ peer, value: { after, size } }) => [peer, { after, size }]))
    this.#needsLate = false
  }

  admitLate(step: Step): void {
    this.#lateStep = step
  }

  /** Records that the usable ones of the committed updates are too few. That matters only after `admitLate`. */
  noteShortage(step: Step): void {
    if (step === this.#step) this.#needsLate ||= step === this.#lateStep
  }

  /** Whether `position` is the one to which `peer` has committed in `step`. */
  isFixed(peer: PeerId, step: Step, position: { step: Step; digest: string; size: number }): boolean {
    const update = step === this.#step && position.step === step ? this.#updates.get(peer) : undefined
    return update?.after === position.digest && update.size === position.size
  }

  /** Whether the rule may get other positions in `step`. So it is in a step that this member has missed. */
  admitsOthers(step: Step): boolean {
    return step !== this.#step || this.#needsLate
  }
}
