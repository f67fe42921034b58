/** How the members of robust local steps exchange their vectors and wait for each other: with commitments or without. */
import type { AgreementOptions } from '../../agreement/averaging-agreement.ts'
import type { Milliseconds, Step } from '../../messaging/mesh.ts'
import type { NewMessage } from '../round-saver.ts'

export type AgreementWay = Pick<AgreementOptions, 'exchange' | 'signal'>
export type Agree<T> = (way: AgreementWay) => Promise<T>

/** Resolves once this member is in contact with the others. Returns whether it was cut off. */
export type WaitIfCutOff = () => Promise<boolean>

export interface SealedUpdate {
  /** What `commit` and `reveal` will sign. */
  readonly messages: readonly NewMessage[]
  /** Publishes the commitment, if the swarm has commitments. */
  commit(): Promise<void>
  /**
   * Publishes the update when it is due, and waits until the rule can run on the positions. Returns false if the others
   * have left this member behind.
   */
  reveal(waitIfCutOff: WaitIfCutOff): Promise<boolean>
}

export interface RoundExchange {
  /** The latest step for which an honest trainer has certainly trained. */
  readonly reached: Step
  /** The number of positions that a round needs. */
  readonly neededPositions: number
  /** Until this time, a wait before the update costs this member none of its time for training. */
  readonly spareUntil: Milliseconds
  /** How long a member that catches up waits for the positions of a round. */
  readonly catchUpMs: Milliseconds
  /** The same if it needs only updates. */
  readonly missedUpdatesMs: Milliseconds
  /** Whether f + 1 honest trainers have ended `step` without waiting for this member, and can name its inputs. */
  isSettled(step: Step): boolean
  /** Resolves once `reached` is at least `step`. */
  waitForStep(step: Step, signal: AbortSignal): Promise<void>
  /**
   * Call this when this member has the model for `step`. Returns false if it is too late to train.
   *
   * @param joined the value of `reached` when this member last caught up for this step; undefined if it has kept up
   */
  beginTraining(step: Step, joined: Step | undefined): boolean
  endTraining(): void
  /** Prepares the messages for this member's update. Signs nothing. */
  seal(step: Step, update: Uint8Array): Promise<SealedUpdate>
  /** Runs the agreements after `step`. Returns undefined if the others have moved on, but never after the last step. */
  agreeAfter<T>(step: Step, agree: Agree<T>): Promise<T | undefined>
}
