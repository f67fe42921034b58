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
 * Rounds with commitments, and those of LEARN with a limit, do not use this file.
 * They wait by waiting/round-wait.ts.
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
import { abortable, withChildSignal } from '../util/signal.ts'
import type { RoundWaiting } from '../waiting/interfaces.ts'
import type { WaitSettings } from '../waiting/wait-times.ts'
import { type Codec, type Decoder, decodeDelivery } from './codec.ts'
import {
  AdaptiveDeadline,
  exchangeKind,
  fixedDeadlineMs,
  movableTimer,
} from './deadlines/adaptive-deadline.ts'
import { Attendance } from './deadlines/attendance.ts'
import { Pacemaker } from './deadlines/pacemaker.ts'
import type { Patience } from './deadlines/patience.ts'
import { UsualTimes } from './deadlines/usual-times.ts'
import type { Delivery, Mesh, Milliseconds, PeerId, Tag } from './mesh.ts'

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

/** Holds the values of one exchange, however it waits. */
export function gatherValues<T>(mesh: Pick<Mesh, 'blame'>, codec: Decoder<T>) {
  const received = new Map<PeerId, T>()
  const invalid = new Set<PeerId>()
  /** Returns whether the value is valid. Otherwise its sender is blamed. */
  const add = (delivery: Delivery): boolean => {
    const { from, tag } = delivery
    const decoded = decodeDelivery(codec, delivery)
    if ('value' in decoded) received.set(from, decoded.value)
    else {
      invalid.add(from)
      mesh.blame({ peer: from, kind: decoded.fault, tag })
    }
    return 'value' in decoded
  }
  const resultOf = (senders: readonly PeerId[]): ExchangeResult<T> => ({
    received: senders.flatMap((peer) => (received.has(peer) ? { peer, value: received.get(peer) as T } : [])),
    missing: senders.filter((peer) => !received.has(peer)),
    invalid: senders.filter((peer) => invalid.has(peer)),
  })
  return { received, invalid, add, resultOf }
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
  const {
    from: senders,
    codec,
    wait,
    quorum,
    quorumAmong,
    maySkip = false,
    busy,
    onWaiting,
    signal: parent,
  } = options
  const { received, invalid, add, resultOf } = gatherValues(mesh, codec)
  const ahead = new Set<PeerId>()
  const excused = new Set<PeerId>()
  let present: ReadonlySet<PeerId> | undefined
  /** The members that were connected at any time during this exchange. */
  const wasPresent = new Set<PeerId>()
  /** The senders that were disconnected at any time during this exchange. */
  const wasAway = new Set<PeerId>()
  let isLate = false
  /** Whether a member that lost its connection for a moment has had time to reconnect. */
  let isHalfTime = false
  /** The number of received values that count towards the quorum. */
  let counted = 0
  const adaptive = wait.policy === 'synchronous' ? wait.adaptive : undefined
  const beganAt = mesh.clock.now()
  let quorumAt: Milliseconds | undefined
  const isAmongAll = senders.length === mesh.members.length
  const pacemaker = wait.policy === 'synchronous' && isAmongAll ? wait.pacemaker : undefined
  adaptive?.begin(exchangeKind(tag), beganAt, pacemaker !== undefined)
  // Under a fixed deadline, servers and workers count on each other's timing.
  const patience = wait.policy === 'synchronous' && (adaptive || isAmongAll) ? wait.patience : undefined
  const paced = pacemaker?.begin(mesh, tag, adaptive?.graceMs(patience?.ownRatio))
  // Without a pacemaker, attackers could multiply such waits from round to round.
  const usualTimes = wait.policy === 'synchronous' && pacemaker ? wait.usualTimes : undefined
  const patient = patience?.begin({ tag, quorum, usualTimes })
  const hasMovingEnd = adaptive !== undefined || paced !== undefined || patient !== undefined

  const isSender = membership(mesh, senders)
  const counts = quorumAmong === undefined ? isSender : membership(mesh, quorumAmong)
  /** Returns the disconnected members if there can be no quorum without them, and otherwise none. */
  const neededButAway = () => {
    if (quorumAmong === undefined || !isHalfTime) return []
    const away = quorumAmong.filter((peer) => !received.has(peer) && present?.has(peer) === false)
    return quorumAmong.length - away.length < quorum ? away : []
  }
  /** Returns the excused members if there can be no quorum without them, and otherwise none. */
  const neededButExcused = () => {
    const lacking = [...excused].filter((peer) => counts(peer) && !received.has(peer))
    return (quorumAmong ?? senders).length - lacking.length < quorum ? lacking : []
  }
  const isAwaited = (peer: PeerId) => {
    if (received.has(peer) || invalid.has(peer) || ahead.has(peer) || excused.has(peer)) return false
    if (options.isAbsent?.(peer)) return false
    if (wait.policy !== 'synchronous') return true
    return (present === undefined || present.has(peer)) && wait.attendance.isWaitedFor(peer)
  }
  const awaited = () => senders.filter(isAwaited)
  /**
   * The index of the first sender that the exchange may still have to wait for. Remembering it avoids rescanning all
   * `senders` after every message, which would cost O(n^2).
   */
  let settled = 0
  const isEnough = () => {
    if (counted < quorum) return false
    if (wait.policy === 'quorum' || (isLate && !hasMovingEnd)) return true
    while (settled < senders.length && !isAwaited(senders[settled] ?? '')) settled += 1
    return settled === senders.length
  }
  const take = (delivery: Delivery) => {
    const { from } = delivery
    if (!isSender(from)) return mesh.blame({ peer: from, kind: 'AGREEMENT_WRONG_ROLE', tag })
    adaptive?.arrived(from, mesh.clock.now())
    paced?.arrived(from)
    const isNew = !received.has(from)
    if (!add(delivery)) return
    if (counts(from) && isNew) counted += 1
    patient?.arrived(from, wasAway.has(from))
  }

  await withChildSignal(parent, async (signal) => {
    const { promise: end, resolve, reject } = Promise.withResolvers<void>()
    let isOver = false
    const endAt = movableTimer(mesh.clock, signal, () => {
      isOver = true
      resolve()
    })
    const check = () => {
      isOver ||= isEnough()
      /** The members that are expected to complete the quorum, although it is late. */
      let working = 0
      if (hasMovingEnd && 'deadlineMs' in wait && counted >= quorum) {
        const [missing, now] = [awaited(), mesh.clock.now()]
        if (quorumAt === undefined && !isOver) watchOvertaking().catch(reject)
        quorumAt ??= now
        const usual = adaptive?.endsAt(missing, now) ?? fixedEnd(wait.deadlineMs, beganAt, quorumAt)
        const deadline = Math.max(usual, ...(patient?.extend(missing, usual) ?? []))
        if (!isOver) endAt(Math.min(deadline, paced?.endsAt(missing) ?? deadline)).catch(reject)
      } else if (patient !== undefined && 'deadlineMs' in wait)
        working = patient.extend(awaited(), beganAt + (adaptive?.stallMs ?? wait.deadlineMs)).length
      const stillBusy = (isHalfTime && busy?.among(awaited().filter((peer) => !wasAway.has(peer)))) || []
      const away = [...new Set([...neededButAway(), ...neededButExcused()])]
      if (isOver) resolve()
      else if (away.length > 0) onWaiting?.(away, true, quorum)
      else if (isLate && counted + working + stillBusy.length < quorum)
        // Include disconnected members: a value from any missing member can end the stall.
        onWaiting?.(
          senders.filter((peer) => counts(peer) && !received.has(peer) && !stillBusy.includes(peer)),
          true,
          quorum,
        )
      else onWaiting?.(awaited(), false)
    }
    const watchDeliveries = async () => {
      for await (const delivery of mesh.listen(tag, { signal })) {
        if (isOver) return
        take(delivery)
        check()
      }
    }
    const watchPresence = async () => {
      for await (const now of mesh.presence({ signal })) {
        if (isOver) return
        present = now
        for (const peer of now) wasPresent.add(peer)
        if (patient || busy) for (const peer of senders) if (!now.has(peer)) wasAway.add(peer)
        settled = 0
        check()
      }
    }
    const watchLaterSteps = async () => {
      const { step, ...pattern } = tag
      for await (const delivery of mesh.listen(pattern, { signal })) {
        if (isOver) return
        // The next message of a member that keeps up can overtake the current one, whose download may be slow.
        if (delivery.tag.step <= step + (adaptive?.hasAnsweredBefore(delivery.from) ? 1 : 0)) continue
        ahead.add(delivery.from)
        check()
      }
    }
    const watchExcused = async (peers: AsyncIterable<PeerId>) => {
      for await (const peer of peers) {
        if (isOver || signal.aborted) return
        if (!isSender(peer) || excused.has(peer)) continue
        excused.add(peer)
        adaptive?.excuse(peer, mesh.clock.now())
        paced?.arrived(peer)
        check()
      }
    }
    const watchOvertaking = async () => {
      if (paced === undefined) return
      await paced.watch(signal)
      if (!isOver && !signal.aborted) check()
    }
    const watchDeadline = async (ms: Milliseconds) => {
      await mesh.clock.sleep(ms / 2, { signal })
      if (!signal.aborted) askDirectly(mesh, tag, awaited(), signal)
      isHalfTime = true
      if (!signal.aborted && neededButAway().length > 0) check()
      await mesh.clock.sleep((options.stallMs ?? adaptive?.stallMs ?? ms) - ms / 2, { signal })
      if (signal.aborted) return
      isLate = true
      check()
    }
    const onClaim = () => {
      settled = 0
      if (!isOver) check()
    }
    const watchers = [watchDeliveries(), watchPresence()]
    if (patient !== undefined) watchers.push(patient.watch(onClaim, signal))
    if (busy !== undefined) watchers.push(busy.watch(onClaim, signal))
    if (maySkip && adaptive !== undefined) watchers.push(watchLaterSteps())
    if (options.excused) watchers.push(watchExcused(options.excused(signal)))
    if ('deadlineMs' in wait) watchers.push(watchDeadline(wait.deadlineMs))
    for (const watcher of watchers) watcher.catch(reject)
    await abortable(end, signal)
  })

  adaptive?.end(mesh.clock.now())
  paced?.end()
  patient?.end(
    senders.filter((peer) => !received.has(peer) && !wasAway.has(peer) && !excused.has(peer)),
    awaited(),
  )
  if (wait.policy === 'synchronous')
    for (const peer of senders) {
      if (received.has(peer)) wait.attendance.recordReceived(peer)
      else if (adaptive !== undefined && !isAwaited(peer)) wait.attendance.recordSkipped(peer)
      // A member that was disconnected all the time has delayed nobody.
      else if (!invalid.has(peer) && !excused.has(peer) && wasPresent.has(peer))
        wait.attendance.recordMissed(peer)
    }
  return resultOf(senders)
}

/** A quorum overtakes the members that attackers hold up. These then need time to finish and to send. */
function fixedEnd(deadlineMs: Milliseconds, beganAt: Milliseconds, quorumAt: Milliseconds): Milliseconds {
  return Math.max(beganAt + deadlineMs, quorumAt + 0.75 * deadlineMs)
}

function membership(mesh: Mesh, peers: readonly PeerId[]): (peer: PeerId) => boolean {
  if (peers.length === mesh.members.length) return () => true
  const set = new Set(peers)
  return (peer) => set.has(peer)
}

/** Asks these peers for their messages, in case gossip lost them. The answers arrive through `listen`. */
export function askDirectly(mesh: Mesh, tag: Tag, peers: readonly PeerId[], signal: AbortSignal): void {
  for (const peer of peers) mesh.ask(peer, tag, { isResultUnused: true, signal }).catch(() => {})
}
