/** What local steps need from a daemon, so that a member that was away gets exactly the others' model. */
import type { ServerOptimiserState } from '../agreement/step-report.ts'
import type { Milliseconds, PeerId, Step } from '../messaging/mesh.ts'

/** With these, the updates of a round and the model before it determine the model after it. */
export interface RoundInputs {
  /** The trainers whose positions the rule has got. */
  readonly senders: readonly PeerId[]
  /** Covers the senders' positions and claims. An attacker may have given a late member another update. */
  readonly digest: string
}

export interface BaseQuestion {
  readonly step: Step
  /** The last round that has used an update of this member. */
  readonly usedStep: Step
  /** The answer is due by this time. */
  readonly until: Milliseconds
  readonly signal: AbortSignal
}

export interface ReturnService {
  /** Keeps the inputs of this member's round, for members that have missed it. */
  noteInputs(step: Step, inputs: RoundInputs): void
  /**
   * Returns the inputs that f + 1 other trainers have used in `step`; undefined if there are none such.
   *
   * @param isEnding whether the others are about to end that round, so that it is worth a short wait
   */
  inputsOf(step: Step, signal: AbortSignal, isEnding?: boolean): Promise<RoundInputs | undefined>
  /**
   * Waits while the trainers that do not answer are enough to go on by themselves.
   *
   * @param onCutOff gets these trainers again and again, once they are overdue
   */
  awaitContact(step: Step, signal: AbortSignal, onCutOff: (silent: readonly PeerId[]) => void): Promise<void>
  /** Whether this member has ended `step` with other inputs than f + 1 others, or cannot reach them to rule that out. */
  hasDivergedIn(step: Step, signal: AbortSignal): Promise<boolean>
  /** Aborts the protocol, so that this member rejoins with the others' model, unless that would cost them rounds. */
  onDiverged(): void
  /** Whether this member's update should be relative to the round's model, because another member returns. */
  shouldRebase(question: BaseQuestion): Promise<boolean>
  /** Gets the model after a round that this member has missed, and has computed afterwards. */
  onReplayed(model: {
    readonly step: Step
    readonly parameters: Float32Array
    readonly optimiserState?: ServerOptimiserState
  }): Promise<void> | void
}
