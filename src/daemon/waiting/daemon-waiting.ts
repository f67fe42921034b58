/**
 * Connects the rounds with a timetable (src/messaging/waiting) to a daemon. The members' hellos, notes and votes go in. The current
 * wait comes out, for the status and the warnings.
 */

import type { Patience, PatienceOptions } from '../../messaging/deadlines/patience.ts'
import type { Milliseconds, PeerId, Step } from '../../messaging/mesh.ts'
import type { Quorums } from '../../messaging/quorums.ts'
import type { RoundWaiting } from '../../messaging/waiting/interfaces.ts'
import type { WorkStatement } from '../../messaging/waiting/member-table.ts'
import { RoundPace } from '../../messaging/waiting/round-pace.ts'
import { causes, type RoundWait, type Wait } from '../../messaging/waiting/round-wait.ts'
import {
  agreedLimitMs,
  type LimitWishes,
  type WaitSettings,
  type WaitTimes,
} from '../../messaging/waiting/wait-times.ts'
import { WorkTimer } from '../../messaging/waiting/work-timer.ts'
import { systemClock } from '../../peer/base/system.ts'
import type { RecoveryRules } from '../recovery/recovery-rules.ts'
import type { StatusTracker } from '../status/status-tracker.ts'
import type { WaitSource } from '../status/wait-status.ts'
import { LoadingTime } from './loading-time.ts'
import { overdueAfterMs } from './overdue.ts'
import type { PaceFile } from './pace-file.ts'
import type { WaitWarnings } from './wait-warnings.ts'

/** A broken link looks like a connection for up to this long (peer/network/links.ts). */
const unnoticedMs: Milliseconds = 30_000

export interface DaemonWaitingOptions extends Pick<RoundWaiting, 'hasSpoilt'> {
  readonly self: PeerId
  readonly settings: WaitSettings
  /** See `loadingAllowanceMs`. @default 0 */
  readonly loadingAllowanceMs?: Milliseconds
  readonly roster: PatienceOptions['roster']
  /** Whether this member's script has failed, and does not run again yet. */
  readonly isRestarting: () => boolean
  /** Has the members' claims, sizes and votes. */
  readonly patience: Patience
  readonly paceFile: Pick<PaceFile, 'earlier' | 'keep'>
  /** Called at the end of `whileOutsideRounds`. The others close no round while this member claims such work. */
  readonly onOutsideWorkDone: () => void
  readonly tracker: Pick<StatusTracker, 'isConnected' | 'isStalled' | 'isTakingPart'>
  readonly warnings: WaitWarnings
}

/** What changes with the roster. */
export interface WaitingTerm extends Pick<RoundWaiting, 'skips'> {
  readonly quorums: Quorums
  readonly times: WaitTimes
  readonly readyTimeoutMs: Milliseconds
  readonly rules: Pick<RecoveryRules, 'firstStepOf' | 'isFloorLost'> | undefined
}

export class DaemonWaiting implements WaitSource {
  readonly work = new WorkTimer()
  readonly waitedMs = new Map<PeerId, Milliseconds>()
  readonly #options: DaemonWaitingOptions
  readonly #loading: LoadingTime
  readonly #watchers = new Set<() => void>()
  #term: (WaitingTerm & { readonly pace: RoundPace; readonly begunAt: Milliseconds }) | undefined
  #round: Pick<RoundWait, 'isClosing'> | undefined
  #wait: Wait | undefined
  #lastWait: Wait | undefined
  /** When each member was last known to exchange models. */
  readonly #agreeingAt = new Map<PeerId, Milliseconds>()
  /** When each member was last known to evaluate or save outside the rounds. */
  readonly #outsideRoundsAt = new Map<PeerId, Milliseconds>()
  /** For how long each member may have been down since the end of the previous wait. */
  readonly #downMs = new Map<PeerId, Milliseconds>()
  #isOutsideRounds = false
  #hasTimedRound = false
  #updatedAt = systemClock.now()
  #reviewedAt: Milliseconds = 0
  #overdueAfterMs = Number.POSITIVE_INFINITY

  constructor(options: DaemonWaitingOptions) {
    this.#options = options
    this.#loading = new LoadingTime(options.loadingAllowanceMs ?? 0)
  }

  /** Whether the current roster has rounds with a timetable. It loses them if f drops to 0. */
  get isInUse(): boolean {
    return this.#term !== undefined
  }

  /** Whether the others should wait for this member. They should while it downloads a model to return. */
  get isWorking(): boolean {
    const { tracker } = this.#options
    if (!tracker.isTakingPart && (tracker.isStalled || this.#term?.rules?.isFloorLost)) return false
    return this.work.elapsedMs(systemClock.now()) <= this.#overdueAfterMs
  }

  /** Whether the others have closed the round for which this member trains. */
  get isRoundClosed(): boolean {
    return this.isInUse && this.#round?.isClosing === true
  }

  /** The current wait, for the status. A member that still loads keeps speaking, so its silence will not end the wait. */
  get wait(): Wait | undefined {
    const wait = this.#wait
    if (!wait?.peers.some((peer) => this.#worksOutsideRounds(peer))) return wait
    return { ...wait, endsBy: Math.max(wait.endsBy, wait.dueAt) }
  }

  /** Whether this member's latest wait was in an agreement on models. */
  get isAgreeing(): boolean {
    return this.#lastWait?.why === causes.exchange
  }

  /**
   * Whether `peer` was still in the final agreement after the time `since`. Attackers can hold it there until the end
   * of the timetable, and it needs the others' statements afterwards.
   */
  wasAgreeing(peer: PeerId, since: Milliseconds): boolean {
    return since < Math.min(this.#agreeingAt.get(peer) ?? since, this.#lastWait?.dueAt ?? since)
  }

  get isOutsideRounds(): boolean {
    return this.#isOutsideRounds
  }

  /** Runs an evaluation or a save outside the rounds. The others wait for it as for a training. */
  async whileOutsideRounds<T>(task: () => Promise<T>): Promise<T> {
    this.#isOutsideRounds = true
    this.work.start(systemClock.now())
    try {
      return await task()
    } finally {
      this.#isOutsideRounds = false
      // An evaluation alone does not say how long the first training may take.
      if (this.work.longestMs === undefined) this.work.cancel()
      else this.work.finish(systemClock.now())
      this.#options.onOutsideWorkDone()
    }
  }

  /** Whether `peer` still worked on its final model after the time `since`, and a round would have waited for it. */
  wasOutsideRounds(peer: PeerId, since: Milliseconds): boolean {
    if (since >= (this.#outsideRoundsAt.get(peer) ?? since)) return false
    if (this.#term === undefined) return this.#options.roster().f === 0
    const limitMs = this.#term.pace.limitMs + this.#loading.usedBy(peer)
    // A member that has restarted with the final model has taken no round.
    return since < (this.#lastWait?.dueAt ?? this.#term.begunAt) + limitMs
  }

  get limit(): WaitSource['limit'] {
    if (this.#term === undefined) return undefined
    const { quorums, pace } = this.#term
    const isAgreed = agreedLimitMs(this.#options.settings, this.#wishes(quorums)) === pace.limitMs
    return isAgreed || pace.trainingMs > 0 ? { ms: Math.round(pace.limitMs), isAgreed } : undefined
  }

  /** Returns the options for the rounds of a roster. */
  begin(term: WaitingTerm): RoundWaiting {
    const { settings, patience, paceFile } = this.#options
    const begunAt = systemClock.now()
    const isPatient =
      settings.roundLimitMs !== undefined || (settings.deadlineMs === 'auto' && settings.waitForSlow)
    const waiting: RoundWaiting = {
      settings,
      statementOf: (peer, step) => this.#statementOf(peer, step),
      hasSpoilt: this.#options.hasSpoilt,
      measuring: () => term.quorums.members.filter((peer) => this.#worksOutsideRounds(peer)),
      loadingMs: () => this.#loading.totalMs,
      skips: term.skips,
      trainingMsOf: (peer) => patience.claimOf(peer)?.trainingMs ?? 0,
      wishes: () => this.#wishes(term.quorums),
      watch: (onChange, signal) => {
        this.#watchers.add(onChange)
        signal.addEventListener('abort', () => this.#watchers.delete(onChange))
      },
      // An attacker that withholds its hello or its attestation delays a member's start by this time.
      startSpreadMs: isPatient ? term.readyTimeoutMs : 0,
      work: this.work,
      earlier: () => (this.#hasTimedRound ? undefined : paceFile.earlier),
      onRoundTime: (ms) => {
        this.#hasTimedRound = true
        this.#keepPace(ms)
      },
      onRound: (round) => {
        this.#round = round
      },
      onWait: (wait) => {
        // In the run's first round, its time so far stands in.
        const isUntimed = !this.#hasTimedRound && paceFile.earlier === undefined
        const beginsOrEnds = wait === undefined || this.#lastWait === undefined
        if (isUntimed && beginsOrEnds) this.#keepPace(systemClock.now() - begunAt)
        this.#review()
        if (wait === undefined) this.#downMs.clear()
        this.#wait = wait
        this.#lastWait = wait ?? this.#lastWait
      },
    }
    this.#downMs.clear()
    this.#term = { ...term, begunAt, pace: new RoundPace(waiting, term.times, term.quorums) }
    return waiting
  }

  /** Call this for a roster without a timetable. */
  end(): void {
    this.#term = undefined
  }

  /** Call this after each note and vote, and at intervals for hellos, proofs of equivocation and the warnings. */
  update(): void {
    this.#observeMembers()
    if (this.#term === undefined) return
    const { self, settings, patience, warnings } = this.#options
    const { quorums, times } = this.#term
    const others = quorums.trainers.filter((peer) => peer !== self)
    const statedMs = others.flatMap((peer) => patience.claimOf(peer)?.trainingMs ?? [])
    this.#overdueAfterMs = overdueAfterMs({
      settings,
      times,
      statedMs,
      wishes: this.#wishes(quorums),
      work: this.work,
    })
    const givenUpMs = this.#overdueAfterMs + times.graceMs
    warnings.reviewOwn(this.work.elapsedMs(systemClock.now()) > givenUpMs ? givenUpMs : undefined)
    for (const onChange of this.#watchers) onChange()
  }

  /** Notes what the members have done since the last call. Downtime is no work, also at this member. */
  #observeMembers(): void {
    const { roster, patience, tracker, isRestarting } = this.#options
    const now = systemClock.now()
    const ms = now - this.#updatedAt
    this.#updatedAt = now
    if (tracker.isStalled || isRestarting()) this.work.exclude(ms, now)
    for (const peer of roster().members) {
      if (!tracker.isConnected(peer)) this.#downMs.set(peer, (this.#downMs.get(peer) ?? unnoticedMs) + ms)
      else if (patience.claimOf(peer)?.isAgreeing) this.#agreeingAt.set(peer, now)
    }

    const outsideRounds = roster().members.filter((peer) => this.#worksOutsideRounds(peer))
    for (const peer of outsideRounds) this.#outsideRoundsAt.set(peer, now)
    this.#loading.add(outsideRounds, ms)
  }

  #keepPace(roundMs: Milliseconds): void {
    const { paceFile, roster, tracker } = this.#options
    const members = roster().members.filter((peer) => tracker.isConnected(peer))
    paceFile.keep({ roundMs, trainingMs: this.#term?.pace.trainingMs ?? 0, members })
  }

  #worksOutsideRounds(peer: PeerId): boolean {
    const { patience, tracker } = this.#options
    const { isMeasuring: isOutsideRounds = false, isWorking = false } = patience.claimOf(peer) ?? {}
    return isOutsideRounds && isWorking && tracker.isConnected(peer)
  }

  #statementOf(peer: PeerId, step: Step): WorkStatement {
    if ((this.#term?.rules?.firstStepOf(peer) ?? 0) > step) return 'skips'
    return this.#options.patience.claimOf(peer)?.isWorking === false ? 'idle' : 'working'
  }

  #wishes({ members, oneHonest }: Quorums): LimitWishes {
    const { patience } = this.#options
    return {
      patience: patience.voted,
      sizeStretch: patience.largestStretch,
      votes: members.map((peer) => patience.claimOf(peer)?.limitVoteMs),
      f: oneHonest - 1,
    }
  }

  /** Charges the time since the last decision to the members that it has named. */
  #review(): void {
    const { self, tracker, warnings } = this.#options
    const [wait, now] = [this.#wait, systemClock.now()]
    const ms = now - this.#reviewedAt
    this.#reviewedAt = now
    // A member that has not closed waits for another one itself.
    if (wait === undefined || wait.why === causes.closing || this.#term === undefined) return
    const { trainingMs } = this.#term.pace
    for (const peer of wait.peers.filter((one) => one !== self)) {
      this.waitedMs.set(peer, (this.waitedMs.get(peer) ?? 0) + ms)
      if (tracker.isConnected(peer))
        warnings.review(peer, wait, trainingMs, now - (this.#downMs.get(peer) ?? 0))
    }
  }
}
