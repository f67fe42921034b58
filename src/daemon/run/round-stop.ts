/** After a scheduler's warning, a member that is training stops only once its update is on disk, or delivered. */
import type { Milliseconds } from '../../messaging/mesh.ts'
import { advanceWarning, expiredWarning, lastRoundMs } from '../../util/signal.ts'

export class RoundStop {
  readonly #request: AbortSignal
  readonly #stop = new AbortController()
  #isHeld = false
  #timer: NodeJS.Timeout | undefined

  /** @param onDelay called with the longest delay, if the member does not stop at once */
  constructor(request: AbortSignal, onDelay: (ms: Milliseconds) => void) {
    this.#request = request
    const onRequest = () => {
      if (request.reason !== advanceWarning || !this.#isHeld) return this.#stop.abort(request.reason)
      this.#timer = setTimeout(() => this.#stop.abort(expiredWarning), lastRoundMs).unref()
      onDelay(lastRoundMs)
    }
    if (request.aborted) onRequest()
    else request.addEventListener('abort', onRequest)
  }

  /** Aborts when the member must stop. */
  get signal(): AbortSignal {
    return this.#stop.signal
  }

  get isRequested(): boolean {
    return this.#request.aborted
  }

  hold(): void {
    this.#isHeld = true
  }

  release(): void {
    this.#isHeld = false
    clearTimeout(this.#timer)
    if (this.isRequested) this.#stop.abort(this.#request.reason)
  }
}
