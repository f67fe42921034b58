/** Logs a member's wait for the founder of a continued run. */
import { IdleTimer } from '../../peer/base/own-time.ts'
import type { CodedError } from '../../util/coded-error.ts'
import { type Log, logLineOf } from '../../util/log.ts'

/** All members start a continuation at about the same time, so some are always earlier than the founder. */
const usualWaitMs = 60_000

/** Warns of failed attempts only once the wait is longer than usual. Dispose of it when the wait ends. */
export class FounderWait implements Disposable {
  readonly #log: Log
  readonly #timer = new IdleTimer(usualWaitMs, () => this.#expire())
  #isUsual = true
  #problem: CodedError | undefined

  constructor(log: Log) {
    this.#log = log
  }

  addFailure(problem: CodedError): void {
    if (!this.#isUsual) this.#log.warn(...logLineOf(problem))
    else if (this.#problem === undefined)
      this.#log.info(
        'the founder does not answer yet; waiting until the founder continues the run with the same --rounds',
      )
    this.#problem = problem
  }

  #expire(): void {
    this.#isUsual = false
    if (this.#problem !== undefined) this.addFailure(this.#problem)
  }

  [Symbol.dispose](): void {
    this.#timer.stop()
  }
}
