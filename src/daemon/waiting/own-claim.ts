/** Decides what this member says about its own work. The others decide from that whether to wait for it. */
import type { WorkClaim } from '../../messaging/deadlines/patience.ts'
import type { Clock, Milliseconds, Step } from '../../messaging/mesh.ts'
import type { WaitVotes } from '../state/state-directory.ts'
import type { StatusTracker } from '../status/status-tracker.ts'
import type { DaemonWaiting } from './daemon-waiting.ts'
import type { ScriptSteps } from './script-steps.ts'

export interface OwnClaimOptions {
  readonly clock: Pick<Clock, 'now'>
  readonly tracker: Pick<StatusTracker, 'step' | 'isLoading' | 'isTakingPart' | 'isDone'>
  readonly script: Pick<ScriptSteps, 'isRestarting' | 'isOvertaken'>
  /** The votes that an earlier process has stored. */
  readonly votes: WaitVotes
  readonly isPrivate: boolean
  readonly waitsForSlow: boolean
  /** How long a restarted member may ask the others to wait while it loads. */
  readonly maxLoadingMs: Milliseconds
  readonly size: () => WorkClaim['size']
  /** Whether this member has taken part in the run before. */
  readonly hasBegun: () => boolean
  /** Whether the roster's rounds have a timetable, even if this member is not in them yet. */
  readonly isTimed: () => boolean
  /** Whether a staged attack makes this member send nothing in a step. */
  readonly isSilentIn: (step: Step) => boolean
}

export type OwnRounds = Pick<
  DaemonWaiting,
  'isInUse' | 'isWorking' | 'isAgreeing' | 'isOutsideRounds' | 'work'
>

export class OwnClaim {
  readonly #options: OwnClaimOptions
  readonly #loadsUntil: Milliseconds
  #votes: WaitVotes
  #hasLeft = false

  constructor(options: OwnClaimOptions) {
    this.#options = options
    this.#loadsUntil = options.clock.now() + options.maxLoadingMs
    this.#votes = options.votes
  }

  get votes(): WaitVotes {
    return this.#votes
  }

  vote(change: Partial<WaitVotes>): void {
    this.#votes = { ...this.#votes, ...change }
  }

  leave(): void {
    this.#hasLeft = true
  }

  current(rounds: OwnRounds): WorkClaim {
    const { tracker, isPrivate, size } = this.#options
    return {
      size: size(),
      isWorking: this.#isWorking(rounds),
      ...this.#votes,
      ...(rounds.isAgreeing && !tracker.isDone && { isAgreeing: true }),
      ...((rounds.isOutsideRounds || this.#isReturning()) && { isMeasuring: true }),
      trainingMs: isPrivate ? undefined : statedMs(rounds.work.longestMs),
    }
  }

  #isWorking(rounds: OwnRounds): boolean {
    const { tracker, script, waitsForSlow, isTimed, isSilentIn } = this.#options
    if (this.#hasLeft || script.isRestarting) return false

    // Otherwise the staged attack `silent` would also claim to be a slow site, and hold up the rounds.
    const isSilent = isSilentIn(tracker.step + 1)

    // A member's first note can arrive before its hello, while the others still count it as disconnected. If that note
    // said "idle", they would conclude that it has stopped cleanly, and go on without it. So a start is work too.
    const isStarting = isTimed() && !tracker.isTakingPart
    if (rounds.isInUse || isStarting) return !isSilent && rounds.isWorking

    if (isSilent && waitsForSlow) return false
    return tracker.isTakingPart && !script.isOvertaken
  }

  /**
   * A restarted member greets only once it has loaded. If loading takes longer than the others wait for a lost
   * connection, they would close the round without it. So it claims work outside the rounds, which is a sign of life.
   */
  #isReturning(): boolean {
    const { clock, tracker, hasBegun, isTimed } = this.#options
    return hasBegun() && isTimed() && tracker.isLoading && clock.now() < this.#loadsUntil
  }
}

/**
 * Rounds up to two significant digits and at least 0.1 s, because each change costs a note to every member.
 *
 * Private and simulated members state no training time.
 */
function statedMs(ms: Milliseconds | undefined): Milliseconds | undefined {
  if (ms === undefined) return undefined
  const unit = 10 ** Math.max(2, Math.floor(Math.log10(ms)) - 1)
  return unit * Math.ceil(ms / unit)
}
