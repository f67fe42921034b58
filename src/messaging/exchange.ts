/**
 * The exchange: every member publishes a value and gathers the values of the others. Protocols are built from
 * exchanges.
 *
 * An exchange needs valid values from a quorum of members, usually n - f, including this peer. The wait policy decides
 * whether it waits for more:
 * - `quorum` waits no longer. Up to f honest values can be missing, and the aggregation rule must tolerate that.
 * - `everyone` waits for all members until a deadline. Peers use it to start training together.
 * - `synchronous` waits until a deadline too, but not for members that are disconnected or often late (attendance.ts).
 *   The deadline is fixed, or adapts to the pace of the swarm (adaptive-deadline.ts). Members that still work on more
 *   data, or at their usual speed, get longer (patience.ts).
 *
 * exchange-wait.ts decides when an exchange ends, also under LEARN without a timetable. Rounds with commitments, and
 * those of LEARN with one, do not use this file. They wait by messaging/waiting/round-wait.ts.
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
import { AdaptiveDeadline, fixedDeadlineMs } from './deadlines/adaptive-deadline.ts'
import { Attendance } from './deadlines/attendance.ts'
import { ExchangeDeadline } from './deadlines/exchange-deadline.ts'
import { Pacemaker } from './deadlines/pacemaker.ts'
import { UsualTimes } from './deadlines/usual-times.ts'
import type {
  CollectOptions,
  ExchangeOptions,
  ExchangeResult,
  SynchronousPolicy,
  WaitPolicy,
} from './exchange-types.ts'
import { ExchangeWait } from './exchange-wait.ts'
import type { Mesh, Tag } from './mesh.ts'
import { SenderTable } from './sender-table.ts'
import type { WaitSettings } from './waiting/wait-times.ts'

export type { CollectOptions, ExchangeOptions, ExchangeResult, SynchronousPolicy, WaitPolicy }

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
