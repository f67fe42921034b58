/** The wait policies, the options and the result of an exchange (exchange.ts). */

import type { Codec, Decoder } from './codec.ts'
import type { AdaptiveDeadline } from './deadlines/adaptive-deadline.ts'
import type { Attendance } from './deadlines/attendance.ts'
import type { Pacemaker } from './deadlines/pacemaker.ts'
import type { Patience } from './deadlines/patience.ts'
import type { UsualTimes } from './deadlines/usual-times.ts'
import type { Milliseconds, PeerId } from './mesh.ts'
import type { RoundWaiting } from './waiting/interfaces.ts'

export type WaitPolicy =
  | { readonly policy: 'quorum' }
  | { readonly policy: 'everyone'; readonly deadlineMs: Milliseconds }
  | SynchronousPolicy

/** The policy of waiting for all responsive members until a deadline. `attendance` remembers who missed deadlines. */
export interface SynchronousPolicy {
  readonly policy: 'synchronous'
  readonly deadlineMs: Milliseconds
  readonly attendance: Attendance
  /** A deadline that follows the pace of the swarm. If present, it decides when an exchange ends. */
  readonly adaptive?: AdaptiveDeadline
  /** Ends an exchange among all members when the others have moved on. Without it, attackers can make this peer late. */
  readonly pacemaker?: Pacemaker
  /** Extends the deadline for members that are still working. */
  readonly patience?: Patience
  /** Lets `patience` wait for members that are always slow. It applies only in exchanges with a pacemaker. */
  readonly usualTimes?: UsualTimes
  /** Rounds with commitments, and LEARN with a limit, wait by this alone (messaging/waiting/round-wait.ts). @default by `deadlineMs` */
  readonly rounds?: RoundWaiting
  /** Whether a protocol that could average fewer values waits for all but f, also after the deadline. @default false */
  readonly pauses?: boolean
}

interface BusyMembers {
  /** Returns the busy ones among `peers`. */
  among(peers: readonly PeerId[]): readonly PeerId[]
  /** Calls `onChange` whenever `among` may have another result. Ends when `signal` aborts. */
  watch(onChange: () => void, signal: AbortSignal): Promise<void>
}

export interface CollectOptions<T> {
  /** The members that may send under the tag, in the order of `mesh.members`. Any other sender is blamed. */
  readonly from: readonly PeerId[]
  readonly codec: Decoder<T>
  readonly wait: WaitPolicy
  /** The minimum number of values needed to end the exchange: n - f, or more if the aggregation rule requires it. */
  readonly quorum: number
  /**
   * The senders whose values count towards the quorum. If too few of them are connected, the stall is reported early,
   * because the deadline of a long round can be hours away.
   * @default all senders count, and only the deadline shows a stall
   */
  readonly quorumAmong?: readonly PeerId[]
  /**
   * Whether the protocol lets members skip steps. Ignored unless `wait` has an adaptive deadline (`wait.adaptive`).
   *
   * A member that has sent this kind of message for a later step may have skipped the current step. If this option is
   * true, the exchange stops waiting for that member, unless it has sent both the previous and the next message.
   * @default false
   */
  readonly maySkip?: boolean
  /**
   * Yields senders that need not be waited for any more. Their values still count if they arrive, and they miss no
   * deadline here. If there can be no quorum without them, the stall is reported at once.
   */
  readonly excused?: (signal: AbortSignal) => AsyncIterable<PeerId>
  /** Whether a sender is known to be absent. It is waited for only if the quorum needs it. @default false */
  readonly isAbsent?: ((peer: PeerId) => boolean) | undefined
  /** Senders that are late for a good reason. While they stay connected, they are not missing, and cause no stall. */
  readonly busy?: BusyMembers | undefined
  /** How long the exchange may go without a quorum before it counts as stalled. @default as long as `wait` allows */
  readonly stallMs?: Milliseconds | undefined
  /**
   * Called repeatedly while the exchange waits, for example after a message arrives. `stalled` is true if the deadline
   * has passed without a quorum. `quorum` is then the number of values needed.
   */
  readonly onWaiting?: (waitingFor: readonly PeerId[], stalled: boolean, quorum?: number) => void
  readonly signal: AbortSignal
}

export interface ExchangeOptions<T> extends Omit<CollectOptions<T>, 'from'> {
  readonly codec: Codec<T>
}

/** The result of an exchange. All lists are in the order of `mesh.members`. */
export interface ExchangeResult<T> {
  readonly received: readonly { readonly peer: PeerId; readonly value: T }[]
  /** The members without a value: silent, late or invalid. */
  readonly missing: readonly PeerId[]
  /** The members that sent a payload that could not be decoded. They are also listed in `missing`. */
  readonly invalid: readonly PeerId[]
}
