/**
 * Decides when a member downloads the whole position of a peer whose updates it cannot apply.
 *
 * A download is expensive, and an attacker could provoke one by withholding updates. So the member first waits until the
 * updates can no longer arrive, and pauses between downloads.
 */
import type { PeerId, Step } from '../../../messaging/mesh.ts'

/**
 * How many steps this member waits before it requests the same peer's position again. Requests are expensive: with
 * 4-bit quantisation, a position is as large as 8 updates. The pause is skipped if this member has too few positions to
 * finish the step.
 */
const requestPauseSteps = 16

/** The same after a restart of the peer. An honest member needs about as long for its next restart. */
const rebasedPauseSteps = 4

/** A peer's update that does not fit its known position. */
interface Gap {
  /** The step that this member takes. */
  readonly step: Step
  /** The step of the known position. */
  readonly knownStep: Step
  /** Whether the peer or this member has restarted. No earlier update can close such a gap. */
  readonly hasRestarted: boolean
  /** Whether the step can finish without the download. If it cannot, one download per step is allowed. */
  readonly canContinue: boolean
}

export class PositionRequests {
  readonly #window: number
  /** The latest request for each peer's position. */
  readonly #requests = new Map<PeerId, { readonly step: Step; readonly end: AbortController }>()

  /** @param window the number of steps for which members keep their messages */
  constructor(window: number) {
    this.#window = window
  }

  isDue(peer: PeerId, { step, knownStep, hasRestarted, canContinue }: Gap): boolean {
    const askedAt = this.#requests.get(peer)?.step ?? Number.NEGATIVE_INFINITY
    if (!canContinue) return step > askedAt
    if (hasRestarted) return step >= askedAt + rebasedPauseSteps
    return step >= askedAt + requestPauseSteps && knownStep < step - this.#window
  }

  /** Ends the previous request for `peer`. Returns the signal that ends the new one. */
  begin(peer: PeerId, step: Step): AbortSignal {
    const end = new AbortController()
    this.end(peer)
    this.#requests.set(peer, { step, end })
    return end.signal
  }

  isOpen(peer: PeerId): boolean {
    return this.#requests.get(peer)?.end.signal.aborted === false
  }

  end(peer: PeerId): void {
    this.#requests.get(peer)?.end.abort()
  }

  /** Nobody answers a request from before the window, and open requests are limited. */
  endOutdated(step: Step): void {
    for (const request of this.#requests.values()) if (request.step < step - this.#window) request.end.abort()
  }
}
