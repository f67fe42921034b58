/**
 * Notices that a member waits for members that have finished and left. From outside, that looks like an outage, after
 * which the run would go on. So a member gives up only with evidence, or after a long time at the end of the run.
 */
import type { Milliseconds, PeerId, Step } from '../../messaging/mesh.ts'
import type { StatusTracker } from '../status/status-tracker.ts'

/** Members that have said that they have finished may be restarting, to offer their model. */
const afterFinishMs: Milliseconds = 10_000

/** Covers the restart of all machines after a power cut. */
const inLastRoundsMs: Milliseconds = 60 * 60_000

/** A restarted member's checkpoint can be a round older than its last round. */
const lastRounds = 2

export interface MissedEndOptions {
  readonly self: PeerId
  readonly run: () => { readonly members: readonly PeerId[]; readonly f: number; readonly steps: Step }
  /** The members that have said that they have taken the last round. */
  readonly finished: ReadonlySet<PeerId>
  readonly tracker: Pick<StatusTracker, 'step' | 'isStalled' | 'isDone' | 'isConnected'>
}

export class MissedEnd {
  readonly #options: MissedEndOptions
  #aloneSince: Milliseconds | undefined

  constructor(options: MissedEndOptions) {
    this.#options = options
  }

  /** Call this at intervals. Returns whether this member should give up. */
  isDue(now: Milliseconds): boolean {
    const { self, run, finished, tracker } = this.#options
    const { members, f, steps } = run()

    // Up to f members may be attackers, or may have missed the end too.
    const connected = members.filter((peer) => peer !== self && tracker.isConnected(peer))
    const isAlone = tracker.isStalled && !tracker.isDone && connected.length <= f
    this.#aloneSince = isAlone ? (this.#aloneSince ?? now) : undefined
    if (this.#aloneSince === undefined) return false

    const aloneMs = now - this.#aloneSince
    const isAnyBack = connected.some((peer) => finished.has(peer))
    if (finished.size > f && !isAnyBack) return aloneMs >= afterFinishMs
    return tracker.step + lastRounds >= steps && aloneMs >= inLastRoundsMs
  }
}
