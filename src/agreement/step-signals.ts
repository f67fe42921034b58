/**
 * One abort signal for each step. A peer that has finished a step keeps answering slower peers in the background. The
 * signal stops this work when the step leaves the window.
 */
import type { Step } from '../messaging/mesh.ts'

/** The abort reason that all steps share, because creating an error is slow. */
const stepIsOver = new DOMException('the step has left the window', 'AbortError')

export class StepSignals {
  readonly #window: number
  readonly #open = new Map<Step, AbortController>()

  constructor(window: number, signal: AbortSignal) {
    this.#window = window
    const closeAll = () => this.#close(() => true)
    signal.addEventListener('abort', closeAll, { once: true })
  }

  /**
   * Returns the abort signal for `step`, and aborts the signals of steps that have left the window. `step` must not
   * decrease from call to call.
   */
  open(step: Step): AbortSignal {
    this.#close((old) => old < step - this.#window)
    const controller = new AbortController()
    this.#open.set(step, controller)
    return controller.signal
  }

  #close(isOver: (step: Step) => boolean): void {
    for (const [step, controller] of this.#open) {
      if (!isOver(step)) continue
      this.#open.delete(step)
      controller.abort(stepIsOver)
    }
  }
}
