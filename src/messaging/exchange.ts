/**
 * The exchange: every member publishes a value and gathers the values of the others. Protocols are built from
 * exchanges.
 *
 * An exchange needs valid values from a quorum of members, usually n - f, including this peer. The wait policy decides
 * whether it waits for more:
 * - `quorum` does not wait. Up to f honest values can be missing, and the aggregation rule must tolerate that.
 * - `everyone` waits for all members until a deadline. Peers use it to start training together.
 * - `synchronous` waits until a deadline too, but not for members that are disconnected or often late (attendance.ts).
 *   The deadline is fixed, or adapts to the pace of the swarm (adaptive-deadline.ts). Members that still work on more
 *   data, or at their usual speed, get longer (patience.ts).
 *
 * exchange-wait.ts decides when an exchange ends, also under LEARN without a round limit. Rounds with commitments, and
 * those of LEARN with a limit, do not use this file. They wait by waiting/round-wait.ts.
 *
 * Assumes: at most f of the n members attack or stay silent for good.
 *
 * Guarantees:
 * - An exchange ends if a quorum sends valid values.
 * - Under `synchronous`, all honest values arrive if the deadline is long enough. It must cover the gap between the
 *   members' start times, plus the time to compute a value and send it.
 * - Attackers can make some members wait longer than others. If all members send, the pacemaker keeps that gap within
 *   the next deadline (pacemaker.ts, src/agreement/PROOFS.md 6).
 */
import { withChildSignal } from '../util/signal.ts'
import type { RoundWaiting } from '../waiting/interfaces.ts'
import type { WaitSettings } from '../waiting/wait-times.ts'
import type { Codec, Decoder } from './codec.ts'
import { AdaptiveDeadline, fixedDeadlineMs } from './deadlines/adaptive-deadline.ts'
import { Attendance } from './deadlines/attendance.ts'
import { ExchangeDeadline } from './deadlines/exchange-deadline.ts'
import { Pacemaker } from './deadlines/pacemaker.ts'
import type { Patience } from './deadlines/patience.ts'
import { UsualTimes } from './deadlines/usual-times.ts'
import { ExchangeWait } from './exchange-wait.ts'
import type { Mesh, Milliseconds, PeerId, Tag } from './mesh.ts'
import { SenderTable } from './sender-table.ts'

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
  /** @deprecated Has no effect. */
  readonly stages?: object
  /** Rounds with commitments, and LEARN with a limit, wait by this alone (waiting/round-wait.ts). @default by `deadlineMs` */
  readonly rounds?: RoundWaiting
  /** Whether a protocol that could average fewer values waits for all but f, also after the deadline. @default false */
  readonly pauses?: boolean
}

/** The settings of the section `synchrony` that make up the policy `synchronous`. */
export interface Synchrony extends WaitSettings {
  readonly missLimit: number
}

/**
 * Creates the wait policy `synchronous` from the swarm file's section `synchrony`.
 *
 * With `deadlineMs: auto`, the deadline adapts to the pace of the swarm, and can leave a slow member behind. So `auto`
 * needs a protocol that lets such a member catch up, and `canAdapt` says whether the protocol does. If `canAdapt` is
 * false, `auto` gives a fixed deadline of 10 s.
 */
export function synchronousWait(
  settings: Synchrony,
  { f, canAdapt }: { readonly f: number; readonly canAdapt: boolean },
): SynchronousPolicy {
  const { deadlineMs, missLimit, waitForSlow } = settings
  const deadline = canAdapt ? deadlineMs : fixedDeadlineMs(deadlineMs)
  const isSlowAwaited = waitForSlow === true && deadline === 'auto' && f > 0
  return {
    policy: 'synchronous',
    deadlineMs: fixedDeadlineMs(deadlineMs),
    attendance: new Attendance(missLimit),
    rounds: { settings },
    ...(deadline === 'auto' && { adaptive: new AdaptiveDeadline(f) }),
    ...(f > 0 && { pacemaker: new Pacemaker(f, deadline, isSlowAwaited) }),
    ...(isSlowAwaited && { usualTimes: new UsualTimes() }),
  }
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
  /** @deprecated Has no effect: each stage of an exchange has a deadline of its own. */
  readonly stage?: 'first' | 'second'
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

/** Publishes `mine` under `tag` and gathers the values of all members. Rejects when `signal` aborts. */
export async function exchange<T>(
  mesh: Mesh,
  tag: Tag,
  mine: T,
  options: ExchangeOptions<T>,
): Promise<ExchangeResult<T>> {
  await mesh.publish(tag, options.codec.encode(mine))
  return collect(mesh, tag, { ...options, from: mesh.members.map(({ peer }) => peer) })
}

/** Like `exchange`, but publishes nothing. */
export async function collect<T>(
  mesh: Mesh,
  tag: Tag,
  options: CollectOptions<T>,
): Promise<ExchangeResult<T>> {
  const senders = new SenderTable(mesh, options)
  const deadline = new ExchangeDeadline(mesh, tag, options)

  await withChildSignal(options.signal, (signal) =>
    new ExchangeWait({ mesh, tag, options, senders, deadline, signal }).run(),
  )

  deadline.end(senders.silent(), senders.awaited())
  senders.recordAttendance()
  return senders.result()
}
