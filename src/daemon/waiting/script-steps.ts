/** Records in which steps this member's script has trained, and why it has missed the others. */
import type { Step } from '../../messaging/mesh.ts'
import type { ExternalLearner } from '../../model/learner.ts'
import { Trainer } from '../../model/trainer/trainer.ts'
import type { MissCause } from '../../util/format.ts'
import type { ScriptOutcome } from '../learner/slow-trainer.ts'
import type { MemberHistories } from '../status/member-history.ts'

export interface ScriptStepsOptions {
  /** Undefined if this member trains without a script. */
  readonly script: Pick<ExternalLearner, 'health'> | undefined
  /** A private member hides that its script restarts or skips a round. */
  readonly isPrivate: boolean
  readonly histories: Pick<MemberHistories, 'addTrained' | 'addUntrained'>
}

export class ScriptSteps {
  readonly #options: ScriptStepsOptions
  #hasEverAnswered = false
  /** A step can ask the script several times. It counts as trained if any answer was in time. */
  #trainedStep: Step = 0
  /** Whether the script's latest answer was to skip its round. */
  #hasSkipped = false
  /** The last step that has gone on without the script, until the script answers. */
  #overtaken: { readonly step: Step; readonly cause: MissCause } | undefined

  constructor(options: ScriptStepsOptions) {
    this.#options = options
  }

  get isInFirstTraining(): boolean {
    return this.#options.script !== undefined && !this.#hasEverAnswered
  }

  get isOvertaken(): boolean {
    return this.#overtaken !== undefined
  }

  get isRestarting(): boolean {
    const { script, isPrivate } = this.#options
    return !isPrivate && script?.health?.() === 'restarting'
  }

  /** Returns whether the others need a note at once. */
  record(step: Step, outcome: ScriptOutcome): boolean {
    const { script, isPrivate, histories } = this.#options
    this.recordMissedUpTo(step - 1)

    // A private script that fails answers with zeros, so an answer alone does not show a training.
    const health = script?.health?.() ?? 'sound'
    const isOvertaken = outcome === 'overtaken'
    const isSound = !isOvertaken && health === 'sound'
    const hasSkipped = isSound && !isPrivate && script instanceof Trainer && script.hasSkipped
    if (isSound) this.#hasEverAnswered = true
    if (isSound && !hasSkipped && outcome !== 'late') this.#trainedStep = step

    const cause = health === 'sound' ? 'slow' : health === 'left' ? 'left' : 'failed'
    if (this.#trainedStep === step) histories.addTrained(step)
    // A script that skips a round has left that round.
    else histories.addUntrained(step, hasSkipped ? 'left' : cause)

    // The next regular note may come too late. By then, the others may have signed statements that count a skipped
    // round as trained, or have ended a round without a script that works again.
    const isUrgent = hasSkipped || this.#hasSkipped || isOvertaken !== this.isOvertaken
    this.#hasSkipped = hasSkipped
    this.#overtaken = isOvertaken ? { step, cause } : undefined
    return isUrgent
  }

  /** This peer skips steps when it catches up. While the script is overtaken, it is the cause for those too. */
  recordMissedUpTo(last: Step): void {
    if (this.#overtaken === undefined) return

    for (let step = this.#overtaken.step + 1; step <= last; step++)
      this.#options.histories.addUntrained(step, this.#overtaken.cause)
  }
}
