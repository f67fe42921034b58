/**
 * Decides all waits of one round with commitments, or of LEARN with a limit (timed-exchanges.ts). This is a state
 * machine without a clock, sockets or vectors.
 *
 *   1. Close when n - f trainers have committed, and either all awaited members have, or the limit has passed.
 *   2. Follow: close delta after f + 1 trainers have closed, even while this member trains or catches up.
 *   3. Reveal when n - f trainers have closed. All honest members reach this moment within 3 delta.
 *   4. Aggregate when the updates of all awaited trainers hold, or X after the reveal. If too few hold by then, take
 *      late ones. Each exchange of models that follows is due Y later.
 *   5. Rejoin if the others have moved on, and this member cannot aggregate.
 *
 * All deadlines count from a reveal, and none depends on an earlier wait. So a member that attackers hold until one
 * deadline is still in time for the next. src/waiting/README.md has the proof.
 */
import type { Milliseconds, PeerId, Step } from '../messaging/mesh.ts'
import type { Quorums } from '../messaging/quorums.ts'
import { type MemberTable, never } from './member-table.ts'
import type { WaitTimes } from './wait-times.ts'

export type WaitCause = 'commitments' | 'closings' | 'updates' | 'positions' | 'models'

export interface Wait {
  readonly is: 'wait'
  readonly why: WaitCause
  /** The awaited members. In a stall, all members that could end it. */
  readonly peers: readonly PeerId[]
  /** The time of the next decision, unless something happens before. */
  readonly until: Milliseconds
  /** Attackers can hold up an honest member until this time. Any further delay is that member's own. */
  readonly lateSince: Milliseconds
  /** The time at which the round goes on without `peers`, if it has a quorum. */
  readonly dueAt: Milliseconds
  /** Like `dueAt`, but earlier if all `peers` are given up before, unless they speak again. */
  readonly endsBy: Milliseconds
  readonly quorum: number
  readonly hasQuorum: boolean
  /** Whether a quorum is overdue, or needs a member that is absent. */
  readonly isStalled: boolean
}

export type Action = 'close' | 'reveal' | 'admit-late' | 'aggregate' | 'rejoin'

/** With `idle`, this member does not wait for anybody in this round: it has not committed yet, or has moved on. */
export type Decision =
  { readonly is: 'go'; readonly to: Action } | { readonly is: 'idle'; readonly until: Milliseconds } | Wait

export interface RoundRules {
  readonly quorums: Quorums
  readonly members: MemberTable
  readonly times: WaitTimes
  /** The number of updates that the rule needs, and that of models. */
  readonly updateQuorum: number
  readonly modelQuorum: number
  /** Returns L, which a vote can change at any time. */
  readonly limitMs: () => Milliseconds
  /** Whether a member that lags catches up step by step, so that rule 5 does not apply. @default false */
  readonly takesEveryStep?: boolean
}

/** The messages of one kind that a round gathers. */
interface Gathering extends Pick<Wait, 'why' | 'lateSince' | 'dueAt' | 'quorum'> {
  readonly received: ReadonlySet<PeerId>
  /** Returns the time until which a member's message is worth a wait; undefined if it is not. */
  readonly awaitedUntil: (peer: PeerId) => Milliseconds | undefined
}

const go = (to: Action): Decision => ({ is: 'go', to })

export class RoundWait {
  readonly #step: Step
  readonly #rules: RoundRules
  #stage: WaitCause | undefined
  #stageSince: Milliseconds = 0
  /** The latest time of the timetable: first the start of the training, and then the deadline of each transfer. */
  #dueAt: Milliseconds | undefined
  readonly #committed = new Set<PeerId>()
  readonly #closed = new Set<PeerId>()
  /** The trainers that have revealed a well-formed update, in time or not. */
  readonly #revealed = new Set<PeerId>()
  /** The members whose update or model may be used, and those of which none can come any more. */
  #accepted = new Set<PeerId>()
  #refused = new Set<PeerId>()
  #followsSince: Milliseconds = never
  #revealedAt: Milliseconds | undefined
  #overtakenAt: Milliseconds = never
  #hasClosed = false
  #admitsLate = false
  #hasPositions = false
  #mayRejoin = true
  #usable: () => ReadonlySet<PeerId> = () => new Set()

  constructor(step: Step, rules: RoundRules) {
    this.#step = step
    this.#rules = rules
  }

  /** Whether an honest trainer has closed, so that a training that began now would be too late. */
  get isClosing(): boolean {
    return this.#followsSince !== never
  }

  hasCommitted(peer: PeerId): boolean {
    return this.#committed.has(peer)
  }

  addCommitment(peer: PeerId): void {
    this.#committed.add(peer)
  }

  addClosing(trainer: PeerId, now: Milliseconds): void {
    if (this.#closed.add(trainer).size === this.#rules.quorums.oneHonest && !this.isClosing)
      this.#followsSince = now
  }

  addUpdate(trainer: PeerId): void {
    this.#revealed.add(trainer)
  }

  /** Records that the update of `peer` holds, or that its model is valid. */
  accept(peer: PeerId): void {
    this.#accepted.add(peer)
  }

  /** Records that no update of `peer` can hold, or that its model is invalid. */
  refuse(peer: PeerId): void {
    this.#refused.add(peer)
  }

  /**
   * Call this when this member has committed, and again if it was cut off at `aggregate`. Only a pause then renews X.
   *
   * @param startedBy the time by which all honest members have begun to train: the end of the previous timetable
   */
  awaitCommitments(startedBy: Milliseconds, now: Milliseconds): void {
    this.#dueAt = startedBy
    this.#enter(this.#hasClosed ? 'closings' : 'commitments', now)
  }

  /**
   * Call this after `aggregate`, because an update that holds is of no use without its sender's position.
   *
   * @param usable returns the trainers whose positions are known
   */
  awaitPositions(usable: () => ReadonlySet<PeerId>, now: Milliseconds): void {
    this.#usable = usable
    this.#enter('positions', now)
  }

  /** Records that the rule could run. The downloads of further positions get the rest of X. */
  addQuorumOfPositions(): void {
    this.#hasPositions = true
  }

  /** @param isLast whether this is the closing agreement, which a member never gives up */
  awaitModels(isLast: boolean, now: Milliseconds): void {
    const { updatesMs, modelsMs } = this.#rules.times
    // A member that returns joins the exchange without having seen the reveal.
    this.#dueAt = (this.#dueAt ?? now + updatesMs) + modelsMs
    this.#accepted = new Set()
    this.#refused = new Set()
    this.#mayRejoin = !isLast
    this.#enter('models', now)
  }

  /** Ends the current wait. Returns the end of the timetable so far, which a pause moves. */
  end(now: Milliseconds): Milliseconds {
    this.#stage = undefined
    this.#dueAt = Math.max(this.#dueAt ?? now, now)
    return this.#dueAt
  }

  /** Returns each action once. Call this again after each action, after each event, and at the time `until`. */
  decide(now: Milliseconds): Decision {
    const followAt = this.#hasClosed ? never : this.#followsSince + this.#rules.times.messageMs
    if (now >= followAt) return this.#close(now)
    const decision = this.#decideStage(now)
    if (decision.is === 'go') return decision
    const rejoinAt = decision.is === 'wait' ? this.#rejoinAt(decision, now) : never
    if (now >= rejoinAt) return this.#leave('rejoin')
    return { ...decision, until: Math.min(decision.until, followAt, rejoinAt) }
  }

  #decideStage(now: Milliseconds): Decision {
    switch (this.#stage) {
      case 'commitments':
        return this.#decideCommitments(now)
      case 'closings':
        return this.#revealIfSafe(now) ?? this.#gather(this.#closings(), now)
      case 'updates':
        return this.#decideUpdates(now)
      case 'positions':
        return this.#decidePositions(now)
      case 'models':
        return this.#decideModels(now)
      case undefined:
        return { is: 'idle', until: never }
    }
  }

  #decideCommitments(now: Milliseconds): Decision {
    const { members, updateQuorum, limitMs } = this.#rules
    const startedBy = Math.max(this.#timetable, members.resumedAt)
    const wait = this.#gather(
      {
        why: 'commitments',
        received: this.#committed,
        quorum: updateQuorum,
        lateSince: startedBy,
        dueAt: startedBy + limitMs(),
        // A member whose link is down after its commitment could not reveal in time.
        awaitedUntil: (peer) =>
          this.#committed.has(peer)
            ? members.reconnectsUntil(peer, this.#step)
            : members.awaitedUntil(peer, this.#step),
      },
      now,
    )
    return isComplete(wait, now) ? this.#close(now) : (this.#revealIfSafe(now) ?? wait)
  }

  /** The others may have a longer limit, so closings are due only once rule 2 applies. */
  #closings(): Gathering {
    const { quorums, members, times } = this.#rules
    return {
      why: 'closings',
      received: this.#closed,
      quorum: quorums.allButF,
      lateSince: never,
      dueAt: this.#followsSince + times.updatesMs,
      awaitedUntil: (peer) =>
        this.#closed.has(peer) || !quorums.isTrainer(peer)
          ? undefined
          : members.awaitedUntil(peer, this.#step),
    }
  }

  /** Among f + 1 trainers that have revealed, an honest one has seen n - f closings. */
  #revealIfSafe(now: Milliseconds): Decision | undefined {
    const { quorums, times } = this.#rules
    if (this.#closed.size < quorums.allButF && this.#revealed.size < quorums.oneHonest) return undefined
    this.#revealedAt ??= now
    this.#dueAt = this.#revealedAt + times.updatesMs
    this.#enter('updates', now)
    return go('reveal')
  }

  #decideUpdates(now: Milliseconds): Decision {
    const { quorums, members, times, updateQuorum } = this.#rules
    const wait = this.#gather(
      {
        why: 'updates',
        received: this.#admitsLate ? this.#revealed : this.#accepted,
        quorum: updateQuorum,
        lateSince: Math.max(this.#stageSince, members.resumedAt),
        dueAt: Math.max(this.#timetable, members.resumedAt + times.updatesMs),
        awaitedUntil: (peer) =>
          this.#isDecided(peer) || !quorums.isTrainer(peer)
            ? undefined
            : members.awaitedUntil(peer, this.#step),
      },
      now,
    )
    if (isComplete(wait, now)) return this.#leave('aggregate')
    return this.#admitLateIfDue(now) ?? wait
  }

  #decidePositions(now: Milliseconds): Decision {
    const { quorums, times, updateQuorum } = this.#rules
    if (this.#hasPositions && now >= this.#timetable) return this.#leave('aggregate')
    const usable = this.#usable()
    const dueAt = this.#timetable + times.modelsMs
    return (
      this.#admitLateIfDue(now) ?? {
        is: 'wait',
        why: 'positions',
        peers: quorums.trainers.filter((peer) => !usable.has(peer)),
        until: nextOf([this.#timetable, dueAt], now),
        lateSince: never,
        dueAt,
        endsBy: never,
        quorum: updateQuorum,
        hasQuorum: this.#hasPositions,
        isStalled: now >= dueAt,
      }
    )
  }

  #admitLateIfDue(now: Milliseconds): Decision | undefined {
    const { quorums, updateQuorum } = this.#rules
    const canHold = quorums.trainers.length - this.#refused.size
    if (this.#admitsLate || (now < this.#timetable && canHold >= updateQuorum)) return undefined
    this.#admitsLate = true
    return go('admit-late')
  }

  #decideModels(now: Milliseconds): Decision {
    const { members, times, modelQuorum } = this.#rules
    // A member that enters after this round waits for its result, unless all have skipped the round.
    const step = this.#hasClosed && this.#mayRejoin ? this.#step : this.#step + 1
    const wait = this.#gather(
      {
        why: 'models',
        received: this.#accepted,
        quorum: modelQuorum,
        lateSince: this.#timetable - times.modelsMs,
        dueAt: this.#timetable,
        awaitedUntil: (peer) =>
          this.#isDecided(peer) ? undefined : members.awaitedUntil(peer, this.#step, step),
      },
      now,
    )
    return isComplete(wait, now) ? this.#leave('aggregate') : wait
  }

  #gather({ received, awaitedUntil, ...terms }: Gathering, now: Milliseconds): Wait {
    const { quorums, members, times } = this.#rules
    const awaited = new Map<PeerId, Milliseconds>()
    for (const peer of quorums.members) {
      const until = awaitedUntil(peer) ?? now
      if (until > now) awaited.set(peer, until)
    }
    const lacking = quorums.trainers.filter((peer) => !received.has(peer))
    const count = quorums.trainers.length - lacking.length
    const hasQuorum = count >= terms.quorum
    const expected =
      now < terms.dueAt ? lacking.filter((peer) => awaited.has(peer) && members.isConnected(peer)) : []
    const stallsAt = Math.min(terms.dueAt, this.#stageSince + times.graceMs)
    const isStalled = count + expected.length < terms.quorum && now >= stallsAt
    return {
      is: 'wait',
      ...terms,
      peers: isStalled ? lacking.filter((peer) => !expected.includes(peer)) : [...awaited.keys()],
      until: nextOf([terms.dueAt, stallsAt, ...awaited.values()], now),
      endsBy: Math.min(terms.dueAt, Math.max(now, ...awaited.values())),
      hasQuorum,
      isStalled,
    }
  }

  /** What the others have used in this round gets the time of one transfer to arrive here too. */
  #rejoinAt({ why, hasQuorum }: Wait, now: Milliseconds): Milliseconds {
    const { members, times, takesEveryStep } = this.#rules
    if (takesEveryStep || !this.#mayRejoin || members.reached <= this.#step) return never
    if (members.reached > this.#step + 1) return now
    this.#overtakenAt = Math.min(this.#overtakenAt, now)
    const transferMs = why === 'positions' || why === 'models' ? times.modelsMs : times.updatesMs
    return hasQuorum ? never : this.#overtakenAt + transferMs
  }

  get #timetable(): Milliseconds {
    return this.#dueAt ?? never
  }

  #isDecided(peer: PeerId): boolean {
    return this.#accepted.has(peer) || this.#refused.has(peer)
  }

  #close(now: Milliseconds): Decision {
    this.#hasClosed = true
    if (this.#stage === 'commitments') this.#enter('closings', now)
    return go('close')
  }

  #enter(stage: WaitCause, now: Milliseconds): void {
    this.#stage = stage
    this.#stageSince = now
    this.#overtakenAt = never
  }

  #leave(action: 'aggregate' | 'rejoin'): Decision {
    this.#stage = undefined
    return go(action)
  }
}

function isComplete({ hasQuorum, peers, dueAt }: Wait, now: Milliseconds): boolean {
  return hasQuorum && (peers.length === 0 || now >= dueAt)
}

function nextOf(times: readonly Milliseconds[], now: Milliseconds): Milliseconds {
  return Math.min(...times.filter((time) => time > now))
}
