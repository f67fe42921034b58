/**
 * Detects that the swarm is too many steps ahead for this peer to catch up. A member counts as ahead if it has sent a
 * message beyond this peer's window. Attackers can claim any step, so more than f members with the same role must be
 * ahead. At least one of those members is honest.
 */
import type { PeerId, Step } from '../../messaging/mesh.ts'

export interface LagDetectorOptions {
  readonly roleOf: (peer: PeerId) => string
  /** Returns how many members with `role` may be attackers. */
  readonly f: (role: string) => number
  /**
   * Called once, when this peer is found to be too far behind the swarm to catch up. At least one honest member has
   * reached `step`.
   */
  readonly onTooFarBehind: (step: Step) => void
}

export class LagDetector {
  readonly #options: LagDetectorOptions
  /**
   * For each role and each member with this role: the highest step for which the member has sent a message.
   */
  readonly #highestSteps = new Map<string, Map<PeerId, Step>>()
  #isDetected = false

  constructor(options: LagDetectorOptions) {
    this.#options = options
  }

  /** Records that `peer` has sent a message for `step`. `lastStep` is the highest step in the local window. */
  observe(peer: PeerId, step: Step, lastStep: Step): void {
    const { roleOf, f, onTooFarBehind } = this.#options
    const role = roleOf(peer)
    const steps = this.#highestSteps.get(role) ?? new Map<PeerId, Step>()
    this.#highestSteps.set(role, steps.set(peer, Math.max(step, steps.get(peer) ?? 0)))
    const ahead = [...steps.values()].filter((highest) => highest > lastStep).sort((a, b) => b - a)
    // The steps are in descending order, and at most f of them are claims of attackers. So an honest member has reached
    // the step at index f, or a later step.
    const reached = ahead[f(role)]
    if (this.#isDetected || reached === undefined) return
    this.#isDetected = true
    onTooFarBehind(reached)
  }
}
