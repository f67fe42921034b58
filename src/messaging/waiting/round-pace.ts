/** The times that one member carries from round to round. */
import type { Milliseconds } from '../mesh.ts'
import type { Quorums } from '../quorums.ts'
import type { RoundWaiting } from './interfaces.ts'
import { agreedLimitMs, trainingLimitMs, type WaitTimes } from './wait-times.ts'
import { WorkTimer } from './work-timer.ts'

/** A member that is heard only through others speaks once in each round, and rounds differ in length. */
const silentRounds = 2

export class RoundPace {
  readonly work: WorkTimer
  readonly #waiting: RoundWaiting
  readonly #times: WaitTimes
  readonly #quorums: Quorums
  /** The lengths of the last two rounds. The shorter one counts, because an outage may have lengthened the other. */
  #roundsMs: readonly Milliseconds[] = []

  constructor(waiting: RoundWaiting, times: WaitTimes, quorums: Quorums) {
    this.work = waiting.work ?? new WorkTimer()
    this.#waiting = waiting
    this.#times = times
    this.#quorums = quorums
  }

  /** T: attackers can make it neither shorter than this member's training, nor longer than the slowest honest one. */
  get trainingMs(): Milliseconds {
    const { trainingMsOf, earlier } = this.#waiting
    const statedMs = trainingMsOf ? this.#quorums.vouched(trainingMsOf) : 0
    return Math.max(this.work.longestMs ?? 0, statedMs, earlier?.()?.trainingMs ?? 0)
  }

  get limitMs(): Milliseconds {
    const { settings, wishes } = this.#waiting
    return trainingLimitMs(settings, this.#times, this.trainingMs, wishes?.())
  }

  /**
   * How long a member without a connection stays present.
   *
   * That is two rounds' time. Until this daemon has timed a round, the agreed limit stands in for it, or else the time
   * from before the restart.
   */
  get silenceMs(): Milliseconds {
    const { settings, wishes, earlier } = this.#waiting
    const { graceMs, updatesMs } = this.#times
    const roundMs =
      this.#roundsMs.length > 0
        ? Math.min(...this.#roundsMs)
        : (agreedLimitMs(settings, wishes?.()) ?? earlier?.()?.roundMs ?? 0)
    const wantedMs = Math.max(graceMs, silentRounds * Math.max(roundMs, this.trainingMs))
    return Math.min(wantedMs, updatesMs + this.limitMs)
  }

  addRound(ms: Milliseconds): void {
    this.#roundsMs = [...this.#roundsMs.slice(-1), ms]
    this.#waiting.onRoundTime?.(Math.min(...this.#roundsMs))
  }
}
