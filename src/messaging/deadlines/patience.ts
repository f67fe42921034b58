/**
 * Extends the deadline of an exchange for members that are still working, such as a site with far more data.
 *
 * A member gets this *extension* only while it keeps saying that it works. So a dead member gets none, and an attacker
 * gets at most that of the largest honest site. Sizes set the extension, unless more than f members vote for a duration.
 * With `synchrony.waitForSlow`, a member's usual time counts like a size (usual-times.ts).
 * The pacemaker still ends the wait of a peer that the others have overtaken.
 *
 * The extension is e = min(128, 4 (s/S - 1)) t, and at least 0. Here s is the member's size, and S the (f+1)-th
 * smallest size. If s is unknown, the factor is 128. The time t estimates a normal round. It runs from the end of this
 * member's previous exchange until it has finished computing, has its quorum, and has all but the last f of the vectors
 * received so far. The other terms and the claims 1 and 2 are those of src/agreement/PROOFS.md 6.
 *
 * Attackers add at most 128 T to an exchange, where T is the time until the slowest honest vector arrives: if the
 * honest members are a quorum, then t <= T, and extensions run concurrently. An attacker that `membership.sizes` lists
 * gets only the extension for that size. Attackers cannot take an honest member's extension away, if all members claim
 * sizes and the honest ones stay connected. The quorum then contains an honest member of at least size S, which has
 * finished within t. So t/S is at least one honest member's time per sample.
 *
 * The pacemaker ends an extension like any other wait, so claims 1 and 2 hold. A member of size r S uses g = 100 ms +
 * c/r, or it would wait for a silent member for its own long computing time, and become late. Its condition on links is
 * then d <= 100 ms + c, which follows from the first condition.
 *
 * Attackers can answer some honest members early, and keep the others waiting for a whole extension. The early members
 * then measure a longer t and w in the next exchange. At most f honest members can be early, because f + 1 would
 * overtake the rest. So with n >= 3f+1, another f + 1 honest members measure the usual t and overtake them, and the
 * delay does not grow. After the last exchange, the message `done` overtakes them. Without a pacemaker, nothing stops
 * that growth, and the bound holds only relative to each exchange's own T.
 */

import type { Clock, Milliseconds, PeerId, Tag } from '../mesh.ts'
import { delayBudgetMs } from './adaptive-deadline.ts'
import type { UsualTimes } from './usual-times.ts'

/** A member may take this many times as long for a record as the others. The usual deadline allows the same. */
export const tolerance = 4

/** No size or usual time earns an extension of more than this many times the time that the others have needed. */
export const maxStretch = 128

/** The operator is told of a wait for a member that claims at least this many times the size of a small one. */
export const hugeRatio = 10

/** A first training explains a wait of this length, because scripts often start slowly. */
const slowStartMs: Milliseconds = 30_000

/** What a member says about its own work. Nobody can check it. */
export interface WorkClaim {
  /**
   * Its number of records: 0 if it names none, and null while it learns the number in its first training.
   *
   * A script that names none gets the usual deadline from its second round on.
   */
  readonly size: number | null
  /** False while it does not take part, and while its script restarts or works on an earlier step. */
  readonly isWorking: boolean
  /** The extension that its operator wants for all members; null leaves it to their sizes. */
  readonly voteMs: Milliseconds | null
  /** With a timetable: the limit on training that its operator wants, and its own longest training so far. */
  readonly limitVoteMs?: Milliseconds | undefined
  readonly trainingMs?: Milliseconds | undefined
  /** With a timetable: whether it is in an agreement on models. */
  readonly isAgreeing?: boolean | undefined
  /**
   * Whether it works outside the rounds: it loads, evaluates or saves the model. The name is that of the wire, and has
   * nothing to do with the measuring round.
   */
  readonly isMeasuring?: boolean | undefined
}

export interface PatienceOptions {
  readonly self: PeerId
  readonly clock: Clock
  readonly roster: () => { readonly members: readonly PeerId[]; readonly f: number }
  readonly ownClaim: () => WorkClaim
  /** Returns the size by which a member is waited for. @default the claimed one */
  readonly sizeOf?: (peer: PeerId, claimed: number | null) => number | null
  /** Asks a member for its claim. The answer must be passed to `hear`. @default claims do not expire */
  readonly ask?: (peer: PeerId) => void
  /** Called once for a member whose huge size makes this peer wait past the usual deadline, as an honest site may. */
  readonly onLargeMember?: (peer: PeerId, size: number) => void
  /** Called once for a member that sends nothing despite such a wait, or is waited for twice with an unknown size. */
  readonly onLongWait?: (peer: PeerId, size: number | null) => void
  /** Called once for a member that makes this peer wait past the usual deadline, if its size does not explain that. */
  readonly onSlowMember?: (wait: SlowWait) => void
}

/** A wait that is still going on. The times count from the start of the round. */
export interface SlowWait {
  readonly peer: PeerId
  /** The size that the member claims; 0 if it names none, or does not know it yet. */
  readonly size: number
  readonly ms: Milliseconds
  readonly othersMs: Milliseconds
}

export interface PatientExchangeOptions {
  readonly tag: Tag
  readonly quorum: number
  readonly usualTimes: UsualTimes | undefined
}

/** The part of `Patience` in one exchange. */
export interface PatientExchange {
  /** Records a valid value. `wasAway`: its sender was disconnected at some time in this exchange. */
  arrived(peer: PeerId, wasAway: boolean): void
  /**
   * Returns, for those of `awaited` that still have an extension, the time at which it ends unless they speak again.
   *
   * @param usualEnd the time at which the exchange would end or stall without extensions
   */
  extend(awaited: readonly PeerId[], usualEnd: Milliseconds): readonly Milliseconds[]
  /** Calls `onChange` whenever `extend` may have another result. Ends when `signal` aborts. */
  watch(onChange: () => void, signal: AbortSignal): Promise<void>
  /**
   * Records that the exchange has ended without the values of `silent`, although they were connected.
   *
   * @param awaited the members for which it waited until its end
   */
  end(silent: readonly PeerId[], awaited: readonly PeerId[]): void
}

export class Patience {
  /** Called for a member whose missed deadlines say nothing about the next exchange. */
  onFreshStart: (peer: PeerId) => void = () => {}
  readonly #options: PatienceOptions
  readonly #claims = new Map<PeerId, WorkClaim & { readonly heardAt: Milliseconds }>()
  readonly #limits = new Map<PeerId, Milliseconds>()
  readonly #waitedMs = new Map<PeerId, Milliseconds>()
  /** The members that have used an extension in an earlier exchange. */
  readonly #extended = new Set<PeerId>()
  readonly #large = new Set<PeerId>()
  readonly #slow = new Set<PeerId>()
  readonly #reported = new Set<PeerId>()
  #onChange = () => {}
  #computesSince: Milliseconds
  #votedMs: Milliseconds = 0
  /** The members that have used an extension in the latest exchange. */
  #lastExtended: ReadonlySet<PeerId> = new Set()

  constructor(options: PatienceOptions) {
    this.#options = options
    this.#computesSince = options.clock.now()
  }

  /** The members that have an extension in the current exchange, each with the time at which it ends at the latest. */
  get limits(): ReadonlyMap<PeerId, Milliseconds> {
    return this.#limits
  }

  /** How long the exchanges have waited for each member in all. A wait for several members counts for each. */
  get waitedMs(): ReadonlyMap<PeerId, Milliseconds> {
    return this.#waitedMs
  }

  /** The least and the greatest extension that the votes allow. */
  get voted(): { readonly leastMs: Milliseconds; readonly mostMs: Milliseconds } {
    const { members, f } = this.#options.roster()
    const votes = members.flatMap((peer) => this.claimOf(peer)?.voteMs ?? []).sort((a, b) => b - a)
    // The (f+1)-th largest wish holds. A member without a vote wishes for the extension by size, whatever that is.
    const silent = members.length - votes.length
    // Only votes for 0 lower it. Otherwise members that raise it for one site would cut off a larger one.
    return { leastMs: votes[f] ?? 0, mostMs: votes[f - silent] === 0 ? 0 : Number.POSITIVE_INFINITY }
  }

  /** How many times as long as a small member this peer computes, judging by the sizes. */
  get ownRatio(): number {
    return Math.max(1, (this.sizeOf(this.#options.self) ?? 0) / this.#smallSize())
  }

  /** By how many times the others' time the largest size extends a wait. */
  get largestStretch(): number {
    const small = this.#smallSize()
    return Math.max(0, ...this.#options.roster().members.map((peer) => this.#stretchOf(peer, small)))
  }

  /** Returns how many times as much data as a small member `peer` has; infinite while it does not know its size. */
  sizeRatioOf(peer: PeerId): number {
    const size = this.sizeOf(peer)
    return size === null ? Number.POSITIVE_INFINITY : Math.max(1, size / this.#smallSize())
  }

  claimOf(peer: PeerId): WorkClaim | undefined {
    return peer === this.#options.self ? this.#options.ownClaim() : this.#claims.get(peer)
  }

  hear(peer: PeerId, claim: WorkClaim): void {
    const { size, isWorking, voteMs, limitVoteMs, trainingMs, isAgreeing, isMeasuring } = claim
    const wasWorking = this.#claims.get(peer)?.isWorking
    // Whole seconds, so that a flood of claims cannot start a flood of timers.
    const heardAt = 1000 * Math.floor(this.#options.clock.now() / 1000)
    this.#claims.set(peer, {
      size,
      isWorking,
      voteMs,
      limitVoteMs,
      trainingMs,
      isAgreeing,
      isMeasuring,
      heardAt,
    })
    if (isWorking && wasWorking === false && this.#extensions(1)(peer) > 0) this.onFreshStart(peer)
    this.update()
  }

  /** Applies the latest claims to the current exchange. Call it when this peer's own vote has changed. */
  update(): void {
    const { leastMs } = this.voted
    if (leastMs > this.#votedMs) for (const peer of this.#options.roster().members) this.onFreshStart(peer)
    this.#votedMs = leastMs
    this.#onChange()
  }

  /** Restarts the measurement of this peer's computing time. Call it when the protocol starts or resumes. */
  resume(): void {
    this.#computesSince = this.#options.clock.now()
  }

  begin({ tag, quorum, usualTimes }: PatientExchangeOptions): PatientExchange {
    const { clock, roster, ask } = this.#options
    const { f } = roster()
    const since = this.#computesSince
    const ownMs = clock.now() - since
    /** How long the others have needed so far. */
    let othersMs = 0
    for (const peer of this.#lastExtended) this.#extended.add(peer)
    const extended = new Set<PeerId>()
    this.#lastExtended = extended
    const timed = usualTimes?.begin(tag, since)
    // The usual deadline covers this peer's own time. It may not cover the others' time, which attackers can lengthen.
    const slownessOf = (peer: PeerId) =>
      timed === undefined ? 0 : tolerance * (timed.expectedMs(peer) - ownMs)
    const arrivals: Milliseconds[] = []
    // A member that has been silent for this long counts as dead. The usual deadline gives it no less.
    const silenceMs = delayBudgetMs + ownMs
    const askEveryMs = silenceMs / 4
    let wait = { awaited: [] as readonly PeerId[], since: 0, usualEnd: 0, hasQuorum: false }
    const countWait = (now: Milliseconds) => {
      for (const peer of wait.awaited) {
        this.#waitedMs.set(peer, (this.#waitedMs.get(peer) ?? 0) + now - wait.since)
        if (now <= wait.usualEnd + this.#votedMs || !this.#limits.has(peer)) continue
        extended.add(peer)
        this.#reportSize(peer)
        // Without a quorum, attackers may have held the member up.
        if (wait.hasQuorum) this.#reportSlowness(peer, now - since, othersMs)
      }
    }
    return {
      arrived: (peer, wasAway) => {
        // An outage is no time of work, and an extension would multiply it.
        arrivals.push(wasAway ? (arrivals.at(-1) ?? 0) : clock.now() - since)
        if (!wasAway) timed?.arrived(peer, clock.now() - since)
      },
      extend: (awaited, usualEnd) => {
        const now = clock.now()
        countWait(now)
        wait = { awaited, since: now, usualEnd, hasQuorum: arrivals.length >= quorum }
        // Attackers can make neither of these later than the slowest honest member.
        othersMs = Math.max(ownMs, arrivals[quorum - 1] ?? 0, arrivals.at(-f - 1) ?? 0)
        const extensionOf = this.#extensions(othersMs, slownessOf)
        this.#limits.clear()
        // Until then no extension matters, and asking all that still work would cost n² calls in every round.
        const needsAnswers = ask !== undefined && (wait.hasQuorum || now >= usualEnd - silenceMs)
        return awaited.flatMap((peer) => {
          const claim = this.#claims.get(peer)
          const limit = usualEnd + extensionOf(peer)
          if (!claim?.isWorking || limit <= Math.max(usualEnd, now)) return []
          const heardAt = needsAnswers ? claim.heardAt : Number.POSITIVE_INFINITY
          if (now - heardAt >= askEveryMs) ask?.(peer)
          if (now - heardAt >= silenceMs) return []
          this.#limits.set(peer, limit)
          return Math.min(limit, heardAt + silenceMs)
        })
      },
      end: (silent, awaited) => {
        for (const peer of awaited)
          if (this.#claims.get(peer)?.isWorking) timed?.missed(peer, clock.now() - since)
        for (const peer of silent) if (extended.has(peer) && this.#large.has(peer)) this.#reportLongWait(peer)
      },
      watch: async (onChange, signal) => {
        this.#onChange = onChange
        const end = () => {
          countWait(clock.now())
          this.#onChange = () => {}
          this.#limits.clear()
          this.resume()
        }
        signal.addEventListener('abort', end, { once: true })
        while (!signal.aborted) {
          await clock.sleep(askEveryMs, { signal })
          if (!signal.aborted) onChange()
          // The simulator detects a deadlock by the absence of timers.
          if (ask === undefined && this.#limits.size === 0) return
        }
      },
    }
  }

  #reportSize(peer: PeerId): void {
    const size = this.sizeOf(peer)
    if (size === null) {
      if (this.#extended.has(peer)) this.#reportLongWait(peer)
    } else if (size >= hugeRatio * this.#smallSize() && !this.#large.has(peer)) {
      this.#large.add(peer)
      this.#options.onLargeMember?.(peer, size)
    }
  }

  #reportSlowness(peer: PeerId, ms: Milliseconds, othersMs: Milliseconds): void {
    const size = this.sizeOf(peer)
    if (this.#slow.has(peer) || (size === null && ms < slowStartMs)) return
    const timePerSample = ms / othersMs / Math.max(1, (size ?? 0) / this.#smallSize())
    // A size explains nothing if the member would have to be incredibly fast for each sample.
    if (timePerSample <= tolerance && timePerSample >= 1 / maxStretch) return
    this.#slow.add(peer)
    this.#options.onSlowMember?.({ peer, size: size ?? 0, ms, othersMs })
  }

  #reportLongWait(peer: PeerId): void {
    if (this.#reported.has(peer)) return
    this.#reported.add(peer)
    this.#options.onLongWait?.(peer, this.sizeOf(peer))
  }

  /**
   * @param othersMs how long the other members have needed for the step
   * @param slownessOf the extension that a member's usual time calls for, whatever its size
   */
  #extensions(
    othersMs: Milliseconds,
    slownessOf = (_: PeerId): Milliseconds => 0,
  ): (peer: PeerId) => Milliseconds {
    const { leastMs, mostMs } = this.voted
    const small = this.#smallSize()
    return (peer) => {
      const stretch = this.#stretchOf(peer, small)
      const slownessMs = Math.min(maxStretch * othersMs, slownessOf(peer))
      return Math.min(mostMs, Math.max(leastMs, stretch * othersMs, slownessMs))
    }
  }

  #stretchOf(peer: PeerId, smallSize: number): number {
    const size = this.sizeOf(peer)
    return size === null ? maxStretch : Math.min(maxStretch, tolerance * (size / smallSize - 1))
  }

  /** The (f+1)-th smallest size. Any 2f + 1 members that name sizes include an honest one that is at least as large. */
  #smallSize(): number {
    const { members, f } = this.#options.roster()
    const sizes = members.flatMap((peer) => this.sizeOf(peer) || []).sort((a, b) => a - b)
    return sizes[f] ?? sizes[0] ?? Number.POSITIVE_INFINITY
  }

  sizeOf(peer: PeerId): number | null {
    const { size = 0 } = this.claimOf(peer) ?? {}
    return this.#options.sizeOf ? this.#options.sizeOf(peer, size) : size
  }
}
