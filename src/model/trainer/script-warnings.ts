/** Notices a training script that runs without an error, but trains nothing or computes NaN. */
import type { CodedError } from '../../util/coded-error.ts'
import { type Log, logLineOf } from '../../util/log.ts'
import { modelError } from '../errors.ts'
import type { TrainerReport } from './messages.ts'

/** A script can print any number of warnings. Beyond this many kinds, only the last one is kept. */
const maxKinds = 32

export class ScriptWarnings {
  readonly #log: Log
  readonly #latest = new Map<string, CodedError>()
  readonly #counts = { rounds: 0, unchanged: 0, steps: 0, unchangedSteps: 0 }
  #lastRound: number | undefined
  #lastUnchangedRound: number | undefined

  constructor(log: Log) {
    this.#log = log
  }

  /** The latest warning of each kind. */
  get all(): CodedError[] {
    return [...this.#latest.values()]
  }

  /** Counts one answer to a request to train. A round may have several. */
  addStep(hasChanged: boolean, round: number): void {
    const counts = this.#counts
    counts.steps += 1
    if (round !== this.#lastRound) counts.rounds += 1
    this.#lastRound = round
    if (!hasChanged) {
      counts.unchangedSteps += 1
      if (round !== this.#lastUnchangedRound) counts.unchanged += 1
      this.#lastUnchangedRound = round
    }
    if (counts.unchanged > 0) this.add(modelError({ code: 'MODEL_TRAINER_UNCHANGED', ...counts }))
  }

  /** @param step the round that the script has trained last; 0 before the first */
  addReport({ metrics, nanOutput }: TrainerReport, step: number): void {
    if (nanOutput) this.add(modelError({ code: 'MODEL_TRAINER_NAN_OUTPUT', step }))
    const missing = Object.keys(metrics).filter((name) => metrics[name] === null)
    if (missing.length > 0) this.add(modelError({ code: 'MODEL_TRAINER_NAN_METRIC', missing, step }))
  }

  /** Takes a line of the script's output, and returns whether it is a warning of the Python package. */
  addOutput(line: string): boolean {
    // A progress bar may precede the warning on its line.
    const [, text] = line.split('medoid: warning: ', 2)
    if (text === undefined) return false
    const isReplaced = text.startsWith("The script replaces the swarm's model")
    const warning = modelError({
      code: isReplaced ? 'MODEL_TRAINER_REPLACED' : 'MODEL_TRAINER_WARNING',
      text,
    })
    // These differ in kind, so each is logged. A replacement in a round does not hide one after the last.
    const kind = isReplaced ? `${text.includes('after the last round')}` : this.#kindOf(text)
    this.#latest.delete(kind)
    this.add(warning, kind)
    return true
  }

  #kindOf(text: string): string {
    return this.#latest.has(text) || this.#latest.size < maxKinds ? text : 'further'
  }

  /** Logs only the first warning of each kind. */
  add(warning: CodedError, kind: string = warning.code): void {
    if (!this.#latest.has(kind)) this.#log.warn(...logLineOf(warning))
    this.#latest.set(kind, warning)
  }
}
