/** What the rounds with a timetable get from the process that runs them, and what they tell it. */
import type { Milliseconds, PeerId, Step, Tag } from '../mesh.ts'
import type { WorkStatement } from './member-table.ts'
import type { RoundWait, Wait } from './round-wait.ts'
import type { LimitWishes, WaitSettings } from './wait-times.ts'
import type { WorkTimer } from './work-timer.ts'

/** The rounds that other members skip, according to their hellos. */
export interface AnnouncedSkips {
  /** Returns the members that skip `step`. */
  of(step: Step): readonly PeerId[]
  /** Call this if `peer` has sent under `tag`, provably after it said that it skips that step. */
  refute(peer: PeerId, tag: Tag): void
}

/** The times of round-pace.ts, and the members that were connected when they were measured. */
export interface KnownPace {
  readonly roundMs: Milliseconds
  readonly trainingMs: Milliseconds
  readonly members: readonly PeerId[]
}

export interface RoundWaiting {
  readonly settings: WaitSettings
  /** Returns what another member has said about a step. @default every member is working */
  readonly statementOf?: (peer: PeerId, step: Step) => WorkStatement
  /**
   * Whether this member has seen a faulty message of `peer` in `step`. That ends no wait for a message, only one for the
   * download of that sender's position. The simulator omits it, so that stored runs keep their bits.
   * @default false
   */
  readonly hasSpoilt?: ((peer: PeerId, step: Step) => boolean) | undefined
  /** Returns the longest training time that a member has stated, or 0. @default 0 */
  readonly trainingMsOf?: (peer: PeerId) => Milliseconds
  /** @default no votes and no sizes */
  readonly wishes?: () => LimitWishes
  /** Calls `onChange` whenever one of these three, or a member's standing, may have changed, until `signal` aborts. */
  readonly watch?: (onChange: () => void, signal: AbortSignal) => void
  /**
   * Returns the members that load or evaluate before their first round. They are present without a hello. The name has
   * nothing to do with the measuring round, and stays because `protocol.run` accepts this type.
   * @default none
   */
  readonly measuring?: () => readonly PeerId[]
  /** Returns for how long the limit has stood still so far, because restarted members were loading. @default 0 */
  readonly loadingMs?: () => Milliseconds
  /** @default no member sends hellos */
  readonly skips?: AnnouncedSkips | undefined
  /** How much later than this member another one may begin the first round, which no timetable precedes. @default 0 */
  readonly startSpreadMs?: Milliseconds
  /** @default a timer that ends with this call of the protocol */
  readonly work?: WorkTimer
  /** Returns the pace of an earlier process, until this one has timed a round. */
  readonly earlier?: () => KnownPace | undefined
  /** Gets the time of a round, after each one. */
  readonly onRoundTime?: (ms: Milliseconds) => void
  /** Gets each round for which this member has the model. */
  readonly onRound?: (round: Pick<RoundWait, 'isClosing'>) => void
  /** Gets each decision to wait, and undefined when the wait is over. */
  readonly onWait?: (wait: Wait | undefined) => void
}
