/**
 * Decides all waits of one round, which is one step of a protocol. This is a state machine without a clock, sockets or
 * vectors. The default protocol drives it in commit-reveal.ts, and LEARN with a timetable in timed-exchanges.ts.
 *
 * A member has *trained* once its first message of the round has arrived. It has *closed* once it no longer waits for
 * the others' training. Each protocol shows both by messages of its own.
 *
 *   1. Close when n - f trainers have trained, and either all awaited members have, or the limit has passed.
 *   2. Follow: close delta after f + 1 trainers have closed.
 *   3. Start the timetable when n - f trainers have closed. All honest members reach this moment within 3 delta.
 *   4. Aggregate when a quorum of vectors is accepted, and either none is awaited or they are due. Updates are due X
 *      after the timetable's start; if too few hold by then, take late ones. Each exchange that follows is due Y later.
 *   5. Rejoin if the others have moved on, and this member cannot aggregate.
 *
 * LEARN sends its gradient as the first message. So it has no stages `updates` and `positions`, and no rule 5 either.
 *
 * All deadlines count from the start of a timetable, and none depends on an earlier wait. So a member that attackers
 * hold until one deadline is still in time for the next. src/messaging/waiting/README.md has the proof.
 */
import type { Milliseconds, PeerId, Step } from '../mesh.ts'
import type { Quorums } from '../quorums.ts'
import { type MemberTable, never } from './member-table.ts'
import type { WaitTimes } from './wait-times.ts'

/**
 * The stages of a round, each with its public name in `wait.why` of the status. Those names come from the default
 * protocol. An `exchange` gathers whole vectors: models, or under LEARN also gradients after their first exchange.
 */
export const causes = {
  training: 'commitments',
  closing: 'closings',
  updates: 'updates',
  positions: 'positions',
  exchange: 'models',
} as const

export type Stage = keyof typeof causes
export type WaitCause = (typeof causes)[Stage]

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

export type Action = 'close' | 'start-timetable' | 'admit-late' | 'aggregate' | 'rejoin'

/** With `idle`, this member does not wait for anybody in this round: it has not trained yet, or has moved on. */
export type Decision =
  { readonly is: 'go'; readonly to: Action } | { readonly is: 'idle'; readonly until: Milliseconds } | Wait

export interface RoundRules {
  readonly self: PeerId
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

type Terms = Pick<Wait, 'why' | 'lateSince' | 'dueAt' | 'quorum'>

/** The messages of one kind that a round gathers. */
interface Gathering extends Terms {
  readonly received: ReadonlySet<PeerId>
  /** Returns the time until which a member's message is worth a wait; undefined if it is not. */
  readonly awaitedUntil: (peer: PeerId) => Milliseconds | undefined
}

const go = (to: Action): Decision => ({ is: 'go', to })

export class RoundWait {
  readonly #step: Step
  readonly #rules: RoundRules
  #stage: Stage | undefined
  #stageSince: Milliseconds = 0
  /** The latest time of the timetable: first the start of the training, and then the deadline of each transfer. */
  #dueAt: Milliseconds | undefined
  readonly #trained = new Set<PeerId>()
  readonly #closed = new Set<PeerId>()
  /** The trainers that have sent a well-formed update, in time or not. */
  readonly #updateSenders = new Set<PeerId>()
  /** The members whose update or model may be used, and those of which none can come any more. */
  #accepted = new Set<PeerId>()
  #refused = new Set<PeerId>()
  #followsSince: Milliseconds = never
  #timetableSince: Milliseconds | undefined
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

  hasTrained(peer: PeerId): boolean {
    return this.#trained.has(peer)
  }

  addTrained(peer: PeerId): void {
    this.#trained.add(peer)
  }

  addClosed(trainer: PeerId, now: Milliseconds): void {
    if (this.#closed.add(trainer).size === this.#rules.quorums.oneHonest && !this.isClosing)
      this.#followsSince = now
  }

  addUpdate(trainer: PeerId): void {
    this.#updateSenders.add(trainer)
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
   * Call this when this member has trained, and again if it was cut off at `aggregate`. Only a pause then renews X.
   *
   * @param startedBy the time by which all honest members have begun to train: the end of the previous timetable
   */
  awaitTraining(startedBy: Milliseconds, now: Milliseconds): void {
    this.#dueAt = startedBy
    this.#enter(this.#hasClosed ? 'closing' : 'training', now)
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

  /** @param isLast whether this is the final agreement, which a member never gives up */
  awaitExchange(isLast: boolean, now: Milliseconds): void {
    const { updatesMs, modelsMs } = this.#rules.times
    // A member that returns joins the exchange without having seen the timetable start.
    this.#dueAt = (this.#dueAt ?? now + updatesMs) + modelsMs
    this.#accepted = new Set()
    this.#refused = new Set()
    this.#mayRejoin = !isLast
    this.#enter('exchange', now)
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
      case 'training':
        return this.#decideTraining(now)
      case 'closing':
        return this.#startTimetableIfSafe(now) ?? this.#gather(this.#closing(), now)
      case 'updates':
        return this.#decideUpdates(now)
      case 'positions':
        return this.#decidePositions(now)
      case 'exchange':
        return this.#decideExchange(now)
      case undefined:
        return { is: 'idle', until: never }
    }
  }

  #decideTraining(now: Milliseconds): Decision {
    const { members, updateQuorum, limitMs } = this.#rules
    const startedBy = Math.max(this.#timetable, members.resumedAt)
    const wait = this.#gather(
      {
        why: causes.training,
        received: this.#trained,
        quorum: updateQuorum,
        lateSince: startedBy,
        dueAt: startedBy + limitMs(),
        // A member whose link is down after its first message could not send the next in time.
        awaitedUntil: (peer) =>
          this.#trained.has(peer)
            ? members.reconnectsUntil(peer, this.#step)
            : members.awaitedUntil(peer, this.#step),
      },
      now,
    )
    return isComplete(wait, now) ? this.#close(now) : (this.#startTimetableIfSafe(now) ?? wait)
  }

  /** The others may have a longer limit, so they must close only once rule 2 applies. */
  #closing(): Gathering {
    const { quorums, members, times } = this.#rules
    return {
      why: causes.closing,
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

  /** Among f + 1 trainers that have sent their updates, an honest one has seen n - f trainers close. */
  #startTimetableIfSafe(now: Milliseconds): Decision | undefined {
    const { quorums, times } = this.#rules
    if (this.#closed.size < quorums.allButF && this.#updateSenders.size < quorums.oneHonest) return undefined
    this.#timetableSince ??= now
    this.#dueAt = this.#timetableSince + times.updatesMs
    this.#enter('updates', now)
    return go('start-timetable')
  }

  #decideUpdates(now: Milliseconds): Decision {
    const { quorums, members, times, updateQuorum } = this.#rules
    const wait = this.#gather(
      {
        why: causes.updates,
        received: this.#admitsLate ? this.#updateSenders : this.#accepted,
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
        why: causes.positions,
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

  #decideExchange(now: Milliseconds): Decision {
    const { members, times, modelQuorum } = this.#rules
    // A member that enters after this round waits for its result, unless all have skipped the round.
    const step = this.#hasClosed && this.#mayRejoin ? this.#step : this.#step + 1
    const wait = this.#gather(
      {
        why: causes.exchange,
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

  #gather({ received, awaitedUntil, ...planned }: Gathering, now: Milliseconds): Wait {
    const { self, quorums, members, times } = this.#rules
    const awaited = new Map<PeerId, Milliseconds>()
    for (const peer of quorums.members) {
      const until = awaitedUntil(peer) ?? now
      if (until > now) awaited.set(peer, until)
    }

    const terms = awaited.has(self) ? this.#whileReadingInbox(planned, now) : planned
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

  /**
   * A slow member can begin a wait after its deadline, with all messages already in its inbox. It reads them one by one,
   * and decides after each. It would report a stall after the first, and at the quorum blame and drop the rest.
   *
   * Its own message is the last of that backlog, so nobody is late until that is read. This lasts at most delta,
   * because a staged attack may withhold the member's own message.
   */
  #whileReadingInbox(terms: Terms, now: Milliseconds): Terms {
    const readBy = this.#stageSince + this.#rules.times.messageMs
    if (now >= readBy) return terms

    return { ...terms, lateSince: never, dueAt: Math.max(terms.dueAt, readBy) }
  }

  /** What the others have used in this round gets the time of one transfer to arrive here too. */
  #rejoinAt({ why, hasQuorum }: Wait, now: Milliseconds): Milliseconds {
    const { members, times, takesEveryStep } = this.#rules
    if (takesEveryStep || !this.#mayRejoin || members.reached <= this.#step) return never
    if (members.reached > this.#step + 1) return now
    this.#overtakenAt = Math.min(this.#overtakenAt, now)
    const transferMs = why === causes.positions || why === causes.exchange ? times.modelsMs : times.updatesMs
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
    if (this.#stage === 'training') this.#enter('closing', now)
    return go('close')
  }

  #enter(stage: Stage, now: Milliseconds): void {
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
