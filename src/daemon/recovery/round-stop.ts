/** After a scheduler's warning, a member stops only once its round has ended, so that its update counts. */
import type { Progress } from '../../agreement/step-report.ts'
import type { Milliseconds, Step } from '../../messaging/mesh.ts'
import { advanceWarning, expiredWarning, lastRoundMs } from '../../util/signal.ts'

export class RoundStop {
  /** Called if a warned member stops before its round has ended. */
  onUnfinished: (round: Step) => void = () => {}
  readonly #request: AbortSignal
  readonly #stop = new AbortController()
  #round: Step | undefined
  #isHeld = false
  #timer: NodeJS.Timeout | undefined

  /** @param onDelay called with the longest delay, if the member does not stop at once */
  constructor(request: AbortSignal, onDelay: (ms: Milliseconds) => void) {
    this.#request = request
    const onRequest = () => {
      if (request.reason !== advanceWarning || !this.#isHeld) return this.release()
      this.#timer = setTimeout(() => this.#abort(expiredWarning), lastRoundMs).unref()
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

  /** Holds the stop during a round, unless that is stalled. A warned member begins no further round. */
  follow({ step, phase, stalled }: Progress): void {
    const isNew = phase === 'gradient' && step !== this.#round
    if (isNew && this.isRequested) this.release()
    else if (isNew) this.#round = step
    if (this.#round !== undefined && !stalled) this.hold()
    else if (this.isRequested) this.release()
    else this.#isHeld = false
  }

  hold(): void {
    this.#isHeld = true
  }

  /** The update has counted, so a stop from now on needs no warning. */
  noteDelivered(): void {
    this.#round = undefined
  }

  /** After the last round, a warned member may use the rest of its time to finish the run. */
  endRound(isLast: boolean): void {
    this.#round = undefined
    if (!(isLast && this.isRequested)) this.release()
  }

  /** Gives up the round. */
  release(): void {
    clearTimeout(this.#timer)
    if (this.isRequested) this.#abort(this.#request.reason)
    this.#round = undefined
    this.#isHeld = false
  }

  #abort(reason: unknown): void {
    const isWarned = this.#request.reason === advanceWarning && !this.signal.aborted
    if (isWarned && this.#round !== undefined) this.onUnfinished(this.#round)
    this.#stop.abort(reason)
  }
}
